import { basename } from 'node:path';
import type { LintJson } from '../../../src/compose/lint/lint-json';
import { type RunResult, tryRun } from '../../lab/run';
import { type Checkout, folderOf, hashOf, withCopy } from './checkout';
import { describeTruth, type Truth, type TruthOptions, truthOf, truthOfChanged } from './truths';

interface Problem {
  readonly severity: string;
  readonly rule: string;
  readonly message: string;
}

export interface Score {
  readonly name: string;
  readonly truth: Truth;
  readonly problems: readonly Problem[];
  readonly notChecked: readonly string[];
  /** Only if `--fix` has changed a file. */
  readonly fixed?: Truth;
}

/** @param commandLine the path of a build's main.js */
export async function scoreOf(
  checkout: Checkout,
  commandLine: string,
  options: TruthOptions,
): Promise<Score> {
  const truth = await truthOf(checkout, options);
  return withCopy(checkout, async (copy) => {
    const lint = (option: string): Promise<RunResult> =>
      tryRun(process.execPath, [commandLine, 'lint', option, '-f', basename(copy.path)], {
        cwd: folderOf(copy),
        env: { PATH: process.env.PATH, HOME: process.env.HOME, PWD: folderOf(copy) },
        timeoutMs: 60_000,
      });
    const report = reportIn(await lint('--json'));
    const before = hashOf(copy);
    const fix = await lint('--fix');
    if (fix.code === undefined || fix.code > 2) throw new Error(`lint --fix: ${fix.trouble ?? fix.stderr}`);
    const fixed = hashOf(copy) === before ? undefined : await truthOfChanged(checkout, copy, options);
    return { name: checkout.name, truth, ...report, fixed };
  });
}

function reportIn({ stdout, stderr, trouble }: RunResult): Pick<Score, 'problems' | 'notChecked'> {
  const report: Partial<LintJson> = stdout.startsWith('{') ? JSON.parse(stdout) : {};
  const { projects, unreadable = [], notChecked = [] } = report;
  if (!projects) throw new Error(`lint --json: ${trouble ?? stderr + stdout}`);
  return {
    problems: [
      ...unreadable.map(({ message }) => ({ severity: 'error', rule: '(unreadable)', message })),
      ...projects.flatMap(({ problems }) => problems),
    ],
    notChecked: [...notChecked, ...projects.flatMap((project) => project.notChecked)],
  };
}

export function describeScore({ truth, problems, notChecked, fixed }: Score): string {
  return [
    describeTruth(truth),
    ...problems.map(({ severity, rule, message }) => `${severity} ${rule}: ${message}`),
    ...(problems.length === 0 ? ['lint reports nothing'] : []),
    ...notChecked.map((what) => `not checked: ${what}`),
    ...(fixed ? [`after --fix: ${describeTruth(fixed)}`] : []),
  ].join('\n  ');
}

/** @returns the lines of the totals, and whether a working project has got an error or was harmed */
export function totalsOf(scores: readonly Score[]): { lines: string[]; isWrong: boolean } {
  const working = scores.filter(({ truth }) => truth.verdict === 'works');
  const broken = scores.filter(({ truth }) => truth.verdict === 'broken');
  const accused = working.filter(({ problems }) => problems.some(({ severity }) => severity === 'error'));
  const harmed = working.filter(({ fixed }) => fixed?.verdict === 'broken');
  const reported = broken.filter(({ problems }) => problems.length > 0);
  const cured = broken.filter(({ fixed }) => fixed?.verdict === 'works');
  const line = (title: string, some: readonly Score[], all: readonly Score[]): string =>
    `${title}: ${some.length} of ${all.length} ${some.map(({ name }) => name).join(' ')}`.trimEnd();
  return {
    lines: [
      line('working, with an error', accused, working),
      line('working, harmed by --fix', harmed, working),
      line('broken, with a problem reported', reported, broken),
      line('broken, working after --fix', cured, broken),
    ],
    isWrong: accused.length + harmed.length > 0,
  };
}
