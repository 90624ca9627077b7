import { expect, test } from 'vitest';
import type { Application } from '../../../../src/core/application';
import {
  conditionLeftByRepair,
  findActionRefusal,
  findActionWarning,
  findActionWarningText,
} from '../../../../src/core/model/conditions';
import { requireTopologyExists } from '../../../../src/core/model/failure';
import { parseServerVersion } from '../../../../src/core/model/images/server-version';
import { NEVER_ABORTED } from '../../../../src/core/model/operation-context';
import type { MissingNode, NodeSnapshot, TopologySnapshot } from '../../../../src/core/model/snapshot';
import { defaultSpec } from '../../../../src/core/model/spec';
import { render } from '../../../../src/core/model/text';
import { proposeDrill } from '../../../../src/drills/drill/drill';
import { withExerciseManualMode } from '../../../../src/learn/exercises/manual-mode';
import { proposeApply } from '../../../../src/topologies/apply/apply';
import { applyRequestForFields } from '../../../../src/topologies/apply/requested-changes';
import { buildExportBlueprint } from '../../../../src/topologies/export/blueprint';
import { currentSpecOf, intendedSpec } from '../../../../src/topologies/export/current-spec';
import { proposeFailover } from '../../../../src/topologies/failover/failover';
import { proposeNodeAddition, proposeNodeRemovals } from '../../../../src/topologies/scaling/scaling';
import { proposeReshard } from '../../../../src/topologies/slots/migration';
import { master, observed, replica, topology } from '../../../fixtures/offline/observed';

const spec = defaultSpec('replication', 't', 'redis:8.0');

function stopped(number: number): NodeSnapshot {
  const node = observed(number, { kind: 'pending' });
  return { ...node, container: { ...node.container, state: 'exited' } };
}

const removed = (number: number): MissingNode => ({
  ...observed(number, { kind: 'pending' }),
  container: undefined,
  leftoverVolume: { containerName: `n${number}`, volumeName: `n${number}-data`, machine: undefined },
});

const lacking = (found: TopologySnapshot, ...numbers: number[]): TopologySnapshot => ({
  ...found,
  spec,
  missingParts: { nodes: numbers.map(removed), isNetworkMissing: false, isNetworkHolderMissing: false },
});

const pruned = lacking(topology('replication', [], 'partial'), 0, 1, 2);

// The editor, the library, the API and the tools all plan with these. A refusal needs no engine.
const app = {} as Application;
test.each<[string, () => unknown]>([
  ['failover', () => proposeFailover(app, pruned)],
  ['drill', () => proposeDrill(app, pruned, {})],
  ['reshard', () => proposeReshard(app, pruned, { how: 'rebalance' })],
  ['addition', () => proposeNodeAddition(app, pruned, { kind: 'replica' })],
  ['removal', () => proposeNodeRemovals(app, pruned, 'n1', undefined)],
  [
    'apply',
    () => proposeApply(app, pruned, applyRequestForFields({}), { signal: NEVER_ABORTED, reportStep() {} }),
  ],
])('every entry point gets the same refusal: %s', async (_, propose) => {
  await expect(async () => propose()).rejects.toMatchObject({
    message: 't has no containers; only its volumes are left',
    remedies: ['startTopology'],
  });
});

test('a change that has stopped the only node can be applied again', () => {
  const single = topology('replication', [stopped(0)]);
  expect(findActionRefusal(single, 'apply')?.message).toBe('The topology t is stopped');
  const unfinishedChange = {} as TopologySnapshot['unfinishedChange'];
  expect(findActionRefusal({ ...single, unfinishedChange }, 'apply')).toBeUndefined();
});

test('an unfinished topology is waited for only if its nodes are connected', () => {
  const apart = topology('replication', [observed(0, master()), observed(1, master())], 'incomplete');
  expect(findActionRefusal(apart, 'wait')?.remedies).toEqual(['finishTopology']);
  const connected = { ...apart, nodes: [observed(0, master()), observed(1, replica(0))] };
  expect(findActionRefusal(connected, 'wait')).toBeUndefined();
  const warning = findActionWarningText(connected, 'backUp');
  expect(warning && render(warning)).toContain('its creation was not finished');
});

test('a removed container counts for an export, but not for the nodes that a change starts from', () => {
  const found = lacking(topology('replication', [observed(0, master()), observed(1, replica(0))]), 2);
  expect(intendedSpec(found)).toMatchObject({ replicas: 2 });
  expect(currentSpecOf(found)).toMatchObject({ replicas: 1 });
});

test('nodes that were never connected are exported with the roles that they were created for', () => {
  const nodes = [0, 1, 2].map((number) => observed(number, master()));
  const server = parseServerVersion('Redis server v=8.0.2');
  const blueprint = buildExportBlueprint(
    { ...topology('replication', nodes, 'incomplete'), spec },
    { serverVersion: requireTopologyExists(server), requiresPassword: false },
  );
  expect(blueprint.nodes.map(({ role, master }) => [role, master])).toEqual([
    ['master', undefined],
    ['replica', 'n0'],
    ['replica', 'n0'],
  ]);
});

test.each([
  ['Exited (1) 2 seconds ago', 'n1 exited unexpectedly', 'openDashboard'],
  ['Exited (0) 2 seconds ago', 'The node n1 is stopped', 'startTopology'],
])(
  'a repair advises starting a node only if it was stopped, and only at its end: %s',
  (status, said, remedy) => {
    const node = observed(1, { kind: 'pending' });
    const exited: NodeSnapshot = { ...node, container: { ...node.container, state: 'exited', status } };
    const t = topology('replication', [observed(0, master()), exited]);
    const { what, remedies } = requireTopologyExists(conditionLeftByRepair(t));
    expect([findActionWarning(t, 'repair'), render(what), remedies]).toEqual([undefined, said, [remedy]]);
  },
);

test('sample traffic cannot tick the step that asks the learner for a key', () => {
  const at = (done: number): TopologySnapshot =>
    withExerciseManualMode({
      ...topology('replication', [observed(0, master()), observed(1, replica(0))]),
      exercise: { shape: 'replication', done },
    });
  expect(findActionRefusal(at(2), 'sendTraffic')?.message).toContain('asks you to write keys yourself');
  expect(findActionRefusal(at(3), 'sendTraffic')).toBeUndefined();
});
