import { relative, resolve, sep } from 'node:path';
import type { RunScope } from '../../compose/lint/lint-run';
import {
  type PlainFix,
  type PlainLint,
  type PlainProblem,
  type PlainProject,
  type PlainUnreadable,
  problemKey,
} from '../../compose/lint/plain-lint';
import { MASK } from '../../core/model/mask';
import { shellWord } from '../../core/model/quoting';
import { SIGNS } from '../core/output';

interface LintFormat {
  problem(problem: PlainProblem): string[];
  unreadable(file: PlainUnreadable): string;
  /** Any other line. */
  plain(line: string): string;
}

/** Names and values may have line breaks, with which a file could pass off its text as ours. */
const oneLine = (words: string): string => words.replace(/[\r\n]+/g, ' ');

export const TEXT_FORMAT: LintFormat = {
  problem: ({ file, line, column, severity, message, rule, cure, withheld }) =>
    [
      `${file}:${line}:${column}: ${severity}: ${message} [${rule}]`,
      ...cure.concat(withheld ?? []).map((one) => `    ${one}`),
    ].map(oneLine),
  unreadable: ({ file, line, column, message }) =>
    oneLine(`${line === undefined ? file : `${file}:${line}:${column}`}: error: ${message}`),
  plain: oneLine,
};

const escaped = (value: string, special: RegExp): string => value.replace(special, encodeURIComponent);

function annotation(
  severity: 'error' | 'warning',
  properties: Readonly<Record<string, string | number | undefined>>,
  lines: readonly string[],
): string {
  const given = Object.entries(properties).flatMap(([name, value]) =>
    value === undefined ? [] : `${name}=${escaped(String(value), /[%\r\n:,]/g)}`,
  );
  return `::${severity} ${given.join(',')}::${escaped(lines.join('\n'), /[%\r\n]/g)}`;
}

/** GitHub's paths start at the repository, wherever a step runs. */
const inRepository = (file: string): string =>
  relative(process.env.GITHUB_WORKSPACE || '.', resolve(file))
    .split(sep)
    .join('/');

/**
 * Problems as workflow commands, which GitHub Actions shows at their lines. The job's log shows only the message of an
 * annotation, so that has the place too.
 */
export const GITHUB_FORMAT: LintFormat = {
  problem(problem) {
    const { severity, file, line, column, endColumn, rule } = problem;
    const properties = { file: inRepository(file), line, col: column, endColumn, title: rule };
    return [annotation(severity, properties, TEXT_FORMAT.problem(problem))];
  },
  unreadable(unreadable) {
    const { file, line, column } = unreadable;
    return annotation('error', { file: inRepository(file), line, col: column }, [
      TEXT_FORMAT.unreadable(unreadable),
    ]);
  },
  // GitHub's runner also obeys the old syntax `##[error]`, even in the middle of a line, so we break it up.
  plain: (line) => TEXT_FORMAT.plain(line).replaceAll('##[', '## ['),
};

const FLAGS: Readonly<Record<RunScope, string>> = { safe: '--fix-safe', all: '--fix' };

