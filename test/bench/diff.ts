import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { BenchResult, BenchRow } from '../lab/bench-row';
import { median } from '../lab/median';
import { projectDir } from '../lab/paths';
import { uniqueName } from '../lab/run-record';
import type { Say } from '../lab/say';

const execute = promisify(execFile);
const RUNS = Number(process.env.DIFF_BENCH_RUNS ?? 3);
const SHAPES = (process.env.DIFF_BENCH_SHAPES ?? 'replication,cluster').split(',');
const KEYS = 1_000_000;
const KEYS_AT_ONCE = 100_000;
const GOAL_MB = 200;

/** A cluster node refuses the keys of other masters, so each keeps its own share. Every tenth key expires. */
const FILL = `for i = ARGV[1], ARGV[2] do
  local hex, key = redis.sha1hex(ARGV[3] .. i), 'key:' .. i
  local isOwn = redis.pcall('SET', key, hex .. hex:reverse() .. hex:sub(11, 30)).ok
  if isOwn and i % 10 == 0 then redis.call('EXPIREAT', key, 4000000000) end
end`;

interface Measurement {
  readonly ms: number;
  readonly peakMb: number;
  readonly stdout: string;
}

/** `diff` of a million keys of 100 bytes, beside a `restore` of the same backup, both from start to exit. */
export async function run(say: Say): Promise<BenchResult> {
  await execute(process.execPath, ['scripts/build-npm.mjs'], { cwd: projectDir });
  const rows: BenchRow[] = [];
  for (const shape of SHAPES) rows.push(...(await compare(shape, say)));
  return { section: 'diff', rows };
}

async function lab(...args: string[]): Promise<Measurement> {
  const cwd = mkdtempSync(join(tmpdir(), 'diff-'));
  const program = [
    '--require',
    join(projectDir, 'test/bench/commands/peak.cjs'),
    join(projectDir, 'dist-npm/main.js'),
  ];
  try {
    const began = performance.now();
    const running = execute(process.execPath, [...program, ...args], { cwd, maxBuffer: 2 ** 28 });
    const { stdout } = await running;
    const ms = performance.now() - began;
    const status = readFileSync(join(cwd, `status-${running.child.pid}`), 'utf8');
    return { ms, peakMb: Number(/VmHWM:\s*(\d+)/.exec(status)?.[1]) / 1024, stdout };
  } finally {
    rmSync(cwd, { recursive: true });
  }
}

const json = async (...args: string[]) => JSON.parse((await lab(...args, '--json')).stdout);

async function fill(name: string, salt: string): Promise<void> {
  const { nodes }: { nodes: { name: string; role: string; publishedPort: number }[] } = await json(
    'status',
    name,
  );
  for (const { name: container, publishedPort: port } of nodes.filter(({ role }) => role === 'master'))
    for (let first = 1; first <= KEYS; first += KEYS_AT_ONCE) {
      const script = ['EVAL', FILL, '0', String(first), String(first + KEYS_AT_ONCE - 1), salt];
      await execute('docker', ['exec', container, 'redis-cli', '-p', String(port), ...script]);
    }
}

async function diff(name: string, expected: 'same' | 'different'): Promise<Measurement> {
  const measurement = await lab('diff', name, name, '--json');
  const { counts } = JSON.parse(measurement.stdout);
  if (counts[expected] !== KEYS) throw new Error(`diff has counted ${JSON.stringify(counts)}`);
  return measurement;
}

async function compare(shape: string, say: Say): Promise<BenchRow[]> {
  const name = uniqueName('bench-diff');
  const different: Measurement[] = [];
  const restores: Measurement[] = [];
  const same: Measurement[] = [];
  await lab('up', name, '--shape', shape, '--image', 'redis:8.8');
  try {
    await fill(name, 'saved');
    await lab('backup', name, name);
    for (let i = 0; i < RUNS; i++) {
      await fill(name, 'later');
      different.push(await diff(name, 'different'));
      restores.push(await lab('restore', name, name, '--yes'));
      same.push(await diff(name, 'same'));
    }
  } finally {
    await lab('down', name);
    const backups: { id: string; topology: string }[] = await json('backups');
    for (const { id, topology } of backups) if (topology === name) await lab('remove-backup', id);
  }
  const theirs = median(restores.map(({ ms }) => ms));
  return Object.entries({ 'no key differs': same, 'all keys differ': different }).flatMap(([state, runs]) => {
    const what = `${shape}, ${state}`;
    const ours = median(runs.map(({ ms }) => ms));
    const ratio = ours / theirs;
    const peak = Math.max(...runs.map(({ peakMb }) => peakMb));
    say(
      `${what}: ${Math.round(ours)} ms against ${Math.round(theirs)} ms, ${ratio.toFixed(2)}; ${Math.round(peak)} MB`,
    );
    return [
      {
        what: `${what}: restore`,
        ours,
        theirs,
        ratio,
        unit: 'ms',
        goal: 'ratio <= 1',
        met: ratio <= 1,
        runs: RUNS,
      },
      {
        what: `${what}: memory`,
        ours: peak,
        unit: 'MB',
        goal: `<= ${GOAL_MB} MB`,
        met: peak <= GOAL_MB,
        runs: RUNS,
      },
    ];
  });
}
