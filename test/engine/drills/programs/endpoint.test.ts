import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis, type RedisOptions } from 'ioredis';
import { expect, onTestFinished, test, vi } from 'vitest';
import { startTopologyInProcess } from '../../../../src/cli/library/start-topology';
import { CLIENT_LIBRARIES } from '../../../../src/drills/programs/advice/catalog';
import { cli } from '../../../fixtures/command-line';
import { quickFailover } from '../../../fixtures/fixture';
import { nextPorts } from '../../../lab/port-blocks';
import { currentRedisPy } from './current-redis-py';

const SMALL = { image: 'redis:8.6', replicas: 1 };

const { timeout = '', readOnlyErrorOption: readOnly = '' } =
  CLIENT_LIBRARIES.find(({ title }) => title === 'ioredis')?.endpointReconnectCode ?? {};

const optionsOf = (line: string): RedisOptions => new Function(`return { ${line} }`)();

function connect(url: string, options: RedisOptions = {}): Redis {
  const client = new Redis(url, options).on('error', () => {});
  onTestFinished(() => client.disconnect());
  return client;
}

async function drillWebServer(clientOptions: string, how = ['--drill', 'freeze']) {
  // A port that the kernel hands out could be taken before the server starts.
  const port = nextPorts().firstPort;
  const fields = { ...SMALL, ...(how.includes('replication') ? {} : quickFailover(1000)) };
  const settings = Object.entries(fields).flatMap(([name, value]) => ['--set', `${name}=${value}`]);
  const drill = [...how, '--hold', '5s', '--request', `http://127.0.0.1:${port}/`];
  const server = ['node', 'test/engine/drills/programs/web-server.mjs', `${port}`, clientOptions];
  const { code, stdout, stderr } = await cli(
    'run',
    '--endpoint',
    '--json',
    ...settings,
    ...drill,
    '--',
    ...server,
  );
  expect(stdout, stderr.slice(-2000)).toContain('"programs"');
  const counts = [...stderr.matchAll(/acknowledged (\d+)\n/g)].map(([, count]) => Number(count));
  return { code, result: JSON.parse(stdout), lostByOwnLog: counts.length - (counts.at(-1) ?? 0) };
}

test('a web server that knows one address fails a freeze, and is told what it lost and what to add', async () => {
  const { code, result, lostByOwnLog } = await drillWebServer('');
  const [program] = result.programs;
  expect(program).toMatchObject({ hung: true, lostCommands: [{ command: 'INCR visits:*' }] });
  expect(program.name).toBe('');
  expect(program.label).toMatch(/^node \S+web-server.mjs/);
  expect(program.lostWrites + program.possiblyLostWrites).toBe(lostByOwnLog);
  expect(JSON.stringify(program.advice)).toContain(timeout);
  expect(code).toBe(1);
});

test('the web server passes the drill with the advised option', { tags: ['release'] }, async () => {
  const { code, result } = await drillWebServer(timeout);
  expect(result.programs).toMatchObject([{ verdict: 'survived', outcome: 'back', lostWrites: 0 }]);
  expect(result.requests.slow).toBeGreaterThan(0);
  expect(code).toBe(0);
});

test.each([
  ['close', 0, { verdict: 'survived', lostWrites: 0 }],
  ['silent', 1, { verdict: 'failed', ending: 'silent' }],
])(
  'a planned failover with %s exits with %i for a plain client',
  { tags: ['release'] },
  async (mode, exitCode, program) => {
    const { code, result } = await drillWebServer('', ['--drill', 'failover', '--old-connections', mode]);
    expect([code, result.programs]).toMatchObject([exitCode, [program]]);
  },
);

test.each(['sentinel', 'replication'])(
  'a planned failover with keep gives a plain client READONLY, and its advice fixes that: %s',
  { tags: ['release'] },
  async (shape) => {
    const how = ['--shape', shape, '--drill', 'failover', '--old-connections', 'keep'];
    const plain = await drillWebServer('', how);
    const [program] = plain.result.programs;
    expect(program).toMatchObject({ verdict: 'failed', ending: 'refused', lostWrites: 0 });
    expect(program.refusals).toMatchObject([{ code: 'READONLY' }]);
    expect(program.advice).toMatchObject([
      { code: [{ library: 'ioredis', line: readOnly }] },
      { code: [{ line: `new Redis(url, { ${readOnly} })` }] },
    ]);
    const cured = await drillWebServer(readOnly, how);
    expect(cured.result.programs).toMatchObject([{ verdict: 'survived', lostWrites: 0 }]);
    expect([plain.code, cured.code, cured.lostByOwnLog]).toEqual([1, 0, 0]);
  },
);

const READER = `
const { Redis } = require('ioredis');
const [reader, subscriber] = [new Redis(process.env.REDIS_URL), new Redis(process.env.REDIS_URL)];
subscriber.subscribe('news');
setInterval(() => reader.get('visits'), 100);`;

