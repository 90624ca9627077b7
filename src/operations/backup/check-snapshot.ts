import { listOf, runIn } from '../keys/keyspace';
import { compareValues } from './compare-keys';
import { digestOf, digestsMatch } from './data-digest';
import type { Reloaded } from './reload';
import type { StagedShard } from './stage-snapshots';

export interface Checked {
  /** False if only a comparison of each key can tell. */
  readonly isSame: boolean;
  /** The number of module values of which only type and expiry were compared. */
  readonly unchecked: number;
}

/** Whether a master has verified the checksum of its snapshot, and found as many keys in it as were saved. */
export const isWhole = ({ savedKeys }: StagedShard, { counts }: Reloaded): boolean =>
  counts !== undefined && counts.keys + counts.expired === savedKeys;

/**
 * Compares a master with the server that saved its snapshot.
 * @param compared called with the number of keys in each batch
 * @throws Failure, Cancelled
 */
export async function compareDigests(
  { source, master, expected, soon }: StagedShard,
  compared: (keys: number) => void,
  signal: AbortSignal,
): Promise<Checked> {
  let isSame = true;
  let unchecked = 0;
  compared(0);
  const found = await digestOf(master, soon, signal, async ({ db, count, skipped }) => {
    for (const verdict of await compareValues(source, master, db, skipped)) {
      if (verdict === 'unchecked') unchecked++;
      else isSame &&= verdict === 'same';
    }
    compared(count);
  });
  const wanted = await expected();
  const [time] = await runIn(master, 0, [['TIME']]);
  return { isSame: isSame && digestsMatch(wanted, found, Number(listOf(time)[0])), unchecked };
}
