/** Judges all projects of a selection, and fixes their files if asked to. */

import { Cancelled, Failure, throwIfCancelled } from '../../core/model/failure';
import type { ServerAtStake } from '../../core/model/observed/next-start';
import type { OperationContext } from '../../core/model/operation-context';
import { type Text, text } from '../../core/model/text';
import type { ProjectEngine } from '../projects/keep-data';
import { assertUnchanged, writePatch } from '../projects/write-patch';
import { isBeyondLimit } from '../read/limits';
import { UnknownPath } from '../read/load';
import { type Found, findProjects, type Selection, type Unreadable } from './find-projects';
import { type Confirmation, type LintOptions, type ProjectAttempt, ProjectLint } from './lint-project';
import { type FixScope, type LintFix, type LintProblem, type LintResult, withReasons } from './lint-result';

/** What has become of a project's fix. */
export type FixOutcome =
  | { readonly kind: 'planned'; readonly fix: LintFix; readonly atStake: () => readonly ServerAtStake[] }
  | {
      readonly kind: 'written';
      readonly fix: LintFix;
      readonly confirmation: Exclude<Confirmation['kind'], 'rejected'>;
      /** A sentence for each backup that was made first, or that the user has done without. */
      readonly backups: readonly Text[];
    }
  | { readonly kind: 'failed'; readonly fix: LintFix; readonly failure: Failure };

export interface JudgedProject {
  readonly lint: ProjectLint;
  /** Of the files as they are at the end of the run. */
  readonly result: LintResult;
  readonly outcome?: FixOutcome | undefined;
}

export type RunScope = Exclude<FixScope, LintProblem>;

export interface LintRun extends Omit<Found, 'projects'> {
  readonly projects: readonly JudgedProject[];
  /** The gentlest fix that would change a file, where that was asked. */
  readonly nextFix?: RunScope | undefined;
}

/** Starts no process, and writes nothing. @throws Failure */
export function lintProjects(selection: Selection, options: LintOptions): LintRun {
  const found = findProjects(selection, options.log);
  const unreadable: Unreadable[] = [...found.unreadable];
  const others = found.projects.map(({ choice }) => choice);
  const projects = found.projects.flatMap(({ choice, matters }): JudgedProject[] => {
    try {
      const lint = new ProjectLint(choice, { ...options, others });
      return [{ lint, result: lint.result }];
    } catch (failure) {
      if (!(failure instanceof Failure)) throw failure;
      unreadable.push({
        file: choice.files.at(-1) ?? choice.folder,
        failure,
        matters: matters && !(failure instanceof UnknownPath),
      });
      return [];
    }
  });
  return {
    ...found,
    projects,
    // What lies beyond a limit may be a topology, however the file was found.
    unreadable: unreadable.map((one) => (isBeyondLimit(one.failure) ? { ...one, matters: true } : one)),
  };
}

const hasFix = ({ result }: JudgedProject, scope: RunScope): boolean =>
  result.problems.some(({ mayBeFixed, fixIsSafe }) => (scope === 'safe' ? fixIsSafe : mayBeFixed));

/** Tries fixes until one edit succeeds, so that no command is suggested in vain. */
export function withNextFix(run: LintRun): LintRun {
  const projects = [...run.projects];
  for (const scope of ['safe', 'all'] as const)
    for (const [i, project] of run.projects.entries()) {
      if (!hasFix(project, scope)) continue;
      const { fix, withheld } = project.lint.attempt(scope, { stopsAtFirst: true });
      if (fix) return { ...run, projects, nextFix: scope };
      if (scope === 'all') projects[i] = { ...project, result: withReasons(project.lint.result, withheld) };
    }
  return { ...run, projects };
}

function refusalIn({ refused }: ProjectAttempt, scope: RunScope): FixOutcome | undefined {
  if (!refused || scope === 'safe') return undefined;
  const failure = new Failure(
    text('The patch would break the project of {0}, which shares its files', refused.file),
  );
  return { kind: 'failed', fix: refused.fix, failure };
}

/** Like {@link lintProjects}, with the fixes. Projects may share files, so each fix builds on those before it. */
export function planFixes(selection: Selection, options: LintOptions, scope: RunScope = 'all'): LintRun {
  const run = lintProjects(selection, options);
  const patched = new Map<string, string>();
  const others = run.projects.map(({ lint }) => lint.choice);
  const onPatched: LintOptions = { ...options, others, unsaved: (file) => patched.get(file) };
  const projects = run.projects.map((project): JudgedProject => {
    if (!hasFix(project, scope)) return project;
    const lint = new ProjectLint(project.lint.choice, onPatched);
    const attempt = lint.attempt(scope);
    const { fix, withheld } = attempt;
    for (const { path, after } of fix?.files ?? []) patched.set(path, after);
    return {
      ...project,
      result: withReasons(project.result, withheld),
      outcome: fix ? { kind: 'planned', fix, atStake: () => lint.atStakeIn(fix) } : refusalIn(attempt, scope),
    };
  });
  return { ...run, projects };
}

/**
 * Plans each fix on what those before it have written, and first backs up the data that it could cost.
 * @param operation its signal keeps further fixes from being written
 * @param stopsServers whether running servers may be stopped with their backups
 * @throws Failure
 */
export async function fixProjects(
  selection: Selection,
  options: LintOptions,
  engine: ProjectEngine,
  operation: OperationContext,
  scope: RunScope = 'all',
  stopsServers = false,
): Promise<LintRun> {
  const run = lintProjects(selection, options);
  const others = run.projects.map(({ lint }) => lint.choice);
  const written: string[] = [];
  const current = ({ lint }: JudgedProject): ProjectLint =>
    written.some((path) => lint.inputs.includes(path))
      ? new ProjectLint(lint.choice, { ...options, others })
      : lint;
  const done = new Map<JudgedProject, Pick<ProjectAttempt, 'withheld'> & Pick<JudgedProject, 'outcome'>>();
  for (const project of run.projects.filter((one) => hasFix(one, scope))) {
    if (operation.signal.aborted) break;
    const lint = current(project);
    const attempt = lint.attempt(scope);
    const outcome = attempt.fix
      ? await write(attempt.fix, lint, engine, operation, stopsServers)
      : refusalIn(attempt, scope);
    if (outcome?.kind === 'written') written.push(...outcome.fix.files.map(({ path }) => path));
    done.set(project, { outcome, withheld: attempt.withheld });
  }
  const projects = run.projects.map((project): JudgedProject => {
    const { outcome, withheld = new Map() } = done.get(project) ?? {};
    const lint = current(project);
    return { lint, outcome, result: withReasons(lint.result, withheld) };
  });
  return { ...run, projects };
}

async function write(
  fix: LintFix,
  lint: ProjectLint,
  engine: ProjectEngine,
  operation: OperationContext,
  stopsServers: boolean,
): Promise<FixOutcome> {
  try {
    const confirmation = await lint.confirm(fix);
    throwIfCancelled(operation.signal);
    if (confirmation.kind === 'rejected') throw new Failure(confirmation.objection);
    const { writeAfterBackups } = await import('../projects/keep-data');
    const backups = await writeAfterBackups(engine, lint.atStakeIn(fix), operation, () => writePatch(fix), {
      stopsServers,
      check: () => assertUnchanged(fix),
    });
    return { kind: 'written', fix, confirmation: confirmation.kind, backups };
  } catch (error) {
    const failure = error instanceof Cancelled ? new Failure(text('No file was changed.')) : error;
    if (!(failure instanceof Failure)) throw failure;
    return { kind: 'failed', fix, failure };
  }
}
