import crypto, { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { syncBuiltinESMExports } from 'node:module';
import { createServer } from 'node:net';
import { Cluster, Redis } from 'ioredis';
import { afterAll, afterEach, expect, onTestFinished, test, vi } from 'vitest';
import { startTopologyInProcess } from '../../../src/cli/library/start-topology';
import type { Address, TestTopology, TopologyOptions } from '../../../src/cli/library-types';
import { readIdleMarkers, writeIdleMarker } from '../../../src/core/docker/records/idle-markers';
import { removeVolume } from '../../../src/core/docker/volumes/volumes';
import { removeTopologyResources } from '../../../src/topologies/removal/remove-topology';
import { cli, startWithInput, succeed } from '../../fixtures/command-line';
import { Fixture } from '../../fixtures/fixture';

const fixture = new Fixture();
const started: TestTopology[] = [];
const names = new Set<string>();
const notes: string[] = [];

afterEach(async () => {
  for (const redis of started.splice(0)) await redis.remove();
  await fixture.monitor.refresh();
  for (const { id, name } of fixture.monitor.store.topologies)
    if (names.has(name)) await removeTopologyResources(await fixture.engine(), id);
  notes.length = 0;
});
afterAll(() => fixture.dispose());

/** Starts runs with a request that no other test makes. */
function runsOf(
  options: TopologyOptions = { replicas: 0 },
): (more?: TopologyOptions) => Promise<TestTopology> {
  const extraConfig = [`slowlog-max-len ${randomInt(1e9)}`];
  return async (more) => {
    const redis = await startTopologyInProcess({
      image: 'redis:8.0',
      reuse: true,
      extraConfig,
      onStep: (step) => notes.push(step),
      ...options,
      ...more,
    });
    started.push(redis);
    names.add(redis.name);
    return redis;
  };
}

async function send(
  at: Address | undefined,
  ...commands: readonly (string | string[])[]
): Promise<unknown[]> {
  if (!at) throw new Error('no such node');
  const client = new Redis({ ...at, retryStrategy: () => null });
  const words = commands.map((one) => (typeof one === 'string' ? one.split(' ') : one));
  return Promise.all(words.map(([name = '', ...args]) => client.call(name, ...args))).finally(() =>
    client.disconnect(),
  );
}

const listed = async (name: string): Promise<unknown> =>
  (JSON.parse(await succeed('ls', '--json')) as { name: string }[]).find((one) => one.name === name);

const stateOf = ({ nodes }: TestTopology): Promise<unknown[][]> =>
  Promise.all(
    nodes.map(async (node) => {
      const [info, ...rest] = await send(
        node,
        'INFO',
        'FUNCTION LIST',
        'ACL LIST',
        'CONFIG GET maxmemory',
        'CONFIG GET notify-keyspace-events',
      );
      return [String(info).match(/^(?:role|db\d+|number_of_cached_scripts):.*/gm), ...rest];
    }),
  );

test.for([
  { shape: 'replication', image: 'redis:7.0', replicas: 1 },
  { shape: 'sentinel', image: 'valkey/valkey:9.1', replicas: 1, clients: 'host' },
  { shape: 'cluster', image: 'redis:8.8' },
] as const)(
  '$shape: the next run gets the same servers, without keys, scripts, functions, users, settings or a pause',
  async (options) => {
    const run = runsOf(options);
    const first = await run();
    const fresh = await stateOf(first);
    if (options.shape === 'cluster') {
      const client = new Cluster(first.nodes);
      await Promise.all(['a', 'b', 'c'].map((key) => client.set(key, 1))).finally(() => client.disconnect());
    } else await send(first.nodes[0], 'SET a 1 EX 600', 'SELECT 3', 'SET b 1');
    await send(first.nodes[0], [
      'FUNCTION',
      'LOAD',
      "#!lua name=x\nredis.register_function('f', function() end)",
    ]);
    for (const node of first.nodes)
      await send(
        node,
        'SCRIPT LOAD return',
        'ACL SETUSER guest on nopass',
        'CONFIG SET maxmemory 1 notify-keyspace-events KEA',
        'CLIENT PAUSE 600000 WRITE',
      );
    await first.remove();

    const second = await run();
    expect(second.env, notes.join('\n')).toEqual(first.env);
    expect(await stateOf(second)).toEqual(fresh);
  },
);

const SINGLE = { replicas: 0 };

const LASTING: readonly (readonly [string, TopologyOptions, (redis: TestTopology) => Promise<unknown>])[] = [
  ['a failover', { replicas: 1 }, (redis) => redis.failover()],
  ['a killed node', SINGLE, (redis) => redis.kill('master')],
  ['a paused node', SINGLE, (redis) => redis.pause('master')],
  ['a changed user', SINGLE, ({ nodes }) => send(nodes[0], 'ACL SETUSER default -hset')],
  ['a saved setting', SINGLE, ({ nodes }) => send(nodes[0], 'CONFIG SET maxmemory 1gb', 'CONFIG REWRITE')],
  [
    'a saved setting and reset statistics',
    SINGLE,
    ({ nodes }) => send(nodes[0], 'CONFIG SET maxmemory 1gb', 'CONFIG REWRITE', 'CONFIG RESETSTAT'),
  ],
  [
    'a setting of a sentinel',
    { shape: 'sentinel', replicas: 1 },
    (redis) => send(redis.sentinels[1], `SENTINEL SET ${redis.masterName} parallel-syncs 9`),
  ],
  [
    'moved slots',
    { shape: 'cluster', replicas: 0 },
    async (redis) => redis.reshard({ how: 'move', slots: 2, to: (await redis.status())[0]?.name ?? '' }),
  ],
];

test.for(LASTING)('after %s, the topology is replaced', { tags: ['release'] }, async ([, options, dirty]) => {
  const run = runsOf(options);
  const first = await run();
  const fresh = await stateOf(first);
  await dirty(first);
  await first.remove();
  expect(await fixture.leftovers(first.name)).toEqual([]);
  expect(notes.join()).toContain(`${first.name} cannot be reused`);
  expect(notes.join()).not.toContain('Check failed');
  expect(await stateOf(await run())).toEqual(fresh);
});

test('a reusable topology is replaced if it was changed while unused, or a program is still connected', {
  tags: ['release'],
}, async () => {
  const run = runsOf();
  const first = await run();
  await first.remove();
  await send(first.nodes[0], 'CONFIG SET maxmemory 1gb');
  const second = await run();
  const straggler = new Redis(second.url, { retryStrategy: () => null });
  await straggler.ping();
  await second.remove();
  await run().finally(() => straggler.disconnect());
  expect([...(await fixture.leftovers(first.name)), ...(await fixture.leftovers(second.name))]).toEqual([]);
});

test('a restart does not bring back what an earlier run saved', { tags: ['release'] }, async () => {
  const run = runsOf({ replicas: 0, persistence: 'none' });
  const first = await run();
  await send(first.nodes[0], 'SET a 1', 'SAVE');
  await first.remove();
  const second = await run();
  const node = (await second.status())[0]?.name ?? '';
  await second.kill(node);
  await second.start(node);
  expect([second.name, await send(second.nodes[0], 'DBSIZE')]).toEqual([first.name, [0]]);
});

test('of runs at the same time, exactly one gets it; with TLS and users too, but not with another password', {
  tags: ['release'],
}, async () => {
  const run = runsOf({ replicas: 0, tls: true, auth: 'users', password: 'first-password' });
  const first = await run();
  await first.remove();
  const rivals = await Promise.all([run(), run(), run()]);
  expect(
    rivals.filter(({ name }) => name === first.name),
    notes.join('\n'),
  ).toHaveLength(1);
  await rivals[0].remove();
  expect((await run({ password: 'second-password' })).password).toBe('second-password');
});

test('any run removes an unused topology whose time is up, or whose port it needs', {
  tags: ['release'],
}, async () => {
  const [run, engine] = [runsOf(), await fixture.engine()];
  const [old, inTheWay, other] = [await run(), await run(), await run()];
  for (const redis of [old, inTheWay, other]) await redis.remove();
  for (const offer of (await readIdleMarkers(engine)).filter(({ name }) => name === old.name)) {
    await removeVolume(engine, offer.volume);
    await writeIdleMarker(engine, { ...offer, expiresAt: Date.now() });
  }
  await run({ reuse: false, firstPort: Number(inTheWay.env.REDIS_PORT) });
  // The run of another test may be the one that removes it.
  await expect.poll(() => fixture.leftovers(old.name)).toEqual([]);
  expect(await fixture.leftovers(inTheWay.name)).toEqual([]);
  expect((await run()).name).toBe(other.name);
});

test('run --reuse leaves a topology that ls shows, and does not hand out one that was kept after a failure', async () => {
  const options = [
    '--reuse',
    '--keep-on-failure',
    '--replicas',
    '0',
    '--image',
    'redis:8.0',
    '--set',
    `maxmemoryMb=${randomInt(100, 999)}`,
  ];
  const run = async (exitCode: number): Promise<string> => {
    const { stdout, stderr, code } = await cli(
      'run',
      ...options,
      '--',
      process.execPath,
      '-p',
      `process.exitCode = ${exitCode}, process.env.REDIS_TOPOLOGY`,
    );
    names.add(stdout.trim());
    expect(code, stderr).toBe(exitCode);
    return stdout.trim();
  };
  const name = await run(0);
  expect(await succeed('ls')).toMatch(new RegExp(`${name} .*\\(left for reuse\\)`));
  expect(await run(3)).toBe(name);
  expect(await run(0)).not.toBe(name);
  expect(await listed(name)).not.toHaveProperty('temporary');
});

test('the next run gets a reusable topology back empty, until up makes it an ordinary topology', async () => {
  const run = runsOf();
  const first = await run();
  await send(first.nodes[0], 'SET a 1');
  await first.remove();
  const second = await run();
  expect([second.name, await send(second.nodes[0], 'DBSIZE')]).toEqual([first.name, [0]]);
  await second.remove();
  expect(await listed(first.name)).toMatchObject({ temporary: 'reusable' });

  await succeed('up', first.name);
  await send(first.nodes[0], 'SET order 1');
  expect((await run()).name).not.toBe(first.name);
  expect(await send(first.nodes[0], 'GET order')).toEqual(['1']);
});

test('commands that only read leave it to the next run; a write keeps it, and a conflict then names it', async () => {
  const run = runsOf();
  const first = await run();
  const { name } = first;
  await first.remove();
  const piped = (input: string) => startWithInput(input, ['cli', name]).ended;
  await succeed('cli', name, 'GET', 'a');
  expect(await piped('PING\nEXISTS a\n')).toEqual({ code: 0, stdout: 'PONG\n0\n', stderr: '' });
  await succeed('backup', name, name);
  await succeed('remove-backup', name);
  const second = await run();
  expect(second.name, notes.join('\n')).toBe(name);
  await second.remove();

  expect((await piped('PING\nSET mine 1')).stderr).toContain(`${name} is now a permanent topology`);
  const firstPort = Number(first.env.REDIS_PORT);
  await expect(run({ firstPort })).rejects.toThrow(`Port ${firstPort} belongs to the topology ${name}.`);
  expect(await send(first.nodes[0], 'GET mine')).toEqual(['1']);
});

test('a read does not hide that a program has used it', { tags: ['release'] }, async () => {
  const run = runsOf();
  const first = await run();
  await first.remove();
  await send(first.nodes[0], 'GET job');
  await succeed('cli', first.name, 'GET', 'a');
  expect((await run()).name).not.toBe(first.name);
});

test('down removes a reusable topology without saying that it becomes permanent', {
  tags: ['release'],
}, async () => {
  const first = await runsOf()();
  await first.remove();
  expect(await cli('down', first.name)).toMatchObject({ code: 0, stderr: '' });
});

test.for(['INCR jobs', 'GET job', 'EVAL return 0'])(
  'a reusable topology is replaced if a program has sent it %s while it was unused',
  async (command) => {
    const run = runsOf();
    const first = await run();
    await first.remove();
    await send(first.nodes[0], command);
    expect((await run()).name).not.toBe(first.name);
    expect(notes.join()).toContain(`a program has sent ${command.split(' ')[0]} since the last run`);
  },
);

test('the replacement of one that a program has used gets other ports, even if chance picks the same', {
  tags: ['release'],
}, async () => {
  const run = runsOf();
  const first = await run();
  await first.remove();
  await send(first.nodes[0], 'INCR jobs');
  const port = first.nodes[0]?.port ?? 0;
  const picks = [Math.floor((port - 10_000) / 16)];
  const random = crypto.randomInt;
  const rigged = (...range: [number]) => (range[0] === 600 ? picks.pop() : undefined) ?? random(...range);
  const spy = vi.spyOn(crypto, 'randomInt').mockImplementation(rigged);
  syncBuiltinESMExports();
  onTestFinished(() => {
    spy.mockRestore();
    syncBuiltinESMExports();
  });
  expect((await run()).nodes[0]?.port).not.toBe(port);
  expect(picks).toEqual([]);
});

test('a topology is not reused if localhost now leads to another server on its port', {
  tags: ['release'],
}, async () => {
  const start = runsOf();
  const first = await start();
  await first.remove();
  const other = createServer().listen(first.nodes[0]?.port, '::1');
  onTestFinished(() => void other.close());
  await once(other, 'listening');
  expect((await start()).nodes[0]?.port).not.toBe(first.nodes[0]?.port);
  expect(notes.join('\n')).toContain('another program listens on [::1]');
});
