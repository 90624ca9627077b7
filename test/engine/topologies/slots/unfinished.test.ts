import { afterAll, expect, test } from 'vitest';
import { MigrationRegistry } from '../../../../src/core/activity/running-migrations';
import { Failure } from '../../../../src/core/model/failure';
import { slotOwners } from '../../../../src/core/model/slots/slot-owners';
import type { TopologySnapshot } from '../../../../src/core/model/snapshot';
import { render } from '../../../../src/core/model/text';
import { observedRole } from '../../../../src/core/model/topology';
import { removeTopology } from '../../../../src/topologies/removal/remove-topology';
import { finishOpenSlotMoves, undoOpenSlotMoves } from '../../../../src/topologies/slots/close-migration';
import { moveSlots } from '../../../../src/topologies/slots/move-slots';
import {
  FAST_MIGRATION_PACE,
  MAX_SLOTS_PER_BATCH,
} from '../../../../src/topologies/slots/plans/migration-method';
import { findUnfinishedSlots } from '../../../../src/topologies/slots/plans/open-migration';
import { killNodes, startNodes } from '../../../../src/topologies/start-stop/lifecycle';
import { Fixture, node, work } from '../../../fixtures/fixture';
import { Repairer } from '../../../fixtures/repairer';
import { fill } from '../../../fixtures/slot-data';
import { firstSlots, harm, leave, master, moveOf, seen, UNHARMED } from '../../../fixtures/slot-moves';
import { onEveryServer } from '../../../fixtures/variants';

const fixture = new Fixture();
const repairer = new Repairer(fixture.monitor);
afterAll(() => {
  repairer.dispose();
  return fixture.dispose();
});

const KEYS = 4;
/** Keys of the slots that are open at a time. */
const UNDER_WAY = FAST_MIGRATION_PACE.concurrentBatches * MAX_SLOTS_PER_BATCH * KEYS;

/**
 * Finishes a migration whose target was replaced and is back. Valkey 8 lets the target stay master for slots that its
 * replica had not heard of. Both then import the open slots, and the error points to the repair.
 */
async function finishOrRepair(id: string, image: string): Promise<void> {
  try {
    const finish = () =>
      finishOpenSlotMoves({ monitor: fixture.monitor, operation: work() }, new MigrationRegistry(), id);
    const { outcome, remarks } = await finish();
    expect(outcome).toBe('done');
    // If the old target takes long to connect as a replica, the result asks for a second attempt.
    if (remarks.some(({ key }) => key.includes('still reports open slots'))) await inSync(id).then(finish);
  } catch (error) {
    if (image !== 'valkey/valkey:8.1' || !(error instanceof Failure) || !error.next) throw error;
    expect(render(error.next), error.message).toContain('Repair…');
    const remedy = (await repairer.wrong(id)).find(({ rule }) => rule === 'open-slots')?.remedy;
    if (remedy?.kind !== 'action') throw new Error(`no repair is offered: ${JSON.stringify(remedy)}`);
    await repairer.repair(id, remedy.repair);
  }
}

const inSync = (id: string) =>
  fixture.see(id, 'all replicas are in sync', 30_000, ({ nodes }) =>
    nodes.every(
      ({ pollResult }) =>
        pollResult.kind === 'data' &&
        (pollResult.replication.role === 'master' || pollResult.replication.linkStatus === 'up'),
    ),
  );

const withOpenSlots = ({ nodes }: TopologySnapshot) =>
  nodes
    .filter(({ pollResult }) => pollResult.kind === 'data' && pollResult.cluster?.open.length)
    .map((n) => n.name);

