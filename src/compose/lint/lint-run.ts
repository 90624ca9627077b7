/** Judges all projects of a selection, and fixes their files if asked to. */

import { Cancelled, Failure, throwIfCancelled } from '../../core/model/failure';
import type { ServerToBackUp } from '../../core/model/observed/next-start';
import type { OperationContext } from '../../core/model/operation-context';
import { type Text, text } from '../../core/model/text';
import type { ProjectEngineAccess } from '../projects/write-after-backups';
import { assertPatchInputsUnchanged, writeComposePatch } from '../projects/write-patch';
import { isReadLimitFailure } from '../read/limits';
import { UnknownPathFailure } from '../read/load';
import {
  type ComposeProjectSelection,
  findComposeProjects,
  type ProjectSearchResult,
  type UnreadableProject,
} from './find-projects';
import {
  type ComposeFixVerdict,
  type LintOptions,
  type ProjectFixAttempt,
  ProjectLint,
} from './lint-project';
import {
  type LintFix,
  type LintFixScope,
  type LintProblem,
  type LintResult,
  withWithheldReasons,
} from './lint-result';

/** The outcome of a project's fix. */
export type LintFixOutcome =
  | {
      readonly kind: 'planned';
      readonly fix: LintFix;
      readonly findServersToBackUp: () => readonly ServerToBackUp[];
    }
  | {
      readonly kind: 'written';
      readonly fix: LintFix;
      readonly composeVerdict: Exclude<ComposeFixVerdict['kind'], 'rejected'>;
      /** A sentence for each backup that was made first, or that the user has done without. */
      readonly backupNotes: readonly Text[];
    }
  | { readonly kind: 'failed'; readonly fix: LintFix; readonly failure: Failure };

export interface LintedProject {
  readonly lint: ProjectLint;
  /** The result for the files as they are at the end of the run. */
  readonly result: LintResult;
  readonly fixOutcome?: LintFixOutcome | undefined;
}

export type LintRunFixScope = Exclude<LintFixScope, LintProblem>;

export interface LintRun extends Omit<ProjectSearchResult, 'projects'> {
  readonly projects: readonly LintedProject[];
  /** The gentlest scope in which a fix would change a file; set by `withSuggestedFixScope`. */
  readonly suggestedFixScope?: LintRunFixScope | undefined;
}

/** Starts no process, and writes nothing. @throws Failure */
export function lintProjects(selection: ComposeProjectSelection, options: LintOptions): LintRun {
  const searchResult = findComposeProjects(selection, options.log);
  const unreadable: UnreadableProject[] = [...searchResult.unreadableProjects];
  const otherProjects = searchResult.projects.map(({ projectChoice: choice }) => choice);
  const projects = searchResult.projects.flatMap(({ projectChoice: choice, isRelevant }): LintedProject[] => {
    try {
      const lint = new ProjectLint(choice, { ...options, otherProjects });
      return [{ lint, result: lint.result }];
    } catch (failure) {
      if (!(failure instanceof Failure)) throw failure;
      unreadable.push({
        file: choice.files.at(-1) ?? choice.folder,
        failure,
        isRelevant: isRelevant && !(failure instanceof UnknownPathFailure),
      });
      return [];
    }
  });
  return {
    ...searchResult,
    projects,
    // A file that exceeds a limit may define a topology, however the file was found.
    unreadableProjects: unreadable.map((one) =>
      isReadLimitFailure(one.failure) ? { ...one, isRelevant: true } : one,
    ),
  };
}

const hasFix = ({ result }: LintedProject, scope: LintRunFixScope): boolean =>
  result.problems.some(({ mayBeFixed, fixIsSafe }) => (scope === 'safe' ? fixIsSafe : mayBeFixed));

/** Tries fixes until one edit succeeds, so that no command is suggested in vain. */
export function withSuggestedFixScope(run: LintRun): LintRun {
  const projects = [...run.projects];
  for (const scope of ['safe', 'all'] as const)
    for (const [index, project] of run.projects.entries()) {
      if (!hasFix(project, scope)) continue;
      const { fix, withheldReasons } = project.lint.planFix(scope, { stopsAtFirst: true });
      if (fix) return { ...run, projects, suggestedFixScope: scope };
      if (scope === 'all')
        projects[index] = { ...project, result: withWithheldReasons(project.lint.result, withheldReasons) };
    }
  return { ...run, projects };
}

