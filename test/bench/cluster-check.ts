import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import type { BenchResult } from '../lab/bench-row';
import { projectDir } from '../lab/paths';
import type { Say } from '../lab/say';

const execute = promisify(execFile);

const RATE = 20_000;

const PRINT_MEMORY =
  "data:text/javascript,process.on('exit',()=>console.error('peak='+process.resourceUsage().maxRSS))";

interface Measured {
  readonly perSecond: number;
  /** From the client's last reply to the report. */
  readonly behindMs: number;
  readonly peakMb: number;
}

/** `run --check-cluster`, as it is shipped, with a client that keeps a pace and one that does not. */
export async function run(say: Say): Promise<BenchResult> {
  await execute(process.execPath, ['scripts/build-npm.mjs'], { cwd: projectDir });
  say('recording 100,000 and 1,000,000 commands');
  const [short, long] = [await measure(100_000, RATE), await measure(1_000_000, RATE)];
  const [recorded, alone] = [await measure(300_000, Infinity), await measure(300_000, Infinity, false)];
  const growth = long.peakMb / short.peakMb;
  const rows = [
    {
      what: 'report after a million commands at 20,000/s',
      ours: long.behindMs,
      unit: 'ms',
      goal: '<= 1000, at that rate',
      met: long.behindMs <= 1000 && long.perSecond >= RATE * 0.99,
    },
    {
      what: 'peak memory, a million commands against 100,000',
      ours: long.peakMb,
      theirs: short.peakMb,
      ratio: growth,
      unit: 'MB',
      goal: 'ratio <= 1.25',
      met: growth <= 1.25,
    },
    {
      what: 'commands checked at full speed, against no recording',
      ours: recorded.perSecond,
      theirs: alone.perSecond,
      ratio: recorded.perSecond / alone.perSecond,
      unit: '/s',
      goal: `>= ${RATE}`,
      met: recorded.perSecond >= RATE,
    },
  ];
  return { section: 'cluster-check', rows: rows.map((row) => ({ ...row, runs: 1 })) };
}

async function measure(count: number, rate: number, isRecorded = true): Promise<Measured> {
  const options = [
    '--image',
    'redis:8.0',
    '--replicas',
    '0',
    ...(isRecorded ? ['--check-cluster', '--json'] : []),
  ];
  const client = [process.execPath, 'test/bench/cluster-check/client.cjs', `${count}`, `${rate}`];
  const running = execute(
    process.execPath,
    ['--import', PRINT_MEMORY, 'dist-npm/main.js', 'run', ...options, '--', ...client],
    { cwd: projectDir },
  );
  let reportedAt: number | undefined;
  running.child.stdout?.once('data', () => {
    reportedAt = Date.now();
  });
  // The findings make it exit with 1.
  const { stdout, stderr } = await running.catch((failed: { stdout: string; stderr: string }) => failed);
  const printed = (name: string): number => Number(new RegExp(`${name}=(\\d+)`).exec(stderr)?.[1]);
  if (!printed('ended') || (isRecorded && JSON.parse(stdout).commands !== count))
    throw new Error(`not all commands were sent and checked: ${stdout}${stderr}`);
  const end = reportedAt ?? printed('ended');
  return {
    perSecond: (count / (end - printed('began'))) * 1000,
    behindMs: end - printed('ended'),
    peakMb: printed('peak') / 1024,
  };
}
