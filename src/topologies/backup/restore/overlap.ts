import type { BackupShard } from '../../../core/model/backup';
import { claimedSlotsOf, clusterViewOf } from '../../../core/model/cluster-facts';
import { formatCount } from '../../../core/model/format';
import {
  eachSlot,
  SLOT_COUNT,
  type SlotRange,
  subtractSlots,
  toSlotRanges,
} from '../../../core/model/slot-ranges';
import { keySlotOfBytes } from '../../../core/model/slots/key-slot';
import type { NodeSnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import type { RedisServerAccess } from '../../../core/monitor/monitor-interfaces';
import { queryStrandedKeys } from '../../../core/redis/queries/query-stranded-keys';
import { keyCountsByDatabase, queryInfo, runOnEachKey, scanKeys, sum } from '../../nodes/keyspace';
import { parseServerMemory } from '../../nodes/memory-limits';
import { createBackupKeyComparer } from './compare-keys';
import type { LoadedBackupServer } from './loaded-server';

/** Two files that have the same keys, and so are not shards of one cluster. */
export interface KeyOverlap {
  readonly message: Text;
  /** Whether keys have different values in them. */
  readonly hasDifferentValues: boolean;
  /** Whether they have no other keys, like the files of a master and its replica. */
  readonly hasIdenticalKeySets: boolean;
}

/**
 * Deletes from each temporary server the keys that an earlier one has too.
 * @returns the servers with their remaining numbers of keys
 * @throws Failure, Cancelled
 */
export async function removeDuplicateKeys(
  sources: readonly LoadedBackupServer[],
  signal: AbortSignal,
): Promise<{ from: readonly LoadedBackupServer[]; overlaps: KeyOverlap[] }> {
  if (sources.length < 2) return { from: sources, overlaps: [] };
  const processed: { server: LoadedBackupServer; slots: ReadonlySet<number> }[] = [];
  const overlaps: KeyOverlap[] = [];
  const remaining: LoadedBackupServer[] = [];
  for (const server of sources) {
    const slots = new Set<number>();
    const earlierServers = processed.map((earlier) => ({ ...earlier, shared: { total: 0, different: 0 } }));
    for await (const { db, keys } of scanKeys(server, signal)) {
      const keySlots = keys.map(keySlotOfBytes);
      for (const slot of keySlots) slots.add(slot);
      // Real shards have no slot in common, so they are asked nothing.
      for (const earlier of earlierServers) {
        const candidates = keys.filter((_, i) => earlier.slots.has(keySlots[i] ?? 0));
        if (candidates.length > 0)
          await removeSharedKeys(earlier.server, server, db, candidates, earlier.shared, signal);
      }
    }
    const overlapping = earlierServers.filter(({ shared }) => shared.total > 0);
    overlaps.push(...overlapping.map((earlier) => describeOverlap(earlier.server, server, earlier.shared)));
    processed.push({ server, slots });
    remaining.push(overlapping.length > 0 ? await withFreshCounts(server) : server);
  }
  return { from: remaining, overlaps };
}

async function withFreshCounts(server: LoadedBackupServer): Promise<LoadedBackupServer> {
  const info = await queryInfo(server);
  return {
    ...server,
    keyCountByDatabase: keyCountsByDatabase(info),
    memoryBytes: parseServerMemory(info).data,
  };
}

interface SharedKeyCounts {
  total: number;
  different: number;
}

/** Deletes those of the keys from the second server that the first one has too, and counts them. */
async function removeSharedKeys(
  first: LoadedBackupServer,
  second: LoadedBackupServer,
  db: number,
  keys: readonly Buffer[],
  shared: SharedKeyCounts,
  signal: AbortSignal,
): Promise<void> {
  const exists = await runOnEachKey(first, db, 'EXISTS', keys);
  const sharedKeys = keys.filter((_, i) => Number(exists[i]) > 0);
  const verdicts =
    sharedKeys.length > 0 ? await (await createBackupKeyComparer(first, second, signal))(db, sharedKeys) : [];
  shared.different += verdicts.filter((verdict) => verdict === 'different').length;
  shared.total += sum((await runOnEachKey(second, db, 'DEL', sharedKeys)).map(Number));
}

function describeOverlap(
  first: LoadedBackupServer,
  second: LoadedBackupServer,
  { total: keys, different }: SharedKeyCounts,
): KeyOverlap {
  return {
    message: text(
      '{0} and {1} are not shards of one cluster, because they overlap (keys in both: {2}; with different values: {3}). For keys in both, the value from {0} is used.',
      first.name,
      second.name,
      formatCount(keys),
      formatCount(different),
    ),
    hasDifferentValues: different > 0,
    hasIdenticalKeySets: [first, second].every((server) => sum(server.keyCountByDatabase.values()) === keys),
  };
}

/** The slots of other masters in which a cluster master may have keys. @throws NoRouteError, NoReplyError */
export async function findUnownedSlotsWithKeys(
  monitor: RedisServerAccess,
  master: NodeSnapshot,
): Promise<SlotRange[]> {
  const open = clusterViewOf(master)?.open ?? [];
  const stranded = await queryStrandedKeys(await monitor.connectionTo(master.id));
  const strandedSlots = stranded.kind === 'none' ? [] : stranded.kind === 'found' && stranded.slots;
  const slots: SlotRange[] = strandedSlots
    ? toSlotRanges([...open, ...strandedSlots].map(({ slot }) => slot))
    : [[0, SLOT_COUNT - 1]];
  return subtractSlots(slots, claimedSlotsOf(master));
}

/**
 * Deletes the keys that a master had in slots of other masters from its temporary server if another one has them too,
 * so that a restore keeps the value that clients saw.
 * @param sources in the order of the shards
 * @returns the servers with their remaining numbers of keys, and a remark on each pair whose values differ
 * @throws Failure, Cancelled
 */
export async function removeDuplicatesInUnownedSlots(
  sources: readonly LoadedBackupServer[],
  shards: readonly BackupShard[],
  signal: AbortSignal,
): Promise<{ from: readonly LoadedBackupServer[]; overlaps: KeyOverlap[] }> {
  const remaining: LoadedBackupServer[] = [];
  const overlaps: KeyOverlap[] = [];
  for (const [i, server] of sources.entries()) {
    const slots = new Set(eachSlot(shards[i]?.foreignSlots ?? []));
    if (slots.size === 0) {
      remaining.push(server);
      continue;
    }
    const shared = { total: 0, different: 0 };
    for await (const { db, keys } of scanKeys(server, signal)) {
      const candidates = keys.filter((key) => slots.has(keySlotOfBytes(key)));
      for (const other of sources)
        if (other !== server && candidates.length > 0)
          await removeSharedKeys(other, server, db, candidates, shared, signal);
    }
    remaining.push(await withFreshCounts(server));
    if (shared.different === 0) continue;
    const what = text(
      '{0} had other values for keys of another master (keys: {1}). The values that clients saw are restored.',
      shards[i]?.node ?? server.name,
      formatCount(shared.different),
    );
    // `hasDifferentValues` would make the user choose. No need here: the right value is that of the slot's owner, which
    // clients saw.
    overlaps.push({ message: what, hasDifferentValues: false, hasIdenticalKeySets: false });
  }
  return { from: remaining, overlaps };
}
