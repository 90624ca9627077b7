// @module-tag release
// @module-tag docker
import { readdir, readFile, readlink } from 'node:fs/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { observedRole } from '../../../../src/core/model/topology';
import type { EngineMonitor } from '../../../../src/core/monitor/engine-monitor';
import { ByHand, ports } from '../../../fixtures/by-hand';

const IMAGE = 'redis:7.0';
const hand = new ByHand();
const sentinelPorts = ports(3);

/** The write-up's three parts, with its own commands. */
beforeAll(async () => {
  await threeByAddress();
  await Promise.all([threeSentinels(), sixInACluster()]);
  await whole(hand.monitor);
}, 120_000);

afterAll(() => hand.dispose(), 60_000);

/** On a busy machine a server may answer too late to be taken for one at the first attempt. */
async function whole(monitor: EngineMonitor): Promise<void> {
  const answers = (name: string) => {
    const { nodes } = hand.of(name, monitor);
    return (
      nodes.length === 6 && nodes.every(({ pollResult }) => ['data', 'sentinel'].includes(pollResult.kind))
    );
  };
  monitor.setViewing('whole', 'all');
  await monitor.refresh();
  await hand.until('all are found', async () => answers('master') && answers('7000'), 60_000);
  monitor.setViewing('whole', undefined);
}

async function threeByAddress(): Promise<void> {
  await Promise.all(['master', 'slave-1', 'slave-2'].map((name) => hand.run(name, IMAGE, 'redis-server')));
  const master = await hand.ip('master');
  for (const slave of ['slave-1', 'slave-2']) {
    await hand.until('it listens', async () => (await hand.cli(slave, 'PING')) === 'PONG');
    await hand.cli(slave, 'SLAVEOF', master, '6379');
  }
  for (const slave of ['slave-1', 'slave-2']) {
    await hand.until('linked', async () =>
      /link_status:up/.test(await hand.cli(slave, 'INFO', 'replication')),
    );
  }
}

async function threeSentinels(): Promise<void> {
  const master = await hand.ip('master');
  for (const [i, port] of sentinelPorts.entries()) {
    const conf = await hand.file(
      'sentinel.conf',
      [
        `port ${port}`,
        'protected-mode no',
        `sentinel monitor mymaster ${master} 6379 2`,
        'sentinel failover-timeout mymaster 180000',
        'sentinel parallel-syncs mymaster 1',
        '',
      ].join('\n'),
    );
    const inside = '/usr/local/etc/redis/sentinel.conf';
    await hand.run(
      `sentinel-${i + 1}`,
      '--net=host',
      '-v',
      `${conf}:${inside}`,
      IMAGE,
      'redis-sentinel',
      inside,
    );
  }
  await hand.until('they know each other', async () => {
    const said = await hand.cli('sentinel-1', '-p', String(sentinelPorts[0]), 'INFO', 'sentinel');
    return /slaves=2,sentinels=3/.test(said);
  });
}

async function sixInACluster(): Promise<void> {
  const network = await hand.network('redis-cluster-net');
  const numbers = [7000, 7001, 7002, 7003, 7004, 7005];
  await Promise.all(
    numbers.map(async (port) => {
      const conf = await hand.file('redis.conf', `port ${port}\ncluster-enabled yes\nprotected-mode no\n`);
      const inside = '/usr/local/etc/redis/redis.conf';
      await hand.run(
        String(port),
        '--net',
        network,
        '-v',
        `${conf}:${inside}`,
        IMAGE,
        'redis-server',
        inside,
      );
    }),
  );
  const cli = (port: number, ...args: string[]) => hand.cli(String(port), '-p', String(port), ...args);
  for (const port of numbers)
    await hand.until('it listens', async () => (await cli(port, 'PING')) === 'PONG');
  for (const port of numbers.slice(1))
    await cli(7000, 'CLUSTER', 'MEET', await hand.ip(String(port)), String(port));
  for (const [replica, master] of [
    [7001, 7000],
    [7003, 7002],
    [7005, 7004],
  ] as const) {
    const id = await cli(master, 'CLUSTER', 'MYID');
    await hand.until('it follows', async () => (await cli(replica, 'CLUSTER', 'REPLICATE', id)) === 'OK');
  }
  // Of the ranges that were added by hand, some got lost.
  await cli(7000, 'CLUSTER', 'ADDSLOTSRANGE', '0', '1036', '1361', '5460');
  await hand.until('all know all', async () => {
    const seen = await Promise.all(numbers.map((port) => cli(port, 'CLUSTER', 'NODES')));
    return seen.every(
      (s) => s.split('\n').length === 6 && (s.match(/slave/g) ?? []).length === 3 && /1361-5460/.test(s),
    );
  });
}

