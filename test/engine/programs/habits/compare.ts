// Holds the verdicts on ordinary programs against their own logs: no false pass, no false blame, and waits within a second.
import { expect, test } from 'vitest';
import { startTopology } from '../../../../src/cli/library';
import type { ProgramResult } from '../../../../src/cli/library-types';
import { cli } from '../../../fixtures/command-line';
import { quickFailover } from '../../../fixtures/fixture';
import { forRelease, testRows } from '../../../fixtures/variants';
import { freePort } from '../../../lab/free-port';
import { dataClient } from '../own-log';
import { type Habit, habitCommand, type Language, NO_JOB, OwnLog, startHabit } from './habits';

export const IMAGE = 'redis:8.6';

const HOLD_MS = 8000;

/** A program that has been waiting for this long in the end does not work. ms */
const DEAD_MS = 3000;

const TOLERANCE_MS = 1000;

const SHAPES = {
  sentinel: { shape: 'sentinel', replicas: 1, ...quickFailover(2000) },
  cluster: { shape: 'cluster', nodeTimeoutMs: 2000 },
} as const;

function habitsOf(language: Language, shape: keyof typeof SHAPES): Habit[] {
  return [
    ...(['per-request', 'quiet', 'consumer-returns', 'consumer-ends', 'consumer-hangs'] as const),
    ...(shape === 'sentinel' ? (['fixed-address', 'named-once'] as const) : []),
    ...(language === 'Node' ? (['impatient'] as const) : []),
  ];
}

interface Truth {
  readonly isFine: boolean;
  readonly waitMs: number;
  readonly lost: number;
}

/** Also prints a line, which `--verbose` shows. */
function expectTruth(row: string, { isFine, waitMs, lost }: Truth, program: ProgramResult | undefined): void {
  const { verdict, silentMs = Number.NaN, lostWrites = 0, possiblyLostWrites = 0, summary } = program ?? {};
  const own = `${isFine ? 'fine' : 'failed'}, ${waitMs} ms, ${lost} lost`;
  process.stdout.write(`${row} | log: ${own} | report: ${verdict}, ${silentMs} ms: ${summary}\n`);
  expect.soft(verdict, row).toBe(isFine ? 'survived' : 'failed');
  expect.soft(Math.abs(silentMs - waitMs), `wait of ${row}`).toBeLessThanOrEqual(TOLERANCE_MS);
  // A client's own timeout may expire while a prompt reply is on its way.
  const unheard = row.endsWith('impatient') && lost > 0 ? 1 : 0;
  expect.soft(lostWrites, `lost by ${row} at least`).toBeLessThanOrEqual(lost + unheard);
  expect.soft(lostWrites + possiblyLostWrites, `lost by ${row} at most`).toBeGreaterThanOrEqual(lost);
}

