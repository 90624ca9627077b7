import type { BackupShard } from '../../../core/model/backup';
import { clusterViewOf, ownSlots } from '../../../core/model/cluster-facts';
import { formatCount } from '../../../core/model/format';
import { parseServerMemory } from '../../../core/model/memory-limits';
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
import { getOrCreate, groupBy } from '../../../core/model/util/collections';
import type { ServerAccess } from '../../../core/monitor/roles';
import { queryStrandedKeys } from '../../../core/redis/queries/query-stranded-keys';
import { createKeyComparer, type KeyComparer, type KeyVerdict } from '../../compare-data/compare-keys';
import {
  type ConnectedServer,
  forEachWithReadAhead,
  keyCounts,
  queryInfo,
  runInDatabase,
  runOnEachKey,
  scanKeys,
  sum,
} from '../../compare-data/keyspace';
import { settleAll } from '../../nodes/wait';
import type { LoadedServer } from './loaded-server';
import type { RestoreTarget } from './restore-target';
import { isSameSeries, SERIES_TYPE } from './time-series';

/** How the keys of a topology differ from those of a backup. Keys that have expired count as equal. */
export interface DifferenceCounts {
  missing: number;
  /** In type, value or expiry. */
  different: number;
  /** Keys beyond the number that the backup has in their database. */
  extra: number;
  /** Values that their module serializes differently each time. Only their type and expiry were compared. */
  unchecked: number;
  /** One of the missing or different keys, with its database. */
  example?: string;
}

/** A restore sets the time of expiry itself, so only the two readings of the clock differ. In ms. */
export const INEXACT_EXPIRY_TOLERANCE_MS = 1000;

/** Compares with a temporary server, whose time series stand still and can be read sample by sample. */
export async function createSourceComparer(
  source: ConnectedServer,
  copy: ConnectedServer,
  signal: AbortSignal,
): Promise<KeyComparer> {
  const compare = await createKeyComparer(source, copy, {
    signal,
    expiryToleranceMs: INEXACT_EXPIRY_TOLERANCE_MS,
  });
  return async (db, keys) => {
    const verdicts: KeyVerdict[] = await compare(db, keys);
    for (const [i, key] of keys.entries()) {
      if (
        verdicts[i] !== 'unchecked' ||
        String(await runInDatabase(source, db, [['TYPE', key]])) !== SERIES_TYPE
      )
        continue;
      verdicts[i] = (await isSameSeries([source, copy], db, key)) ? 'same' : 'different';
    }
    return verdicts;
  };
}

/**
 * Compares every key of the loaded servers with its copy in the target.
 * @param onCompared called with the number of keys in each batch
 * @throws Failure, Cancelled
 */
export async function compareKeys(
  sources: readonly LoadedServer[],
  target: RestoreTarget,
  onCompared: (keys: number) => void,
  signal: AbortSignal,
): Promise<DifferenceCounts> {
  const counts: DifferenceCounts = { missing: 0, different: 0, extra: 0, unchecked: 0 };
  const compareAll = (source: ConnectedServer): Promise<void> => {
    const comparers = new Map<ConnectedServer, Promise<KeyComparer>>();
    return forEachWithReadAhead(scanKeys(source, signal), ({ db, keys: page }) =>
      settleAll(
        groupBy(page, target.ownerOf).map(async (keys) => {
          const master = target.ownerOf(keys[0]);
          const compare = await getOrCreate(comparers, master, () =>
            createSourceComparer(source, master, signal),
          );
          for (const [i, verdict] of (await compare(db, keys)).entries()) {
            // On a temporary server, a key changes only by expiring.
            if (verdict === 'same' || verdict === 'extra' || verdict === 'changing') continue;
            counts[verdict]++;
            if (verdict !== 'unchecked')
              counts.example ??= `db${db} ${JSON.stringify(String(keys[i]).slice(0, 100))}`;
          }
          onCompared(keys.length);
        }),
      ),
    );
  };
  await settleAll(sources.map(compareAll));
  const targetCounts = await countKeysByDatabase(target);
  for (const [db, count] of targetCounts)
    counts.extra += Math.max(0, count - sum(sources.map(({ keys }) => keys.get(db) ?? 0)));
  return counts;
}

export async function countKeysByDatabase({ masters }: RestoreTarget): Promise<Map<number, number>> {
  const countsByMaster = await Promise.all(
    masters.map(async (master) => keyCounts(await queryInfo(master, 'keyspace'))),
  );
  const databases = new Set(countsByMaster.flatMap((counts) => [...counts.keys()]));
  return new Map([...databases].map((db) => [db, sum(countsByMaster.map((counts) => counts.get(db) ?? 0))]));
}

/** Two files that have the same keys, and so are not shards of one cluster. */
export interface Overlap {
  readonly what: Text;
  /** Whether keys have different values in them. */
  readonly differs: boolean;
  /** Whether they have no other keys, like the files of a master and its replica. */
  readonly isComplete: boolean;
}

