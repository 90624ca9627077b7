import type { BenchResult } from '../lab/bench-row';
import type { Say } from '../lab/say';
import { measure, memoryRow, timeRow } from './restore/measure';

/** Importing 1 GB in values of 2,000 bytes, against a script that starts a master on the file. */
export async function run(say: Say): Promise<BenchResult> {
  const results = await measure(['import'], { keys: 500_000, valueBytes: 2000 }, say);
  const rows = results.flatMap((result) => [timeRow('1 GB', result, 2), memoryRow('1 GB', result)]);
  return { section: 'import', rows };
}