test.each(['sentinel', 'replication'])(
  'a planned failover with keep passes a program that only reads and subscribes: %s',
  { tags: ['release'] },
  async (shape) => {
    const small = ['--image', SMALL.image, '--shape', shape, '--replicas', '1'];
    const drill = ['--endpoint', '--drill', 'failover', '--old-connections', 'keep', '--json'];
    const { code, stdout } = await cli('run', ...small, ...drill, '--', 'node', '-e', READER);
    expect([code, JSON.parse(stdout).programs]).toMatchObject([0, [{ verdict: 'survived', refusals: [] }]]);
  },
);

test.each([
  { fault: 'freeze', oldConnections: 'close', plain: 'survived' },
  { fault: 'kill', oldConnections: 'silent', plain: 'failed' },
] as const)(
  'after a $fault with $oldConnections, a plain client has $plain',
  { tags: ['release'] },
  async ({ plain, ...request }) => {
    await using redis = await startTopologyInProcess({ ...SMALL, ...quickFailover(1000), endpoint: true });
    const clients = [
      connect(redis.url, { connectionName: 'plain' }),
      connect(redis.url, { connectionName: 'cured', ...optionsOf(timeout) }),
    ];
    // They only read, so that the verdicts do not depend on whether the last writes were replicated.
    const read = () => Promise.allSettled(clients.map((client) => client.get('visits')));
    const timer = setInterval(read, 100);
    onTestFinished(() => clearInterval(timer));
    await read();
    await sleep(500);
    const { programs } = await redis.drill({ ...request, holdMs: 4000 });
    const verdicts = Object.fromEntries(programs.map(({ name, verdict }) => [name, verdict]));
    expect(verdicts).toEqual({ plain, cured: 'survived' });
  },
);

test('an endpoint with TLS and a password follows a failover, and closes with its topology', {
  tags: ['release'],
}, async () => {
  const port = nextPorts().firstPort;
  await using redis = await startTopologyInProcess({
    ...SMALL,
    tls: true,
    password: 'open sesame',
    endpoint: { port },
  });
  expect(redis.env).toMatchObject({ REDIS_PORT: `${port}`, REDIS_HOST: '127.0.0.1' });
  expect(redis.env).not.toHaveProperty('REDIS_SENTINELS');
  const client = connect(redis.url, { tls: { ca: readFileSync(redis.env.REDIS_CA_FILE ?? '') } });
  expect(await client.incr('visits')).toBe(1);
  await redis.failover();
  await vi.waitFor(async () => expect(await client.incr('visits')).toBe(2), 5000);
  await redis.remove();
  await once(createServer().listen(port, '127.0.0.1').unref(), 'listening');
});

test('after a plain FAILOVER, a kept connection gets READONLY, unless it follows the advice', {
  tags: ['release'],
}, async () => {
  await using redis = await startTopologyInProcess({ ...SMALL, shape: 'replication', endpoint: true });
  const [plain, cured] = [connect(redis.url), connect(redis.url, optionsOf(readOnly))];
  await Promise.all([plain.incr('visits'), cured.incr('visits')]);
  await plain.call('FAILOVER');
  await expect(plain.incr('visits')).rejects.toThrow('READONLY');
  expect(await cured.incr('visits')).toBe(3);
  await expect(plain.incr('visits')).rejects.toThrow('READONLY');
});

/** A worker that waits for jobs, with these arguments for its client. */
const pythonWorker = (options: string): string => `
import os, time, redis
client = redis.Redis.from_url(os.environ['REDIS_URL'], ${options})
while True:
    try: client.blpop('jobs', 1)
    except redis.RedisError: time.sleep(0.2)`;

test('a redis-py worker hangs on a silent connection, unless it follows the advice', {
  tags: ['release'],
}, async () => {
  const python = await currentRedisPy();
  const drill = [
    '--endpoint',
    '--drill',
    'failover',
    '--old-connections',
    'silent',
    '--hold',
    '8s',
    '--json',
  ];
  const small = ['--image', SMALL.image, '--shape', 'replication', '--replicas', '1'];
  const drilled = async (options: string) =>
    JSON.parse((await cli('run', ...small, ...drill, '--', python, '-c', pythonWorker(options))).stdout)
      .programs[0];
  const plain = await drilled('socket_timeout=None');
  expect(plain).toMatchObject({ verdict: 'failed', missingWork: ['BLPOP jobs'] });
  expect(await drilled(plain.advice[0].code[0].line)).toMatchObject({ verdict: 'survived', outcome: 'back' });
});

test('a cluster gets no endpoint', async () => {
  await expect(startTopologyInProcess({ shape: 'cluster', endpoint: true })).rejects.toThrow(
    'a cluster has several',
  );
});

test.each(['--endpoint', '--check-cluster'])(
  '%s does not start a program whose port leads to another server as localhost',
  async (mode) => {
    const other = createServer((socket) => socket.destroy()).listen(0, '::1');
    await once(other, 'listening');
    onTestFinished(() => void other.close());
    const port = String((other.address() as AddressInfo).port);
    const topology = ['--shape', 'replication', '--replicas', '0', '--image', SMALL.image, '--port', port];
    const { code, stdout, stderr } = await cli('run', mode, ...topology, '--', 'node', '-p', '6 * 7');
    expect([code, stdout]).toEqual([expect.toSatisfy((status) => status !== 0), '']);
    expect(stderr).toMatch(new RegExp(`${port}.* not (all )?free`));
  },
  60_000,
);