const counted = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? '' : 's'}`;

const nameOf = ({ files }: Pick<PlainProject, 'files'>): string => files.join(' + ');

/** How `lint` was called, and what is left to fix. */
interface Call {
  readonly args: readonly string[];
  readonly wasFixing: boolean;
  readonly nextFix: RunScope | undefined;
  readonly maxWarnings: number | undefined;
}

export function lintLines(lint: PlainLint, format: LintFormat, call: Call): string[] {
  const { projects } = lint;
  const problems = new Map(projects.flatMap((one) => one.problems).map((one) => [problemKey(one), one]));
  // GitHub shows each annotation alone, at its line in the file, so it cannot leave out what an earlier one has said.
  const shown = format === TEXT_FORMAT ? withoutRepeats([...problems.values()]) : [...problems.values()];
  const paragraphs = [
    ...projects.map(({ fix, ...project }) => (fix ? fixLines(fix, project).map(format.plain) : [])),
    [...lint.unreadable.map(format.unreadable), ...shown.flatMap(format.problem)],
    gapLines(lint).map(format.plain),
    [format.plain([summaryOf(lint), ...nextStep(lint, call)].join(' '))],
    checkLines(lint).map(format.plain),
  ];
  return paragraphs
    .filter((lines) => lines.length > 0)
    .flatMap((lines, i) => (i > 0 ? ['', ...lines] : lines));
}

/** Several problems often need the same edit, such as one subnet. */
function withoutRepeats(problems: readonly PlainProblem[]): PlainProblem[] {
  const told = new Set<string>();
  return problems.map((problem) => {
    const cure = problem.cure.filter((line) => !told.has(line));
    for (const line of cure) told.add(line);
    return { ...problem, cure };
  });
}

/** What goes with a diff, but must not be in it. */
export function diffNotes(lint: PlainLint, scope: RunScope): string[] {
  const fixes = lint.projects.flatMap(({ fix }) => (fix && !fix.failure ? fix : []));
  const problems = lint.projects.flatMap((one) => one.problems);
  const cured = new Set(fixes.flatMap((fix) => fix.fixed.map(problemKey)));
  const fixed = new Set(problems.map(problemKey).filter((key) => cured.has(key))).size;
  const more = cured.size > fixed ? `, and ${cured.size - fixed} more that would show next` : '';
  const outcome =
    fixes.length > 0
      ? `The patch fixes ${counted(fixed, 'problem')}${more}. To apply it, use ${FLAGS[scope]}.`
      : 'There is no patch.';
  return [
    ...lint.unreadable.map(TEXT_FORMAT.unreadable),
    ...lint.projects.flatMap((project) => (project.fix?.failure ? fixLines(project.fix, project) : [])),
    ...problems.filter(({ withheld }) => withheld).flatMap(TEXT_FORMAT.problem),
    ...fixes.flatMap(({ cautions }) => cautions).map((caution) => `${SIGNS.warning} ${caution}`),
    ...(fixes.some(({ diff }) => diff.includes(MASK))
      ? [`This patch cannot be applied as it is, because ${MASK} stands for passwords.`]
      : []),
    ...gapLines(lint),
    `${summaryOf(lint)} ${outcome}`,
  ].map(oneLine);
}

function gapLines({ projects, notChecked }: PlainLint): string[] {
  const isOneOfSeveral = projects.length > 1;
  const ofProjects = projects.flatMap((project) =>
    project.notChecked.map(
      (what) => `Not checked${isOneOfSeveral ? ` in ${nameOf(project)}` : ''}: ${what}.`,
    ),
  );
  return [...ofProjects, ...notChecked.map((what) => `Not checked: ${what}.`)];
}

function checkLines({ projects }: PlainLint): string[] {
  const [first, ...others] = projects.filter(({ checkCommands }) => checkCommands);
  if (!first?.checkCommands) return [];
  const lead = `To check the rest on real servers, with the project’s variables set${others.length > 0 ? ', one project at a time' : ''}:`;
  return [lead, ...first.checkCommands.map((command) => `  ${command}`)];
}

function fixLines(fix: PlainFix, project: Pick<PlainProject, 'files'>): string[] {
  if (fix.failure) return [`${SIGNS.error} Not fixed: ${nameOf(project)}. ${fix.failure}`];
  return [
    `Changed ${fix.files.join(', ')}.`,
    ...fix.fixed.map(({ message, rule }) => `  Fixed: ${message} [${rule}]`),
    ...[...(fix.backups ?? []), ...fix.cautions].map((caution) => `  ${SIGNS.warning} ${caution}`),
    ...(fix.unconfirmed ? [`  ${SIGNS.off} ${fix.unconfirmed}`] : []),
  ];
}

/** It says what was found, never that a project works. */
function summaryOf({ projects, unreadable, notChecked, errors, warnings }: PlainLint): string {
  const judged = projects.filter(
    (one) => one.services.length + one.problems.length + one.notChecked.length > 0,
  ).length;
  const others = projects.length - judged;
  const ignored = projects.reduce((sum, project) => sum + project.ignored, 0);
  const amounts = [errors > 0 && counted(errors, 'error'), warnings > 0 && counted(warnings, 'warning')]
    .filter(Boolean)
    .join(' and ');
  const found = projects.some(({ fix }) => fix?.written) && amounts ? 'left' : 'found';
  return [
    judged > 0 &&
      `${amounts || 'No problems'} ${found} in ${counted(judged, 'project')}${ignored > 0 ? ` (${ignored} ignored)` : ''}.`,

    others > 0 &&
      `No replication, Sentinel or Cluster found in ${counted(others, judged > 0 ? 'other project' : 'project')}${notChecked.length > 0 ? ' of those that were read' : ''}.`,
    !amounts &&
      (notChecked.length > 0 || projects.some((one) => one.notChecked.length > 0)) &&
      'Not everything was checked.',
    errors === 0 &&
      judged > 0 &&
      'Only what concerns the servers was checked; “docker compose config” checks the rest.',
    unreadable.length > 0 && `${counted(unreadable.length, 'file')} could not be read.`,
    projects.length + unreadable.length + notChecked.length === 0 && 'No Compose project found.',
  ]
    .filter(Boolean)
    .join(' ');
}

function nextStep(
  { projects, warnings }: PlainLint,
  { args, wasFixing, nextFix, maxWarnings = warnings }: Call,
): string[] {
  const sentences: string[] = [];
  if (warnings > maxWarnings) sentences.push(`--max-warnings allows ${maxWarnings}.`);
  if (wasFixing && !projects.some(({ fix }) => fix?.written)) sentences.push('No file was changed.');
  if (!nextFix) return sentences;
  const words = args
    .filter((word, i) => !/^--format(=|$)|^--fix-safe$/.test(word) && args[i - 1] !== '--format')
    .map(shellWord);
  const end = words.includes('--') ? words.indexOf('--') : words.length;
  // The smallest cure comes first. That of hostname-lookup is a subnet, also for a name that the fix has just written.
  const fixable = projects
    .flatMap(({ problems }) => problems)
    .filter((one) => one.mayBeFixed && !one.withheld);
  const mayAddSubnet = fixable.some(
    ({ rule, setting }) =>
      rule === 'hostname-lookup' || (rule === 'master-address' && setting?.startsWith('sentinel')),
  );
  const isSpared =
    nextFix === 'all' &&
    mayAddSubnet &&
    fixable.some(({ rule }) => rule !== 'hostname-lookup') &&
    !args.join().includes('hostname-lookup');
  const flags = `${FLAGS[nextFix]}${isSpared ? ' --ignore hostname-lookup' : ''}`;
  const command = `redis-topology-lab ${words.toSpliced(end, 0, flags).join(' ')}`;
  return [
    ...sentences,
    nextFix === 'safe'
      ? `To fix the files safely: ${command}`
      : `Review the fixes above, or with --diff. To fix the files: ${command}`,
  ];
}
