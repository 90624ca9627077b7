import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { Cluster, Redis } from 'ioredis';
import { expect, onTestFinished, test, vi } from 'vitest';
import { startTopologyInProcess } from '../../../../src/cli/library/start-topology';
import type { Address, TestTopology } from '../../../../src/cli/library-types';
import { COMMAND, cli } from '../../../fixtures/command-line';
import { quickFailover } from '../../../fixtures/fixture';
import { freePort } from '../../../lab/free-port';
import { commandOf, dataClient, startLogging } from './own-log';

const image = 'redis:8.6';

const SENTINEL = { image, shape: 'sentinel', replicas: 1, ...quickFailover(1000), forward: true } as const;

function closing<T extends Redis | Cluster>(client: T): T {
  client.on('error', () => {});
  onTestFinished(() => client.disconnect());
  return client;
}

/** Reads, so that the verdict does not depend on whether the last writes were replicated. */
async function keepReading(client: Redis | Cluster): Promise<void> {
  await client.get('b');
  const timer = setInterval(() => client.get('b').catch(() => {}), 100);
  onTestFinished(() => clearInterval(timer));
}

const tlsOf = ({ env }: TestTopology) => ({ ca: readFileSync(env.REDIS_CA_FILE ?? '') });

const portsOf = (addresses: readonly { readonly port?: number | undefined }[]): Set<number | undefined> =>
  new Set(addresses.map(({ port }) => port));

const ownAddresses = async (redis: TestTopology, role: string): Promise<Address[]> =>
  (await redis.status()).flatMap((node) =>
    node.role === role ? { host: '127.0.0.1', port: node.port ?? 0 } : [],
  );

test.each<'host' | 'containers'>(['host', 'containers'])(
  'a cluster for clients: %s, with TLS and a password, only ever names its forwarders',
  async (clients) => {
    const options = {
      image,
      clients,
      replicasPerMaster: 0,
      tls: true,
      password: 'open sesame',
      forward: true,
    };
    await using redis = await startTopologyInProcess({ shape: 'cluster', ...options });
    const redisOptions = { tls: tlsOf(redis), password: redis.password };
    const cluster = closing(new Cluster(redis.nodes, { redisOptions }));
    const value = `127.0.0.1:${(await ownAddresses(redis, 'master'))[0]?.port}`;
    for (const key of ['a', 'b', 'c']) await cluster.set(key, value);
    expect(await cluster.get('a')).toBe(value);
    expect(portsOf(cluster.nodes().map((node) => node.options))).toEqual(portsOf(redis.nodes));
    const first = closing(new Redis(redis.url, redisOptions));
    await expect(first.get('a')).rejects.toThrow(`127.0.0.1:${redis.nodes[2]?.port}`);
    for (const { port } of redis.nodes) {
      expect(await first.cluster('NODES')).toContain(` 127.0.0.1:${port}@`);
      expect(JSON.stringify(await first.cluster('SHARDS'))).toContain(`port",${port},"ip","127.0.0.1"`);
    }
  },
);

test.each<'host' | 'containers'>(['host', 'containers'])(
  'a program can pass the address from a reply to a server, with clients: %s',
  { tags: ['release'] },
  async (clients) => {
    await using redis = await startTopologyInProcess({ ...SENTINEL, clients });
    const client = closing(new Redis(redis.url));
    const [, , [[host = '', port = ''] = []]] = (await client.role()) as [string, number, string[][]];
    expect(portsOf(redis.nodes)).toContain(Number(port));
    expect(await client.call('FAILOVER', 'TO', host, port)).toBe('OK');
    const heir = closing(new Redis(Number(port), host));
    await expect.poll(async () => (await heir.role())[0]).toBe('master');
  },
);

test.each<'host' | 'containers'>(['host', 'containers'])(
  'sentinels for clients: %s, with TLS and users, lead to the forwarder of the next master',
  { tags: ['release'] },
  async (clients) => {
    await using redis = await startTopologyInProcess({ ...SENTINEL, clients, tls: true, auth: 'users' });
    const [tls, { password }] = [tlsOf(redis), redis];
    const login = { username: 'app', password, sentinelUsername: 'app', sentinelPassword: password };
    const secured = { tls, sentinelTLS: tls, enableTLSForSentinelMode: true };
    const client = closing(
      new Redis({ sentinels: redis.sentinels, name: redis.masterName, ...login, ...secured }),
    );
    await keepReading(client);
    const { programs } = await redis.drill({ fault: 'kill' });
    expect(programs).toMatchObject([{ via: 'forwarder', verdict: 'survived', outcome: 'back', user: 'app' }]);
    expect(client.stream.remotePort).toBe(redis.nodes[1]?.port);
  },
);