function refusalOutcome(
  { fixHarmingOtherProject: refused }: ProjectFixAttempt,
  scope: LintRunFixScope,
): LintFixOutcome | undefined {
  if (!refused || scope === 'safe') return undefined;
  const failure = new Failure(
    text('The patch would break the project of {0}, which shares its files', refused.file),
  );
  return { kind: 'failed', fix: refused.fix, failure };
}

/** Like {@link lintProjects}, with the fixes. Projects may share files, so each fix builds on those before it. */
export function planLintFixes(
  selection: ComposeProjectSelection,
  options: LintOptions,
  scope: LintRunFixScope = 'all',
): LintRun {
  const run = lintProjects(selection, options);
  const patchedFiles = new Map<string, string>();
  const otherProjects = run.projects.map(({ lint }) => lint.choice);
  const patchedOptions: LintOptions = {
    ...options,
    otherProjects,
    readUnsavedFile: (file) => patchedFiles.get(file),
  };
  const projects = run.projects.map((project): LintedProject => {
    if (!hasFix(project, scope)) return project;
    const lint = new ProjectLint(project.lint.choice, patchedOptions);
    const attempt = lint.planFix(scope);
    const { fix, withheldReasons } = attempt;
    for (const { path, after } of fix?.patchedFiles ?? []) patchedFiles.set(path, after);
    return {
      ...project,
      result: withWithheldReasons(project.result, withheldReasons),
      fixOutcome: fix
        ? { kind: 'planned', fix, findServersToBackUp: () => lint.serversToBackUpFor(fix) }
        : refusalOutcome(attempt, scope),
    };
  });
  return { ...run, projects };
}

/**
 * Plans each fix on the files that the fixes before it have written, and first backs up the data that it could cost.
 * @param operation its signal keeps further fixes from being written
 * @param stopsServers whether running servers may be stopped with their backups
 * @throws Failure
 */
export async function writeLintFixes(
  selection: ComposeProjectSelection,
  options: LintOptions,
  engine: ProjectEngineAccess,
  operation: OperationContext,
  scope: LintRunFixScope = 'all',
  stopsServers = false,
): Promise<LintRun> {
  const run = lintProjects(selection, options);
  const otherProjects = run.projects.map(({ lint }) => lint.choice);
  const writtenFiles: string[] = [];
  const currentLintOf = ({ lint }: LintedProject): ProjectLint =>
    writtenFiles.some((path) => lint.inputFiles.includes(path))
      ? new ProjectLint(lint.choice, { ...options, otherProjects })
      : lint;
  const attempts = new Map<
    LintedProject,
    Pick<ProjectFixAttempt, 'withheldReasons'> & Pick<LintedProject, 'fixOutcome'>
  >();
  for (const project of run.projects.filter((one) => hasFix(one, scope))) {
    if (operation.signal.aborted) break;
    const lint = currentLintOf(project);
    const attempt = lint.planFix(scope);
    const outcome = attempt.fix
      ? await writeFix(attempt.fix, lint, engine, operation, stopsServers)
      : refusalOutcome(attempt, scope);
    if (outcome?.kind === 'written') writtenFiles.push(...outcome.fix.patchedFiles.map(({ path }) => path));
    attempts.set(project, { fixOutcome: outcome, withheldReasons: attempt.withheldReasons });
  }
  const projects = run.projects.map((project): LintedProject => {
    const { fixOutcome: outcome, withheldReasons = new Map() } = attempts.get(project) ?? {};
    const lint = currentLintOf(project);
    return { lint, fixOutcome: outcome, result: withWithheldReasons(lint.result, withheldReasons) };
  });
  return { ...run, projects };
}

async function writeFix(
  fix: LintFix,
  lint: ProjectLint,
  engine: ProjectEngineAccess,
  operation: OperationContext,
  stopsServers: boolean,
): Promise<LintFixOutcome> {
  try {
    const confirmation = await lint.confirmWithCompose(fix);
    throwIfCancelled(operation.signal);
    if (confirmation.kind === 'rejected') throw new Failure(confirmation.objection);
    const { writeAfterBackups } = await import('../projects/write-after-backups');
    const backups = await writeAfterBackups(
      engine,
      lint.serversToBackUpFor(fix),
      operation,
      () => writeComposePatch(fix),
      {
        stopsServers,
        checkBeforeStopping: () => assertPatchInputsUnchanged(fix),
      },
    );
    return { kind: 'written', fix, composeVerdict: confirmation.kind, backupNotes: backups };
  } catch (error) {
    const failure = error instanceof Cancelled ? new Failure(text('No file was changed.')) : error;
    if (!(failure instanceof Failure)) throw failure;
    return { kind: 'failed', fix, failure };
  }
}
