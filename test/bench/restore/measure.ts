import { execFile } from 'node:child_process';
import { chmodSync, mkdtempSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { build } from 'esbuild';
import { exportBackup } from '../../../src/app/backup/backup';
import { createBackup, deleteBackup } from '../../../src/operations/backup/create-backup';
import { removeByLabel } from '../../../src/operations/removal/remove-topology';
import { Fixture, node, pollTopology, work } from '../../fixtures/fixture';
import type { BenchRow } from '../../lab/bench-row';
import { median } from '../../lab/median';
import { projectDir } from '../../lab/paths';
import { uniqueName } from '../../lab/run-record';
import type { Say } from '../../lab/say';
import type { Measurement, Task } from './measured';

const execute = promisify(execFile);
const RUNS = Number(process.env.DATA_BENCH_RUNS ?? 3);
const IMAGE = 'redis:8.0';
const MAX_MB = 200;

/** Random values, so that a snapshot is as large as its data. ARGV: first key, last key, bytes. */
const FILL = `
local bytes = {}
for i = 1, ARGV[3] do bytes[i] = string.char(math.random(0, 255)) end
local value = table.concat(bytes)
for i = tonumber(ARGV[1]), tonumber(ARGV[2]) do
  redis.call('SET', 'key:' .. i, string.sub(i .. value, 1, #value))
  if i % 10 == 0 then redis.call('EXPIRE', 'key:' .. i, 86400) end
end`;

const FILLED_AT_ONCE = 1000;

/** Medians. */
interface Result extends Pick<Measurement, 'totalMs' | 'peakMb'> {
  readonly way: Task['way'];
  readonly byHandMs: number;
}

/** Puts data into a master with one replica. The ways and the script take turns. */
export async function measure(
  ways: readonly Task['way'][],
  { keys, valueBytes }: { readonly keys: number; readonly valueBytes: number },
  say: Say,
): Promise<Result[]> {
  const fixture = new Fixture();
  // Inside the project, where the bundle finds its packages. With tsx, its compiler would count as our memory.
  const folder = mkdtempSync(join(projectDir, 'test', 'bench', '.restore-'));
  let backupId = '';
  try {
    const outfile = join(folder, 'measured.cjs');
    await build({
      entryPoints: [join(__dirname, 'measured.ts')],
      outfile,
      bundle: true,
      platform: 'node',
      packages: 'external',
    });
    const newSpec = () => fixture.spec('replication', IMAGE, { replicas: 1 });
    const topology = await fixture.create(
      await fixture.spec('replication', IMAGE, { replicas: 0, persistence: 'none' }),
    );
    const master = await fixture.monitor.connectionTo(node(topology, ({ index }) => index === 0).id);
    for (let done = 0; done < keys; done += FILLED_AT_ONCE)
      await master.run(
        ['EVAL', FILL, '0', ...[done + 1, done + FILLED_AT_ONCE, valueBytes].map(String)],
        60_000,
      );
    const backup = await createBackup(fixture.monitor, topology.id, topology.name, work());
    backupId = backup.id;
    const { files } = await exportBackup(fixture.monitor, backup, folder, work());
    const file = resolve(folder, files[0] ?? '');
    // The script's server runs as another user.
    chmodSync(file, 0o644);
    await master.run(['FLUSHALL', 'SYNC'], 60_000);

    const runs: (Measurement & Pick<Task, 'way'>)[] = [];
    const theirs: number[] = [];
    while (theirs.length < RUNS) {
      for (const way of ways) {
        const spec = await newSpec();
        const topologyId = way === 'seed' ? topology.id : (await fixture.create(spec)).id;
        if (way === 'overwrite')
          await fixture.run(
            node(fixture.get(topologyId), ({ index }) => index === 0),
            'SET',
            'previous',
            'data',
          );
        const task: Task = { way, spec, topologyId, backup, file };
        const { stdout } = await execute(process.execPath, [outfile, JSON.stringify(task)]);
        const run: Measurement = JSON.parse(stdout);
        fixture.adopt(run.id);
        say([`${way}: ${Math.round(run.totalMs)} ms`, ...run.steps].join('\n  '));
        await pollTopology(fixture.monitor, run.id);
        for (const one of fixture.get(run.id).nodes)
          if ((await fixture.run(one, 'DBSIZE')) !== keys) throw new Error(`keys are missing on ${one.name}`);
        await removeByLabel(await fixture.engine(), run.id);
        runs.push({ ...run, way });
      }
      theirs.push(await byHand(file, keys));
    }
    return ways.map((way) => {
      const middle = (field: 'totalMs' | 'peakMb'): number =>
        median(runs.filter((run) => run.way === way).map((run) => run[field]));
      return { way, totalMs: middle('totalMs'), peakMb: middle('peakMb'), byHandMs: median(theirs) };
    });
  } finally {
    rmSync(folder, { recursive: true });
    await deleteBackup(await fixture.engine(), backupId);
    await fixture.dispose();
  }
}

/** @returns the ms until the script's replica has all keys */
async function byHand(file: string, keys: number): Promise<number> {
  const name = uniqueName('byhand-data');
  try {
    const start = performance.now();
    await execute('bash', [join(__dirname, 'by-hand.sh'), name, IMAGE, file, String(keys)], {
      timeout: 600_000,
    });
    return performance.now() - start;
  } finally {
    await execute('docker', ['rm', '-f', '-v', `${name}-master`, `${name}-replica`]);
    await execute('docker', ['network', 'rm', name]);
  }
}

export const timeRow = (data: string, { way, totalMs, byHandMs }: Result, most: number): BenchRow => ({
  what: `${way}, ${data}`,
  ours: totalMs,
  theirs: byHandMs,
  unit: 'ms',
  ratio: totalMs / byHandMs,
  goal: `ratio <= ${most}`,
  met: totalMs / byHandMs <= most,
  runs: RUNS,
});

export const memoryRow = (data: string, { way, peakMb }: Result): BenchRow => ({
  what: `${way}, ${data}: peak memory`,
  ours: peakMb,
  unit: 'MB',
  goal: `< ${MAX_MB}`,
  met: peakMb < MAX_MB,
  runs: RUNS,
});
