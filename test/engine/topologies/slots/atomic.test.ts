import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, expect, onTestFinished, test, vi } from 'vitest';
import { MigrationRegistry } from '../../../../src/core/activity/running-migrations';
import { claimedSlotsOf } from '../../../../src/core/model/cluster-facts';
import { eachSlot } from '../../../../src/core/model/slot-ranges';
import { slotOwners } from '../../../../src/core/model/slots/slot-owners';
import { render } from '../../../../src/core/model/text';
import { NodeConnection } from '../../../../src/core/redis/connection';
import { removeTopology } from '../../../../src/topologies/removal/remove-topology';
import { moveSlots } from '../../../../src/topologies/slots/move-slots';
import { SteadyClient } from '../../../bench/reshard/steady-client';
import { Fixture, node, work } from '../../../fixtures/fixture';
import { fill } from '../../../fixtures/slot-data';
import { ATOMIC, firstSlots, harm, master, moveOf, seen, UNHARMED } from '../../../fixtures/slot-moves';
import { forRelease, type Server, testRows } from '../../../fixtures/variants';

const fixture = new Fixture();
afterAll(() => fixture.dispose());

const KEYS = 10;
const PASSWORD = 'secret';

/** move-slots.test.ts has Valkey move whole slots for every change. */
const ATOMIC_ROWS = ATOMIC.map((image): [Server] =>
  image.startsWith('redis') ? [image] : forRelease([image]),
);

testRows(ATOMIC_ROWS)(
  '%s moves whole slots to two masters by itself, paused, continued and cancelled',
  async (image) => {
    const spec = await fixture.spec('cluster', image, { auth: 'password' });
    const t = await fixture.create(spec, { password: PASSWORD });
    await fill(fixture.monitor, t, KEYS);
    const [a, b, c] = [master(t, 0), master(t, 1), master(t, 2)];
    const slots = firstSlots(a, 1000);
    const client = new SteadyClient(t, slots, PASSWORD);
    await client.start();
    const moves = [moveOf(a, b, slots.slice(0, 500)), moveOf(a, c, slots.slice(500))];
    const result = await moveSlots(
      { monitor: fixture.monitor, operation: work() },
      new MigrationRegistry(),
      t.id,
      moves,
      {},
    );
    const met = await client.stop();
    expect(result).toMatchObject({
      outcome: 'done',
      method: 'atomic',
      slotsMoved: 1000,
      longestCallMs: undefined,
      remarks: [],
    });
    expect(result.keysMoved).toBeGreaterThanOrEqual(1000 * KEYS);
    expect(met.wrong).toEqual([]);
    expect(await harm(fixture, t.id, KEYS)).toEqual(UNHARMED);
    expect(await client.lost(fixture.monitor, fixture.get(t.id))).toBe(0);

    // Held before the servers were told anything; once they have been, cancelling leaves each batch on one side.
    const more = firstSlots(master(fixture.get(t.id), 1), 4000);
    const migrations = new MigrationRegistry();
    const moving = moveSlots(
      { monitor: fixture.monitor, operation: work() },
      migrations,
      t.id,
      [moveOf(b, c, more)],
      {},
    );
    await seen(migrations, t.id, () => true);
    migrations.pause(t.id);
    const held = await seen(migrations, t.id, (p) => p.state === 'paused' && p.currentMoves.length === 0);
    expect(held.slotsDone).toBe(0);
    migrations.continue(t.id);
    // The servers may be done before anybody has looked.
    await Promise.race([
      seen(migrations, t.id, (p) => p.state === 'running' && p.currentMoves.length > 0),
      moving,
    ]);
    migrations.cancel(t.id);
    const { slotsMoved } = await moving;
    // The first batch is one slot.
    expect([0, 1, 4000]).toContain(slotsMoved);
    expect(await harm(fixture, t.id, KEYS)).toEqual(UNHARMED);
    expect(ownedBy(t.id, c.id, more)).toBe(slotsMoved);

    // A source that is told to give up may have let the target take over the moment before.
    for (let ms = 0; ms < 150; ms += 10) {
      const [from, to] = ownedBy(t.id, c.id, more) > 2000 ? [c, b] : [b, c];
      // Not all of them if the servers have refused a move, and it was cancelled while it went on key by key.
      const own = new Set(eachSlot(claimedSlotsOf(node(fixture.get(t.id), ({ id }) => id === from.id))));
      const left = more.filter((slot) => own.has(slot));
      const again = moveSlots(
        { monitor: fixture.monitor, operation: work() },
        migrations,
        t.id,
        [moveOf(from, to, left)],
        {},
      );
      await Promise.race([seen(migrations, t.id, (p) => p.currentMoves.length > 0), again]);
      await new Promise((r) => setTimeout(r, ms));
      migrations.cancel(t.id);
      const moved = (await again).slotsMoved;
      expect([ms, ownedBy(t.id, to.id, left)]).toEqual([ms, moved]);
    }
    expect(await harm(fixture, t.id, KEYS)).toEqual(UNHARMED);
    await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
  },
);

