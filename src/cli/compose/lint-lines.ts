import { relative, resolve, sep } from 'node:path';
import {
  type LintFixJson,
  type LintJson,
  type LintProblemJson,
  type LintProjectJson,
  problemJsonKey,
  type UnreadableFileJson,
} from '../../compose/lint/lint-json';
import type { LintRunFixScope } from '../../compose/lint/lint-run';
import { SECRET_MASK } from '../../core/model/mask';
import { quoteShellArg } from '../../core/model/quoting';
import { STATUS_SYMBOLS } from '../core/output';

interface LintFormat {
  formatProblem(formatProblem: LintProblemJson): string[];
  formatUnreadableFile(file: UnreadableFileJson): string;
  /** Any other line. */
  formatPlainLine(line: string): string;
}

/** Names and values may have line breaks, with which a file could pass off its text as ours. */
const toOneLine = (message: string): string => message.replace(/[\r\n]+/g, ' ');

export const TEXT_LINT_FORMAT: LintFormat = {
  formatProblem: ({ file, line, column, severity, message, rule, cure, withheld }) =>
    [
      `${file}:${line}:${column}: ${severity}: ${message} [${rule}]`,
      ...cure.concat(withheld ?? []).map((one) => `    ${one}`),
    ].map(toOneLine),
  formatUnreadableFile: ({ file, line, column, message }) =>
    toOneLine(`${line === undefined ? file : `${file}:${line}:${column}`}: error: ${message}`),
  formatPlainLine: toOneLine,
};

const percentEncode = (value: string, special: RegExp): string => value.replace(special, encodeURIComponent);

function formatAnnotation(
  severity: 'error' | 'warning',
  properties: Readonly<Record<string, string | number | undefined>>,
  lines: readonly string[],
): string {
  const pairs = Object.entries(properties).flatMap(([name, value]) =>
    value === undefined ? [] : `${name}=${percentEncode(String(value), /[%\r\n:,]/g)}`,
  );
  return `::${severity} ${pairs.join(',')}::${percentEncode(lines.join('\n'), /[%\r\n]/g)}`;
}

/** GitHub's paths start at the repository, wherever a step runs. */
const repositoryPathOf = (file: string): string =>
  relative(process.env.GITHUB_WORKSPACE || '.', resolve(file))
    .split(sep)
    .join('/');

/**
 * Formats problems as workflow commands, which GitHub Actions shows at their lines. The job's log shows only the
 * message of an annotation, so the message repeats the position.
 */
export const GITHUB_LINT_FORMAT: LintFormat = {
  formatProblem(problem) {
    const { severity, file, line, column, endColumn, rule } = problem;
    const properties = { file: repositoryPathOf(file), line, col: column, endColumn, title: rule };
    return [formatAnnotation(severity, properties, TEXT_LINT_FORMAT.formatProblem(problem))];
  },
  formatUnreadableFile(unreadable) {
    const { file, line, column } = unreadable;
    return formatAnnotation('error', { file: repositoryPathOf(file), line, col: column }, [
      TEXT_LINT_FORMAT.formatUnreadableFile(unreadable),
    ]);
  },
  // GitHub's runner also obeys the old syntax `##[error]`, even in the middle of a line, so we break it up.
  formatPlainLine: (line) => TEXT_LINT_FORMAT.formatPlainLine(line).replaceAll('##[', '## ['),
};

const FIX_FLAG_BY_SCOPE: Readonly<Record<LintRunFixScope, string>> = { safe: '--fix-safe', all: '--fix' };

