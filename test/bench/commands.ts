import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { BenchResult, BenchRow } from '../lab/bench-row';
import { projectDir } from '../lab/paths';
import { messageOf, type Say } from '../lab/say';
import { type Data, makeData } from './commands/data';
import { withDependencies } from './commands/jobs';
import { choose, type Scenario } from './commands/matrix';
import { execute } from './commands/servers';
import { type Measurement, Side } from './commands/side';

const MAX_MB = 200;

/**
 * Every command as a whole process, beside the same job by hand: `npm run bench -- commands [FILTER…]`. It needs Linux,
 * bash, docker and redis-cli. Filters are `goals`, `untuned`, and any shape, number of nodes, data, image or job, as in
 * `commands sentinel large redis:8.0 restart`. COMMANDS_BENCH_MAIN names the main.js of another build, and
 * COMMANDS_BENCH_SCALE multiplies all data but the small.
 *
 * The job by hand uses append-only files, works in parallel and synchronizes without delay, but has no sentinels and no
 * checks, and restarts node by node. Each clock runs until all replicas are in sync, and for imports and restores until
 * the append-only files are written. Then key counts and up to 50 samples are checked on every node.
 */
export async function run(say: Say): Promise<BenchResult> {
  const scenarios = choose(process.argv.slice(3));
  if (!process.env.COMMANDS_BENCH_MAIN)
    await execute(process.execPath, ['scripts/build-npm.mjs'], { cwd: projectDir });
  const folder = mkdtempSync(join(tmpdir(), 'commands-data-'));
  const made = new Map<string, Data>();
  const rows: BenchRow[] = [];
  try {
    for (const scenario of scenarios) {
      const data = made.get(scenario.data) ?? (await makeData(scenario.data, folder));
      made.set(scenario.data, data);
      const jobs = [...scenario.jobs.keys()];
      // Without sentinels, nothing would fail over in a drill.
      const scripted = jobs.filter((job) => job !== 'drill' || scenario.shape === 'cluster');
      // One side after the other: our commands would find the script's containers, and query them too.
      const byHand = new Map<string, Measurement | string>();
      for await (const [job, result] of measure(() => new Side('by hand', scenario, data), scripted)) {
        byHand.set(job, result);
        say(`  ${job} by hand: ${describe(result)}`);
      }
      for await (const [job, result] of measure(() => new Side('ours', scenario, data), jobs))
        rows.push(report(scenario, job, result, byHand.get(job), say));
    }
    return { section: 'commands', rows };
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** Yields a measurement for each job, or why it failed. After a failure, the other jobs get a new topology. */
async function* measure(
  open: () => Side,
  jobs: readonly string[],
): AsyncGenerator<[string, Measurement | string]> {
  const left = [...jobs];
  while (left.length > 0) {
    const side = open();
    let current = '';
    try {
      for (current of withDependencies(left)) {
        const result = await side.measure(current);
        if (current === left[0]) yield [left.shift() ?? '', result];
      }
    } catch (error) {
      const output = (error as { stdout?: string }).stdout?.slice(-1000) ?? '';
      yield [left.shift() ?? '', `${current}: ${messageOf(error).slice(-1000)}${output}`];
    } finally {
      await side.dispose();
    }
  }
}

function report(
  { shape, nodes, data, image, jobs }: Scenario,
  job: string,
  ours: Measurement | string,
  byHand: Measurement | string | undefined,
  say: Say,
): BenchRow {
  const most = jobs.get(job);
  const msOf = (result: typeof byHand): number | undefined =>
    typeof result === 'object' ? result.ms : undefined;
  const [ms = Number.NaN, theirs] = [msOf(ours), msOf(byHand)];
  const ratio = theirs && ms / theirs;
  const peakMb = Math.round((typeof ours === 'object' && ours.peakMb) || Number.NaN);
  const what = `${shape} ${nodes} ${data} ${image} ${job}`;
  const goal = `${most ? `ratio <= ${most}, ` : ''}memory of ${peakMb} MB <= ${MAX_MB}`;
  const met = peakMb <= MAX_MB && typeof byHand !== 'string' && (!most || Number(ratio) <= most);
  const against = byHand ? `, by hand ${describe(byHand)}, ratio ${ratio?.toFixed(2) ?? 'unknown'}` : '';
  say(`${what}: ${describe(ours)}${against}; ${goal}: ${met ? 'met' : 'NOT MET'}`);
  return { what, ours: ms, theirs, ratio, unit: 'ms', goal, met, runs: 1 };
}

function describe(result: Measurement | string): string {
  if (typeof result === 'string') return `FAILED in ${result}`;
  const seconds = (ms: number): string => `${(ms / 1000).toFixed(2)} s`;
  return seconds(result.ms) + (result.lateMs > 0 ? ` (${seconds(result.lateMs)} after its exit)` : '');
}
