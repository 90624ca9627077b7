import { expect, test } from 'vitest';
import type { NodeSnapshot } from '../../../src/domain/snapshot';
import { undoMigration } from '../../../src/operations/migration/close-migration';
import { Migrations } from '../../../src/operations/migration/running-migrations';
import { fill } from '../../bench/reshard/slot-data';
import { work } from '../create/bed';
import { firstSlots, harm, master, UNHARMED } from '../migration/ground';
import { layGround } from './ground';

const { bed, create } = layGround();

const KEYS = 2;

/** Enough for several batches, so that the new owner announces some slots while it does not have the others yet. */
const SLOTS = 33;

/** If the target accepts the keys, an announcement arrives too late in only about one round in thirty. */
const ROUNDS = 8;

/** Opens slots and moves one key of each. */
async function migratePartly(from: NodeSnapshot, to: NodeSnapshot, slots: readonly number[]): Promise<void> {
  const [source, target] = [await bed.run(from, 'CLUSTER', 'MYID'), await bed.run(to, 'CLUSTER', 'MYID')];
  for (const slot of slots.map(String)) {
    await bed.run(to, 'CLUSTER', 'SETSLOT', slot, 'IMPORTING', String(source));
    await bed.run(from, 'CLUSTER', 'SETSLOT', slot, 'MIGRATING', String(target));
    const key = String(await bed.run(from, 'CLUSTER', 'GETKEYSINSLOT', slot, '1'));
    await bed.run(from, 'MIGRATE', to.container.ip ?? '', String(to.port), key, '0', '5000');
  }
}

test.each([
  ['valkey/valkey:8.1', 'accepts', '0'],
  ['valkey/valkey:8.1', 'rejects', '1'],
  ['valkey/valkey:9.1', 'accepts', '0'],
  ['valkey/valkey:9.1', 'rejects', '1'],
] as const)(
  '%s: undoing many partly migrated slots loses no key when the target %s the other keys',
  async (image, _, maxmemory) => {
    const t = await create('cluster', image);
    await fill(bed.monitor, t, KEYS);
    const [from, to] = [master(t, 0), master(t, 1)];
    // On a busy link, TCP can hold back the second of two announcements for 40 ms (delayed acknowledgment).
    for (const node of [from, to]) await bed.run(node, 'CONFIG', 'SET', 'cluster-ping-interval', '100');
    for (let round = 0; round < ROUNDS; round++) {
      await migratePartly(from, to, firstSlots(from, SLOTS));
      await bed.run(to, 'CONFIG', 'SET', 'maxmemory', maxmemory);
      await undoMigration(bed.monitor, new Migrations(), t.id, work());
      await bed.run(to, 'CONFIG', 'SET', 'maxmemory', '0');
      expect(await harm(bed, t.id, KEYS)).toEqual(UNHARMED);
    }
  },
  180_000,
);
