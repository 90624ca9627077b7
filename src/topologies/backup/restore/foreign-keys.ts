/** Keys that a master had in slots of other masters when it was backed up. */

import type { BackupShard } from '../../../core/model/backup';
import { formatCount } from '../../../core/model/format';
import { memoryOf } from '../../../core/model/memory-limits';
import {
  eachSlot,
  rangesOf,
  SLOT_COUNT,
  type SlotRange,
  slotsWithout,
} from '../../../core/model/slot-ranges';
import { keySlotOfBytes } from '../../../core/model/slots/key-slot';
import type { NodeSnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import { ownSlots } from '../../../core/model/topology';
import type { ServerAccess } from '../../../core/monitor/roles';
import { askStrandedKeys } from '../../../core/redis/queries/query-stranded-keys';
import { infoOf, keyCounts, scanKeys } from '../../compare-data/keyspace';
import type { LoadedServer } from './loaded-server';
import { type Overlap, removeShared } from './overlap';

/** The slots of other masters in which a cluster master may have keys. @throws NoRoute, NoReply */
export async function foreignSlotsOf(monitor: ServerAccess, master: NodeSnapshot): Promise<SlotRange[]> {
  const open = (master.answer.kind === 'data' && master.answer.cluster?.open) || [];
  const stranded = await askStrandedKeys(await monitor.connectionTo(master.id));
  const known = stranded.kind === 'none' ? [] : stranded.kind === 'found' && stranded.slots;
  const slots: SlotRange[] = known
    ? rangesOf([...open, ...known].map(({ slot }) => slot))
    : [[0, SLOT_COUNT - 1]];
  return slotsWithout(slots, ownSlots(master));
}

/**
 * Deletes such keys from the temporary servers if another one has them too, so that a restore keeps the value that
 * clients saw.
 * @param from in the order of the shards
 * @returns the servers with their remaining numbers of keys, and a note on each pair whose values differ
 * @throws Failure, Cancelled
 */
export async function removeHiddenDuplicates(
  from: readonly LoadedServer[],
  shards: readonly BackupShard[],
  signal: AbortSignal,
): Promise<{ from: readonly LoadedServer[]; overlaps: Overlap[] }> {
  const foreign = shards.map(({ foreignSlots = [] }) => new Set(eachSlot(foreignSlots)));
  const remaining: LoadedServer[] = [];
  const overlaps: Overlap[] = [];
  for (const [i, server] of from.entries()) {
    const slots = foreign[i];
    if (!slots?.size) {
      remaining.push(server);
      continue;
    }
    const shared = { keys: 0, different: 0 };
    for await (const { db, keys } of scanKeys(server, signal)) {
      const suspects = keys.filter((key) => slots.has(keySlotOfBytes(key)));
      for (const other of from)
        if (other !== server && suspects.length > 0)
          await removeShared(other, server, db, suspects, shared, signal);
    }
    const info = await infoOf(server);
    remaining.push({ ...server, keys: keyCounts(info), bytes: memoryOf(info).data });
    if (shared.different === 0) continue;
    const what = text(
      '{0} had other values for keys of another master (keys: {1}). The values that clients saw are restored.',
      shards[i]?.node ?? server.name,
      formatCount(shared.different),
    );
    // `differs` would make the user choose. No need here: the right value is that of the slot's owner, which clients saw.
    overlaps.push({ what, differs: false, isComplete: false });
  }
  return { from: remaining, overlaps };
}