test('three servers that replicate by IP address and the sentinels on the host network form one topology', () => {
  const topology = hand.of('master');
  expect(hand.inShort(topology)).toEqual([
    'master master',
    'slave-1 replica',
    'slave-2 replica',
    'sentinel-1 sentinel',
    'sentinel-2 sentinel',
    'sentinel-3 sentinel',
  ]);
  expect(topology).toMatchObject({
    shape: 'sentinel',
    origin: 'discovered',
    state: 'complete',
    spec: undefined,
  });
  expect(topology.nodes.map((n) => n.intendedRole)).toEqual([
    'master',
    'replica',
    'replica',
    'sentinel',
    'sentinel',
    'sentinel',
  ]);
  expect(topology.nodes.slice(3).map((n) => [n.port, n.monitoredMasterNames])).toEqual(
    sentinelPorts.map((port) => [port, ['mymaster']]),
  );
});

test('six nodes on another network form a cluster with the right shards, despite unassigned slots', () => {
  const topology = hand.of('7000');
  expect(topology.shape).toBe('cluster');
  expect(hand.inShort(topology)).toEqual([
    '7000 master',
    '7001 replica',
    '7002 master',
    '7003 replica',
    '7004 master',
    '7005 replica',
  ]);
  expect(topology.nodes.map((n) => n.shard)).toEqual([0, 0, 1, 1, 2, 2]);
  const [first] = topology.nodes;
  expect(first?.pollResult.kind === 'data' && first.pollResult.cluster?.slotsAssigned).toBe(5137);
});

test('another window discovers the same topologies, with the same ids and names', async () => {
  const other = hand.newLab();
  await whole(other);
  const ids = (monitor = hand.monitor) =>
    hand.topologies(monitor).map((t) => [t.id, t.name, t.nodes.map((n) => n.id)]);
  expect(ids(other)).toEqual(ids());
});

test('discovery writes no key and changes no configuration', async () => {
  for (const [name, port] of [
    ['master', '6379'],
    ['7000', '7000'],
  ] as const) {
    expect(await hand.cli(name, '-p', port, 'DBSIZE')).toBe('0');
    const stats = await hand.cli(name, '-p', port, 'INFO', 'commandstats');
    expect(stats).not.toMatch(
      /cmdstat_(config\|(set|rewrite)|set|del|flush\w+|slaveof|replicaof|acl\S*|client\|kill)\b/,
    );
  }
});

test('a monitor opens only one connection to each node', async () => {
  const other = hand.newLab();
  await whole(other);
  // Other labs may be at work on this engine: what counts are this process's own sockets, for two labs here.
  expect(await ownSockets(await hand.ip('master'), 6379)).toBe(hand.labs.length);
  expect(await ownSockets(await hand.ip('7000'), 7000)).toBe(hand.labs.length);
});

/** How many sockets of this process are connected to an address (proc(5): hexadecimal, the address back to front). */
async function ownSockets(ip: string, port: number): Promise<number> {
  const hex = (n: number, digits: number) => n.toString(16).toUpperCase().padStart(digits, '0');
  const back = ip.split('.').reverse();
  const remote = `${back.map((part) => hex(Number(part), 2)).join('')}:${hex(port, 4)}`;
  const fds = await readdir('/proc/self/fd');
  const links = await Promise.all(fds.map((fd) => readlink(`/proc/self/fd/${fd}`).catch(() => '')));
  const own = new Set(links.map((link) => /socket:\[(\d+)\]/.exec(link)?.[1]));
  const lines = (await readFile('/proc/self/net/tcp', 'utf8'))
    .split('\n')
    .map((line) => line.trim().split(/\s+/));
  return lines.filter((f) => f[2] === remote && f[3] === '01' && own.has(f[9])).length;
}

test('a master that stops stays in its topology, which knows its new master', async () => {
  hand.monitor.setViewing('test', 'all');
  const before = hand.of('master');
  await hand.docker('stop', hand.name('7002'));
  await hand.until('it shows as stopped', async () => hand.node('7002').container?.state === 'exited');
  expect(hand.of('7002').id).toBe(hand.of('7000').id);
  // A window that never saw it run knows it by the id in its own file.
  const other = hand.newLab();
  await other.refresh();
  await hand.until('it shows there too', async () =>
    hand.inShort(hand.of('7002', other)).includes('7002 exited'),
  );
  expect(hand.of('7002', other).id).toBe(hand.of('7002').id);
  other.dispose();
  await hand.docker('stop', hand.name('master'));
  await hand.cli('slave-1', 'REPLICAOF', 'NO', 'ONE');
  await hand.cli('slave-2', 'REPLICAOF', await hand.ip('slave-1'), '6379');
  await hand.until('the roles are seen', async () => observedRole(hand.node('slave-1')) === 'master');
  await hand.until('slave-2 follows', async () => {
    const { pollResult } = hand.node('slave-2');
    return (
      pollResult.kind === 'data' &&
      pollResult.replication.role === 'replica' &&
      pollResult.replication.linkStatus === 'up'
    );
  });
  expect(hand.of('master').id).toBe(before.id);
  expect(hand.of('slave-2').id).toBe(before.id);
  await hand.until('it shows as stopped', async () => hand.node('master').pollResult.kind === 'notRunning');
  await hand.docker('start', hand.name('master'));
  await hand.until('it responds again', async () => hand.node('master').pollResult.kind === 'data');
  expect(hand.of('master').id).toBe(before.id);
  hand.monitor.setViewing('test', undefined);
}, 60_000);
