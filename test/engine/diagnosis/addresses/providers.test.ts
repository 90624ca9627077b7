// @module-tag linux
import { execFileSync } from 'node:child_process';
import dns from 'node:dns';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { render } from '../../../../src/core/model/text';
import { SavedAddressMonitor } from '../../../../src/ui/diagnosis/saved-addresses';
import { freePort } from '../../../lab/free-port';
import { type PlainServer, PlainServers, says } from '../../../lab/plain-servers';
import { testLog } from '../../../lab/test-log';
import { diagnoseAt } from './diagnose-at';

vi.mock('vscode', () => import('../../../fixtures/offline/fake-vscode'));

let servers: PlainServers;
beforeEach(() => {
  servers = new PlainServers();
});
afterEach(() => servers.stop());

/** @returns the address at which it listens */
async function listen(onClient: (client: Socket) => void): Promise<string> {
  const server = createServer((client) => onClient(client.on('error', () => client.destroy()))).listen(
    0,
    '127.0.0.1',
  );
  await once(server, 'listening');
  onTestFinished(() => void server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** A proxy that changes the text of a server's replies. */
const rewriting = ({ port }: PlainServer, change: (reply: string) => string): Promise<string> =>
  listen((client) => {
    const upstream = connect(port, '127.0.0.1').on('error', () => client.destroy());
    const rewrite = (whole: string, length: string, body: string): string =>
      body.length === Number(length) ? `$${change(body).length}\r\n${change(body)}\r\n` : whole;
    client
      .pipe(upstream)
      .on('data', (data) => client.write(String(data).replace(/\$(\d+)\r\n([^$]*\n)\r\n/g, rewrite)));
  });

async function oneShard(...lines: string[]): Promise<[PlainServer, PlainServer]> {
  const bus = await freePort();
  const master = await servers.start('cluster-enabled yes', `cluster-port ${bus}`, ...lines);
  const replica = await servers.start('cluster-enabled yes', `cluster-port ${await freePort()}`, ...lines);
  await master.ask('CLUSTER', 'ADDSLOTSRANGE', 0, 16_383);
  await replica.ask('CLUSTER', 'MEET', '127.0.0.1', master.port, bus);
  await says(replica, ['CLUSTER', 'INFO'], /cluster_state:ok/);
  await replica.ask('CLUSTER', 'REPLICATE', (await master.ask('CLUSTER', 'MYID')).trim());
  await says(master, ['CLUSTER', 'NODES'], /slave/);
  await says(master, ['CLUSTER', 'INFO'], /cluster_state:ok/);
  await says(master, ['INFO'], /state=online/);
  await says(replica, ['INFO'], /master_link_status:up/);
  return [master, replica];
}

async function verdictAt(address: string) {
  const { health, findings, topology } = await diagnoseAt(address);
  const answering = topology.nodes.filter(({ pollResult }) => pollResult.kind === 'data').length;
  return [health.level, answering, ...findings.map(({ rule, severity }) => `${rule} ${severity}`)];
}

test('a cluster with one shard is healthy only if a provider runs it', async () => {
  const [master, replica] = await oneShard();
  expect(await verdictAt(master.address)).toEqual(['warning', 2, 'too-few-masters warning']);
  const named = (reply: string) => reply.replace(/^os:.*/m, 'os:Amazon ElastiCache');
  const both = [await rewriting(master, named), await rewriting(replica, named)];
  expect(await verdictAt(both.join())).toEqual(['ok', 2, 'too-few-masters info']);

  // In its emulated cluster mode, a replica of Dragonfly does not know the id of its master.
  const id = (await master.ask('CLUSTER', 'MYID')).trim();
  const dragonfly = await rewriting(replica, (reply) => reply.replaceAll(id, ''));
  for (const node of [master, replica]) await node.ask('ACL', 'SETUSER', 'default', '-config');
  expect(await verdictAt(master.address)).toEqual(['ok', 2, 'too-few-masters info']);
  expect(await verdictAt(dragonfly)).toEqual(['ok', 2, 'too-few-masters info']);
});

test('a cluster node whose announced host name does not resolve is asked at its address', {
  tags: ['release'],
}, async () => {
  const [master] = await oneShard('cluster-announce-hostname node.test');
  await says(master, ['CLUSTER', 'NODES'], /node\.test.*node\.test/s);
  const error = Object.assign(new Error('getaddrinfo ENOTFOUND node.test'), { code: 'ENOTFOUND' });
  const stub = vi
    .spyOn(dns, 'lookup')
    .mockImplementation(((_: string, __: unknown, done: never) => process.nextTick(done, error)) as never);
  onTestFinished(() => stub.mockRestore());
  expect((await diagnoseAt(master.address)).topology.nodes.map(({ pollResult }) => pollResult.kind)).toEqual([
    'data',
    'data',
  ]);
});

test.each([
  ['closes the connection', (client: Socket) => client.end()],
  ['returns an error', (client: Socket) => client.write("-ERR unknown command 'INFO'\r\n")],
])(
  'a server that answers PING, but %s at INFO, is reported as a probable proxy',
  { tags: ['release'] },
  async (_, refuse) => {
    const address = await listen((client) =>
      client.on('data', (data) => {
        for (const [command] of String(data).matchAll(/PING|SETNAME|INFO/g))
          if (command === 'INFO') refuse(client);
          else client.write(command === 'PING' ? '+PONG\r\n' : '+OK\r\n');
      }),
    );
    await expect(diagnoseAt(address)).rejects.toThrow('probably a proxy');
  },
);

test('when the named master dies, the advice begins with starting it, and the next window finds its successor', async () => {
  const lines = ['requirepass s3cret', 'masterauth s3cret'];
  const master = await servers.start(...lines);
  const replica = await servers.replicaOf(master, ...lines);
  await master.ask('SET', 'key', 'value');
  await says(replica, ['GET', 'key'], /value/);
  const [state, secrets] = [new Map(), new Map()];
  const storage = {
    workspaceState: { get: (key: string) => state.get(key) ?? {}, update: state.set.bind(state) },
    secrets: { get: secrets.get.bind(secrets), store: secrets.set.bind(secrets) },
  } as never;
  const [first, next] = [
    new SavedAddressMonitor(storage, testLog),
    new SavedAddressMonitor(storage, testLog),
  ];
  for (const window of [first, next]) onTestFinished(() => window.dispose());
  const entry = { seeds: [{ host: '127.0.0.1', port: master.port }], tls: false, allowed: 'all' as const };
  const survey = await first.createAddressPoller({ entry, logins: [{ password: 's3cret' }] });
  await survey.poll();
  await first.add(survey);

  master.process.kill('SIGKILL');
  await says(replica, ['INFO'], /master_link_status:down/);
  const [{ remedy, shellCommands: commands } = {}] = (await diagnoseAt(replica.address, 's3cret')).findings;
  expect(remedy?.kind === 'advice' && render(remedy.text)).toMatch(
    new RegExp(`^Start ${master.address} again`),
  );
  expect(commands).toEqual([
    expect.stringContaining('REDISCLI_AUTH'),
    expect.stringContaining('REPLICAOF NO ONE'),
  ]);

  await replica.ask('REPLICAOF', 'NO', 'ONE');
  const { findings } = await diagnoseAt(`${master.address},${replica.address}`, 's3cret');
  expect(findings.map(({ rule }) => rule)).toContain('server-down');
  await next.relistTopologies();
  const { nodes = [] } = (await next.queryNodes(survey.id)) ?? {};
  expect(Object.fromEntries(nodes.map(({ name, pollResult }) => [name, pollResult.kind]))).toEqual({
    [master.address]: 'unreachable',
    [replica.address]: 'data',
  });
});

test('a replica that announces its master’s port is the cause when that replicates itself, and the commands fix both', {
  tags: ['release'],
}, async () => {
  const master = await servers.start();
  const replica = await servers.start(
    `replicaof 127.0.0.1 ${master.port}`,
    `replica-announce-port ${master.port}`,
  );
  await says(replica, ['INFO'], /master_link_status:up/);
  const [sentinel] = await servers.sentinelsOf(master);
  // The sentinels would do this themselves after some seconds.
  await master.ask('REPLICAOF', '127.0.0.1', master.port);
  const { topology, findings } = await diagnoseAt(`${sentinel.address},${replica.address}`);
  expect([topology.nodes.length, findings[0]?.rule]).toEqual([5, 'announces-master']);
  execFileSync('sh', ['-ec', findings[0]?.shellCommands?.join('\n') ?? 'false']);
  await says(master, ['INFO'], new RegExp(`role:master.*port=${replica.port},state=online`, 's'));
  expect(await sentinel.ask('SENTINEL', 'REPLICAS', 'shop')).not.toContain(master.address);
});

test('a password that only the replicas were given is the first finding', async () => {
  const master = await servers.start();
  const replica = await servers.start(
    `replicaof 127.0.0.1 ${master.port}`,
    'requirepass s3cret',
    'masterauth s3cret',
  );
  const sentinel = await servers.start(`sentinel monitor shop 127.0.0.1 ${master.port} 1`);
  const { findings } = await diagnoseAt(`${sentinel.address},${replica.address}`, 's3cret');
  expect(findings.slice(0, 2).map(({ rule }) => rule)).toEqual(['master-lacks-password', 'sync-fails']);
});

test('a server that is named both directly and through a load balancer is asked directly', {
  tags: ['release'],
}, async () => {
  const masters = [await servers.start(), await servers.start()];
  let connections = 0;
  const balancer = await listen((client) => {
    const port = masters[connections++ % masters.length]?.port ?? 0;
    client.pipe(connect(port, '127.0.0.1').on('error', () => client.destroy())).pipe(client);
  });
  const own = masters.map(({ port }) => `127.0.0.1:${port}`);
  const { topology } = await diagnoseAt([balancer, ...own].join());
  expect(topology.nodes.map(({ name }) => name).sort()).toEqual(own.sort());
  expect(topology.multiServerAddresses).toEqual([balancer]);
});

test('a cluster that has lost its only master gets the command that promotes the replica', {
  tags: ['release'],
}, async () => {
  const [master, replica] = await oneShard('cluster-node-timeout 500');
  await master.ask('SET', 'kept', 'yes');
  await says(replica, ['DBSIZE'], /^1/);
  master.process.kill('SIGKILL');
  await says(replica, ['CLUSTER', 'NODES'], /master,fail/);
  const { findings } = await diagnoseAt(`127.0.0.1:${replica.port}`);
  const commands = findings.flatMap((finding) => finding.shellCommands ?? []);
  expect(commands).toEqual([`redis-cli -h 127.0.0.1 -p ${replica.port} CLUSTER FAILOVER TAKEOVER`]);
  execFileSync('sh', ['-c', commands.join('\n')]);
  await says(replica, ['CLUSTER', 'INFO'], /cluster_state:ok/);
  expect(await replica.ask('GET', 'kept')).toMatch(/^yes/);
});

test('a sentinel whose command SENTINEL is renamed is the cause, and is not called dead', {
  tags: ['release'],
}, async () => {
  const master = await servers.start();
  const monitors = `sentinel monitor shop 127.0.0.1 ${master.port} 1`;
  const sentinel = await servers.start(monitors, 'rename-command SENTINEL XSENTINEL');
  const { findings } = await diagnoseAt(`${master.address},${sentinel.address}`);
  const rules = findings.map(({ rule }) => rule);
  expect(rules).toContain('renamed-sentinel');
  expect(rules).not.toContain('server-down');
});
