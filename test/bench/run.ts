import { execFile } from 'node:child_process';
import { homedir } from 'node:os';
import { promisify } from 'node:util';
import { resolveEngineEndpoint } from '../../src/core/docker/endpoint';
import { silentLog } from '../../src/core/model/log';
import type { TopologyShape } from '../../src/core/model/spec';
import type { EngineMonitor } from '../../src/core/monitor/engine-monitor';
import { createEngineMonitor } from '../../src/features';
import type { BenchResult, BenchRow } from '../lab/bench-row';
import { median } from '../lab/median';
import { projectDir } from '../lab/paths';
import { uniqueName } from '../lab/run-record';
import type { Say } from '../lab/say';
import { makeByHand } from './create/by-hand';

const execute = promisify(execFile);
const RUNS = Number(process.env.RUN_BENCH_RUNS ?? 5);
const IMAGE = 'redis:8.0';

/** Prints when it was started. */
const PROGRAM = ['-p', 'Date.now()'];

/**
 * From nothing to the start of a program whose topology is ready, image present: the command line as it is shipped, and
 * the scripts that a person would write.
 */
export async function run(say: Say): Promise<BenchResult> {
  await execute(process.execPath, ['scripts/build-npm.mjs'], { cwd: projectDir });
  const monitor = createEngineMonitor({
    endpoint: () => resolveEngineEndpoint({ env: process.env, home: homedir() }),
    log: silentLog,
  });
  try {
    const rows: BenchRow[] = [];
    for (const shape of ['sentinel', 'cluster'] as const) rows.push(...(await compare(monitor, shape, say)));
    return { section: 'run', rows };
  } finally {
    monitor.dispose();
  }
}

async function compare(monitor: EngineMonitor, shape: TopologyShape, say: Say): Promise<BenchRow[]> {
  const engine = await monitor.connect();
  const ways = {
    run: () => withRun(shape),
    'run --reuse': () => withReuse(shape),
    'script with a container per node': () =>
      makeByHand(engine, shape, IMAGE, uniqueName(`byhand-${shape}`), 22_000),
    'script with one container': () => inOneContainer(shape),
  };
  type Way = keyof typeof ways;
  const times = new Map<string, number[]>();
  for (let i = 0; i < RUNS; i++)
    for (const [way, measure] of Object.entries(ways))
      times.set(way, [...(times.get(way) ?? []), await measure()]);
  const against = (way: Way, peer: Way, goal: number): BenchRow => {
    const [ours, theirs] = [median(times.get(way) ?? []), median(times.get(peer) ?? [])];
    const [what, ratio] = [`${shape}, ${way}: ${peer}`, ours / theirs];
    say(`${what}: ${Math.round(ours)} ms against ${Math.round(theirs)} ms, ${ratio.toFixed(2)}`);
    return {
      what,
      ours,
      theirs,
      ratio,
      unit: 'ms',
      goal: `ratio <= ${goal}`,
      met: ratio <= goal,
      runs: RUNS,
    };
  };
  return [
    against('run', 'script with a container per node', 0.5),
    against('run', 'script with one container', shape === 'cluster' ? 1 : 0.8),

    against('run --reuse', 'script with one container', 0.25),
  ];
}

const commandLine = (...args: readonly string[]) =>
  execute(process.execPath, ['dist-npm/main.js', ...args], { cwd: projectDir });

/** @returns ms until the program started */
async function withRun(shape: TopologyShape, ...more: readonly string[]): Promise<number> {
  const began = Date.now();
  const options = ['--shape', shape, '--image', IMAGE, '--clients', 'host', ...more];
  const { stdout } = await commandLine('run', ...options, '--', process.execPath, ...PROGRAM);
  return Number(stdout) - began;
}

/** @returns ms until the program of a second run started */
async function withReuse(shape: TopologyShape): Promise<number> {
  const name = uniqueName('reused');
  const options = ['--reuse', '--set', `name=${name}`];
  await withRun(shape, ...options);
  return withRun(shape, ...options).finally(() => commandLine('down', name));
}

/** @returns ms until the program started */
async function inOneContainer(shape: TopologyShape): Promise<number> {
  const name = uniqueName(`byhand-one-${shape}`);
  const began = Date.now();
  try {
    const script = ['test/bench/create/one-container.sh', shape, name, IMAGE, '22100'];
    await execute('sh', script, { cwd: projectDir, timeout: 120_000 });
    return Number((await execute(process.execPath, PROGRAM)).stdout) - began;
  } finally {
    await execute('docker', ['rm', '-f', '-v', name]);
  }
}