onEveryServer('redis:8.0', (image) => {
  test('open slots are seen, and finished or given back, whatever state they were left in', async () => {
    const t = await fixture.create(await fixture.spec('cluster', image));
    await fill(fixture.monitor, t, KEYS);
    const [from, to] = [master(t, 0), master(t, 1)];
    for (const [close, owners] of [
      [finishOpenSlotMoves, [to, to, to, to, to]],
      [undoOpenSlotMoves, [from, from, from, to, from]],
    ] as const) {
      const slots = firstSlots(master(fixture.get(t.id), 0), 5);
      await leave(fixture.monitor, t.id, slots, from, to);
      const open = findUnfinishedSlots(fixture.get(t.id)).map((u) => u.slot);
      expect(open).toEqual(expect.arrayContaining([slots[0], slots[1], slots[2], slots[4]]));
      const result = await close(
        { monitor: fixture.monitor, operation: work() },
        new MigrationRegistry(),
        t.id,
      );
      expect(result.outcome).toBe('done');
      // The source may hear by itself, a moment later, that the target owns a slot.
      expect(result.slotsMoved).toBeGreaterThanOrEqual(4);
      expect(await harm(fixture, t.id, KEYS)).toEqual(UNHARMED);
      const { ownerIdBySlot: owner } = slotOwners(fixture.get(t.id));
      expect(slots.map((slot) => owner[slot])).toEqual(owners.map((n) => n.id));
    }
    await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
  });

  test('a key that clients changed after it was sent keeps its new value when the migration is undone', async () => {
    const t = await fixture.create(await fixture.spec('cluster', image));
    await fill(fixture.monitor, t, KEYS);
    const [from, to] = [master(t, 0), master(t, 1)];
    const [slot = 0] = firstSlots(from, 1);
    const [mine, theirs] = [
      await fixture.run(from, 'CLUSTER', 'MYID'),
      await fixture.run(to, 'CLUSTER', 'MYID'),
    ];
    await fixture.run(to, 'CLUSTER', 'SETSLOT', String(slot), 'IMPORTING', String(mine));
    await fixture.run(from, 'CLUSTER', 'SETSLOT', String(slot), 'MIGRATING', String(theirs));
    const [key = ''] = (await fixture.run(from, 'CLUSTER', 'GETKEYSINSLOT', String(slot), '1')) as string[];
    // As if the target had been silent, so that the source kept the key, and had read it later.
    const way = [to.container?.ip ?? '', String(to.port), key, '0', '5000', 'COPY'];
    await fixture.run(from, 'MIGRATE', ...way);
    await fixture.run(from, 'SET', key, 'changed');
    const undone = undoOpenSlotMoves(
      { monitor: fixture.monitor, operation: work() },
      new MigrationRegistry(),
      t.id,
    );
    await expect(undone).rejects.toThrow('different values');
    expect(await fixture.run(from, 'GET', key)).toBe('changed');
    await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
  });

  test('a target that dies midway is named within seconds, and its slots are finished when its replica has taken over', {
    tags: ['release'],
  }, async () => {
    const t = await fixture.create(await fixture.spec('cluster', image, { nodeTimeoutMs: 2000 }));
    await fill(fixture.monitor, t, KEYS);
    const [from, to] = [master(t, 0), master(t, 1)];
    const migrations = new MigrationRegistry();
    const slots = firstSlots(from, 5000);
    const moving = moveSlots(
      { monitor: fixture.monitor, operation: work() },
      migrations,
      t.id,
      [moveOf(from, to, slots)],
      { method: 'keyByKey' },
    ).catch((e: unknown) => e);
    await seen(migrations, t.id, (p) => p.slotsDone > 100);
    const died = Date.now();
    await killNodes({ monitor: fixture.monitor, operation: work() }, [to.id]);
    const failure = await moving;
    expect(failure).toBeInstanceOf(Failure);
    expect(render((failure as Failure).what)).toContain(to.name);
    expect(Date.now() - died).toBeLessThan(30_000);

    // The successor of the target has its keys, and may know nothing of open slots.
    await fixture.see(t.id, 'the replica took over', 30_000, ({ nodes }) =>
      nodes.some((n) => n.id !== to.id && n.shard === to.shard && observedRole(n) === 'master'),
    );
    const finish = () => finishOrRepair(t.id, image);
    const startTarget = () => startNodes({ monitor: fixture.monitor, operation: work() }, [to.id]);
    // Nor does it know of slots that the target took over in its last moment. If there are any, the cluster is down until
    // the target is back.
    const works = await fixture
      .see(t.id, 'the others work', 10_000, ({ nodes }) =>
        nodes.every(({ pollResult }) => pollResult.kind !== 'data' || pollResult.cluster?.state === 'ok'),
      )
      .catch(() => false);
    for (const step of works ? [finish, startTarget] : [startTarget, finish]) await step();
    // The one that was killed comes back as a master until it hears what happened, and remains one for such slots.
    await fixture.see(t.id, 'all nodes see the cluster work', 30_000, (s) => {
      const owners = new Set(slotOwners(s).ownerIdBySlot);
      return s.nodes.every(
        (n) =>
          n.pollResult.kind === 'data' &&
          n.pollResult.cluster?.state === 'ok' &&
          owners.has(n.id) === (observedRole(n) === 'master'),
      );
    });
    const { open, missing } = await harm(fixture, t.id, KEYS);
    expect(open).toBe(0);
    // Replication is asynchronous: what had reached the target but not its replica is lost with it, as any write is.
    expect(missing).toBeLessThanOrEqual(UNDER_WAY);
    await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
  });

  test('no key is lost when a replaced target comes back with a slot that its replica had not heard of', async () => {
    const t = await fixture.create(await fixture.spec('cluster', image));
    await fill(fixture.monitor, t, KEYS);
    const [from, to] = [master(t, 0), master(t, 1)];
    const heir = node(t, (n) => n.shard === to.shard && n.id !== to.id);
    const slots = firstSlots(from, 5);
    await leave(fixture.monitor, t.id, slots, from, to);
    const given = String(slots[3]);
    await fixture.monitor.queryNodes(t.id);
    await fixture.see(
      t.id,
      'everything is replicated, and the source has given the slot up',
      20_000,
      (now) => {
        const offsets = now.nodes
          .filter(({ shard }) => shard === to.shard)
          .map(({ pollResult }) => pollResult.kind === 'data' && pollResult.replication.offset);
        return new Set(offsets).size === 1 && !firstSlots(master(now, 0), 5).includes(Number(given));
      },
    );
    await killNodes({ monitor: fixture.monitor, operation: work() }, [to.id]);
    await fixture.run(heir, 'CLUSTER', 'DELSLOTS', given);
    await fixture.run(heir, 'CLUSTER', 'FAILOVER', 'TAKEOVER');
    await startNodes({ monitor: fixture.monitor, operation: work() }, [to.id]);
    await fixture.see(t.id, 'all nodes see the cluster work', 30_000, ({ nodes }) =>
      nodes.every(({ pollResult }) => pollResult.kind === 'data' && pollResult.cluster?.state === 'ok'),
    );
    await finishOrRepair(t.id, image);
    expect(await harm(fixture, t.id, KEYS)).toEqual(UNHARMED);
    await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
  });
});

