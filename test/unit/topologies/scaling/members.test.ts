import { expect, test } from 'vitest';
import { defaultSpec, type TopologyShape } from '../../../../src/core/model/spec';
import {
  currentShapeAndSpec,
  type LabeledNode,
  nodesHoldingCompletionMarker,
  splitByMembership,
} from '../../../../src/core/monitor/listing/topologies-from-labels';

const one = (
  index: number,
  shape: TopologyShape,
  addition?: string,
  role: 'master' | 'replica' | 'sentinel' = 'replica',
): LabeledNode => ({
  facts: { id: `c${index}`, name: `n${index}` },
  nodeLabels: {
    topology: 't',
    name: 't',
    shape,
    node: `n${index}`,
    role,
    index,
    shard: 0,
    port: 1,
    nodes: 1,
    addition,
    spec: defaultSpec(shape, 't', 'x'),
  },
});
const made = [one(1, 'replication'), one(0, 'replication', undefined, 'master')];
const added = [one(2, 'sentinel', 'a', 'sentinel'), one(3, 'sentinel', 'a', 'sentinel')];

test('an added node becomes a member only once it has its own completion mark', () => {
  const ids = (rows: readonly LabeledNode[]) => rows.map((r) => r.facts.id);
  const before = splitByMembership([...made, ...added], new Set());
  expect([ids(before.members), ids(before.joining)]).toEqual([
    ['c0', 'c1'],
    ['c2', 'c3'],
  ]);
  const after = splitByMembership([...made, ...added], new Set(['c2', 'c3']));
  expect([ids(after.members), ids(after.joining)]).toEqual([['c0', 'c1', 'c2', 'c3'], []]);
});

test('the newest member decides the shape, and sizes are counted from the members', () => {
  expect(currentShapeAndSpec(made, true)).toMatchObject({ shape: 'replication', spec: { replicas: 1 } });
  expect(currentShapeAndSpec([...made, ...added], true)).toMatchObject({
    shape: 'sentinel',
    spec: { shape: 'sentinel', replicas: 1, sentinels: 2 },
  });
  // Half-made: what was asked for stays what it was, so that it is known what is lacking.
  expect(currentShapeAndSpec(made, false).spec).toMatchObject({ replicas: 2 });
});

test('the completion mark is looked for on the first remaining original node, and on each added node', () => {
  const holders = (rows: readonly LabeledNode[]) => nodesHoldingCompletionMarker(rows).map((r) => r.facts.id);
  expect(holders([...made, ...added])).toEqual(['c0', 'c2', 'c3']);
  expect(holders([one(1, 'replication'), ...added])).toEqual(['c1', 'c2', 'c3']);
  expect(holders(added)).toEqual(['c2', 'c3']);
});
