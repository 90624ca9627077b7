import { expect, it } from 'vitest';
import { groupServers, type ServerGroup } from '../../../../src/diagnosis/discovery/grouping/group-servers';
import type { ContainerObservation } from '../../../../src/diagnosis/discovery/grouping/server-observation';
import { assignTopologyIdsAndNames } from '../../../../src/diagnosis/discovery/topology-identity';
import { clusterNode, master, replica, row, sentinel, server } from './servers';

const identities = (servers: readonly ContainerObservation[]) =>
  [...assignTopologyIdsAndNames(groupServers(servers, []), 'e').values()].sort((a, b) =>
    a.name.localeCompare(b.name),
  );
const pair = (m: string, r: string, place: number, before?: string) => [
  server(row(m, `172.17.0.${place}`), master(m), { lastTopologyId: before }),
  server(row(r, `172.17.0.${place + 1}`), replica(`172.17.0.${place}`, 6379, { replicationId: m }), {
    lastTopologyId: before,
  }),
];
const compose = (name: string, place: number, service: string) =>
  server(
    row(name, `172.17.0.${place}`, {
      rawLabels: { 'com.docker.compose.project': 'shop', 'com.docker.compose.service': service },
    }),
    master(name),
  );

it.each([
  [['redis-master', 'redis-slave-1'], 'redis'],
  [['cache-7000', 'cache-7001'], 'cache'],
  [['cache', 'cache-copy'], 'cache'],
  [['r1', 'r2'], 'r1'],
  [['left', 'right'], 'left'],
])('gives a topology of the containers %j the name %s', ([m = '', r = ''], name) => {
  expect(identities(pair(m, r, 2)).map((i) => i.name)).toEqual([name]);
});

it('calls a Compose project by its name, and its topologies by their services where it has several', () => {
  expect(identities([compose('shop-cache-1', 2, 'cache')])[0]?.name).toBe('shop');
  const both = identities([compose('shop-cache-1', 2, 'cache'), compose('shop-queue-1', 3, 'queue')]);
  expect(both.map((i) => i.name)).toEqual(['shop (cache)', 'shop (queue)']);
});

it('ignores a project label that Compose would not accept', () => {
  const rawLabels = { 'com.docker.compose.project': '../../x; reboot' };
  const [found] = identities([server(row('cache', '172.17.0.2', { rawLabels }), master('a'))]);
  expect(found?.name).toBe('cache');
});

it('tells topologies of the same name apart', () => {
  const names = identities([...pair('redis-a', 'redis-b', 2), ...pair('redis-x', 'redis-y', 4)]).map(
    (i) => i.name,
  );
  expect(names).toEqual(['redis (redis-a)', 'redis (redis-x)']);
});

it('gives the same id whatever the order, the addresses and the roles', () => {
  const [id] = identities(pair('a-1', 'a-2', 2));
  const [turned] = identities([...pair('a-2', 'a-1', 8)].reverse());
  expect(id?.id).toMatch(/^found-[0-9a-f]{12}$/);
  expect(turned?.id).toBe(id?.id);
});

it('knows a cluster by its smallest node id, though that node is away', () => {
  const peers = ['a', 'b'].map((id, i) => ({ id, ip: `172.17.0.${i + 2}`, port: 6379 }));
  const [a, b] = ['a', 'b'].map((id, i) =>
    server(row(`n${id}`, `172.17.0.${i + 2}`), clusterNode(id, peers)),
  );
  if (!a || !b) throw new Error('two nodes');
  expect(identities([b])[0]?.id).toBe(identities([a, b])[0]?.id);
});

it('keeps the id that the members had, and gives it to one group only', () => {
  const servers = [...pair('a-1', 'a-2', 2, 'T'), ...pair('b-1', 'b-2', 4, 'T')];
  const ids = identities(servers).map((i) => i.id);
  expect(ids).toContain('T');
  expect(new Set(ids).size).toBe(2);
});

it('keeps the id that its sentinel had when a replica returns that was a master for a moment', () => {
  const [first] = pair('a-1', 'a-2', 2, 'T');
  const [, returned] = pair('a-1', 'a-2', 2, 'A');
  const watching = server(row('s', '172.17.0.9'), sentinel('s', { masterName: 'm' }), {
    lastTopologyId: 'T',
  });
  expect(identities([first, returned, watching].filter((one) => one !== undefined))).toMatchObject([
    { id: 'T' },
  ]);
});

it('keeps the ids of two topologies whose sentinels take a replica from each other', () => {
  const shared = server(row('a-shared', '172.17.0.2'), replica('172.17.0.3', 6379, { runId: 'shared' }));
  const entry = {
    ip: '172.17.0.2',
    port: 6379,
    runId: 'shared',
    flags: ['slave'],
    isMasterLinkUp: true,
    offset: 0,
  };
  const group = (name: string, ...more: ContainerObservation[]): ServerGroup => {
    const view = { masterName: name, masterRunId: `run-${name}`, replicas: [entry] };
    const members = [
      server(row(`${name}-master`, undefined), master(name)),
      server(row(`${name}-sentinel`, undefined), sentinel(name, view)),
      ...more,
    ];
    return {
      members,
      missingPeers: [],
      masterNamesBySentinel: new Map(),
      addressesByMember: new Map(),
      memberByDuplicate: new Map(),
    };
  };
  const idsOf = (...groups: ServerGroup[]) =>
    groups.map((one) => assignTopologyIdsAndNames(groups, 'e').get(one)?.id);
  expect(idsOf(group('x', shared), group('y'))).toEqual(idsOf(group('x'), group('y', shared)));
});