test('a replica that misses the closing of a slot is named, and a second attempt closes it there', {
  tags: ['release'],
}, async () => {
  const t = await fixture.create(await fixture.spec('cluster', 'valkey/valkey:9.1'));
  const [from, to] = [master(t, 0), master(t, 1)];
  const source = String(await fixture.run(from, 'CLUSTER', 'MYID'));
  await fixture.run(to, 'CLUSTER', 'SETSLOT', String(firstSlots(from, 1)[0]), 'IMPORTING', source);
  await fixture.run(to, 'ACL', 'SETUSER', 'default', '-psync', '-sync');
  await fixture.run(to, 'CLIENT', 'KILL', 'TYPE', 'replica');
  const { id } = t;
  const replica = node(t, (n) => n.shard === to.shard && n.id !== to.id);
  const undo = () =>
    undoOpenSlotMoves({ monitor: fixture.monitor, operation: work() }, new MigrationRegistry(), id);

  const { remarks, slotsMoved } = await undo();
  expect(remarks.map((remark) => render(remark))).toEqual([
    `${replica.name} still reports open slots: try again once it is in sync`,
  ]);
  expect(slotsMoved, 'closed many times, counted once').toBe(1);
  // SYNC stays denied: a replica that has just been refused PSYNC would fall back to it, and then never acknowledge.
  await fixture.run(to, 'ACL', 'SETUSER', 'default', '+psync');
  await inSync(id);
  expect(withOpenSlots(fixture.get(id))).toEqual([replica.name]);

  expect((await undo()).remarks).toEqual([]);
  expect(withOpenSlots(fixture.get(id))).toEqual([]);
  await removeTopology({ monitor: fixture.monitor, operation: work() }, id);
});

test('a slot is finished on a target that only starts to respond while the others are being closed', {
  tags: ['release'],
}, async () => {
  const t = await fixture.create(await fixture.spec('cluster', 'redis:8.0'));
  const [from, to] = [master(t, 0), master(t, 1)];
  const [slot = 0] = firstSlots(from, 1);
  const source = String(await fixture.run(from, 'CLUSTER', 'MYID'));
  await fixture.run(to, 'CLUSTER', 'SETSLOT', String(slot), 'IMPORTING', source);
  await fixture.run(to, 'CLIENT', 'PAUSE', '6000', 'ALL');

  expect(
    await finishOpenSlotMoves({ monitor: fixture.monitor, operation: work() }, new MigrationRegistry(), t.id),
  ).toMatchObject({
    slotsMoved: 1,
  });
  expect(withOpenSlots(fixture.get(t.id))).toEqual([]);
  expect(slotOwners(fixture.get(t.id)).ownerIdBySlot[slot]).toBe(to.id);
  await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
});
