import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { promisify } from 'node:util';
import Dockerode from 'dockerode';
import type { BenchResult, BenchRow } from '../lab/bench-row';
import { median } from '../lab/median';
import { projectDir } from '../lab/paths';
import { uniqueName } from '../lab/run-record';
import type { Say } from '../lab/say';
import { bareContainers } from './create/bare-containers';
import { checkOut, install } from './release/install';

const execute = promisify(execFile);

/** Version 2.0.0. */
const PEER = process.env.RELEASE_BENCH_COMMIT ?? '486183ad';
const NODES = (process.env.RELEASE_BENCH_NODES ?? process.execPath).split(delimiter);
const SHORT_RUNS = 11;
const LONG_RUNS = 5;
const IMAGE = ['--image', 'redis:8.0'];

/** Runs differ by up to a tenth, so only a larger ratio means that we are slower than the release. */
const RELEASE_GOAL = 1.1;

const FLOOR_GOALS: Readonly<Record<string, number>> = {
  'run, sentinel, start: floor': 1.2,
  'run, cluster, start: floor': 1.6,
};

/** One installed package on one Node. */
interface Program {
  readonly node: string;
  readonly main: string;
}

/** @returns the times that count, by what they are of. ms */
type Measure = (program: Program) => Promise<Readonly<Record<string, number>>>;

/** The commands that users wait for, in turn with a release. Both are installed from their packed files. */
export async function run(say: Say): Promise<BenchResult> {
  const folder = mkdtempSync(join(tmpdir(), 'release-bench-'));
  try {
    const ours = await install(projectDir, join(folder, 'ours'));
    const theirs = await install(await checkOut(PEER, join(folder, 'source')), join(folder, 'theirs'));
    const rows: BenchRow[] = [];
    for (const node of NODES)
      rows.push(...(await compareAll({ node, main: ours }, { node, main: theirs }, say)));
    return { section: 'release', rows };
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** @throws Error unless the command exits with 0, which `status` does only for a healthy topology */
async function timed({ node, main }: Program, ...args: string[]): Promise<number> {
  const began = performance.now();
  await execute(node, [main, ...args]);
  return performance.now() - began;
}

/** @returns ms until the user's program is started, and from its end to ours */
async function timeRun(
  { node, main }: Program,
  ...options: string[]
): Promise<{ start: number; end: number }> {
  const began = Date.now();
  const args = ['run', ...IMAGE, '--clients', 'host', ...options, '--', 'date', '+%s%3N'];
  const ranAt = Number((await execute(node, [main, ...args])).stdout);
  return { start: ranAt - began, end: Date.now() - ranAt };
}

async function compareAll(ours: Program, theirs: Program, say: Say): Promise<BenchRow[]> {
  const version = (await execute(ours.node, ['-p', 'parseInt(process.versions.node)'])).stdout.trim();
  const rows: BenchRow[] = [];
  const compare = async (work: string, runs: number, measure: Measure, floor?: Measure): Promise<void> => {
    const rounds = [];
    for (let i = 0; i <= runs; i++)
      rounds.push({ ours: await measure(ours), release: await measure(theirs), floor: await floor?.(ours) });
    // The first round fills the caches, and creates the topologies that are reused.
    const [first, ...counted] = rounds;
    for (const peer of ['release', 'floor'] as const)
      for (const part of Object.keys(first?.[peer] ?? {})) {
        const timeOf = (who: typeof peer | 'ours'): number =>
          median(counted.flatMap((round) => round[who]?.[part] ?? []));
        const row = { ours: timeOf('ours'), theirs: timeOf(peer), ratio: timeOf('ours') / timeOf(peer) };
        const what = `${work}, ${part}: ${peer}`;
        const goal = peer === 'release' ? RELEASE_GOAL : FLOOR_GOALS[what];
        const verdict = { goal: goal ? `ratio <= ${goal}` : 'none', met: !goal || row.ratio <= goal };
        rows.push({ what: `${what}, Node ${version}`, ...row, ...verdict, unit: 'ms', runs });
      }
    say(`measured ${work}`);
  };

  await compare('ls', SHORT_RUNS, async (program) => ({ all: await timed(program, 'ls') }));

  const cluster = uniqueName('t-status');
  await compare('cluster', LONG_RUNS, async (program) => ({
    up: await timed(program, 'up', cluster, '--shape', 'cluster', ...IMAGE),
    status: await timed(program, 'status', cluster),
    down: await timed(program, 'down', cluster),
  }));

  const docker = new Dockerode();
  const bare: Measure = async () => {
    const { startMs, removeMs } = await bareContainers(docker);
    return { start: startMs, end: removeMs };
  };
  const floor = process.env.LAB_ENGINE === 'built-in' ? undefined : bare;
  for (const shape of ['sentinel', 'cluster'])
    await compare(`run, ${shape}`, LONG_RUNS, (program) => timeRun(program, '--shape', shape), floor);

  const names = new Map([ours, theirs].map((program, i) => [program, uniqueName(`reused-${i}`)]));
  try {
    await compare('run --reuse, cluster', LONG_RUNS, (program) =>
      timeRun(program, '--shape', 'cluster', '--reuse', '--set', `name=${names.get(program)}`),
    );
  } finally {
    for (const [program, name] of names) await timed(program, 'down', name);
  }
  return rows;
}
