// Holds the verdicts on ordinary programs against their own logs: no false pass, no false blame, and waits within a second.
import { expect, test } from 'vitest';
import { cli } from '../../../../fixtures/command-line';
import { isIndirect } from '../../../../fixtures/offline/indirect-advice';
import { describeRows, forRelease } from '../../../../fixtures/variants';
import { freePort } from '../../../../lab/free-port';
import { drillHabits, type Row } from './drill-habits';
import { HOLD_MS, IMAGE, type Setting, SHAPES, TOLERANCE_MS } from './drill-side-by-side';
import { type Habit, habitCommand, type Language, OwnLog } from './habits';

/** Their programs have several tasks, and their libraries introduce themselves, so that they get code as advice. */
const MAIN_LANGUAGES: readonly Language[] = ['Node', 'Python', 'Go'];

function habitsOf(language: Language, [shape, , seen]: Setting): Habit[] {
  const only = (applies: boolean, ...habits: Habit[]): Habit[] => (applies ? habits : []);
  const partial = only(
    MAIN_LANGUAGES.includes(language),
    'task-returns',
    'task-dies',
    'task-dies-shared',
    'new-errors',
  );
  if (seen === 'sampled') return partial;
  return [
    ...(['per-request', 'quiet', 'consumer-returns', 'consumer-ends', 'consumer-hangs'] as const),
    ...partial,
    ...only(shape === 'sentinel', 'fixed-address', 'named-once'),
    ...only(language === 'Node', 'impatient', 'own-lock'),
    ...only(language === 'Node' && shape === 'sentinel', 'abandons', 'confirms', 'confirms-hangs'),
  ];
}

/** Also prints a line, which `--verbose` shows. */
function expectTruth({
  habit,
  title,
  truth: { isFine, waitMs, orWaitMs = waitMs, lost },
  program,
}: Row): void {
  const { verdict, silentMs = Number.NaN, lostWrites = 0, possiblyLostWrites = 0, summary } = program ?? {};
  const own = `${isFine ? 'fine' : 'failed'}, ${waitMs} ms, ${lost} lost`;
  process.stdout.write(`${title} | log: ${own} | report: ${verdict}, ${silentMs} ms: ${summary}\n`);
  expect.soft(verdict, `${title}: ${JSON.stringify(program)}`).toBe(isFine ? 'survived' : 'failed');
  const offMs = Math.min(Math.abs(silentMs - waitMs), Math.abs(silentMs - orWaitMs));
  expect.soft(offMs, `wait of ${title}`).toBeLessThanOrEqual(TOLERANCE_MS);
  // A client's own timeout may expire while a prompt reply is on its way.
  const unheard = habit === 'impatient' && lost > 0 ? 1 : 0;
  expect.soft(lostWrites, `lost by ${title} at least`).toBeLessThanOrEqual(lost + unheard);
  expect.soft(lostWrites + possiblyLostWrites, `lost by ${title} at most`).toBeGreaterThanOrEqual(lost);
}

const linesOf = ({ program }: Row): string[] =>
  program?.advice.flatMap(({ code }) => code.map(({ line }) => line)).filter((line) => !isIndirect(line)) ??
  [];

/** Checks that a habit did what it was written for, and that the report names the right cause. */
function expectCause(row: Row): void {
  const { habit, title, truth, program } = row;
  const log = expect.soft(truth, `log of ${title}`);
  const report = expect.soft(program, `report on ${title}`);
  switch (habit) {
    case 'per-request':
    case 'task-returns':
    case 'abandons':
    case 'confirms':
      log.toMatchObject({ isFine: true });
      break;
    case 'consumer-ends':
      log.toMatchObject({ isFine: false });
      break;
    case 'confirms-hangs':
      log.toMatchObject({ lost: 0 });
      break;
    case 'task-dies':
    case 'task-dies-shared': {
      const work = `SADD ${habit}:{b}`;
      log.toMatchObject({ isFine: false, beats: true });
      report.toMatchObject({ hung: false, missingWork: [work], summary: expect.stringContaining(work) });
      break;
    }
    case 'new-errors':
      log.toMatchObject({ isFine: false, beats: true, lastError: expect.stringContaining('NOGROUP') });
      report.toMatchObject({
        hung: false,
        refusals: expect.arrayContaining([expect.objectContaining({ code: 'NOGROUP' })]),
        summary: expect.stringContaining('NOGROUP'),
      });
      break;
    case 'own-lock':
      log.toMatchObject({
        isFine: true,
        lastError: 'locked',
        waitMs: expect.toSatisfy((ms) => ms > HOLD_MS),
      });
      report.toMatchObject({ hung: false });
      expect.soft(linesOf(row), `code for ${title}`).toEqual([]);
  }
}

