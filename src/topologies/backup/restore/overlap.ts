import { formatCount } from '../../../core/model/format';
import { memoryOf } from '../../../core/model/memory-limits';
import { keySlotOfBytes } from '../../../core/model/slots/key-slot';
import { type Text, text } from '../../../core/model/text';
import { infoOf, keyCounts, runIn, scanKeys, sum } from '../../compare-data/keyspace';
import { comparerWith } from './compare-keys';
import type { LoadedServer } from './loaded-server';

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
  const done: { server: LoadedServer; slots: ReadonlySet<number>; shared: Shared }[] = [];
  const overlaps: Overlap[] = [];
  const remaining: LoadedServer[] = [];
  for (const server of from) {
    const slots = new Set<number>();
    for await (const { db, keys } of scanKeys(server, signal)) {
      const slotOf = keys.map(keySlotOfBytes);
      for (const slot of slotOf) slots.add(slot);
      // Real shards have no slot in common, so they are asked nothing.
      for (const earlier of done) {
        const suspects = keys.filter((_, i) => earlier.slots.has(slotOf[i] ?? 0));
        if (suspects.length > 0)
          await removeShared(earlier.server, server, db, suspects, earlier.shared, signal);
      }
    }
    let removed = 0;
    for (const earlier of done) {
      if (earlier.shared.keys > 0) overlaps.push(describe(earlier.server, server, earlier.shared));
      removed += earlier.shared.keys;
      earlier.shared = { keys: 0, different: 0 };
    }
    done.push({ server, slots, shared: { keys: 0, different: 0 } });
    const info = removed > 0 ? await infoOf(server) : undefined;
    remaining.push(info ? { ...server, keys: keyCounts(info), bytes: memoryOf(info).data } : server);
  }
  return { from: remaining, overlaps };
}

export interface Shared {
  keys: number;
  different: number;
}

/** Deletes those of the keys from the second server that the first one has too, and counts them. */
export async function removeShared(
  first: LoadedServer,
  second: LoadedServer,
  db: number,
  keys: readonly Buffer[],
  shared: Shared,
  signal: AbortSignal,
): Promise<void> {
  const exists = await runIn(
    first,
    db,
    keys.map((key) => ['EXISTS', key]),
  );
  const both = keys.filter((_, i) => Number(exists[i]) > 0);
  const verdicts = both.length > 0 ? await (await comparerWith(first, second, signal))(db, both) : [];
  shared.different += verdicts.filter((verdict) => verdict === 'different').length;
  shared.keys += sum(
    (
      await runIn(
        second,
        db,
        both.map((key) => ['DEL', key]),
      )
    ).map(Number),
  );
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
