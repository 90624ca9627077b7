import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { BenchResult } from '../lab/bench-row';
import { median } from '../lab/median';
import { projectDir } from '../lab/paths';
import type { Say } from '../lab/say';
import { checkOut, install } from './release/install';

/** Version 2.0.0. */
const PEER = process.env.RELEASE_BENCH_COMMIT ?? '486183ad';
const RUNS = 3;

interface Times {
  readonly whole: number;
  readonly afterRemove: number;
}

/** The first example of the test library in the manual, beside a release. */
export async function run(say: Say): Promise<BenchResult> {
  const folder = mkdtempSync(join(tmpdir(), 'library-bench-'));
  try {
    const ours = await project(projectDir, join(folder, 'ours'));
    const theirs = await project(await checkOut(PEER, join(folder, 'source')), join(folder, 'theirs'));
    const rounds: { ours: Times; theirs: Times }[] = [];
    for (let i = 1; i <= RUNS; i++) {
      rounds.push({ ours: await timeExample(ours), theirs: await timeExample(theirs) });
      say(`measured round ${i}`);
    }
    const compared = (part: keyof Times) => {
      const timeOf = (who: 'ours' | 'theirs'): number => median(rounds.map((round) => round[who][part]));
      const times = { ours: timeOf('ours'), theirs: timeOf('theirs') };
      return { ...times, ratio: times.ours / times.theirs, unit: 'ms', runs: RUNS };
    };
    const [whole, end] = [compared('whole'), compared('afterRemove')];
    const rows = [
      { what: 'the first example', ...whole, goal: 'ratio <= 1.1', met: whole.ratio <= 1.1 },
      { what: 'from remove() to the exit', ...end, goal: '<= 200 ms', met: end.ours <= 200 },
    ];
    return { section: 'library', rows };
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** Installs a checkout beside the example, which also prints when its topology is gone. @returns the example's file */
async function project(checkout: string, folder: string): Promise<string> {
  await install(checkout, folder);
  symlinkSync(join(projectDir, 'node_modules/ioredis'), join(folder, 'node_modules/ioredis'), 'junction');
  const [, example = ''] =
    /^```js\n(.*?)^```$/ms.exec(readFileSync(join(projectDir, 'docs/ci.md'), 'utf8')) ?? [];
  const file = join(folder, 'example.mjs');
  const timed = example.replace('.remove()', "$&.then(() => console.log('removed at', Date.now()))");
  writeFileSync(file, timed.replace("'redis:8.8'", "'redis:8.0'"));
  return file;
}

async function timeExample(file: string): Promise<Times> {
  const began = Date.now();
  const { stdout } = await promisify(execFile)(process.execPath, [file]);
  const ended = Date.now();
  const removedAt = /removed at (\d+)/.exec(stdout)?.[1];
  if (removedAt === undefined) throw new Error(`The example did not remove its topology:\n${stdout}`);
  return { whole: ended - began, afterRemove: ended - Number(removedAt) };
}
