/** A run of the linter as JSON, for the command line and for assistants. */

import { isAbsolute, relative, sep } from 'node:path';
import { Failure, failureSentence } from '../../core/model/failure';
import { render, type Text, type Translate } from '../../core/model/text';
import { distinctBy } from '../../core/model/util/collections';
import type { Place } from '../../core/startup/traced';
import { UnreadableFile } from '../read/limits';
import { costsOf, losesKeys } from './cautions';
import type { Unreadable } from './find-projects';
import { isPartial, type LintFix, type LintProblem } from './lint-result';
import type { FixOutcome, LintRun } from './lint-run';

export interface PlainProblem
  extends Place,
    Pick<LintProblem, 'rule' | 'severity' | 'services' | 'mayBeFixed' | 'fixIsSafe'> {
  readonly setting?: string | undefined;
  readonly message: string;
  readonly cure: readonly string[];
  /** Why its fix was tried, but not made. */
  readonly withheld?: string | undefined;
}

export interface PlainFix {
  readonly written: boolean;
  /** Whether Compose has checked what was written. */
  readonly confirmed: boolean;
  /** Why it has not. */
  readonly unconfirmed?: string | undefined;
  /** Why it was not written, or must not be. */
  readonly failure?: string | undefined;
  readonly files: readonly string[];
  /** With masked passwords. */
  readonly diff: string;
  /** With their places before the fix. */
  readonly fixed: readonly PlainProblem[];
  readonly cautions: readonly string[];
  /** If it was written: a sentence for each backup that was made first, or that the user has done without. */
  readonly backups?: readonly string[] | undefined;
}

export interface PlainProject {
  readonly folder: string;
  readonly files: readonly string[];
  readonly services: readonly string[];
  readonly problems: readonly PlainProblem[];
  readonly notChecked: readonly string[];
  /** If something was not checked: the commands that start the project, and examine its servers. */
  readonly checkCommands?: readonly string[] | undefined;
  readonly ignored: number;
  readonly fix?: PlainFix | undefined;
}

export interface PlainUnreadable {
  readonly file: string;
  readonly line?: number;
  readonly column?: number;
  readonly message: string;
}

export interface PlainLint {
  readonly projects: readonly PlainProject[];
  readonly unreadable: readonly PlainUnreadable[];
  /** What belongs to no project. */
  readonly notChecked: readonly string[];
  /** A problem in a file that several projects share counts once. */
  readonly errors: number;
  readonly warnings: number;
}

const UNCONFIRMED = {
  confirmed: undefined,
  noCompose: 'Compose is not installed, so it has not checked the changes.',
  incomplete:
    'Compose has not checked the changes, because it cannot read the project here even without them. “docker compose config” says why.',
} as const;

export const problemKey = ({ file, line, column, rule, services, setting }: PlainProblem): string =>
  [file, line, column, rule, services, setting].join('\n');

/** @param base the folder from which paths start; undefined for absolute ones */
export function plainLint(run: LintRun, base: string | undefined, translate?: Translate): PlainLint {
  const pathOf = (path: string): string =>
    base === undefined ? path : relative(base, path).split(sep).join('/') || '.';
  const say = (what: Text): string => render(what, translate);
  const sentence = ({ what, why, next }: Pick<Failure, 'what' | 'why' | 'next'>): string => {
    const args = what.args.map((arg) => (typeof arg === 'string' && isAbsolute(arg) ? pathOf(arg) : arg));
    return failureSentence(new Failure({ ...what, args }, { why, next }), translate);
  };
  const problemOf = ({ place, ...problem }: LintProblem): PlainProblem => ({
    rule: problem.rule,
    setting: problem.setting,
    severity: problem.severity,
    message: say(problem.what),
    ...place,
    file: pathOf(place.file),
    services: problem.services,
    cure: problem.cure.map(say),
    mayBeFixed: problem.mayBeFixed,
    fixIsSafe: problem.fixIsSafe,
    withheld: problem.withheld && say(problem.withheld),
  });
  const backupsOf = (outcome: FixOutcome): readonly Text[] =>
    outcome.kind === 'written' ? outcome.backups : [];
  const fixOf = (outcome: FixOutcome): PlainFix => ({
    written: outcome.kind === 'written',
    confirmed: outcome.kind === 'written' && outcome.confirmation === 'confirmed',
    unconfirmed: outcome.kind === 'written' ? UNCONFIRMED[outcome.confirmation] : undefined,
    failure: outcome.kind === 'failed' ? sentence(outcome.failure) : undefined,
    files: outcome.fix.files.map(({ path }) => pathOf(path)),
    diff: base === undefined ? outcome.fix.diff : diffFrom(outcome.fix, pathOf),
    fixed: outcome.fix.fixed.map(problemOf),
    cautions: costsOf(outcome.fix)
      .filter((one) => backupsOf(outcome).length === 0 || !losesKeys(one))
      .map(say),
    backups: backupsOf(outcome).length > 0 ? backupsOf(outcome).map(say) : undefined,
  });
  const unreadableOf = ({ file, failure }: Unreadable): PlainUnreadable => {
    if (!(failure instanceof UnreadableFile)) return { file: pathOf(file), message: sentence(failure) };
    const message = sentence({ ...failure, why: failure.why?.replace(/^line \d+, column \d+(: )?/, '') });
    const { line, column } = failure.place;
    return { file: pathOf(failure.place.file), line, column, message };
  };
  const projects = run.projects.map(({ lint, result, outcome }) => ({
    folder: pathOf(lint.choice.folder),
    files: lint.choice.files.map(pathOf),
    services: result.services,
    problems: result.problems.map(problemOf),
    notChecked: result.notChecked.map(say),
    checkCommands: isPartial(result)
      ? [lint.upCommand(base ?? lint.choice.folder), 'redis-topology-lab status']
      : undefined,
    ignored: result.ignored,
    fix: outcome && fixOf(outcome),
  }));
  const unreadable = run.unreadable.filter(({ matters }) => matters).map(unreadableOf);
  const skipped = run.unreadable.filter(({ matters }) => !matters);
  const count = (wanted: PlainProblem['severity']): number =>
    new Set(
      projects.flatMap(({ problems }) => problems.filter((one) => one.severity === wanted).map(problemKey)),
    ).size;
  return {
    projects,
    // If two projects use the same broken base.yml, both fail with the same error, which is listed once.
    unreadable: distinctBy(unreadable, (one) => JSON.stringify(one)),
    notChecked: [
      ...run.fragments.map(
        (file) =>
          `${pathOf(file)}, which is no project by itself; name it together with the files that it adds to`,
      ),
      ...skipped.map(
        (one) => `${pathOf(one.file)}, which cannot be read as a project (${unreadableOf(one).message})`,
      ),
      ...(run.unusual.length > 0
        ? [
            `${run.unusual.map(pathOf).join(', ')}, because only the usual names of Compose files are searched for; name them to check them`,
          ]
        : []),
      ...run.empty.map((file) => `${pathOf(file)}, which defines no services`),
      ...run.cut.map((folder) => `the rest of ${pathOf(folder)}, which has too many files to search`),
    ],
    errors: count('error'),
    warnings: count('warning'),
  };
}

/** The names in a fix's own diff start at the project's folder, which differs from project to project. */
function diffFrom({ diff, files }: LintFix, pathOf: (path: string) => string): string {
  return diff.replace(/^--- a\/(.+)\n\+\+\+ b\/\1$/gm, (header, name: string) => {
    const file = files.find((one) => one.name === name);
    return file ? `--- a/${pathOf(file.path)}\n+++ b/${pathOf(file.path)}` : header;
  });
}
