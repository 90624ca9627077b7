import { getOrCreate, groupBy } from '../../../core/model/util/collections';
import {
  createKeyComparer,
  type KeyComparer,
  type KeyComparisonVerdict,
} from '../../compare-data/compare-keys';
import {
  type ConnectedServer,
  forEachWithReadAhead,
  keyCountsByDatabase,
  queryInfo,
  runInDatabase,
  scanKeys,
  sum,
} from '../../nodes/keyspace';
import { awaitAllThenThrow } from '../../nodes/wait';
import type { LoadedBackupServer } from './loaded-server';
import type { RestoreTarget } from './restore-target';
import { isSameTimeSeries, TIME_SERIES_TYPE } from './time-series';

/** How the keys of a topology differ from those of a backup. Keys that have expired count as equal. */
export interface KeyDifferenceCounts {
  missing: number;
  /** In type, value or expiry. */
  different: number;
  /** Keys beyond the number that the backup has in their database. */
  extra: number;
  /** Values that their module serializes differently each time. Only their type and expiry were compared. */
  unchecked: number;
  /** One of the missing or different keys, with its database. */
  exampleKey?: string;
}

/** A restore sets the time of expiry itself, so only the two readings of the clock differ. In ms. */
export const INEXACT_EXPIRY_TOLERANCE_MS = 1000;

/** Compares with a temporary server, whose time series stand still and can be read sample by sample. */
export async function createBackupKeyComparer(
  source: ConnectedServer,
  copy: ConnectedServer,
  signal: AbortSignal,
): Promise<KeyComparer> {
  const compare = await createKeyComparer(source, copy, {
    signal,
    expiryToleranceMs: INEXACT_EXPIRY_TOLERANCE_MS,
  });
  return async (db, keys) => {
    const verdicts: KeyComparisonVerdict[] = await compare(db, keys);
    for (const [i, key] of keys.entries()) {
      if (
        verdicts[i] !== 'unchecked' ||
        String(await runInDatabase(source, db, [['TYPE', key]])) !== TIME_SERIES_TYPE
      )
        continue;
      verdicts[i] = (await isSameTimeSeries([source, copy], db, key)) ? 'same' : 'different';
    }
    return verdicts;
  };
}

/**
 * Compares every key of the loaded servers with its copy in the target.
 * @param onCompared called with the number of keys in each batch
 * @throws Failure, Cancelled
 */
export async function compareRestoredKeys(
  sources: readonly LoadedBackupServer[],
  target: RestoreTarget,
  onCompared: (keys: number) => void,
  signal: AbortSignal,
): Promise<KeyDifferenceCounts> {
  const counts: KeyDifferenceCounts = { missing: 0, different: 0, extra: 0, unchecked: 0 };
  const compareAll = (source: ConnectedServer): Promise<void> => {
    const comparers = new Map<ConnectedServer, Promise<KeyComparer>>();
    return forEachWithReadAhead(scanKeys(source, signal), ({ db, keys: page }) =>
      awaitAllThenThrow(
        groupBy(page, target.masterOfKey).map(async (keys) => {
          const master = target.masterOfKey(keys[0]);
          const compare = await getOrCreate(comparers, master, () =>
            createBackupKeyComparer(source, master, signal),
          );
          for (const [i, verdict] of (await compare(db, keys)).entries()) {
            // On a temporary server, a key changes only by expiring.
            if (verdict === 'same' || verdict === 'extra' || verdict === 'changing') continue;
            counts[verdict]++;
            if (verdict !== 'unchecked')
              counts.exampleKey ??= `db${db} ${JSON.stringify(String(keys[i]).slice(0, 100))}`;
          }
          onCompared(keys.length);
        }),
      ),
    );
  };
  await awaitAllThenThrow(sources.map(compareAll));
  const targetCounts = await countKeysByDatabase(target);
  for (const [db, count] of targetCounts)
    counts.extra += Math.max(
      0,
      count - sum(sources.map(({ keyCountByDatabase: keys }) => keys.get(db) ?? 0)),
    );
  return counts;
}

export async function countKeysByDatabase({ masters }: RestoreTarget): Promise<Map<number, number>> {
  const countsByMaster = await Promise.all(
    masters.map(async (master) => keyCountsByDatabase(await queryInfo(master, 'keyspace'))),
  );
  const databases = new Set(countsByMaster.flatMap((counts) => [...counts.keys()]));
  return new Map([...databases].map((db) => [db, sum(countsByMaster.map((counts) => counts.get(db) ?? 0))]));
}