/** Drills each row again that got code, with that code. No list says which: a program that cannot use its code fails. */
async function expectCured(language: Language, setting: Setting, rows: readonly Row[]): Promise<void> {
  const advised = rows
    .map((row) => ({ habit: row.habit, lines: linesOf(row) }))
    .filter(({ lines }) => lines.length > 0);
  if (MAIN_LANGUAGES.includes(language) && rows.some(({ habit }) => habit === 'fixed-address'))
    expect.soft(advised.map(({ habit }) => habit)).toContain('fixed-address');
  if (advised.length === 0) return;
  for (const [i, row] of (await drillHabits(language, setting, advised)).entries()) {
    const title = `${row.title} with ${JSON.stringify(advised[i]?.lines)}`;
    expectTruth({ ...row, title });
    expect.soft(row.truth, `log of ${title}`).toMatchObject({ isFine: true });
  }
}

const RUN = Object.entries({ ...SHAPES.sentinel, replicas: 1, image: IMAGE }).flatMap(([name, value]) => [
  '--set',
  `${name}=${value}`,
]);

/** Kills the master of a program that is expected to survive. */
export async function expectToPass(
  title: string,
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
  const log = new OwnLog();
  for (const line of stderr.split('\n')) log.add(line);
  const waitMs = Math.max(...log.waits(log.done[0]?.at ?? 0, log.done.at(-1)?.at ?? 0).map(({ ms }) => ms));
  const [program, ...others] = JSON.parse(stdout).programs;
  expectTruth({ habit, title, truth: { isFine: true, waitMs, lost: 0 }, program });
  // Otherwise the fault came before it worked.
  expect(waitMs).toBeGreaterThan(1000);
  expect([code, others], JSON.stringify(JSON.parse(stdout).expectations)).toEqual([0, []]);
}

/** The first test may have to install a compiler, and the second to run both drills. */
const LONG = { timeout: 400_000 };

/** Declares the tests of one language. */
export function testHabits(language: Language): void {
  const sampled = [
    forRelease<Setting>(['sentinel', 'freeze', 'sampled']),
    forRelease<Setting>(['cluster', 'kill', 'sampled']),
  ];
  describeRows<Setting>([
    ['sentinel', 'freeze', 'forwarded'],
    forRelease(['sentinel', 'kill', 'forwarded']),
    forRelease(['cluster', 'kill', 'forwarded']),
    ...(MAIN_LANGUAGES.includes(language) ? sampled : []),
  ])('%s, %s, %s', (...setting) => {
    const habits = habitsOf(language, setting).map((habit) => ({ habit }));
    let drilled: Promise<Row[]> | undefined;
    const rows = () => (drilled ??= drillHabits(language, setting, habits));

    test('the verdict on each habit agrees with its log', LONG, async () => {
      for (const row of await rows()) {
        expectTruth(row);
        expectCause(row);
      }
    });

    test('no habit gets code with which it does not pass', { ...LONG, tags: ['release'] }, async () =>
      expectCured(language, setting, await rows()),
    );
  });

  test('run waits for a program that needs 10 s to start', { tags: ['release'] }, async () => {
    const words = [...(await habitCommand(language)), 'shop', 'slow-start'];
    await expectToPass(`${language}, run, slow-start`, 'slow-start', [], words);
  });

  test('run sends a web server its requests', { tags: ['release'] }, async () => {
    const [command, port] = await Promise.all([habitCommand(language), freePort()]);
    const words =
      language === 'PHP'
        ? command.toSpliced(1, 0, '-q', '-S', `127.0.0.1:${port}`)
        : [...command, 'shop', 'web', `${port}`];
    await expectToPass(`${language}, run, web`, 'web', ['--request', `http://127.0.0.1:${port}/`], words);
  });
}
