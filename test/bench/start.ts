import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { Redis } from 'ioredis';
import { Counter } from '../fixtures/counter';
import type { BenchResult, BenchRow } from '../lab/bench-row';
import { median } from '../lab/median';
import { projectDir } from '../lab/paths';
import { uniqueName } from '../lab/run-record';
import type { Say } from '../lab/say';
import { checkOut, install } from './release/install';

const execute = promisify(execFile);

/** Version 2.0.0. */
const PEER = process.env.RELEASE_BENCH_COMMIT ?? '486183ad';
const RUNS = Number(process.env.START_BENCH_RUNS ?? 3);
const KEYS = 1_000_000;
const PORT = 23_400;

/** Lua for the key with the number `i`. */
const WORKLOADS = {
  'mixed types': `local k, v = 'key:' .. i, string.rep('v', 80) .. i
    if i % 5 == 0 then redis.call('set', k, v)
    elseif i % 5 == 1 then redis.call('hset', k, 'a', v, 'b', i)
    elseif i % 5 == 2 then redis.call('rpush', k, v, i)
    elseif i % 5 == 3 then redis.call('sadd', k, v, i)
    else redis.call('zadd', k, 1, v, 2, i) end`,
  counters: `redis.call('incr', 'count:' .. i)`,
};

type Lab = (...args: string[]) => Promise<string>;

/** How long users and their clients wait when a killed master is started, in turn with a release. */
export async function run(say: Say): Promise<BenchResult> {
  const folder = mkdtempSync(join(tmpdir(), 'start-bench-'));
  try {
    const ours = labOf(await install(projectDir, join(folder, 'ours')));
    const theirs = labOf(await install(await checkOut(PEER, join(folder, 'source')), join(folder, 'theirs')));
    const inTurn = async <T>(measure: (lab: Lab) => Promise<T>): Promise<{ ours: T; theirs: T }[]> => {
      const rounds = [];
      for (let i = 0; i < RUNS; i++)
        rounds.push({ ours: await measure(ours), theirs: await measure(theirs) });
      say(JSON.stringify(rounds));
      return rounds;
    };
    const row = (what: string, own: number[], peer: number[], limit: number, unit: string): BenchRow => ({
      what,
      ours: median(own),
      theirs: median(peer),
      ratio: median(own) / median(peer),
      unit,
      goal: `ours <= ${Math.round(limit)}`,
      met: median(own) <= limit,
      runs: RUNS,
    });
    const replaced = await inTurn(startReplaced);
    const rows = [
      row(
        'replaced master until healthy',
        replaced.map((one) => one.ours),
        replaced.map((one) => one.theirs),
        3000,
        'ms',
      ),
    ];
    for (const [name, script] of Object.entries(WORKLOADS)) {
      const rounds = await inTurn((lab) => startUnderWrites(lab, script));
      const waits = (who: 'ours' | 'theirs'): number[] => rounds.map((one) => one[who].waitMs);
      const loadMs = median(rounds.map((one) => one.ours.loadMs));
      rows.push(row(`writes wait, ${name}`, waits('ours'), waits('theirs'), 2 * loadMs, 'ms'));
    }
    return { section: 'start', rows };
  } finally {
    rmSync(folder, { recursive: true });
  }
}

const labOf =
  (main: string): Lab =>
  async (...args) =>
    (await execute(process.execPath, [main, ...args])).stdout;

async function withTopology<T>(lab: Lab, options: string[], act: (name: string) => Promise<T>): Promise<T> {
  const name = uniqueName('t-start');
  try {
    await lab('up', name, '--image', 'redis:8.0', '--port', String(PORT), ...options);
    return await act(name);
  } finally {
    await lab('down', name);
    const backups = JSON.parse(await lab('backups', '--json')) as { id: string; name: string }[];
    for (const { id } of backups.filter((one) => one.name.startsWith(name))) await lab('remove-backup', id);
  }
}

/** @returns ms until `start --wait` has ended, after which `status` must find the topology healthy */
const startReplaced = (lab: Lab): Promise<number> =>
  withTopology(lab, ['--shape', 'sentinel'], async (name) => {
    await lab('kill', name, `${name}-${PORT}`, '--wait');
    await sleep(3000);
    const began = performance.now();
    await lab('start', name, `${name}-${PORT}`, '--wait');
    const ms = performance.now() - began;
    await lab('status', name);
    return ms;
  });

/** @returns ms from the command `start` to the next acknowledged write, and what the server needed to load its files */
const startUnderWrites = (lab: Lab, script: string): Promise<{ waitMs: number; loadMs: number }> =>
  withTopology(lab, ['--replicas', '1'], async (name) => {
    await fill(script);
    const master = `${name}-${PORT}`;
    const counter = new Counter(() => PORT);
    try {
      await sleep(1000);
      await lab('kill', name, master);
      const began = performance.now();
      const nextWrite = async (): Promise<number> => {
        for (const end = began + 600_000; counter.lastAt < began; await sleep(2))
          if (performance.now() > end) throw new Error(`${master} accepts no writes`);
        return counter.lastAt;
      };
      const [at] = await Promise.all([nextWrite(), lab('start', name, master)]);
      const { stdout } = await execute('docker', ['logs', master]);
      const loads = [...stdout.matchAll(/DB loaded from append only file: ([\d.]+) seconds/g)];
      return { waitMs: at - began, loadMs: Number(loads.at(-1)?.[1]) * 1000 };
    } finally {
      await counter.stop();
    }
  });

async function fill(script: string): Promise<void> {
  const nodes = [PORT, PORT + 1].map((port) => new Redis(port, '127.0.0.1'));
  try {
    for (let first = 0; first < KEYS; first += 10_000) {
      await nodes[0]?.eval(`for i = ${first}, ${first + 9999} do ${script} end`, 0);
      await nodes[0]?.wait(1, 0);
    }
    for (const node of nodes)
      do await sleep(500);
      while (/aof_rewrite_(in_progress|scheduled):1/.test(await node.info('persistence')));
  } finally {
    for (const node of nodes) node.disconnect();
  }
}
