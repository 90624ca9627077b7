import { expect, test } from 'vitest';
import type { NodeSnapshot, TopologySnapshot } from '../../../../../src/core/model/snapshot';
import { evaluateRulesWithoutDelay } from '../../../../../src/diagnosis/findings/evaluate-rules';
import { withExerciseManualMode } from '../../../../../src/learn/exercises/manual-mode';
import { type TreeRow, topologyRow } from '../../../../../src/ui/core/tree/topology-rows';
import {
  answering,
  changed,
  cluster,
  replication,
  replicaWith,
  stopped,
  watched,
} from '../../../../fixtures/offline/broken';
import { master, observed, replica, sentinel, topology } from '../../../../fixtures/offline/observed';

const away = { container: { state: 'exited', status: 'Exited (137)' } } as const;
const silent = { kind: 'notRunning', since: 1 } as const;

/** The master is down, and the leading sentinel promotes n1. */
function failingOver(): TopologySnapshot {
  const flags = ['master', 's_down', 'o_down'];
  const heir = {
    ip: '10.0.0.3',
    port: 6380,
    runId: 'r',
    isMasterLinkUp: true,
    offset: 1,
    flags: ['slave', 'promoted'],
  };
  const views = [{ flags, failoverState: 'wait_promotion', replicas: [heir] }, { flags }, { flags }];
  const sentinels = views.map((view, i) =>
    observed(3 + i, sentinel(view), { intendedRole: 'sentinel', shard: undefined }),
  );
  const data: NodeSnapshot[] = [observed(0, silent, away), observed(1, replica(0)), observed(2, replica(0))];
  return topology('sentinel', [...data, ...sentinels]);
}

test('a topology that is left for reuse says so first, and what happens to its data', () => {
  const { appearance: view } = topologyRow({ ...replication(), temporaryState: 'reusable' });
  expect(view.description).toBe('left for reuse · Replication · 3 nodes');
  expect(view.spoken).toContain('left for reuse');
  expect(view.tooltip?.()).toContain('The next run may delete this topology’s data');
});

test('a master’s row and its tooltip have its slots', () => {
  const [first] = topologyRow(cluster()).children;
  expect(first?.appearance.description).toBe('master · 0–5460');
  expect(first?.appearance.tooltip?.()).toContain('| Slots | 0–5460 |');
});

const writable = answering(replicaWith(0, { readOnly: false }));

test.each<[string, TopologySnapshot]>([
  ['Replication · 3 nodes', replication()],
  ['Sentinel · 6 nodes', watched()],
  ['Cluster · 6 nodes', cluster()],
  ['being created', { ...replication(), state: 'creating' }],
  ['incomplete', { ...replication(), state: 'incomplete' }],
  ['stopped', changed(replication(), { n0: stopped, n1: stopped, n2: stopped })],
  ['no master', changed(replication(), { n0: stopped })],
  ['failing over', failingOver()],
  ['slots not served', cluster({ slots: (id) => (id === 'a' ? [] : undefined) })],
  ['1 finding', changed(replication(), { n1: writable })],
  ['2 findings', changed(replication(), { n1: writable, n2: answering(master()) })],
  ['needs attention', changed(replication(), { n1: stopped })],
])('a topology’s row has room for a few words: %s', (words, snapshot) => {
  const { appearance: view } = topologyRow(snapshot, evaluateRulesWithoutDelay(snapshot, 1));
  expect(view.description).toBe(words);
});

const descriptions = (snapshot: TopologySnapshot): (string | undefined)[] =>
  topologyRow(snapshot).children.map(({ appearance }) => appearance.description);

test('the replica that takes over says so, and the others that they have no master', () => {
  expect(descriptions(failingOver()).slice(0, 3)).toEqual([
    'stopped · no master',
    'replica of n0 · taking over',
    'replica of n0 · no master',
  ]);
  expect(topologyRow(failingOver()).children[1]?.appearance.spoken).toContain('taking over');
});

