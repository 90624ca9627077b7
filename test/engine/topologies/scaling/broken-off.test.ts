import { execFileSync } from 'node:child_process';
import { afterAll, expect, test } from 'vitest';
import { MigrationRegistry } from '../../../../src/core/activity/running-migrations';
import { removeContainer, startContainer } from '../../../../src/core/docker/containers/containers';
import { listTopologyContainers } from '../../../../src/core/docker/containers/list-containers';
import { Cancelled, Failure } from '../../../../src/core/model/failure';
import { topologyHealth } from '../../../../src/core/model/health/topology-health';
import { render } from '../../../../src/core/model/text';
import { observedRole, requireContainer } from '../../../../src/core/model/topology';
import type { EngineMonitor } from '../../../../src/core/monitor/engine-monitor';
import { createEngineMonitor } from '../../../../src/features';
import { removeTopology } from '../../../../src/topologies/removal/remove-topology';
import {
  addNodes,
  finishInterruptedAddition,
  prepareNodeAddition,
  removeUnfinishedAddition,
} from '../../../../src/topologies/scaling/add-nodes';
import { planNodeRemoval } from '../../../../src/topologies/scaling/plan-removal';
import { removeNode } from '../../../../src/topologies/scaling/remove-node';
import { killNodes } from '../../../../src/topologies/start-stop/lifecycle';
import { verifyTopology } from '../../../../src/topologies/verify/verify-topology';
import { Fixture, node, work } from '../../../fixtures/fixture';
import { testLog } from '../../../lab/test-log';
import { addAndDie } from './add-and-die';

const fixture = new Fixture();
afterAll(() => fixture.dispose());

/** A window opened ten minutes later: what is unfinished by then, nobody is at any more. */
async function later(): Promise<EngineMonitor> {
  const { endpoint } = await fixture.engine();
  const now = () => Date.now() + 600_000;
  const monitor = createEngineMonitor({ endpoint: async () => endpoint, log: testLog, now });
  await monitor.refresh();
  return monitor;
}

const passes = async (monitor: EngineMonitor, id: string) =>
  expect(
    (await verifyTopology({ monitor, operation: work() }, id)).filter((c) => c.outcome !== 'passed'),
  ).toEqual([]);

test('cluster: a canceled addition leaves no containers, and the other nodes forget the new ones', async () => {
  const t = await fixture.create(await fixture.spec('cluster', 'redis:8.0'));
  for (const at of ['Starting', 'synchronizes', 'Checking']) {
    const cancelled = work((step, cancel) => step.includes(at) && cancel());
    const plan = await prepareNodeAddition(fixture.monitor, t.id, { kind: 'shard', replicas: 1 });
    await expect(addNodes({ monitor: fixture.monitor, operation: cancelled }, plan)).rejects.toBeInstanceOf(
      Cancelled,
    );
    const now = fixture.get(t.id);
    expect([now.nodes.length, now.joiningNodes ?? [], now.state]).toEqual([6, [], 'complete']);
    expect((await fixture.leftovers(t.id)).length).toBe(6 + 6 + 1);
    for (const n of now.nodes)
      expect(
        String(await fixture.run(n, 'CLUSTER', 'NODES'))
          .trim()
          .split('\n'),
      ).toHaveLength(6);
  }
  await passes(fixture.monitor, t.id);
  await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
});

test('an addition that fails because the master has died keeps the copy of its data', async () => {
  const t = await fixture.create(
    await fixture.spec('replication', 'redis:8.0', { replicas: 1, persistence: 'none' }),
  );
  const old = node(t, (n) => observedRole(n) === 'master');
  await fixture.run(old, 'SET', 'k', 'v');
  const plan = await prepareNodeAddition(fixture.monitor, t.id, { kind: 'replica', masterId: old.id });
  const dying = work((step) => {
    if (step.includes('Checking')) execFileSync('docker', ['kill', requireContainer(old).id]);
  });
  await expect(addNodes({ monitor: fixture.monitor, operation: dying }, plan)).rejects.toThrow(
    'may have the only copy',
  );
  const [added] = fixture.get(t.id).joiningNodes ?? [];
  expect(added?.container.state).toBe('running');
  await expect(
    removeUnfinishedAddition(
      { monitor: fixture.monitor, topology: t, operation: work() },
      added?.additionId ?? '',
    ),
  ).rejects.toThrow('only copy');
  await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
});

test('removing an addition as unfinished is refused if another window has completed it', {
  tags: ['release'],
}, async () => {
  const t = await fixture.create(await fixture.spec('replication', 'redis:8.0', { replicas: 1 }));
  const of = node(t, (n) => observedRole(n) === 'master').id;
  await addNodes(
    { monitor: fixture.monitor, operation: work() },
    await prepareNodeAddition(fixture.monitor, t.id, { kind: 'replica', masterId: of }),
  );
  const rows = await listTopologyContainers(await fixture.engine());
  const [addition] = rows.flatMap(({ nodeLabels: labels }) =>
    labels?.topology === t.id ? (labels.addition ?? []) : [],
  );
  const other = await later();
  await expect(
    removeUnfinishedAddition({ monitor: other, topology: t, operation: work() }, addition ?? ''),
  ).rejects.toThrow('in the meantime');
  other.dispose();
  expect(fixture.get(t.id).nodes).toHaveLength(3);
  await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
});

