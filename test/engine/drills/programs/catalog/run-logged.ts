// Runs a program of the catalog under the command line. It prints "done WORK" for each success, and "error …" otherwise.
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { start } from '../../../../fixtures/command-line';

const RUN = ['run', '--image', 'redis:8.6', '--replicas', '1'];

const HOLD_ANNOUNCED_AFTER_MS = 2000;

export interface Drilled {
  readonly code: number | undefined;
  readonly report: string;
  /** By the program's own log: the longest time for which any of its work did not succeed, less the election. ms */
  readonly longestGapMs: number;
  /** For the message of a failed test. */
  readonly said: string;
}

export async function drill(options: readonly string[], command: readonly string[]): Promise<Drilled> {
  const { child, lines, ended } = start(...RUN, ...options, '--', ...command);
  let reportedAt: number | undefined;
  child.stdout?.once('data', () => {
    reportedAt = Date.now();
  });
  const doneAt = new Map<string, number[]>();
  let frozenAt = 0;
  let electionMs = 0;
  for await (const line of lines) {
    if (line.startsWith('done ')) doneAt.set(line, [...(doneAt.get(line) ?? []), Date.now()]);
    if (line.includes('Freezing')) frozenAt = Date.now();
    if (line.includes('Holding the fault')) electionMs = Date.now() - frozenAt - HOLD_ANNOUNCED_AFTER_MS;
  }
  const { code, stdout, stderr } = await ended;
  const gaps = [...doneAt.values()].flatMap((times) =>
    times.map((at, i) => (times[i + 1] ?? reportedAt ?? Date.now()) - at),
  );
  const longestGapMs = gaps.reduce((a, b) => Math.max(a, b), gaps.length > 0 ? 0 : Number.NaN) - electionMs;
  const log = [...new Set(stderr.split('\n').map((line) => line.slice(0, 200)))].slice(-25).join('\n');
  return { code, report: stdout, longestGapMs, said: `${stdout}\nlongest gap: ${longestGapMs} ms\n${log}` };
}

/** @returns what a program printed beside its successes, from its first success until it has run that much longer */
export async function complaintsWhileHealthy(
  options: readonly string[],
  command: readonly string[],
  seconds: number,
): Promise<string[]> {
  const { child, says, ended } = start(...RUN, ...options, '--', ...command);
  await says(/^done /m);
  const complaints: string[] = [];
  for (const input of [child.stdout, child.stderr].filter((one) => one !== null))
    createInterface(input).on('line', (line) => {
      if (/error|exception|timeout|timed out/i.test(line)) complaints.push(line);
    });
  await sleep(seconds * 1000);
  const found = child.exitCode === null ? [...complaints] : ['It has exited.', ...complaints];
  child.kill('SIGTERM');
  await ended;
  return found;
}
