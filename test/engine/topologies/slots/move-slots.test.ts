import { afterAll, expect, test } from 'vitest';
import { MigrationRegistry } from '../../../../src/core/activity/running-migrations';
import { slotOwners } from '../../../../src/core/model/slots/slot-owners';
import { removeTopology } from '../../../../src/topologies/removal/remove-topology';
import { estimateMigration } from '../../../../src/topologies/slots/estimate';
import { moveSlots } from '../../../../src/topologies/slots/move-slots';
import { SteadyClient } from '../../../bench/reshard/steady-client';
import { fillSlot } from '../../../fixtures/fill-slot';
import { Fixture, work } from '../../../fixtures/fixture';
import { fill } from '../../../fixtures/slot-data';
import {
  firstSlots,
  harm,
  master,
  moveOf,
  movesWholeSlots,
  seen,
  UNHARMED,
} from '../../../fixtures/slot-moves';
import { onEveryServer } from '../../../fixtures/variants';

const fixture = new Fixture();
afterAll(() => fixture.dispose());

const KEYS = 4;
const PASSWORD = 'p "w\\d';

onEveryServer('valkey/valkey:9.1', (image) => {
  test('500 slots move key by key from two masters to the third while a client keeps working', {
    tags: ['core'],
  }, async () => {
    const t = await fixture.create(await fixture.spec('cluster', image, { auth: 'password' }), {
      password: PASSWORD,
    });
    await fill(fixture.monitor, t, KEYS);
    const [a, b, c] = [master(t, 0), master(t, 1), master(t, 2)];
    const [ofA, ofB] = [firstSlots(a, 250), firstSlots(b, 250)];
    const moves = [moveOf(a, c, ofA), moveOf(b, c, ofB)];
    const estimate = await estimateMigration(fixture.monitor, t.id, moves);
    expect(estimate).toMatchObject({
      keys: 500 * KEYS,
      method: (await movesWholeSlots(fixture, a)) ? 'atomic' : 'keyByKey',
    });
    const client = new SteadyClient(t, [...ofA, ...ofB], PASSWORD);
    await client.start();
    const result = await moveSlots(
      { monitor: fixture.monitor, operation: work() },
      new MigrationRegistry(),
      t.id,
      moves,
      { method: 'keyByKey' },
    );
    const met = await client.stop();
    expect(result).toMatchObject({ outcome: 'done', slotsMoved: 500, method: 'keyByKey' });
    expect(result.keysMoved).toBeGreaterThanOrEqual(500 * KEYS);
    expect(result.remarks).toEqual([]);
    expect(met.wrong).toEqual([]);
    expect(met.operations).toBeGreaterThan(100);
    expect(await harm(fixture, t.id, KEYS)).toEqual(UNHARMED);
    const now = fixture.get(t.id);
    expect(await client.lost(fixture.monitor, now)).toBe(0);
    const { ownerIdBySlot: owner, disputedSlots: disputed } = slotOwners(now);
    expect(new Set([...ofA, ...ofB].map((slot) => owner[slot]))).toEqual(new Set([c.id]));
    expect(disputed).toEqual([]);

    await brakes(t.id);
    await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
  });
});

/** Pause, continue and cancel: nothing moves while paused, nothing is open once cancelled. */
async function brakes(id: string): Promise<void> {
  const t = fixture.get(id);
  const [from, to] = [master(t, 2), master(t, 0)];
  const slots = firstSlots(from, 3000);
  const migrations = new MigrationRegistry();
  const states = new Set<string>();
  migrations.onChange(() => {
    states.add(migrations.progressOf(id)?.state ?? 'none');
  });
  const moving = moveSlots(
    { monitor: fixture.monitor, operation: work() },
    migrations,
    id,
    [moveOf(from, to, slots)],
    { method: 'keyByKey' },
  );
  await seen(migrations, id, (p) => p.slotsDone > 100);
  migrations.pause(id);
  const held = await seen(migrations, id, (p) => p.state === 'paused' && p.currentMoves.length === 0);
  await new Promise((r) => setTimeout(r, 600));
  expect(migrations.progressOf(id)?.slotsDone).toBe(held.slotsDone);
  expect(await harm(fixture, id, KEYS)).toEqual(UNHARMED);
  migrations.continue(id);
  await seen(migrations, id, (p) => p.slotsDone > held.slotsDone);
  migrations.cancel(id);
  const result = await moving;
  expect(result.outcome).toBe('cancelled');
  expect(result.slotsMoved).toBeLessThan(3000);
  expect(await harm(fixture, id, KEYS)).toEqual(UNHARMED);
  const { ownerIdBySlot: owner } = slotOwners(fixture.get(id));
  expect(slots.filter((slot) => owner[slot] === to.id)).toHaveLength(result.slotsMoved);
  expect(states).toContain('cancelling');
}

test('keys in numbered databases are not left behind: the move is refused, or whole slots move', async () => {
  const spec = await fixture.spec('cluster', 'valkey/valkey:9.1', { extraConfig: ['cluster-databases 16'] });
  const t = await fixture.create(spec);
  const [from, to] = [master(t, 0), master(t, 1)];
  const [slot = 0] = firstSlots(from, 1);
  const tag = await fillSlot(fixture, from, slot, 10);
  const inOne = async (at: typeof from, ...command: string[]) =>
    (
      await (
        await fixture.monitor.connectionTo(at.id)
      ).runAllSettled([['SELECT', '1'], command, ['SELECT', '0']])
    )[1];
  expect(await inOne(from, 'SET', `${tag}:one`, 'v')).toBe('OK');
  const moves = [moveOf(from, to, [slot])];
  const move = (method?: 'keyByKey') =>
    moveSlots(
      { monitor: fixture.monitor, operation: work() },
      new MigrationRegistry(),
      t.id,
      moves,
      method ? { method } : {},
    );
  await expect(move('keyByKey')).rejects.toThrow('database 1');
  expect(await inOne(from, 'DBSIZE')).toBe(1);
  await move();
  expect(await inOne(to, 'DBSIZE')).toBe(1);
  await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
}, 120_000);
