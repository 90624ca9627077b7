/** Judges all projects of a selection, and fixes their files if asked to. */
import type { LintFix, LintResult } from '../../domain/compose/lint/lint-result';
import { UnknownPath } from '../../domain/compose/read/load';
import { Failure } from '../../domain/failure';
import { text } from '../../domain/text';
import { ProjectFiles } from '../compose/project-files';
import { writePatch } from '../compose/write-patch';
import {
  type Found,
  type FoundProject,
  findProjects,
  type Selection,
  type Unreadable,
} from './find-projects';
import { type Confirmation, type LintOptions, ProjectLint } from './lint-project';
import { defaultProject, type ProjectChoice } from './project-choice';
import { readable } from './project-of-file';

/** What has become of a project's fix. */
export type FixOutcome =
  | { readonly kind: 'planned'; readonly fix: LintFix }
  | {
      readonly kind: 'written';
      readonly fix: LintFix;
      readonly confirmation: Exclude<Confirmation['kind'], 'rejected'>;
    }
  | { readonly kind: 'failed'; readonly fix: LintFix; readonly failure: Failure };

export interface JudgedProject extends FoundProject {
  /** Of the files as they are at the end of the run. */
  readonly result: LintResult;
  readonly lint: ProjectLint;
  /** The files that it depends on. */
  readonly inputs: readonly string[];
  readonly outcome?: FixOutcome | undefined;
}

export interface LintRun extends Omit<Found, 'projects'> {
  readonly projects: readonly JudgedProject[];
}

/** Starts no process, and writes nothing. @throws Failure */
export function lintProjects(selection: Selection, options: LintOptions): LintRun {
  const found = findProjects(selection, options.log);
  const unreadable: Unreadable[] = [...found.unreadable];
  const projects = found.projects.flatMap(({ choice, matters }): JudgedProject[] => {
    try {
      const lint = new ProjectLint(choice, options);
      return [{ choice, matters, lint, result: lint.result, inputs: lint.inputs }];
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
  return { ...found, projects, unreadable };
}

/** Like {@link lintProjects}, with the fixes. Projects may share files, so each fix builds on those before it. */
export function planFixes(selection: Selection, options: LintOptions): LintRun {
  const run = lintProjects(selection, options);
  const patched = new Map<string, string>();
  const onPatched: LintOptions = { ...options, unsaved: (file) => patched.get(file) };
  const projects = run.projects.map((project): JudgedProject => {
    const fix = hasProblems(project) ? new ProjectLint(project.choice, onPatched).fix() : undefined;
    if (!fix) return project;
    const failure = harmOf(fix, project.choice, run, onPatched);
    if (failure) return { ...project, outcome: { kind: 'failed', fix, failure } };
    for (const { path, after } of fix.files) patched.set(path, after);
    return { ...project, outcome: { kind: 'planned', fix } };
  });
  return { ...run, projects };
}

/**
 * Plans each fix on what those before it have written.
 * @param signal keeps further fixes from being written
 * @throws Failure
 */
export async function fixProjects(
  selection: Selection,
  options: LintOptions,
  signal: AbortSignal,
): Promise<LintRun> {
  const run = lintProjects(selection, options);
  const outcomes = new Map<ProjectChoice, FixOutcome>();
  for (const { choice } of run.projects.filter(hasProblems)) {
    if (signal.aborted) break;
    const lint = new ProjectLint(choice, options);
    const fix = lint.fix();
    if (!fix) continue;
    const failure = harmOf(fix, choice, run, options);
    outcomes.set(choice, failure ? { kind: 'failed', fix, failure } : await write(fix, lint, signal));
  }
  const written = [...outcomes.values()].flatMap(({ kind, fix }) => (kind === 'written' ? fix.files : []));
  const projects = run.projects.map((project) => ({
    ...project,
    ...(written.some(({ path }) => project.inputs.includes(path)) && {
      result: new ProjectLint(project.choice, options).result,
    }),
    outcome: outcomes.get(project.choice),
  }));
  return { ...run, projects };
}

const hasProblems = ({ result }: JudgedProject): boolean => result.problems.length > 0;

async function write(fix: LintFix, lint: ProjectLint, signal: AbortSignal): Promise<FixOutcome> {
  try {
    const confirmation = await lint.confirm(fix);
    if (signal.aborted) throw new Failure(text('No file was changed.'));
    if (confirmation.kind === 'rejected') throw new Failure(confirmation.objection);
    await writePatch(fix);
    return { kind: 'written', fix, confirmation: confirmation.kind };
  } catch (failure) {
    if (!(failure instanceof Failure)) throw failure;
    return { kind: 'failed', fix, failure };
  }
}

/**
 * What is right with one overlay may be wrong without it. So a fix must give no new error to the other projects of the
 * run that read its files, nor to a plain `up` in its folder.
 */
function harmOf(fix: LintFix, own: ProjectChoice, run: LintRun, options: LintOptions): Failure | undefined {
  const sharing = run.projects
    .filter(({ inputs }) => fix.files.some(({ path }) => inputs.includes(path)))
    .map(({ choice }) => choice);
  const usual = readable(() => defaultProject(own.folder, new ProjectFiles([], options.log), own.envFiles));
  const others = new Map([...(usual ? [usual] : []), ...sharing].map((one) => [one.files.join(), one]));
  const unsaved = (file: string): string | undefined =>
    fix.files.find(({ path }) => path === file)?.after ?? options.unsaved?.(file);
  for (const other of others.values()) {
    const [name] = other.files.slice(-1);
    if (name === undefined || other.files.join() === own.files.join()) continue;
    const before = readable(() => new ProjectLint(other, options).result.problems);
    if (!before) continue;
    const after = readable(() => new ProjectLint(other, { ...options, unsaved }).result.problems);
    const isHarmed =
      after?.some(({ id, severity }) => severity === 'error' && !before.some((one) => one.id === id)) ?? true;
    if (isHarmed)
      return new Failure(text('The patch would break the project of {0}, which shares its files', name));
  }
  return undefined;
}
