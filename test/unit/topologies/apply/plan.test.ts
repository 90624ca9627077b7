import { expect, test } from 'vitest';
import { specFromAppliedRecord } from '../../../../src/core/model/observed/applied-record';
import type { SlotRange } from '../../../../src/core/model/slot-ranges';
import type { TopologySnapshot } from '../../../../src/core/model/snapshot';
import { defaultSpec, type Spec, type TopologyShape } from '../../../../src/core/model/spec';
import { render } from '../../../../src/core/model/text';
import { requireContainer } from '../../../../src/core/model/topology';
import { parseAppliedSpecRecord } from '../../../../src/core/stored/applied-record';
import {
  type ApplyPlan,
  allApplySteps,
  CannotChangeInPlaceFailure,
} from '../../../../src/topologies/apply/apply-plan';
import { describeApplySteps } from '../../../../src/topologies/apply/describe-plan';
import { applyGoalOf, findSpecDifferences } from '../../../../src/topologies/apply/differences';
import { planApply, resolveApplyGoal } from '../../../../src/topologies/apply/plan-apply';
import { specForApplyRequest } from '../../../../src/topologies/apply/wanted-spec';
import type { TopologyFields } from '../../../../src/topologies/topology-file/topology-fields';
import { master, observed, replica, topology, view } from '../../../fixtures/offline/observed';

const MB = 2 ** 20;
const spec = (shape: TopologyShape, fields: object = {}): Spec => ({
  ...defaultSpec(shape, 't', 'redis:7.0'),
  ...fields,
});
const slots: Record<string, SlotRange[]> = { a: [[0, 8191]], b: [[8192, 16383]] };

/** Only the first of its two shards has a replica. */
const cluster: TopologySnapshot = {
  ...topology('cluster', [
    observed(0, master(1, [[2, 1]], view('a', slots, { c: 'a' }))),
    observed(1, master(1, [], view('b', slots, { c: 'a' })), { shard: 1, intendedRole: 'master' }),
    observed(2, replica(0, 'up', view('c', slots, { c: 'a' }), 1)),
  ]),
  spec: spec('cluster', { masters: 2, firstPort: 7100, extraConfig: ['hz 20', 'timeout 5'] }),
};

/** Each master has 60 MB of data, and a limit of 100 MB. */
function plan(fields: TopologyFields, wanted: Record<string, number> = {}, snapshot = cluster): ApplyPlan {
  const memory = {
    usedBytes: 60 * MB,
    data: 60 * MB,
    maxmemoryBytes: 100 * MB,
    evictionPolicy: 'allkeys-lru',
    evictedKeys: 0,
  };
  const values = new Map(
    Object.entries({ maxmemory: String(memory.maxmemoryBytes), 'min-replicas-to-write': '0' }),
  );
  return planApply(
    {
      topology: snapshot,
      data: [values],
      sentinelSettings: [],
      memoryByMaster: new Map(Object.entries({ n0: memory, n1: memory })),
    },
    resolveApplyGoal(snapshot, { fields, omitted: 'keep' }),
    Object.entries(wanted).map(([name, value]) => ({
      name,
      configLines: [],
      configGetValue: String(value),
      canChangeAtRuntime: true,
    })),
  );
}

const kinds = (planned: ApplyPlan): string[] => allApplySteps(planned).map(({ kind }) => kind);

const specDifferences = (...[topology, request]: Parameters<typeof applyGoalOf>) =>
  findSpecDifferences(topology, applyGoalOf(topology, request));

test('an omitted image, other ports and reformatted lines are no difference, also while it is stopped', () => {
  const fields = {
    shape: 'cluster',
    masters: 2,
    firstPort: 7000,
    extraConfig: ['# idle', 'TIMEOUT  "5"', 'hz 20'],
  };
  const nodes = cluster.nodes.map((node) => ({
    ...node,
    pollResult: { kind: 'notRunning', since: 0 } as const,
  }));
  expect(specDifferences({ ...cluster, nodes }, { fields, omitted: 'default' })).toEqual([]);
  expect(specDifferences(cluster, { fields, omitted: 'default' })).toEqual([
    { field: 'replicasPerMaster', from: '1, 0', to: '1', canChangeInPlace: true },
  ]);
  expect(() => plan({ masters: 3 }, {}, { ...cluster, nodes })).toThrow('while n0 is not responding');
});