/** Drills all habits of a language side by side. */
async function expectHabits(
  language: Language,
  shape: keyof typeof SHAPES,
  fault: 'freeze' | 'kill',
): Promise<void> {
  const command = await habitCommand(language);
  let [from, undoneAt, to] = [0, 0, 0];
  const onStep = (step: string): void => {
    if (/^(Killing|Freezing)/.test(step)) from = Date.now();
    if (/^(Starting \S+ again|Unpausing)/.test(step)) undoneAt ||= Date.now();
    if (step === 'Checking the written keys') to = Date.now();
  };
  await using redis = await startTopology({ ...SHAPES[shape], image: IMAGE, forward: true, onStep });
  const all = habitsOf(language, shape).map((habit) => {
    const parts: Habit[] = habit.startsWith('consumer') ? [habit, 'producer'] : [habit];
    return { habit, logs: parts.map((part) => startHabit(command, habit, part, redis.env)) };
  });
  const starting = () => all.flatMap(({ logs }) => logs).filter(({ done }) => done.length < 3);
  await expect.poll(starting, { timeout: 60_000 }).toEqual([]);

  const { programs, longestOutageMs } = await redis.drill({ fault, holdMs: HOLD_MS });
  // Otherwise, the fault was undone as soon as the last program had moved, which may be before it could log that.
  const hasHoldRunOut = undoneAt >= from + longestOutageMs + HOLD_MS - TOLERANCE_MS;
  const hungAt = hasHoldRunOut ? undoneAt : undoneAt + TOLERANCE_MS;

  const data = dataClient(redis.env).on('error', () => {});
  for (const { habit, logs } of all) {
    const [own, producer] = logs;
    const kept = new Set(await data.smembers(`${habit}:{b}`));
    const units = producer ? [] : (own?.unitsUntil(to) ?? []);
    const lost = new Set(units.filter((unit) => !kept.has(unit)));
    // A job that a replaced master hands out was never added, or is still there on the new one.
    const waiting = await data.lrange(`${habit}:{b}:jobs`, 0, -1);
    const added = new Set(producer?.unitsUntil(Date.now()).filter((unit) => !waiting.includes(unit)));
    const counts = (unit: string): boolean =>
      producer ? unit === NO_JOB || added.has(unit) : !lost.has(unit);
    const waits = logs.flatMap((log) => log.waits(from, to, log === own ? counts : undefined));
    const waitMs = Math.max(...waits.map(({ ms }) => ms));
    const wasWaitingAt = (moment: number, forMs: number): boolean =>
      waits.some(({ since, until, ms }) => since < moment && until >= moment && ms > forMs);
    const isFine = lost.size === 0 && !wasWaitingAt(hungAt, HOLD_MS) && !wasWaitingAt(to, DEAD_MS);
    const row = `${language}, ${shape}, ${fault}, ${habit}`;
    expectTruth(
      row,
      { isFine, waitMs, lost: lost.size },
      programs.find(({ name }) => name === habit),
    );
  }
  const verdicts = Object.fromEntries(programs.map(({ name, verdict }) => [name, verdict]));
  expect(verdicts).toMatchObject({ 'per-request': 'survived', 'consumer-ends': 'failed' });
  expect(programs.map(({ name }) => name).sort()).toEqual(all.map(({ habit }) => habit).sort());
}

const RUN = Object.entries({ ...SHAPES.sentinel, image: IMAGE }).flatMap(([name, value]) => [
  '--set',
  `${name}=${value}`,
]);

/** Kills the master of a program that is expected to survive. */
export async function expectToPass(
  row: string,
  habit: Habit,
  options: readonly string[],
  words: readonly string[],
): Promise<void> {
  const { code, stdout, stderr } = await cli(
    'run',
    ...RUN,
    '--drill',
    'kill',
    '--json',
    ...options,
    '--',
    ...words,
  );
  expect(stdout, stderr.slice(-1000)).not.toBe('');
  const log = new OwnLog(habit);
  for (const line of stderr.split('\n')) log.add(line);
  const waitMs = Math.max(...log.waits(log.done[0]?.at ?? 0, log.done.at(-1)?.at ?? 0).map(({ ms }) => ms));
  const [program, ...others] = JSON.parse(stdout).programs;
  expectTruth(row, { isFine: true, waitMs, lost: 0 }, program);
  // Otherwise the fault came before it worked.
  expect(waitMs).toBeGreaterThan(1000);
  expect([code, others], JSON.stringify(JSON.parse(stdout).expectations)).toEqual([0, []]);
}

/** Declares the tests of one language. */
export function testHabits(language: Language): void {
  testRows<[keyof typeof SHAPES, 'freeze' | 'kill']>([
    ['sentinel', 'freeze'],
    forRelease(['sentinel', 'kill']),
    forRelease(['cluster', 'kill']),
  ])('%s, %s: the verdict on each habit agrees with its log', (shape, fault) =>
    expectHabits(language, shape, fault),
  );

  test('run waits for a program that needs 10 s to start', { tags: ['release'] }, async () => {
    const words = [...(await habitCommand(language)), 'shop', 'slow-start'];
    await expectToPass(`${language}, run, slow-start`, 'slow-start', [], words);
  });

  test('run sends a web server its requests', { tags: ['release'] }, async () => {
    const [[interpreter, file], port] = await Promise.all([habitCommand(language), freePort()]);
    const words =
      language === 'PHP' ? ['-q', '-S', `127.0.0.1:${port}`, file] : [file, 'shop', 'web', `${port}`];
    await expectToPass(
      `${language}, run, web`,
      'web',
      ['--request', `http://127.0.0.1:${port}/`],
      [interpreter, ...words],
    );
  });
}
