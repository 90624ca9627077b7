import { describe, expect, test } from 'vitest';
import { withCurrentNodeCounts } from '../../../../src/core/model/sizes';
import type { TopologySnapshot } from '../../../../src/core/model/snapshot';
import { defaultSpec, nodeCount, type TopologyShape } from '../../../../src/core/model/spec';
import { render } from '../../../../src/core/model/text';
import type { NodeAdditionRequest } from '../../../../src/topologies/scaling/plan-addition';
import { planAddition } from '../../../../src/topologies/scaling/plan-addition';
import { additionQuestion } from '../../../../src/topologies/scaling/questions';
import { master, observed, replica, sentinel, topology, view } from '../../../fixtures/offline/observed';

const room = (count: number, first = 7006) => ({
  addresses: Array.from({ length: count }, (_, i) => `10.0.0.${i + 50}`),
  ports: Array.from({ length: count }, (_, i) => first + i),
  machines: [],
});
const withSpec = (snapshot: TopologySnapshot, shape: TopologyShape): TopologySnapshot => ({
  ...snapshot,
  spec: defaultSpec(shape, 't', 'redis:8.0'),
});
const planned = (snapshot: TopologySnapshot, request: NodeAdditionRequest, count: number) => {
  const plan = planAddition(snapshot, request, room(count));
  if (plan.kind === 'cannot') throw new Error(render(plan.why));
  return plan;
};
const refusal = (snapshot: TopologySnapshot, request: NodeAdditionRequest) => {
  const plan = planAddition(snapshot, request, room(5));
  return plan.kind === 'cannot' ? render(plan.why) : undefined;
};
const all = { a: [[0, 16383]] } as { a: [number, number][] };
const cluster = withSpec(topology('cluster', [observed(0, master(1, [], view('a', all)))]), 'cluster');
const group = withSpec(
  topology('replication', [observed(0, master(1, [[1, 1]])), observed(1, replica(0, 'up', undefined, 1))]),
  'replication',
);

describe('an addition', () => {
  test('of a shard is a master and its replicas, with a new shard number and the next ports', () => {
    const plan = planned(cluster, { kind: 'shard', replicas: 2 }, 3);
    expect(plan.newNodes.map((p) => `${p.name} ${p.role} ${p.shard} ${p.index} ${p.port}`)).toEqual([
      't-7006 master 1 1 7006',
      't-7007 replica 1 2 7007',
      't-7008 replica 1 3 7008',
    ]);
    expect(plan.spec).toMatchObject({ masters: 4 });
  });

  test('a replica stands in its master’s shard', () =>
    expect(planned(cluster, { kind: 'replica', masterId: 't/n0' }, 1).newNodes[0]).toMatchObject({
      role: 'replica',
      shard: 0,
    }));

  test('of the first sentinels changes the shape, and further sentinels get the next numbers', () => {
    const plan = planned(group, { kind: 'sentinels', count: 3, quorum: 2 }, 3);
    expect(plan.spec).toMatchObject({ shape: 'sentinel', replicas: 2, sentinels: 3, quorum: 2 });
    expect(plan.newNodes.map((p) => p.container)).toEqual(['t-sentinel-1', 't-sentinel-2', 't-sentinel-3']);
    const watcher = observed(2, sentinel(), {
      name: 'sentinel-3',
      intendedRole: 'sentinel',
      shard: undefined,
    });
    const watched = withSpec({ ...group, shape: 'sentinel', nodes: [...group.nodes, watcher] }, 'sentinel');
    expect(planned(watched, { kind: 'sentinels', count: 1, quorum: 2 }, 1).newNodes[0]?.name).toBe(
      'sentinel-4',
    );
    const pruned = { ...watcher, name: 'sentinel-4' };
    const lacking = {
      ...watched,
      missingParts: {
        nodes: [
          {
            ...pruned,
            container: undefined,
            leftoverVolume: { containerName: 'c', volumeName: 'v', machine: undefined },
          },
        ],
        isNetworkMissing: false,
        isNetworkHolderMissing: false,
      },
    };
    expect(planned(lacking, { kind: 'sentinels', count: 1, quorum: 2 }, 1).newNodes[0]?.name).toBe(
      'sentinel-5',
    );
  });

  test('is refused with the reason', () => {
    const shard = { kind: 'shard', replicas: 0 } as const;
    expect(refusal(group, shard)).toContain('is not a cluster');
    expect(refusal(cluster, { kind: 'sentinels', count: 1, quorum: 1 })).toContain('without sentinels');
    expect(refusal({ ...cluster, origin: 'discovered' }, shard)).toContain('not created by this extension');
    const stopped = observed(1, { kind: 'notRunning', since: 0 });
    expect(refusal({ ...cluster, nodes: [...cluster.nodes, stopped] }, shard)).toContain(
      'n1 is not responding',
    );
    const holes = withSpec(
      topology('cluster', [observed(0, master(1, [], view('a', { a: [[0, 99]] })))]),
      'cluster',
    );
    expect(refusal(holes, shard)).toContain('16284 slots are not served');
  });
});

test.each([
  ['replication', ['master', 'replica'], 2],
  ['replication', ['replica', 'replica', 'replica', 'replica'], 4],
  ['sentinel', ['master', 'replica', 'sentinel'], 3],
  ['cluster', ['master', 'master', 'replica', 'replica'], 4],
] as const)('the spec of a %s topology counts what there is: %j', (shape, roles, count) => {
  const now = withCurrentNodeCounts(defaultSpec(shape, 't', 'x'), roles);
  expect(nodeCount(now)).toBe(count);
  if (now.shape === 'sentinel') expect(now.quorum).toBe(1);
});

test.each([
  [0, 'Add the master t-7006?'],
  [1, 'Add the master t-7006 and its replica t-7007?'],
  [2, 'Add the master t-7006 and its replicas t-7007, t-7008?'],
])('the question about a shard with %i replicas says which node is its master', (replicas, question) =>
  expect(render(additionQuestion(planned(cluster, { kind: 'shard', replicas }, 1 + replicas)))).toBe(
    question,
  ),
);
