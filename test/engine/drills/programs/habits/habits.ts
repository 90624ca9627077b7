// Ordinary programs in five languages, and what their own logs say. Each prints "TIME ok UNIT" or "TIME error MESSAGE",
// and its heartbeat "TIME beat -".
import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { onTestFinished } from 'vitest';
import { Scratch } from '../../../../fixtures/client-programs';
import { buildGoProgram } from '../../../../fixtures/go-programs';
import { installPackages } from '../../../../lab/debian';
import { programOf } from '../../../../lab/engines/program';
import { median } from '../../../../lab/median';
import { tryRun } from '../../../../lab/run';
import { timedSay } from '../../../../lab/say';
import { currentRedisPy } from '../current-redis-py';
import { phpWithRedis } from '../install-clients';
import type { Variables } from '../own-log';
import { addAdvice } from './add-advice';

/**
 * - `per-request`: finds the master, connects, writes and closes, four times a second. `web` does so for each request.
 * - `quiet`: writes every 2.5 s.
 * - `fixed-address`: knows only REDIS_URL.
 * - `impatient`: gives up on a command after 250 ms, and keeps its connection. Only ioredis can do that.
 * - `named-once`: names only its first connection.
 * - `slow-start`: reads its settings, and begins to work 10 s later.
 * - `consumer-…`: waits for the jobs of a `producer`. After an error it returns or ends, or it has no timeout and hangs.
 * - `task-…`: writes beside a heartbeat that always returns. The task returns too, or dies once it fails or is late. It has a
 *   client of its own, or shares that of the heartbeat.
 * - `new-errors`: reads a stream beside a heartbeat. Once a read fails or is late, it uses a group that it never creates.
 * - `abandons`: after a timeout, goes on with a new client, and leaves the old connection open with a write on it.
 * - `confirms`: does the same, but repeats each write until WAIT confirms it. `confirms-hangs` has no timeout.
 * - `own-lock`: cannot release its lock because of the fault, and asks the new master for it until it expires.
 */
export type Habit =
  | 'per-request'
  | 'web'
  | 'quiet'
  | 'fixed-address'
  | 'impatient'
  | 'named-once'
  | 'slow-start'
  | 'producer'
  | 'new-errors'
  | 'abandons'
  | 'confirms'
  | 'confirms-hangs'
  | 'own-lock'
  | `task-${'returns' | 'dies' | 'dies-shared'}`
  | `consumer-${'returns' | 'ends' | 'hangs'}`;

async function rubyWithRedis(): Promise<string> {
  const ruby = await programOf('ruby', ['ruby']);
  const { code } = await tryRun(ruby, ['-rredis', '-e', ''], { timeoutMs: 60_000 });
  if (code !== 0) await installPackages(['ruby-redis'], timedSay());
  return ruby;
}

const LANGUAGES = {
  Node: { interpreter: async () => process.execPath, file: 'program.mjs' },
  Python: { interpreter: currentRedisPy, file: 'program.py' },
  PHP: { interpreter: phpWithRedis, file: 'program.php' },
  Ruby: { interpreter: rubyWithRedis, file: 'program.rb' },
  Go: { interpreter: undefined, file: 'program.go' },
};

export type Language = keyof typeof LANGUAGES;

/**
 * @param lines code from a report, which is added to the program's source
 * @returns the command of the program, which takes a client name and a habit
 * @throws Unavailable
 */
export async function habitCommand(language: Language, lines: readonly string[] = []): Promise<string[]> {
  const { interpreter, file } = LANGUAGES[language];
  const source = addAdvice(file, readFileSync(join(__dirname, file), 'utf8'), lines);
  if (!interpreter) return [await buildGoProgram(source)];
  const scratch = new Scratch();
  onTestFinished(() => scratch.dispose());
  return [await interpreter(), scratch.file(file, source)];
}

/** What a consumer logs if its wait ends without a job, with the time at which that began. */
export const NO_JOB = '-';

/** How long most programs rest after each unit, ms. */
const PAUSE_MS = 250;

interface Wait {
  readonly since: number;
  readonly until: number;
  readonly ms: number;
}

/** What one process has logged. */
export class OwnLog {
  readonly done: { readonly at: number; readonly unit: string }[] = [];
  readonly #beats: number[] = [];
  lastError: string | undefined;
  /** Logged by programs whose pauses are random, so that gaps say nothing. */
  longestWaitMs = 0;

  add(line: string): void {
    const [, at, result, detail = ''] = /^(\d{13}) (ok|error|waited|beat) (.*)/.exec(line) ?? [];
    if (result === 'ok') this.done.push({ at: Number(at), unit: detail });
    if (result === 'beat') this.#beats.push(Number(at));
    if (result === 'error') this.lastError = detail;
    if (result === 'waited') this.longestWaitMs = Math.max(this.longestWaitMs, Number(detail));
  }

  /** @param to ms since 1970 */
  unitsUntil(to: number): string[] {
    return this.done.filter(({ at }) => at <= to).map(({ unit }) => unit);
  }

  /**
   * The times in which it did no work, each with how much longer than usual it was.
   * @param from and `to` are ms since 1970
   * @param counts whether a unit counts. Of one that was done twice, only the second time does
   */
  waits(from: number, to: number, counts: (unit: string) => boolean = () => true): Wait[] {
    const isLast = (unit: string, i: number): boolean =>
      unit === NO_JOB || this.done.findLastIndex((one) => one.unit === unit) === i;
    const times = this.done
      .filter(({ at, unit }, i) => at <= to && counts(unit) && isLast(unit, i))
      .map(({ at }) => at);
    return waitsBetween(times, from, to);
  }

  /** The same for its heartbeat. If that has a client of its own, it finds the new master at a time of its own. */
  heartbeatWaits(from: number, to: number): Wait[] {
    const times = this.#beats.filter((at) => at <= to);
    return times.length > 0 ? waitsBetween(times, from, to) : [];
  }
}

function waitsBetween(times: readonly number[], from: number, to: number): Wait[] {
  const before = times.filter((at) => at <= from);
  const gaps = before.slice(1).map((at, i) => at - (before[i] ?? at));
  const usualMs = gaps.length > 0 ? median(gaps.slice(-5)) : PAUSE_MS;
  const moments = [before.at(-1) ?? from, ...times.filter((at) => at > from), to];
  return moments.slice(1).map((until, i) => {
    const since = moments[i] ?? until;
    return { since, until, ms: Math.max(0, until - since - usualMs) };
  });
}

/** Starts a process that ends with the signal, or else with the test. */
export function startProgram(
  [program = '', ...args]: readonly string[],
  variables: Variables,
  signal: AbortSignal,
): OwnLog {
  const log = new OwnLog();
  const child = spawn(program, args, {
    env: { ...process.env, ...variables },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const end = () => void child.kill('SIGKILL');
  signal.addEventListener('abort', end);
  onTestFinished(end);
  createInterface(child.stdout).on('line', (line) => log.add(line));
  return log;
}
