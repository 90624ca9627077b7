import type { BenchResult } from '../lab/bench-row';
import type { Say } from '../lab/say';
import { measure, memoryRow, timeRow } from './restore/measure';

/** Each way to bring in a million keys of 100 bytes, against a script that starts a master on the file. */
export async function run(say: Say): Promise<BenchResult> {
  const results = await measure(
    ['seed', 'import', 'restore', 'overwrite'],
    { keys: 1_000_000, valueBytes: 100 },
    say,
  );
  const rows = results.flatMap((result) => [
    timeRow('a million keys', result, result.way === 'seed' ? 1.25 : 2),
    memoryRow('a million keys', result),
  ]);
  return { section: 'restore', rows };
}
