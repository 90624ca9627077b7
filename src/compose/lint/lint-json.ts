/** A run of the linter as JSON, for the command line and for assistants. */

import { isAbsolute, relative, sep } from 'node:path';
import { Failure, formatFailure } from '../../core/model/failure';
import type { FilePosition } from '../../core/model/file-location';
import { render, type Text, type Translate } from '../../core/model/text';
import { distinctBy } from '../../core/model/util/collections';
import { UnreadableFileFailure } from '../read/limits';
import { cautionsAndRisksOfFix, isKeyLossCaution } from './cautions';
import type { UnreadableProject } from './find-projects';
import { isPartialLintResult, type LintFix, type LintProblem } from './lint-result';
import type { LintFixOutcome, LintRun } from './lint-run';

export interface LintProblemJson
  extends FilePosition,
    Pick<LintProblem, 'rule' | 'severity' | 'services' | 'mayBeFixed' | 'fixIsSafe'> {
  readonly setting?: string | undefined;
  readonly message: string;
  readonly cure: readonly string[];
  /** Why its fix was tried, but not made. */
  readonly withheld?: string | undefined;
}

export interface LintFixJson {
  readonly written: boolean;
  /** Whether Compose has checked what was written. */
  readonly confirmed: boolean;
  /** Why Compose has not checked it. */
  readonly unconfirmed?: string | undefined;
  /** Why the fix was not written, or must not be. */
  readonly failure?: string | undefined;
  readonly files: readonly string[];
  /** The unified diff, with masked passwords. */
  readonly diff: string;
  /** The fixed problems, with their positions before the fix. */
  readonly fixed: readonly LintProblemJson[];
  readonly cautions: readonly string[];
  /** If it was written: a sentence for each backup that was made first, or that the user has done without. */
  readonly backups?: readonly string[] | undefined;
}

export interface LintProjectJson {
  readonly folder: string;
  readonly files: readonly string[];
  readonly services: readonly string[];
  readonly problems: readonly LintProblemJson[];
  readonly notChecked: readonly string[];
  /** If something was not checked: the commands that start the project, and examine its servers. */
  readonly checkCommands?: readonly string[] | undefined;
  readonly ignored: number;
  readonly fix?: LintFixJson | undefined;
}

export interface UnreadableFileJson {
  readonly file: string;
  readonly line?: number;
  readonly column?: number;
  readonly message: string;
}

export interface LintJson {
  readonly projects: readonly LintProjectJson[];
  readonly unreadable: readonly UnreadableFileJson[];
  /** The unchecked files that belong to no project. */
  readonly notChecked: readonly string[];
  /** A problem in a file that several projects share counts once. */
  readonly errors: number;
  readonly warnings: number;
}

const UNCONFIRMED_REASONS = {
  confirmed: undefined,
  noCompose: 'Compose is not installed, so it has not checked the changes.',
  incomplete:
    'Compose has not checked the changes, because it cannot read the project here even without them. “docker compose config” says why.',
} as const;

export const problemJsonKey = ({ file, line, column, rule, services, setting }: LintProblemJson): string =>
  [file, line, column, rule, services, setting].join('\n');