test('a frozen node is silent, a killed one refuses connections, and an added one gets a forwarder', async () => {
  await using redis = await startTopologyInProcess({ image, replicas: 0, forward: true });
  const [{ name = '' } = {}] = await redis.status();
  const { port = 0 } = redis.nodes[0] ?? {};
  await redis.pause(name);
  const socket = connect(port, '127.0.0.1');
  socket.write('PING\r\n');
  await expect(once(socket, 'data', { signal: AbortSignal.timeout(1500) })).rejects.toThrow('aborted');
  const reply = once(socket, 'data');
  await redis.unpause(name);
  expect(String(await reply)).toBe('+PONG\r\n');
  const closed = once(socket, 'close');
  await redis.kill(name);
  await closed;
  await expect(once(connect(port, '127.0.0.1'), 'connect')).rejects.toThrow('ECONNREFUSED');
  await redis.start(name);
  expect(String(await buffer(connect(port, '127.0.0.1').end('PING\r\n')))).toBe('+PONG\r\n');
  await redis.apply({ replicas: 1 });
  const [own] = await ownAddresses(redis, 'replica');
  const master = closing(new Redis(redis.url));
  const announced = async (): Promise<number> =>
    Number(/,port=(\d+)/.exec(await master.info('replication'))?.[1]);
  await vi.waitFor(async () => expect(await announced()).not.toBe(own?.port));
  expect(await closing(new Redis(await announced())).role()).toEqual(
    expect.arrayContaining(['slave', '127.0.0.1', port]),
  );
});

test('a disconnected master is silent, also behind a published port', {
  tags: ['docker', 'release'],
}, async () => {
  await using redis = await startTopologyInProcess({
    image,
    shape: 'cluster',
    nodeTimeoutMs: 1000,
    forward: true,
  });
  const client = (connectionName: string, more = {}) =>
    closing(new Cluster(redis.nodes, { redisOptions: { connectionName }, ...more }));
  await Promise.all([client('plain'), client('cured', { slotsRefreshInterval: 500 })].map(keepReading));
  const { programs } = await redis.drill({ fault: 'disconnect', holdMs: 6000 });
  expect(programs).toMatchObject([
    { name: 'plain', verdict: 'failed', hung: true },
    { name: 'cured', verdict: 'survived', outcome: 'back' },
  ]);
});

test('a client that dials the nodes is sampled beside one that is forwarded', {
  tags: ['release'],
}, async () => {
  await using redis = await startTopologyInProcess({ ...SENTINEL, clients: 'host' });
  const client = (connectionName: string, sentinels: Address[]) =>
    closing(new Redis({ sentinels, name: redis.masterName, connectionName }));
  await keepReading(client('forwarded', redis.sentinels));
  await keepReading(client('direct', await ownAddresses(redis, 'sentinel')));
  const { programs } = await redis.drill({ fault: 'kill' });
  expect(programs.map((one) => [one.name, 'via' in one, one.verdict]).sort()).toEqual([
    ['direct', false, 'survived'],
    ['forwarded', true, 'survived'],
  ]);
});

test.each([
  ['sentinel', SENTINEL],
  ['cluster', { image, shape: 'cluster', nodeTimeoutMs: 1000, forward: true }],
] as const)(
  '%s: the verdicts on BullMQ, node-redis and a subscriber agree with their logs',
  { tags: ['release'] },
  async (_, options) => {
    await using redis = await startTopologyInProcess(options);
    const recipes = [
      { name: 'bullmq', library: 'ioredis', work: 'queue' },
      { name: 'node-redis', library: 'node-redis' },
      { name: 'subscriber', library: 'ioredis', work: 'subscribe' },
    ] as const;
    const running = await startLogging(recipes, redis.env);
    const from = Date.now();
    const { programs } = await redis.drill({ fault: 'kill', holdMs: 12_000 });
    const [to, data] = [Date.now(), dataClient(redis.env).on('error', () => {})];
    for (const program of running) {
      const { dead, lost } = await program.truth(data, from, to);
      const rows = programs.filter(({ name }) => name.split(':')[0] === program.recipe.name);
      const said = rows.map(({ name, summary }) => `${name}: ${summary}`).join('\n');
      expect.soft(rows, said).toContainEqual(expect.objectContaining({ via: 'forwarder' }));
      expect
        .soft(
          rows.every(({ verdict }) => verdict === 'survived'),
          said,
        )
        .toBe(!dead && lost === 0);
    }
  },
);

const SINGLE = ['run', '--image', image, '--replicas', '0', '--drill', 'freeze', '--json'];

test('with --port, the variables name that port, and the program is sampled', {
  tags: ['posix', 'release'],
}, async () => {
  const port = `${await freePort()}`;
  const program = commandOf({ name: 'shop', library: 'ioredis', fixed: true });
  const words = ['sh', '-c', `test "$REDIS_PORT" = ${port} && exec "$@"`, '-', ...program];
  const { code, stdout, stderr } = await cli(...SINGLE, '--port', port, '--', ...words);
  expect(code, stderr.slice(-500)).toBe(0);
  expect(JSON.parse(stdout).programs).toMatchObject([{ name: 'shop', outcome: 'back' }]);
  expect(stdout).not.toContain('"via"');
});

test('run --drill samples a program that finds the nodes by itself', {
  tags: ['posix', 'release'],
}, async () => {
  const program = commandOf({ name: 'shop', library: 'ioredis', fixed: true });
  const lookUp = `eval "$(${COMMAND} env "$REDIS_TOPOLOGY")" && exec "$@"`;
  const { code, stdout, stderr } = await cli(...SINGLE, '--', 'sh', '-c', lookUp, '-', ...program);
  expect(code, stderr.slice(-500)).toBe(0);
  expect(JSON.parse(stdout).programs).toMatchObject([{ name: 'shop', outcome: 'back' }]);
  expect(stdout).not.toContain('"via"');
});
