import { getOrCreate } from '../../../core/model/util/cache';
import { groupBy } from '../../../core/model/util/group-by';
import { type Comparer, comparerOf, type Verdict } from '../../compare-data/compare-keys';
import {
  infoOf,
  keyCounts,
  readingAhead,
  runIn,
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
const INEXACT_MS = 1000;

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