/** @param base the folder from which paths start; undefined for absolute ones */
export function lintToJson(run: LintRun, base: string | undefined, translate?: Translate): LintJson {
  const displayPath = (path: string): string =>
    base === undefined ? path : relative(base, path).split(sep).join('/') || '.';
  const renderText = (what: Text): string => render(what, translate);
  const describeFailure = ({ what, why, next }: Pick<Failure, 'what' | 'why' | 'next'>): string => {
    const args = what.args.map((arg) =>
      typeof arg === 'string' && isAbsolute(arg) ? displayPath(arg) : arg,
    );
    return formatFailure(new Failure({ ...what, args }, { why, next }), translate);
  };
  const problemToJson = ({ position: place, ...problem }: LintProblem): LintProblemJson => ({
    rule: problem.rule,
    setting: problem.setting,
    severity: problem.severity,
    message: renderText(problem.message),
    ...place,
    file: displayPath(place.file),
    services: problem.services,
    cure: problem.fixInstructions.map(renderText),
    mayBeFixed: problem.mayBeFixed,
    fixIsSafe: problem.fixIsSafe,
    withheld: problem.fixWithheldReason && renderText(problem.fixWithheldReason),
  });
  const backupsOf = (outcome: LintFixOutcome): readonly Text[] =>
    outcome.kind === 'written' ? outcome.backupNotes : [];
  const fixToJson = (outcome: LintFixOutcome): LintFixJson => ({
    written: outcome.kind === 'written',
    confirmed: outcome.kind === 'written' && outcome.composeVerdict === 'confirmed',
    unconfirmed: outcome.kind === 'written' ? UNCONFIRMED_REASONS[outcome.composeVerdict] : undefined,
    failure: outcome.kind === 'failed' ? describeFailure(outcome.failure) : undefined,
    files: outcome.fix.patchedFiles.map(({ path }) => displayPath(path)),
    diff: base === undefined ? outcome.fix.diff : diffWithDisplayPaths(outcome.fix, displayPath),
    fixed: outcome.fix.fixedProblems.map(problemToJson),
    cautions: cautionsAndRisksOfFix(outcome.fix)
      .filter((one) => backupsOf(outcome).length === 0 || !isKeyLossCaution(one))
      .map(renderText),
    backups: backupsOf(outcome).length > 0 ? backupsOf(outcome).map(renderText) : undefined,
  });
  const unreadableToJson = ({ file, failure }: UnreadableProject): UnreadableFileJson => {
    if (!(failure instanceof UnreadableFileFailure))
      return { file: displayPath(file), message: describeFailure(failure) };
    const message = describeFailure({
      ...failure,
      why: failure.why?.replace(/^line \d+, column \d+(: )?/, ''),
    });
    const { line, column } = failure.position;
    return { file: displayPath(failure.position.file), line, column, message };
  };
  const projects = run.projects.map(({ lint, result, fixOutcome: outcome }) => ({
    folder: displayPath(lint.choice.folder),
    files: lint.choice.files.map(displayPath),
    services: result.redisServiceNames,
    problems: result.problems.map(problemToJson),
    notChecked: result.notChecked.map(renderText),
    checkCommands: isPartialLintResult(result)
      ? [lint.upCommand(base ?? lint.choice.folder), 'redis-topology-lab status']
      : undefined,
    ignored: result.ignoredCount,
    fix: outcome && fixToJson(outcome),
  }));
  const unreadable = run.unreadableProjects.filter(({ isRelevant }) => isRelevant).map(unreadableToJson);
  const skippedProjects = run.unreadableProjects.filter(({ isRelevant }) => !isRelevant);
  const countProblems = (severity: LintProblemJson['severity']): number =>
    new Set(
      projects.flatMap(({ problems }) =>
        problems.filter((one) => one.severity === severity).map(problemJsonKey),
      ),
    ).size;
  return {
    projects,
    // If two projects use the same broken base.yml, both fail with the same error, which is listed once.
    unreadable: distinctBy(unreadable, (one) => JSON.stringify(one)),
    notChecked: [
      ...run.fragmentFiles.map(
        (file) =>
          `${displayPath(file)}, which is no project by itself; name it together with the files that it adds to`,
      ),
      ...skippedProjects.map(
        (one) =>
          `${displayPath(one.file)}, which cannot be read as a project (${unreadableToJson(one).message})`,
      ),
      ...(run.unusuallyNamedFiles.length > 0
        ? [
            `${run.unusuallyNamedFiles.map(displayPath).join(', ')}, because only the usual names of Compose files are searched for; name them to check them`,
          ]
        : []),
      ...run.emptyFiles.map((file) => `${displayPath(file)}, which defines no services`),
      ...run.truncatedFolders.map(
        (folder) => `the rest of ${displayPath(folder)}, which has too many files to search`,
      ),
    ],
    errors: countProblems('error'),
    warnings: countProblems('warning'),
  };
}

/** The names in a fix's own diff start at the project's folder, which differs from project to project. */
function diffWithDisplayPaths(
  { diff, patchedFiles: files }: LintFix,
  displayPath: (path: string) => string,
): string {
  return diff.replace(/^--- a\/(.+)\n\+\+\+ b\/\1$/gm, (header, name: string) => {
    const file = files.find((one) => one.name === name);
    return file ? `--- a/${displayPath(file.path)}\n+++ b/${displayPath(file.path)}` : header;
  });
}
