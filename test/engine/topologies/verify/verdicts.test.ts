import { execFileSync } from 'node:child_process';
import { afterAll, expect, test } from 'vitest';
import { DATA_CONF_PATH } from '../../../../src/core/model/config/node-paths';
import { requireTopologyExists } from '../../../../src/core/model/failure';
import type { TopologySnapshot } from '../../../../src/core/model/snapshot';
import { render } from '../../../../src/core/model/text';
import { requireContainer } from '../../../../src/core/model/topology';
import { createHeadlessApplication } from '../../../../src/features';
import { waitForServer } from '../../../../src/topologies/create/configure-replication';
import { type NodeActionName, runNodeAction } from '../../../../src/topologies/node-actions/node-actions';
import { createNodeHandles } from '../../../../src/topologies/nodes/node-handle';
import { confirmNodesStarted } from '../../../../src/topologies/verify/node-states';
import { verifyTopology } from '../../../../src/topologies/verify/verify-topology';
import { Fixture, node, pollTopology, work } from '../../../fixtures/fixture';
import { headOf } from '../../../fixtures/shards';
import { master } from '../../../fixtures/slot-moves';
import { topologiesPerTest } from '../../../fixtures/topologies-per-test';

const { fixture, create } = topologiesPerTest();
const app = createHeadlessApplication(new Fixture().monitor, 'the test', '1.0.0');
afterAll(() => app.close());

async function onReplica(
  topology: TopologySnapshot,
  action: NodeActionName,
  operation = work(),
): Promise<string[]> {
  await pollTopology(app.monitor, topology.id);
  const replica = node(topology, ({ intendedRole: intended }) => intended === 'replica');
  return (await runNodeAction(app, action, [{ node: replica, topology }], operation)).map(({ what }) =>
    render(what),
  );
}

const failedChecks = async ({ id }: TopologySnapshot): Promise<string[]> =>
  (await verifyTopology({ monitor: fixture.monitor, operation: work() }, id, false))
    .filter(({ outcome }) => outcome === 'failed')
    .map(({ what, evidence }) => `${render(what)}: ${evidence.join('; ')}`);

test('a server that exits at once is not reported as restarted or started', { tags: ['core'] }, async () => {
  const t = await create('replication', 'redis:8.8', { replicas: 1 });
  execFileSync('docker', [
    'exec',
    t.nodes[1]?.container?.id ?? '',
    'sh',
    '-c',
    `echo nonsense >> ${DATA_CONF_PATH}`,
  ]);
  for (const action of ['restart', 'start'] as const)
    await expect(onReplica(t, action)).rejects.toThrow(/exited right after it was started.*Bad directive/);
});

test('a server that is killed after its start is not explained by its log', async () => {
  const t = await create('replication', 'redis:8.0', { replicas: 0 });
  const only = headOf(t);
  execFileSync('docker', ['kill', requireContainer(only).id]);
  const [handle] = await createNodeHandles(fixture.monitor, t);
  const killed = { why: 'it was killed (exit code 137)', next: undefined };
  await expect(
    confirmNodesStarted({ monitor: fixture.monitor, operation: work() }, [only.id]),
  ).rejects.toMatchObject(killed);
  await expect(waitForServer(requireTopologyExists(handle), work().signal)).rejects.toMatchObject(killed);
});

test('actions on a healthy node have no remarks, and a stop says if the server died instead of saving', async () => {
  const t = await create('replication', 'redis:8.0', { replicas: 1 });
  for (const action of ['pause', 'unpause', 'kill', 'start', 'stop', 'start', 'restart'] as const)
    expect(await onReplica(t, action), action).toEqual([]);
  const dies = work(
    (step) => /^Stopping/.test(step) && execFileSync('docker', ['kill', t.nodes[1]?.container?.id ?? '']),
  );
  expect(await onReplica(t, 'stop', dies)).toEqual([expect.stringContaining('exited with code 137')]);
});

test('Verify fails if a sentinel cannot log in to the master', async () => {
  const t = await create('sentinel', 'redis:8.0', { auth: 'password', replicas: 1 });
  const sentinel = node(t, ({ intendedRole: intended }) => intended === 'sentinel');
  await fixture.run(
    sentinel,
    'SENTINEL',
    'SET',
    t.name,
    'auth-pass',
    'wrong',
    'down-after-milliseconds',
    '2000',
  );
  // A link that has logged in stays logged in.
  await fixture.run(headOf(t), 'CLIENT', 'KILL', 'TYPE', 'normal');
  await expect
    .poll(async () => String(await fixture.run(sentinel, 'SENTINEL', 'MASTER', t.name)), { timeout: 20_000 })
    .toContain('s_down');
  expect(await failedChecks(t)).toContainEqual(expect.stringMatching(/^Every sentinel monitors .*s_down/));
});

test('Verify fails if a slot is partly migrated', async () => {
  const t = await create('cluster', 'redis:8.0', { replicasPerMaster: 0 });
  const owner = String(await fixture.run(master(t, 0), 'CLUSTER', 'MYID'));
  await fixture.run(master(t, 1), 'CLUSTER', 'SETSLOT', '7', 'IMPORTING', owner);
  expect(await failedChecks(t)).toEqual([
    expect.stringMatching(/^No slot is partly migrated.* 7 \(importing\)/),
  ]);
});

test('Verify fails if a node has just lost its network', { tags: ['docker'] }, async () => {
  const t = await create('replication', 'redis:8.0', { replicas: 1 });
  const { id, networkName = '' } = requireContainer(headOf(t));
  execFileSync('docker', ['network', 'disconnect', networkName, id]);
  expect(await failedChecks(t)).toContainEqual(expect.stringContaining(`disconnected from ${networkName}`));
});

test('Verify fails if containers were removed, and says nothing about replicas that it did not see', async () => {
  const t = await create('replication', 'redis:8.0', { replicas: 1 });
  const remove = (role: string) =>
    execFileSync('docker', [
      'rm',
      '-f',
      requireContainer(node(t, ({ intendedRole: intended }) => intended === role)).id,
    ]);
  const outcomes = async () =>
    (await verifyTopology({ monitor: fixture.monitor, operation: work() }, t.id, false)).map(
      ({ outcome, what }) => `${outcome}: ${render(what)}`,
    );
  remove('replica');
  expect(await outcomes()).toEqual([
    'failed: All 2 nodes are running',
    'passed: All running nodes respond',
    'passed: Exactly one node is master (only responding nodes were checked)',
  ]);
  remove('master');
  expect(await outcomes()).toEqual(['failed: All 2 nodes are running']);
});