test('uneven shards are evened out only by a request about replicas', () => {
  expect(kinds(plan({ maxmemoryMb: 200 }, { maxmemory: 200 * MB }))).toEqual(['configure']);
  expect(describeApplySteps(plan({ replicas: 1 })).map((line) => render(line))).toEqual([
    'Add a replica to the shard of n1',
  ]);
});

test('stricter settings wait for the new nodes, and a higher limit comes before draining', () => {
  const grown = plan({ masters: 3, maxmemoryMb: 50 }, { maxmemory: 50 * MB });
  const shrunk = plan({ masters: 1, maxmemoryMb: 200 }, { maxmemory: 200 * MB });
  expect(kinds(grown)).toEqual(['addShard', 'moveSlots', 'configure']);
  expect(kinds(shrunk)).toEqual(['configure', 'moveSlots', 'remove']);
  expect([...grown.losses, ...shrunk.losses]).toEqual([]);
  expect(kinds(plan({ replicas: 1 }, { 'min-replicas-to-write': 1 }))).toEqual(['addReplica', 'configure']);
});

test('data that would not fit is a loss, under a lower limit as on fewer shards', () => {
  expect(plan({ maxmemoryMb: 50 }, { maxmemory: 50 * MB }).losses).toHaveLength(2);
  expect(plan({ masters: 1 }).losses.map((loss) => render(loss))).toEqual([
    expect.stringMatching(/^n0 needs about 120.*evict keys/),
  ]);
});

test('a shard that was being drained stays if it is wanted again and still has slots', () => {
  const nodes = cluster.nodes.map((node) => ({
    ...node,
    container: { ...requireContainer(node), volumeName: node.name },
  }));
  const unfinishedChange = {
    fields: ['masters'],
    directives: [],
    leaving: ['n0', 'n2'],
    rebalance: true,
    restarting: false,
  };
  const interrupted = { ...cluster, nodes, unfinishedChange };
  expect(kinds(plan({ masters: 2 }, {}, interrupted))).toEqual([]);
  expect(allApplySteps(plan({ masters: 1 }, {}, interrupted)).at(-1)).toMatchObject({
    nodes: [{ name: 'n0' }, { name: 'n2' }],
  });
});

test.each([
  { shape: 'replication' },
  { auth: 'password' },
  { tls: true },
  { extraConfig: ['dbfilename x.rdb'] },
])('%j needs a new topology', (fields) => expect(() => plan(fields)).toThrow(CannotChangeInPlaceFailure));

test('resetting a misspelled field is refused', () => {
  expect(() => plan({ maxmemory: null })).toThrow('does not describe a valid topology');
});

test('a majority stays a majority when only the number of sentinels is given', () => {
  const five = { fields: { sentinels: 5 }, omitted: 'keep' } as const;
  expect(specForApplyRequest(spec('sentinel'), five)).toMatchObject({ quorum: 3 });
  expect(specForApplyRequest(spec('sentinel', { quorum: 1 }), five)).toMatchObject({ quorum: 1 });
});

test('a recorded spec outlasts a later conversion to Sentinel', () => {
  const record = { spec: spec('replication', { image: 'redis:8' }), nodes: ['n0'] };
  expect(specFromAppliedRecord(spec('sentinel', { maxmemoryMb: 9 }), ['n0', 's1'], record)).toEqual(
    spec('sentinel', { image: 'redis:8' }),
  );
});

test('an invalid record is ignored', () => {
  const record = { spec: spec('cluster'), nodes: ['n0'] };
  expect(parseAppliedSpecRecord(JSON.stringify(record))).toEqual(record);
  for (const flaw of [
    { nodes: 1 },
    { unfinished: {} },
    { spec: spec('cluster', { extraConfig: ['dir /'] }) },
  ])
    expect(parseAppliedSpecRecord(JSON.stringify({ ...record, ...flaw }))).toBeUndefined();
  expect(parseAppliedSpecRecord('{')).toBeUndefined();
});

test('an old master that has just returned counts as a replica', () => {
  const nodes = [observed(0, master(1, [])), observed(1, master(1, []))];
  const returned = { ...topology('replication', nodes), spec: spec('replication', { replicas: 1 }) };
  expect(specDifferences(returned, { fields: { replicas: 1 }, omitted: 'keep' })).toEqual([]);
});