const formatCountOf = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? '' : 's'}`;

const projectNameOf = ({ files }: Pick<LintProjectJson, 'files'>): string => files.join(' + ');

/** How `lint` was called, and what is left to fix. */
interface LintCallInfo {
  readonly args: readonly string[];
  readonly wasFixing: boolean;
  readonly suggestedFixScope: LintRunFixScope | undefined;
  readonly maxWarnings: number | undefined;
}

export function lintReportLines(lint: LintJson, format: LintFormat, call: LintCallInfo): string[] {
  const { projects } = lint;
  const problems = new Map(projects.flatMap((one) => one.problems).map((one) => [problemJsonKey(one), one]));
  // GitHub shows each annotation alone, at its line in the file, so it cannot leave out what an earlier one has said.
  const printedProblems =
    format === TEXT_LINT_FORMAT ? withoutRepeatedFixLines([...problems.values()]) : [...problems.values()];
  const paragraphs = [
    ...projects.map(({ fix, ...project }) => (fix ? fixLines(fix, project).map(format.formatPlainLine) : [])),
    [...lint.unreadable.map(format.formatUnreadableFile), ...printedProblems.flatMap(format.formatProblem)],
    notCheckedLines(lint).map(format.formatPlainLine),
    [format.formatPlainLine([summaryOf(lint), ...nextStepSentences(lint, call)].join(' '))],
    checkCommandLines(lint).map(format.formatPlainLine),
  ];
  return paragraphs
    .filter((lines) => lines.length > 0)
    .flatMap((lines, i) => (i > 0 ? ['', ...lines] : lines));
}

/** Several problems often need the same edit, such as one subnet. */
function withoutRepeatedFixLines(problems: readonly LintProblemJson[]): LintProblemJson[] {
  const printedFixLines = new Set<string>();
  return problems.map((problem) => {
    const newFixLines = problem.cure.filter((line) => !printedFixLines.has(line));
    for (const line of newFixLines) printedFixLines.add(line);
    return { ...problem, cure: newFixLines };
  });
}

/** The notes that accompany a diff, but must not be in it. */
export function notesForLintDiff(lint: LintJson, scope: LintRunFixScope): string[] {
  const fixes = lint.projects.flatMap(({ fix }) => (fix && !fix.failure ? fix : []));
  const problems = lint.projects.flatMap((one) => one.problems);
  const fixedKeys = new Set(fixes.flatMap((fix) => fix.fixed.map(problemJsonKey)));
  const fixedCount = new Set(problems.map(problemJsonKey).filter((key) => fixedKeys.has(key))).size;
  const furtherFixes =
    fixedKeys.size > fixedCount ? `, and ${fixedKeys.size - fixedCount} more that would show next` : '';
  const outcome =
    fixes.length > 0
      ? `The patch fixes ${formatCountOf(fixedCount, 'problem')}${furtherFixes}. To apply it, use ${FIX_FLAG_BY_SCOPE[scope]}.`
      : 'There is no patch.';
  return [
    ...lint.unreadable.map(TEXT_LINT_FORMAT.formatUnreadableFile),
    ...lint.projects.flatMap((project) => (project.fix?.failure ? fixLines(project.fix, project) : [])),
    ...problems.filter(({ withheld }) => withheld).flatMap(TEXT_LINT_FORMAT.formatProblem),
    ...fixes.flatMap(({ cautions }) => cautions).map((caution) => `${STATUS_SYMBOLS.warning} ${caution}`),
    ...(fixes.some(({ diff }) => diff.includes(SECRET_MASK))
      ? [`This patch cannot be applied as it is, because ${SECRET_MASK} stands for passwords.`]
      : []),
    ...notCheckedLines(lint),
    `${summaryOf(lint)} ${outcome}`,
  ].map(toOneLine);
}

function notCheckedLines({ projects, notChecked }: LintJson): string[] {
  const isOneOfSeveral = projects.length > 1;
  const projectLines = projects.flatMap((project) =>
    project.notChecked.map(
      (subject) => `Not checked${isOneOfSeveral ? ` in ${projectNameOf(project)}` : ''}: ${subject}.`,
    ),
  );
  return [...projectLines, ...notChecked.map((subject) => `Not checked: ${subject}.`)];
}

function checkCommandLines({ projects }: LintJson): string[] {
  const [first, ...others] = projects.filter(({ checkCommands }) => checkCommands);
  if (!first?.checkCommands) return [];
  const lead = `To check the rest on real servers, with the project’s variables set${others.length > 0 ? ', one project at a time' : ''}:`;
  return [lead, ...first.checkCommands.map((command) => `  ${command}`)];
}

function fixLines(fix: LintFixJson, project: Pick<LintProjectJson, 'files'>): string[] {
  if (fix.failure) return [`${STATUS_SYMBOLS.error} Not fixed: ${projectNameOf(project)}. ${fix.failure}`];
  return [
    `Changed ${fix.files.join(', ')}.`,
    ...fix.fixed.map(({ message, rule }) => `  Fixed: ${message} [${rule}]`),
    ...[...(fix.backups ?? []), ...fix.cautions].map((caution) => `  ${STATUS_SYMBOLS.warning} ${caution}`),
    ...(fix.unconfirmed ? [`  ${STATUS_SYMBOLS.off} ${fix.unconfirmed}`] : []),
  ];
}

/** The summary says what was found, never that a project works. */
function summaryOf({ projects, unreadable, notChecked, errors, warnings }: LintJson): string {
  const checkedProjectCount = projects.filter(
    (one) => one.services.length + one.problems.length + one.notChecked.length > 0,
  ).length;
  const nonRedisProjectCount = projects.length - checkedProjectCount;
  const ignoredCount = projects.reduce((sum, project) => sum + project.ignored, 0);
  const problemCounts = [
    errors > 0 && formatCountOf(errors, 'error'),
    warnings > 0 && formatCountOf(warnings, 'warning'),
  ]
    .filter(Boolean)
    .join(' and ');
  const verb = projects.some(({ fix }) => fix?.written) && problemCounts ? 'left' : 'found';
  return [
    checkedProjectCount > 0 &&
      `${problemCounts || 'No problems'} ${verb} in ${formatCountOf(checkedProjectCount, 'project')}${ignoredCount > 0 ? ` (${ignoredCount} ignored)` : ''}.`,

    nonRedisProjectCount > 0 &&
      `No replication, Sentinel or Cluster found in ${formatCountOf(nonRedisProjectCount, checkedProjectCount > 0 ? 'other project' : 'project')}${notChecked.length > 0 ? ' of those that were read' : ''}.`,
    !problemCounts &&
      (notChecked.length > 0 || projects.some((one) => one.notChecked.length > 0)) &&
      'Not everything was checked.',
    errors === 0 &&
      checkedProjectCount > 0 &&
      'Only what concerns the servers was checked; “docker compose config” checks the rest.',
    unreadable.length > 0 && `${formatCountOf(unreadable.length, 'file')} could not be read.`,
    projects.length + unreadable.length + notChecked.length === 0 && 'No Compose project found.',
  ]
    .filter(Boolean)
    .join(' ');
}

function nextStepSentences(
  { projects, warnings }: LintJson,
  { args, wasFixing, suggestedFixScope, maxWarnings = warnings }: LintCallInfo,
): string[] {
  const sentences: string[] = [];
  if (warnings > maxWarnings) sentences.push(`--max-warnings allows ${maxWarnings}.`);
  if (wasFixing && !projects.some(({ fix }) => fix?.written)) sentences.push('No file was changed.');
  if (!suggestedFixScope) return sentences;
  const keptArgs = args
    .filter((word, i) => !/^--format(=|$)|^--fix-safe$/.test(word) && args[i - 1] !== '--format')
    .map(quoteShellArg);
  const insertIndex = keptArgs.includes('--') ? keptArgs.indexOf('--') : keptArgs.length;
  // The smallest cure comes first. The cure of hostname-lookup is a subnet, also for a name that the fix has just
  // written.
  const fixableProblems = projects
    .flatMap(({ problems }) => problems)
    .filter((one) => one.mayBeFixed && !one.withheld);
  const mayAddSubnet = fixableProblems.some(
    ({ rule, setting }) =>
      rule === 'hostname-lookup' || (rule === 'master-address' && setting?.startsWith('sentinel')),
  );
  const skipsHostnameLookup =
    suggestedFixScope === 'all' &&
    mayAddSubnet &&
    fixableProblems.some(({ rule }) => rule !== 'hostname-lookup') &&
    !args.join().includes('hostname-lookup');
  const flags = `${FIX_FLAG_BY_SCOPE[suggestedFixScope]}${skipsHostnameLookup ? ' --ignore hostname-lookup' : ''}`;
  const command = `redis-topology-lab ${keptArgs.toSpliced(insertIndex, 0, flags).join(' ')}`;
  return [
    ...sentences,
    suggestedFixScope === 'safe'
      ? `To fix the files safely: ${command}`
      : `Review the fixes above, or with --diff. To fix the files: ${command}`,
  ];
}
