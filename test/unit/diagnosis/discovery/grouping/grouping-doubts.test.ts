import { expect, test } from 'vitest';
import { requireTopologyExists } from '../../../../../src/core/model/failure';
import type { Repair } from '../../../../../src/core/model/rules/remedy';
import { countSlots, type SlotRange } from '../../../../../src/core/model/slot-ranges';
import type { TopologySnapshot } from '../../../../../src/core/model/snapshot';
import { render } from '../../../../../src/core/model/text';
import { toDiscoveredTopology } from '../../../../../src/diagnosis/discovery/grouping/discovered-topology';
import { groupServers } from '../../../../../src/diagnosis/discovery/grouping/group-servers';
import { findGroupingUncertainty } from '../../../../../src/diagnosis/discovery/grouping/grouping-doubts';
import type {
  ContainerObservation,
  NodeReply,
} from '../../../../../src/diagnosis/discovery/grouping/server-observation';
import { planRepair } from '../../../../../src/diagnosis/repair-plans/plan-repair';
import { clusterNode, master, replica, row, sentinel, server } from '../servers';

/** The topologies of these servers, by the names of their nodes. */
function topologiesOf(servers: readonly ContainerObservation[]): Record<string, TopologySnapshot> {
  const groups = groupServers(servers);
  const context = { engineId: '', previousSnapshot: undefined, pollResultOf: () => undefined, now: 0 };
  return Object.fromEntries(
    groups.map((group) => {
      const name = group.members
        .map(({ id }) => id)
        .sort()
        .join();
      return [
        name,
        toDiscoveredTopology(
          group,
          { id: name, name, groupingUncertainty: findGroupingUncertainty(group, groups) },
          context,
        ),
      ];
    }),
  );
}

/** `allowed`, or why not. */
function answerTo(repair: Repair, topology: TopologySnapshot | undefined): string {
  const planned = planRepair(repair, requireTopologyExists(topology), new Map());
  return planned.kind === 'cannot' ? render(planned.why) : 'allowed';
}

function loneNode(i: number, slots: SlotRange[], configEpoch = 0): ContainerObservation {
  const ip = `172.17.0.${i + 1}`;
  const told = clusterNode(`id${i}`, [{ id: `id${i}`, ip, port: 6379, slots, configEpoch }]);
  if (told.kind !== 'data' || !told.cluster) throw new Error('no cluster node');
  return server(row(`n${i}`, ip), {
    ...told,
    cluster: { ...told.cluster, slotsAssigned: countSlots(slots) },
  });
}

const COVER: Repair = { kind: 'coverSlots', slots: [[100, 16_383]] };

test('the nodes of an interrupted creation are one topology on the default bridge, and a node without an epoch is not', () => {
  const nodes = [
    loneNode(1, [[0, 99]], 1),
    loneNode(2, [[100, 16_383]], 2),
    loneNode(3, [], 3),
    loneNode(4, []),
  ];
  const topologies = topologiesOf(nodes);
  expect(Object.keys(topologies)).toEqual(['n1,n2,n3', 'n4']);
  expect(topologies.n4?.groupingUncertainty).toEqual({
    kind: 'cluster',
    candidateContainerNames: ['n1', 'n2', 'n3'],
  });
});

test('a lone cluster node with some slots gets no others until the user says that it is complete', () => {
  const node = loneNode(1, [[0, 99]]);
  expect(answerTo(COVER, topologiesOf([node]).n1)).toContain('only a part');
  expect(answerTo(COVER, topologiesOf([{ ...node, explicitGroupKey: 'n1' }]).n1)).toBe('allowed');
});

test('a lone cluster node with all slots, or with none and no neighbor, raises no doubt about its grouping', () => {
  for (const slots of [[], [[0, 16_383]]] satisfies SlotRange[][])
    expect(topologiesOf([loneNode(1, slots)]).n1).not.toHaveProperty('groupingUncertainty');
});

test('what the user put together is one topology without a question, even if a container is stopped', () => {
  const stopped = server(row('n3', '172.17.0.9', { state: 'exited' }), undefined, {
    notRunSinceDiscovery: true,
  });
  const servers = [loneNode(1, [[0, 99]]), loneNode(2, []), stopped].map((one) => ({
    ...one,
    explicitGroupKey: 'x',
  }));
  expect(topologiesOf(servers)).toEqual({
    'n1,n2,n3': expect.not.objectContaining({ groupingUncertainty: expect.anything() }),
  });
});

const inProject = (name: string, ip: string, told: NodeReply): ContainerObservation =>
  server(row(name, ip, { rawLabels: { 'com.docker.compose.project': 'shop' } }), told);

test.each([
  ['redis-master', 'redis-slave', undefined],
  ['a', 'b', undefined],
  ['cache', 'queue', true],
])(
  'the user is asked whether the empty masters %s and %s of one project belong together (unlikely: %s)',
  (one, other, isUnlikely) => {
    const topologies = topologiesOf([
      inProject(one, '10.0.0.1', master('x')),
      inProject(other, '10.0.0.2', master('y')),
    ]);
    expect(topologies[one]?.groupingUncertainty).toEqual({
      kind: 'replica',
      candidateContainerNames: [other],
      isUnlikely,
    });
  },
);

test.each([
  ['redis', true],
  ['redis-replica-2', undefined],
])('for a master with a replica, the empty master %s beside it is unlikely: %s', (empty, isUnlikely) => {
  const topologies = topologiesOf([
    inProject('redis-primary', '10.0.0.1', master('x')),
    inProject('redis-replica-1', '10.0.0.2', replica('10.0.0.1', 6379, { replicationId: 'x' })),
    inProject(empty, '10.0.0.3', master('y')),
  ]);
  expect([
    topologies['redis-primary,redis-replica-1']?.groupingUncertainty,
    topologies[empty]?.groupingUncertainty,
  ]).toEqual([
    { kind: 'replica', candidateContainerNames: [empty], isUnlikely },
    { kind: 'replica', candidateContainerNames: ['redis-primary'] },
  ]);
});

test('no replica is promoted while a master that may be its own is running', () => {
  const orphan = server(
    row('redis-replica', '172.17.0.3'),
    replica('172.17.0.9', 6379, { up: false, offset: 100 }),
  );
  const promote: Repair = { kind: 'takeOver', replicas: ['redis-replica/redis-replica'] };
  const moved = server(row('redis-master', '172.17.0.2'), master('x'));
  expect(answerTo(promote, topologiesOf([orphan, moved])['redis-replica'])).toContain('only a part');
  expect(answerTo(promote, topologiesOf([orphan])['redis-replica'])).toBe('allowed');
});

test('no quorum is set while sentinels with the same master name have not found the master', () => {
  const watcher = (name: string, ip: string, masterIp: string) =>
    server(row(name, ip), sentinel(name, { masterName: 'main', masterIp }), { port: 26_379 });
  const found = [server(row('m', '172.17.0.2'), master('x')), watcher('s1', '172.17.0.3', '172.17.0.2')];
  const quorum: Repair = { kind: 'setQuorum', sentinels: ['m,s1/s1'], masterName: 'main', quorum: 1 };
  const lost = watcher('s2', '172.17.0.4', '127.0.0.1');
  expect(answerTo(quorum, topologiesOf([...found, lost])['m,s1'])).toContain('only a part');
  expect(answerTo(quorum, topologiesOf(found)['m,s1'])).toBe('allowed');
});