test('in a cluster, only the shard that has lost its master says so', () => {
  const saysSo = descriptions(changed(cluster(), { n2: stopped })).map((one) => one?.includes('no master'));
  expect(saysSo).toEqual([false, false, true, true, false, false]);
});

const outline = ({ children }: TreeRow): string[] =>
  children.flatMap((row) => [row.appearance.label, ...outline(row).map((line) => `-${line}`)]);

const pending = { kind: 'pending' } as const;

test.each<[string, NodeSnapshot[], string[]]>([
  ['before the first reply', [0, 1, 2].map((n) => observed(n, pending)), ['', '', '']],
  [
    'after a failover',
    [observed(0, replica(2)), observed(1, replica(2)), observed(2, master())],
    ['replica of n2', 'replica of n2', 'master'],
  ],
  [
    'with two masters',
    [observed(0, master()), observed(1, replica(2)), observed(2, master(100, [[1, 100]]))],
    ['master', 'replica of n2', 'master'],
  ],
  [
    'in a chain through a stopped replica',
    [observed(0, master()), observed(1, replica(2, 'down')), observed(2, silent, away)],
    ['master', 'replica of n2 · disconnected', 'stopped'],
  ],
  [
    'in a loop',
    [observed(0, replica(1)), observed(1, replica(0)), observed(2, replica(1))],
    ['replica of n1 · no master', 'replica of n0 · no master', 'replica of n1 · no master'],
  ],
  [
    'when all are stopped',
    [0, 1, 2].map((n) => observed(n, silent, away)),
    ['stopped', 'stopped', 'stopped'],
  ],
])('the nodes are leaves in the same order, and say whom they follow: %s', (_, nodes, expected) => {
  const snapshot = topology('replication', nodes);
  expect(outline(topologyRow(snapshot))).toEqual(['n0', 'n1', 'n2']);
  expect(descriptions(snapshot)).toEqual(expected);
});

test('a cluster is listed shard by shard, whichever node was created first', () => {
  const nodes = cluster().nodes.map((node, i) => ({ ...node, index: (i % 2) * 3 + Math.floor(i / 2) }));
  const snapshot = changed(topology('cluster', nodes.toReversed()), { n0: stopped });
  expect(outline(topologyRow(snapshot))).toEqual(['n0', 'n1', 'n2', 'n3', 'n4', 'n5']);
});

test('a master that is named after its topology and its port is called by its port', () => {
  const nodes = replication().nodes.map((node) => ({ ...node, name: `t-${node.port}` }));
  expect(descriptions(topology('replication', nodes))).toEqual([
    'master',
    'replica of 6379',
    'replica of 6379',
  ]);
});

test('in an exercise, replicas of each other do not look like healthy replicas of the master', () => {
  const nodes = [observed(0, master()), observed(1, replica(2)), observed(2, replica(1))];
  const [, ...inLoop] = topologyRow(
    withExerciseManualMode({
      ...topology('replication', nodes),
      exercise: { shape: 'replication', done: 1 },
    }),
  ).children;
  expect(inLoop.map(({ appearance: view }) => view.level)).toEqual(['warning', 'warning']);
});

test('the nodes of a topology are counted in words', () => {
  expect(topologyRow(watched()).appearance.spoken).toContain('Sentinel: 1 master, 2 replicas, 3 sentinels');
});

test('while the master is down, the row of the sentinels says what they report, as the dashboard does', () => {
  const row = topologyRow(failingOver()).children.find(
    ({ appearance: view }) => view.context === 'sentinels',
  );
  expect(row?.appearance.description).toMatch(/^(\d) of \1 report that n0 is down$/);
});

test('the tooltip of a stopped node does not name the role that it was created with', () => {
  const [row] = topologyRow(topology('replication', [observed(0, silent, away)])).children;
  expect(row?.appearance.tooltip?.()).toContain('| Role | no role while stopped |');
});