/**
 * Deletes from each temporary server the keys that an earlier one has too.
 * @returns the servers with their remaining numbers of keys
 * @throws Failure, Cancelled
 */
export async function removeOverlap(
  sources: readonly LoadedServer[],
  signal: AbortSignal,
): Promise<{ from: readonly LoadedServer[]; overlaps: Overlap[] }> {
  if (sources.length < 2) return { from: sources, overlaps: [] };
  const processed: { server: LoadedServer; slots: ReadonlySet<number> }[] = [];
  const overlaps: Overlap[] = [];
  const remaining: LoadedServer[] = [];
  for (const server of sources) {
    const slots = new Set<number>();
    const pairs = processed.map((earlier) => ({ ...earlier, shared: { keys: 0, different: 0 } }));
    for await (const { db, keys } of scanKeys(server, signal)) {
      const keySlots = keys.map(keySlotOfBytes);
      for (const slot of keySlots) slots.add(slot);
      // Real shards have no slot in common, so they are asked nothing.
      for (const earlier of pairs) {
        const candidates = keys.filter((_, i) => earlier.slots.has(keySlots[i] ?? 0));
        if (candidates.length > 0)
          await removeSharedKeys(earlier.server, server, db, candidates, earlier.shared, signal);
      }
    }
    const overlapping = pairs.filter(({ shared }) => shared.keys > 0);
    overlaps.push(...overlapping.map((earlier) => describeOverlap(earlier.server, server, earlier.shared)));
    processed.push({ server, slots });
    remaining.push(overlapping.length > 0 ? await withFreshCounts(server) : server);
  }
  return { from: remaining, overlaps };
}

async function withFreshCounts(server: LoadedServer): Promise<LoadedServer> {
  const info = await queryInfo(server);
  return { ...server, keys: keyCounts(info), bytes: parseServerMemory(info).data };
}

interface SharedKeyCounts {
  keys: number;
  different: number;
}

/** Deletes those of the keys from the second server that the first one has too, and counts them. */
async function removeSharedKeys(
  first: LoadedServer,
  second: LoadedServer,
  db: number,
  keys: readonly Buffer[],
  shared: SharedKeyCounts,
  signal: AbortSignal,
): Promise<void> {
  const exists = await runOnEachKey(first, db, 'EXISTS', keys);
  const sharedKeys = keys.filter((_, i) => Number(exists[i]) > 0);
  const verdicts =
    sharedKeys.length > 0 ? await (await createSourceComparer(first, second, signal))(db, sharedKeys) : [];
  shared.different += verdicts.filter((verdict) => verdict === 'different').length;
  shared.keys += sum((await runOnEachKey(second, db, 'DEL', sharedKeys)).map(Number));
}

function describeOverlap(
  first: LoadedServer,
  second: LoadedServer,
  { keys, different }: SharedKeyCounts,
): Overlap {
  return {
    what: text(
      '{0} and {1} are not shards of one cluster, because they overlap (keys in both: {2}; with different values: {3}). For keys in both, the value from {0} is used.',
      first.name,
      second.name,
      formatCount(keys),
      formatCount(different),
    ),
    differs: different > 0,
    isComplete: [first, second].every((server) => sum(server.keys.values()) === keys),
  };
}

/** The slots of other masters in which a cluster master may have keys. @throws NoRoute, NoReply */
export async function findForeignSlots(monitor: ServerAccess, master: NodeSnapshot): Promise<SlotRange[]> {
  const open = clusterViewOf(master)?.open ?? [];
  const stranded = await queryStrandedKeys(await monitor.connectionTo(master.id));
  const strandedSlots = stranded.kind === 'none' ? [] : stranded.kind === 'found' && stranded.slots;
  const slots: SlotRange[] = strandedSlots
    ? toSlotRanges([...open, ...strandedSlots].map(({ slot }) => slot))
    : [[0, SLOT_COUNT - 1]];
  return subtractSlots(slots, ownSlots(master));
}

/**
 * Deletes the keys that a master had in slots of other masters from its temporary server if another one has them too,
 * so that a restore keeps the value that clients saw.
 * @param sources in the order of the shards
 * @returns the servers with their remaining numbers of keys, and a remark on each pair whose values differ
 * @throws Failure, Cancelled
 */
export async function removeHiddenDuplicates(
  sources: readonly LoadedServer[],
  shards: readonly BackupShard[],
  signal: AbortSignal,
): Promise<{ from: readonly LoadedServer[]; overlaps: Overlap[] }> {
  const remaining: LoadedServer[] = [];
  const overlaps: Overlap[] = [];
  for (const [i, server] of sources.entries()) {
    const slots = new Set(eachSlot(shards[i]?.foreignSlots ?? []));
    if (slots.size === 0) {
      remaining.push(server);
      continue;
    }
    const shared = { keys: 0, different: 0 };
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
    // `differs` would make the user choose. No need here: the right value is that of the slot's owner, which clients saw.
    overlaps.push({ what, differs: false, isComplete: false });
  }
  return { from: remaining, overlaps };
}
