import { afterAll, expect, test } from 'vitest';
import { MigrationRegistry } from '../../../../src/core/activity/running-migrations';
import { describeShapeCompactly } from '../../../../src/core/model/health/describe';
import { topologyHealth } from '../../../../src/core/model/health/topology-health';
import type { NodeSnapshot } from '../../../../src/core/model/snapshot';
import { render } from '../../../../src/core/model/text';
import { observedRole, requireContainer, topologyStructure } from '../../../../src/core/model/topology';
import { toNodeRef } from '../../../../src/topologies/failover/failover-plan';
import { removeTopology } from '../../../../src/topologies/removal/remove-topology';
import { addNodes, prepareNodeAddition } from '../../../../src/topologies/scaling/add-nodes';
import type { RemovalStrategy } from '../../../../src/topologies/scaling/plan-removal';
import { removeNode } from '../../../../src/topologies/scaling/remove-node';
import { moveSlots } from '../../../../src/topologies/slots/move-slots';
import {
  planSlotMoves,
  resolveMigrationRequest,
} from '../../../../src/topologies/slots/plans/plan-migration';
import { killNodes } from '../../../../src/topologies/start-stop/lifecycle';
import { verifyTopology } from '../../../../src/topologies/verify/verify-topology';
import { Fixture, node, work } from '../../../fixtures/fixture';
import { fill } from '../../../fixtures/slot-data';
import { harm, UNHARMED } from '../../../fixtures/slot-moves';
import { onEveryServer } from '../../../fixtures/variants';
import { whileWriting } from './cluster-writer';

const fixture = new Fixture();
const migrations = new MigrationRegistry();
afterAll(() => fixture.dispose());

const remove = (id: string, gone: NodeSnapshot, way: RemovalStrategy) =>
  removeNode({ monitor: fixture.monitor, operation: work() }, migrations, id, gone.id, way);

/** It is what is said, it is well, every check of Verify passes, and nobody knows who went. */
async function demand(id: string, shape: string, gone: readonly NodeSnapshot[]): Promise<void> {
  const t = await fixture.see(id, 'healthy', 15_000, (s) => topologyHealth(s).level === 'ok' && s);
  expect(render(describeShapeCompactly(t))).toBe(shape);
  const checks = await verifyTopology({ monitor: fixture.monitor, operation: work() }, id);
  expect(checks.filter((c) => c.outcome !== 'passed')).toEqual([]);
  const said = JSON.stringify(t.nodes.map((n) => n.pollResult));
  for (const { ip, port } of gone.map(toNodeRef)) expect(said).not.toContain(`"ip":"${ip}","port":${port}`);
  const left = (await fixture.leftovers(id)).join('\n');
  for (const n of gone) {
    expect(left).not.toContain(requireContainer(n).name);
    expect(left).not.toContain(n.container?.volumeName);
  }
}

const master = (id: string) => node(fixture.get(id), (n) => observedRole(n) === 'master');
const replica = (id: string) => node(fixture.get(id), (n) => observedRole(n) === 'replica');

onEveryServer('valkey/valkey:9.1', (image) => {
  test('cluster, with a client writing: a shard is added and gets its share; a master is drained and goes', async () => {
    const t = await fixture.create(await fixture.spec('cluster', image, { auth: 'password' }), {
      password: 'p w"1',
    });
    const kept = await whileWriting(fixture, t.id, async () => {
      await addNodes(
        { monitor: fixture.monitor, operation: work() },
        await prepareNodeAddition(fixture.monitor, t.id, { kind: 'shard', replicas: 1 }),
      );
      const grown = await fixture.monitor.queryNodesOrThrow(t.id);
      const plan = planSlotMoves(grown, resolveMigrationRequest(grown, { how: 'rebalance' }));
      if (plan.kind !== 'move') throw new Error('slots to move');
      const spread = await moveSlots(
        { monitor: fixture.monitor, operation: work() },
        migrations,
        t.id,
        plan.moves,
        {},
      );
      expect(spread.outcome).toBe('done');
      expect(spread.slotsMoved).toBeGreaterThan(3900);
      const [first] = topologyStructure(fixture.get(t.id)).shards;
      if (!first?.master) throw new Error('a shard');
      await remove(t.id, first.master, 'repoint');
      await demand(t.id, 'cluster 3+4', [first.master]);
      const full = topologyStructure(fixture.get(t.id)).shards.find((s) => s.replicas.length === 2);
      const [goes] = full?.replicas ?? [];
      if (!goes) throw new Error('a replica');
      await remove(t.id, goes, 'leave');
      await demand(t.id, 'cluster 3+3', [goes]);
    });
    expect(kept.lost).toEqual([]);
    // A client that still knows the master that went gives a command up after 16 tries, 5 ms apart, and tries again.
    expect(kept.errors.filter((e) => !e.includes('Too many Cluster redirections'))).toEqual([]);
    expect(kept.errors.length).toBeLessThan(3);
    expect(kept.acknowledged).toBeGreaterThan(100);
    await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
    expect(await fixture.leftovers(t.id)).toEqual([]);
  });

  test('sentinel: after removing a replica, the master and a sentinel, the remaining nodes agree each time', {
    tags: ['core'],
  }, async () => {
    const t = await fixture.create(await fixture.spec('sentinel', image, { replicas: 3, auth: 'password' }), {
      password: 'p w"1',
    });
    const one = replica(t.id);
    await remove(t.id, one, 'leave');
    await demand(t.id, 'sentinel 1+2+3', [one]);
    const two = master(t.id);
    await remove(t.id, two, 'failover');
    await demand(t.id, 'sentinel 1+1+3', [one, two]);
    expect(fixture.get(t.id).state).toBe('complete');
    const three = node(fixture.get(t.id), (n) => n.intendedRole === 'sentinel');
    await remove(t.id, three, 'leave');
    await demand(t.id, 'sentinel 1+1+2', [one, two, three]);
    await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
    expect(await fixture.leftovers(t.id)).toEqual([]);
  });
});

