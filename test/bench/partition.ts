import { execFile } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import type { BenchResult, BenchRow } from '../lab/bench-row';
import { median } from '../lab/median';
import { projectDir } from '../lab/paths';
import { uniqueName } from '../lab/run-record';
import type { Say } from '../lab/say';

const execute = promisify(execFile);
const RUNS = 3;
const GOAL_MS = 2000;

const IMAGE = 'valkey/valkey:9.1';

const SENTINEL = ['--shape', 'sentinel', '--set', 'downAfterMs=2000', '--set', 'failoverTimeoutMs=5000'];

const SETUPS: Readonly<Record<string, readonly string[]>> = {
  replication: ['--shape', 'replication'],
  sentinel: [...SENTINEL, '--clients', 'containers'],
  'sentinel, clients: host': [...SENTINEL, '--clients', 'host'],
  cluster: ['--shape', 'cluster', '--set', 'nodeTimeoutMs=5000'],
};

const lab = async (...args: string[]): Promise<string> =>
  (await execute(process.execPath, ['dist-npm/main.js', ...args], { cwd: projectDir })).stdout;

/** `partition` of the master and `heal` after its replacement, from start to exit. That healing includes a backup. */
export async function run(say: Say): Promise<BenchResult> {
  await execute(process.execPath, ['scripts/build-npm.mjs'], { cwd: projectDir });
  const rows: BenchRow[] = [];
  for (const [setup, options] of Object.entries(SETUPS)) {
    const rounds: Times[] = [];
    for (let i = 0; i < RUNS; i++) rounds.push(await round(options, setup !== 'replication'));
    for (const command of ['partition', 'heal'] as const) {
      const ours = median(rounds.map((times) => times[command]));
      const what = `${command}, ${setup}`;
      say(`${what}: ${ours} ms`);
      rows.push({ what, ours, unit: 'ms', goal: `<= ${GOAL_MS} ms`, met: ours <= GOAL_MS, runs: RUNS });
    }
  }
  return { section: 'partition', rows };
}

type Times = Readonly<Record<'partition' | 'heal', number>>;

async function round(options: readonly string[], failsOver: boolean): Promise<Times> {
  const name = uniqueName('bench-cut');
  await lab('up', name, '--image', IMAGE, ...options);
  try {
    const cutAt = Date.now();
    const { nodes } = JSON.parse(await lab('partition', name, 'master', '--json'));
    const partition = Date.now() - cutAt;
    // Without a write that only the old master has, healing needs no backup. This key is in a cluster's first shard.
    await lab('cli', name, '--node', nodes[0], 'SET', 'b', '1');
    while (failsOver && !(await lab('heal', name, '--dry-run')).includes('will copy')) {
      if (Date.now() - cutAt > 60_000) throw new Error(`the master of ${name} was not replaced`);
      await sleep(1000);
    }
    const healedAt = Date.now();
    const { backups } = JSON.parse(await lab('heal', name, '--json'));
    const heal = Date.now() - healedAt;
    for (const { backup } of backups) await lab('remove-backup', backup);
    return { partition, heal };
  } finally {
    await lab('down', name);
  }
}