test.each([
  ['has loaded', '0'],
  ['is loading', '600'],
])(
  'a master is drained although it %s the data of its target before we ask',
  { tags: ['release'] },
  async (_, microsPerKey) => {
    const t = await fixture.create(
      await fixture.spec('cluster', 'valkey/valkey:9.1', { replicasPerMaster: 0 }),
    );
    const [from, to] = [master(t, 0), master(t, 1)];
    await fill(fixture.monitor, t, 1);
    await fixture.run(from, 'CONFIG', 'SET', 'key-load-delay', microsPerKey);
    await fixture.run(from, 'CONFIG', 'SET', 'loading-process-events-interval-bytes', '1024');
    const { run } = NodeConnection.prototype;
    const stalling = vi.spyOn(NodeConnection.prototype, 'run').mockImplementation(async function (
      this: NodeConnection,
      args,
      timeoutMs,
    ) {
      const reply = await run.call(this, args, timeoutMs);
      if (args[1] === 'MIGRATESLOTS') await sleep(3000);
      return reply;
    });
    onTestFinished(() => stalling.mockRestore());
    const moves = [moveOf(from, to, firstSlots(from, 5461))];
    const result = await moveSlots(
      { monitor: fixture.monitor, operation: work() },
      new MigrationRegistry(),
      t.id,
      moves,
      {},
    );
    expect(result).toMatchObject({ outcome: 'done', method: 'atomic', slotsMoved: 5461, remarks: [] });
    await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
  },
);

test('an import that has failed is cancelled before its slots move key by key', {
  tags: ['release'],
}, async () => {
  const t = await fixture.create(await fixture.spec('cluster', 'redis:8.6', { replicasPerMaster: 0 }));
  await fill(fixture.monitor, t, KEYS);
  const [from, to, third] = [master(t, 0), master(t, 1), master(t, 2)];
  // A source that is busy with one task turns the next one away.
  await fixture.run(from, 'CONFIG', 'SET', 'rdb-key-save-delay', '100000');
  await fixture.run(third, 'CLUSTER', 'MIGRATION', 'IMPORT', '1000', '2000');
  await expect.poll(() => fixture.run(from, 'CLUSTER', 'MIGRATION', 'STATUS', 'ALL')).toHaveLength(1);
  const moves = [moveOf(from, to, firstSlots(from, 50))];
  const result = await moveSlots(
    { monitor: fixture.monitor, operation: work() },
    new MigrationRegistry(),
    t.id,
    moves,
    {},
  );
  expect(result).toMatchObject({ outcome: 'done', method: 'keyByKey', slotsMoved: 50 });
  await fixture.run(third, 'CLUSTER', 'MIGRATION', 'CANCEL', 'ALL');
  await expect.poll(() => harm(fixture, t.id, KEYS)).toEqual(UNHARMED);
  await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
});

test('slots can be moved key by key after their atomic migration was canceled', {
  tags: ['release'],
}, async () => {
  const t = await fixture.create(await fixture.spec('cluster', 'redis:8.6', { replicasPerMaster: 0 }));
  await fill(fixture.monitor, t, KEYS);
  const [from, to] = [master(t, 0), master(t, 1)];
  const moves = [moveOf(from, to, firstSlots(from, 50))];
  const migrations = new MigrationRegistry();
  await fixture.run(from, 'CONFIG', 'SET', 'rdb-key-save-delay', '100000');
  const moving = moveSlots({ monitor: fixture.monitor, operation: work() }, migrations, t.id, moves, {});
  await expect.poll(() => fixture.run(from, 'CLUSTER', 'MIGRATION', 'STATUS', 'ALL')).toHaveLength(1);
  migrations.cancel(t.id);
  expect(await moving).toMatchObject({ outcome: 'cancelled', slotsMoved: 0 });

  const result = await moveSlots({ monitor: fixture.monitor, operation: work() }, migrations, t.id, moves, {
    method: 'keyByKey',
  });
  expect(result).toMatchObject({ outcome: 'done', slotsMoved: 50 });
  expect(await harm(fixture, t.id, KEYS)).toEqual(UNHARMED);
  await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
});

test('if a server refuses an atomic migration, slots move key by key, and a remark quotes its error', async () => {
  const t = await fixture.create(await fixture.spec('cluster', 'redis:8.6', { replicasPerMaster: 0 }));
  await fill(fixture.monitor, t, KEYS);
  const [from, to] = [master(t, 0), master(t, 1)];
  expect(await fixture.run(to, 'ACL', 'SETUSER', 'default', '-cluster|migration')).toBe('OK');
  const moves = [moveOf(from, to, firstSlots(from, 50))];
  const result = await moveSlots(
    { monitor: fixture.monitor, operation: work() },
    new MigrationRegistry(),
    t.id,
    moves,
    {},
  );
  expect(result).toMatchObject({ outcome: 'done', slotsMoved: 50 });
  expect(result.remarks.map((remark) => render(remark))).toEqual([
    expect.stringMatching(
      /^The atomic migration from \S+ to \S+ failed \(NOPERM .*\): continuing key by key$/,
    ),
  ]);
  expect(await harm(fixture, t.id, KEYS)).toEqual(UNHARMED);
});

/** How many of some slots a node owns. */
function ownedBy(topology: string, id: string, slots: readonly number[]): number {
  const { ownerIdBySlot: owner } = slotOwners(fixture.get(topology));
  return slots.filter((slot) => owner[slot] === id).length;
}
