import type { BackupShard } from '../../../core/model/backup';
import { clusterOf, ownSlots } from '../../../core/model/cluster-facts';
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
import { type Text, text } from '../../../core/model/text';
import { getOrCreate, groupBy } from '../../../core/model/util/collections';
import type { ServerAccess } from '../../../core/monitor/roles';
import { askStrandedKeys } from '../../../core/redis/queries/query-stranded-keys';
import { type Comparer, comparerOf, type Verdict } from '../../compare-data/compare-keys';
import {
  infoOf,
  keyCounts,
  readingAhead,
  runIn,
  runOnEach,
  type Server,
  scanKeys,
  sum,
} from '../../compare-data/keyspace';
import { settleAll } from '../../nodes/wait';
import type { LoadedServer } from './loaded-server';
import type { RestoreTarget } from './restore-target';
import { isSameSeries, SERIES_TYPE } from './time-series';

/** How the keys of a topology differ from those of a backup. Keys that have expired count as equal. */
export interface Differences {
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
export const INEXACT_MS = 1000;

/** Compares with a temporary server, whose time series stand still and can be read sample by sample. */
export async function comparerWith(source: Server, copy: Server, signal: AbortSignal): Promise<Comparer> {
  const compare = await comparerOf(source, copy, { signal, inexactMs: INEXACT_MS });
  return async (db, keys) => {
    const verdicts: Verdict[] = await compare(db, keys);
    for (const [i, key] of keys.entries()) {
      if (verdicts[i] !== 'unchecked' || String(await runIn(source, db, [['TYPE', key]])) !== SERIES_TYPE)
        continue;
      verdicts[i] = (await isSameSeries([source, copy], db, key)) ? 'same' : 'different';
    }
    return verdicts;
  };
}

/**
 * Compares every key of the loaded servers with its copy in the target.
 * @param compared called with the number of keys in each batch
 * @throws Failure, Cancelled
 */
export async function compareKeys(
  from: readonly LoadedServer[],
  to: RestoreTarget,
  compared: (keys: number) => void,
  signal: AbortSignal,
): Promise<Differences> {
  const found: Differences = { missing: 0, different: 0, extra: 0, unchecked: 0 };
  const compareAll = (source: Server): Promise<void> => {
    const comparers = new Map<Server, Promise<Comparer>>();
    return readingAhead(scanKeys(source, signal), ({ db, keys: page }) =>
      settleAll(
        groupBy(page, to.ownerOf).map(async (keys) => {
          const master = to.ownerOf(keys[0]);
          const compare = await getOrCreate(comparers, master, () => comparerWith(source, master, signal));
          for (const [i, verdict] of (await compare(db, keys)).entries()) {
            // On a temporary server, a key changes only by expiring.
            if (verdict === 'same' || verdict === 'extra' || verdict === 'changing') continue;
            found[verdict]++;
            if (verdict !== 'unchecked')
              found.example ??= `db${db} ${JSON.stringify(String(keys[i]).slice(0, 100))}`;
          }
          compared(keys.length);
        }),
      ),
    );
  };
  await settleAll(from.map(compareAll));
  const present = await keysByDatabase(to);
  for (const [db, count] of present)
    found.extra += Math.max(0, count - sum(from.map(({ keys }) => keys.get(db) ?? 0)));
  return found;
}

export async function keysByDatabase({ masters }: RestoreTarget): Promise<Map<number, number>> {
  const all = await Promise.all(masters.map(async (master) => keyCounts(await infoOf(master, 'keyspace'))));
  const databases = new Set(all.flatMap((counts) => [...counts.keys()]));
  return new Map([...databases].map((db) => [db, sum(all.map((counts) => counts.get(db) ?? 0))]));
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
  from: readonly LoadedServer[],
  signal: AbortSignal,
): Promise<{ from: readonly LoadedServer[]; overlaps: Overlap[] }> {
  if (from.length < 2) return { from, overlaps: [] };
  const done: { server: LoadedServer; slots: ReadonlySet<number> }[] = [];
  const overlaps: Overlap[] = [];
  const remaining: LoadedServer[] = [];
  for (const server of from) {
    const slots = new Set<number>();
    const pairs = done.map((earlier) => ({ ...earlier, shared: { keys: 0, different: 0 } }));
    for await (const { db, keys } of scanKeys(server, signal)) {
      const slotOf = keys.map(keySlotOfBytes);
      for (const slot of slotOf) slots.add(slot);
      // Real shards have no slot in common, so they are asked nothing.
      for (const earlier of pairs) {
        const suspects = keys.filter((_, i) => earlier.slots.has(slotOf[i] ?? 0));
        if (suspects.length > 0)
          await removeShared(earlier.server, server, db, suspects, earlier.shared, signal);
      }
    }
    const overlapping = pairs.filter(({ shared }) => shared.keys > 0);
    overlaps.push(...overlapping.map((earlier) => describe(earlier.server, server, earlier.shared)));
    done.push({ server, slots });
    remaining.push(overlapping.length > 0 ? await recounted(server) : server);
  }
  return { from: remaining, overlaps };
}

async function recounted(server: LoadedServer): Promise<LoadedServer> {
  const info = await infoOf(server);
  return { ...server, keys: keyCounts(info), bytes: memoryOf(info).data };
}

interface Shared {
  keys: number;
  different: number;
}

/** Deletes those of the keys from the second server that the first one has too, and counts them. */
async function removeShared(
  first: LoadedServer,
  second: LoadedServer,
  db: number,
  keys: readonly Buffer[],
  shared: Shared,
  signal: AbortSignal,
): Promise<void> {
  const exists = await runOnEach(first, db, 'EXISTS', keys);
  const both = keys.filter((_, i) => Number(exists[i]) > 0);
  const verdicts = both.length > 0 ? await (await comparerWith(first, second, signal))(db, both) : [];
  shared.different += verdicts.filter((verdict) => verdict === 'different').length;
  shared.keys += sum((await runOnEach(second, db, 'DEL', both)).map(Number));
}

function describe(first: LoadedServer, second: LoadedServer, { keys, different }: Shared): Overlap {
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
export async function foreignSlotsOf(monitor: ServerAccess, master: NodeSnapshot): Promise<SlotRange[]> {
  const open = clusterOf(master)?.open ?? [];
  const stranded = await askStrandedKeys(await monitor.connectionTo(master.id));
  const known = stranded.kind === 'none' ? [] : stranded.kind === 'found' && stranded.slots;
  const slots: SlotRange[] = known
    ? rangesOf([...open, ...known].map(({ slot }) => slot))
    : [[0, SLOT_COUNT - 1]];
  return slotsWithout(slots, ownSlots(master));
}

/**
 * Deletes the keys that a master had in slots of other masters from its temporary server if another one has them too, so
 * that a restore keeps the value that clients saw.
 * @param from in the order of the shards
 * @returns the servers with their remaining numbers of keys, and a note on each pair whose values differ
 * @throws Failure, Cancelled
 */
export async function removeHiddenDuplicates(
  from: readonly LoadedServer[],
  shards: readonly BackupShard[],
  signal: AbortSignal,
): Promise<{ from: readonly LoadedServer[]; overlaps: Overlap[] }> {
  const remaining: LoadedServer[] = [];
  const overlaps: Overlap[] = [];
  for (const [i, server] of from.entries()) {
    const slots = new Set(eachSlot(shards[i]?.foreignSlots ?? []));
    if (slots.size === 0) {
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
    remaining.push(await recounted(server));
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