// Unlike Valkey, Redis refuses CLUSTER NODES while it loads.
test('cluster: a master is removed although its shard takes seconds to load the data of its new master', {
  tags: ['release'],
}, async () => {
  const t = await fixture.create(await fixture.spec('cluster', 'redis:8.6'));
  await fill(fixture.monitor, t, 1);
  for (const one of t.nodes) {
    await fixture.run(one, 'CONFIG', 'SET', 'key-load-delay', '200');
    await fixture.run(one, 'CONFIG', 'SET', 'loading-process-events-interval-bytes', '1024');
  }
  const gone = master(t.id);
  // Servers that refuse the setting against it go on to copy the shard that gets their last slot.
  for (const one of t.nodes) await fixture.run(one, 'ACL', 'SETUSER', 'default', '-config|set');
  // Until the replica has begun to load.
  const standStill = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 700);
  const slow = work((step) => step.includes('follows') && standStill());
  await removeNode({ monitor: fixture.monitor, operation: slow }, migrations, t.id, gone.id, 'repoint');
  await demand(t.id, 'cluster 2+3', [gone]);
  expect(await harm(fixture, t.id, 1)).toEqual(UNHARMED);
  await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
});

test('a removal is reported as done even if another node dies before the final checks', {
  tags: ['release'],
}, async () => {
  const t = await fixture.create(await fixture.spec('cluster', 'redis:8.0'));
  const [gone, victim] = t.nodes.filter((n) => observedRole(n) === 'replica');
  if (!gone || !victim) throw new Error('two replicas');
  const recorded = work();
  const operation = {
    ...recorded,
    // The last thing that is awaited before the container is removed.
    async assertLockHeld() {
      if (recorded.steps.at(-1)?.startsWith('The other nodes forget'))
        await killNodes({ monitor: fixture.monitor, operation: work() }, [victim.id]);
    },
  };
  await expect(
    removeNode({ monitor: fixture.monitor, operation }, migrations, t.id, gone.id, 'leave'),
  ).rejects.toThrow(`${gone.name} was removed, but`);
  expect(fixture.get(t.id).nodes.map(({ name }) => name)).not.toContain(gone.name);
});

test('if a sentinel refuses the new quorum after a removal, the error gives the command that sets it', {
  tags: ['release'],
}, async () => {
  const t = await fixture.create(await fixture.spec('sentinel', 'redis:8.0', { sentinels: 4, quorum: 3 }));
  const [gone, refusing] = t.nodes.filter((n) => n.intendedRole === 'sentinel');
  if (!gone || !refusing) throw new Error('two sentinels');
  const recorded = work();
  const operation = {
    ...recorded,
    async assertLockHeld() {
      if (recorded.steps.at(-1)?.endsWith('rediscovers the other nodes'))
        await fixture.run(refusing, 'ACL', 'SETUSER', 'default', '-sentinel|set');
    },
  };
  await expect(
    removeNode({ monitor: fixture.monitor, operation }, migrations, t.id, gone.id, 'leave'),
  ).rejects.toMatchObject({
    message: expect.stringContaining(`${gone.name} was removed, but the quorum`),
    next: { args: [`SENTINEL SET ${t.name} quorum 2`] },
  });
  await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
});