test('an addition that a dead window has left can be finished or removed by another window', {
  tags: ['release'],
}, async () => {
  const t = await fixture.create(await fixture.spec('cluster', 'valkey/valkey:8.1'));
  await addAndDie(t.id, 'Joining');
  const monitor = await later();
  const seen = monitor.store.get(t.id);
  expect(seen).toMatchObject({
    state: 'complete',
    joiningNodes: [{ state: 'abandoned' }, { state: 'abandoned' }],
  });
  expect(seen?.nodes.length).toBe(6);
  const [first] = seen?.joiningNodes ?? [];
  await finishInterruptedAddition({ monitor, operation: work() }, first?.id ?? '');
  expect(monitor.store.get(t.id)?.nodes.length).toBe(8);
  expect(monitor.store.get(t.id)?.joiningNodes ?? []).toEqual([]);
  await passes(monitor, t.id);

  await addAndDie(t.id, 'synchronizes');
  await monitor.refresh();
  const half = monitor.store.get(t.id);
  const [left] = half?.joiningNodes ?? [];
  if (!half || !left) throw new Error('nothing was left');
  await removeUnfinishedAddition({ monitor, topology: half, operation: work() }, left.additionId);
  await monitor.refresh();
  expect(monitor.store.get(t.id)?.joiningNodes ?? []).toEqual([]);
  await passes(monitor, t.id);

  // As if the window had died between creating a volume and its container.
  await addAndDie(t.id, 'Joining');
  await monitor.refresh();
  const incomplete = monitor.store.get(t.id);
  const [created, lacking] = incomplete?.joiningNodes ?? [];
  if (!incomplete || !created || !lacking) throw new Error('nothing was left');
  await removeContainer(await fixture.engine(), lacking.container.id);
  const error = await finishInterruptedAddition({ monitor, operation: work() }, created.id).catch(
    (e: unknown) => e,
  );
  expect(error).toBeInstanceOf(Failure);
  await removeUnfinishedAddition({ monitor, topology: incomplete, operation: work() }, created.additionId);
  expect(await fixture.leftovers(t.id)).toHaveLength(8 + 8 + 1);
  monitor.dispose();
  await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
  expect(await fixture.leftovers(t.id)).toEqual([]);
});

test('after its first node, which marks it as complete, is removed, a topology is still complete in every window', async () => {
  const t = await fixture.create(await fixture.spec('replication', 'redis:8.0'));
  const first = node(t, (n) => n.index === 0);
  await removeNode(
    { monitor: fixture.monitor, operation: work() },
    new MigrationRegistry(),
    t.id,
    first.id,
    'failover',
  );
  const monitor = await later();
  expect(monitor.store.get(t.id)).toMatchObject({ state: 'complete', spec: { replicas: 1 } });
  monitor.dispose();

  // What cannot be told goes too, and what must stay is refused.
  const now = fixture.get(t.id);
  const dead = node(now, (n) => observedRole(n) === 'replica');
  await killNodes({ monitor: fixture.monitor, operation: work() }, [dead.id]);
  await fixture.monitor.queryNodes(t.id);
  await removeNode(
    { monitor: fixture.monitor, operation: work() },
    new MigrationRegistry(),
    t.id,
    dead.id,
    'leave',
  );
  const [last] = fixture.get(t.id).nodes;
  const refused = planNodeRemoval(fixture.get(t.id), last?.id ?? '');
  expect(refused.kind === 'cannot' && render(refused.why)).toContain('no replica can take over');
  await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
});

test('cluster: a removal that is cancelled after draining goes on when it is asked for again', async () => {
  const t = await fixture.create(await fixture.spec('cluster', 'valkey/valkey:9.1'));
  const migrations = new MigrationRegistry();
  const gone = node(t, (n) => observedRole(n) === 'master');
  const stopping = work((step, cancel) => step.includes('follows') && cancel());
  await expect(
    removeNode({ monitor: fixture.monitor, operation: stopping }, migrations, t.id, gone.id, 'repoint'),
  ).rejects.toBeInstanceOf(Cancelled);
  await fixture.see(t.id, 'all slots are served', 10_000, (s) => topologyHealth(s).level === 'ok');
  const again = planNodeRemoval(fixture.get(t.id), gone.id);
  if (again.kind !== 'ways') throw new Error(render(again.why));
  expect(again.plans[0]?.slotMoves).toEqual([]);
  await removeNode(
    { monitor: fixture.monitor, operation: work() },
    migrations,
    t.id,
    gone.id,
    again.plans[0]?.strategy ?? 'leave',
  );
  await passes(fixture.monitor, t.id);
  expect((await fixture.leftovers(t.id)).join()).not.toContain(requireContainer(gone).name);

  // A sentence of why, not a guess: the dead master's slots are nobody else's.
  const owner = node(fixture.get(t.id), (n) => observedRole(n) === 'master' && n.shard === 1);
  const engine = await fixture.engine();
  await killNodes({ monitor: fixture.monitor, operation: work() }, [owner.id]);
  await fixture.monitor.queryNodes(t.id);
  const dead = planNodeRemoval(fixture.get(t.id), owner.id);
  expect(dead.kind === 'cannot' && render(dead.why)).toContain('owns slots');
  await startContainer(engine, requireContainer(owner).id);
  await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
  expect(await fixture.leftovers(t.id)).toEqual([]);
});
