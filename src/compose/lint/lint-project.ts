/** Judges a Compose project by its files. It needs no engine, and runs none of the project's code. */

import { basename, dirname, join } from 'node:path';
import type { Log } from '../../core/model/log';
import type { PatchedFile, ServerToBackUp } from '../../core/model/observed/next-start';
import { type Text, text } from '../../core/model/text';
import { firstOfEach } from '../../core/model/util/collections';
import type { PatchDraft } from '../edit/apply-changes';
import { changedMembers } from '../edit/edit-effects';
import { withIgnoreComments } from '../ignored';
import { seemsToRunRedis } from '../is-redis';
import type { ProjectCommand } from '../next-step';
import { createPasswordMask } from '../passwords';
import { findComposeObjection } from '../projects/check-patch';
import { formatProjectCommand } from '../projects/compose-command';
import { ComposeCli, ComposeRejection, explicitProfilesOf } from '../projects/compose-config';
import { listFilesBelow } from '../projects/files-below';
import { localInterfaces } from '../projects/host-interfaces';
import { ProjectFiles } from '../projects/project-files';
import { mayMount } from '../read/container-files';
import { tryRead } from '../read/limits';
import type { ComposeProject, ProjectLabels } from '../read/model';
import { readProject } from '../read/project';
import type { LintRule } from '../rules';
import { findServersAtStake } from '../servers-at-stake';
import { type ComposeMember, serviceNameOf } from '../setup';
import type { FixAttempt, FixScope, LintFix, LintProblem, LintResult } from './lint-result';
import { Linter } from './linter';
import { defaultProject, type ProjectChoice, projectLabelsOf } from './project-choice';
import { isComposeFileName, projectOfFile } from './project-of-file';

export interface LintOptions {
  readonly ignore?: readonly LintRule[];
  /** The text of a file that an editor has open. */
  readonly readUnsaved?: (file: string) => string | undefined;
  /** Other projects that a fix must not harm, besides those near its folder. */
  readonly otherProjects?: readonly ProjectChoice[];
  readonly log: Log;
}

/** Compose's verdict on a fix. */
export type ComposeConfirmation =
  /** `incomplete`: Compose cannot read the project even without the fix, as when a variable or an env file is missing. */
  | { readonly kind: 'confirmed' | 'noCompose' | 'incomplete' }
  | { readonly kind: 'rejected'; readonly objection: Text };

export interface ProjectFixAttempt extends FixAttempt {
  /** Set if the only fix would harm another project, with that project's file. */
  readonly refused?: { readonly fix: LintFix; readonly file: string } | undefined;
}

const contentsOf = ({ files }: Pick<LintFix, 'files'>): Map<string, string> =>
  new Map(files.map(({ path, after }) => [path, after]));

export class ProjectLint {
  readonly result: LintResult;
  readonly #machine: ProjectFiles;
  readonly #linter: Linter;
  readonly #labels: ProjectLabels;
  #neighbors: readonly ProjectLint[] | undefined;

  /**
   * Starts no process.
   * @throws Failure if a file cannot be read; UnreadableFile if that is due to a position in the file
   */
  constructor(
    readonly choice: ProjectChoice,
    private readonly options: LintOptions,
  ) {
    const { ignore = [], readUnsaved, log } = options;
    this.#machine = new ProjectFiles([{ folder: choice.folder }], log, readUnsaved);
    this.#labels = projectLabelsOf(choice, this.#machine);
    this.#linter = new Linter(this.#labels, this.#machine, { ignore, hostInterfaces: localInterfaces() });
    this.result = this.#linter.result;
  }

  /** The command that starts what was not checked, for a shell in some folder. */
  upCommand(shellFolder: string): string {
    const project = { ...this.#linter.project, shellFolder };
    const up: ProjectCommand = { program: 'compose', args: ['up', '-d'] };
    return formatProjectCommand(up, ['docker', 'compose'], project, this.#machine);
  }

  /** The files that the result depends on, also those that do not exist. */
  get inputFiles(): readonly string[] {
    return this.#machine.requestedFiles;
  }

  /** Works out the edits. Starts no process, and writes nothing. */
  planFix(scope: FixScope, { stopsAtFirst = false } = {}): ProjectFixAttempt {
    const firstAttempt = this.#linter.planFix(scope, { stopsAtFirstFix: stopsAtFirst });
    const { fix } = firstAttempt;
    const harmedFile = fix && this.#findHarmedProject(contentsOf(fix), scope);
    if (!fix || !harmedFile) return firstAttempt;
    // Asking the other projects after each edit is slow, so that is done only once one of them has objected.
    const findObjection = ({ files }: PatchDraft): Text | undefined => {
      const harmedProjectFile = this.#findHarmedProject(files, scope);
      return harmedProjectFile === undefined
        ? undefined
        : text(
            'the project of {0} shares the file, and may not work with the edit',
            this.#machine.displayNameOf(harmedProjectFile),
          );
    };
    const carefulAttempt = this.#linter.planFix(scope, { findObjection, stopsAtFirstFix: stopsAtFirst });
    return carefulAttempt.fix ? carefulAttempt : { ...carefulAttempt, refused: { fix, file: harmedFile } };
  }

  /**
   * The files with the comments that ignore a problem; undefined if the comments would not have that effect. Writes
   * nothing.
   * @throws Failure
   */
  filesIgnoring({ id, rule, services }: LintProblem): PatchedFile[] | undefined {
    const files = withIgnoreComments(this.#linter.setup, rule, services);
    if (!files.every(({ path }) => this.#machine.mayWrite(path))) return undefined;
    const { problems } = this.#withEditedFiles(contentsOf({ files })).result;
    return problems.some((one) => one.id === id) ? undefined : files;
  }

  /** The servers whose data a fix may cost, also those of other projects that read its files. */
  serversAtStakeIn(fix: LintFix): ServerToBackUp[] {
    const editedFiles = contentsOf(fix);
    const otherProjectsServers = (this.#neighbors ?? [])
      .filter(({ inputFiles }) => fix.files.some(({ path }) => inputFiles.includes(path)))
      .flatMap((neighbor) => {
        const after = tryRead(() => neighbor.#withEditedFiles(editedFiles)) ?? neighbor;
        return findServersAtStake(neighbor.#linter.setup, after.#linter.setup);
      });
    return [...findServersAtStake(this.#linter.setup, this.#linter.setupAfter(fix)), ...otherProjectsServers];
  }

  /** The last file of the first other project that some edited files would harm. */
  #findHarmedProject(editedFiles: ReadonlyMap<string, string>, scope: FixScope): string | undefined {
    const { options } = this;
    this.#neighbors ??= projectsNear(
      this.choice,
      options.otherProjects ?? [],
      new ProjectFiles([], options.log, options.readUnsaved),
    ).flatMap((choice) => tryRead(() => new ProjectLint(choice, options)) ?? []);
    const files = [...editedFiles.keys()];
    const edit = { files, ownFiles: this.#linter.project.composeFiles, mustBeSafe: scope === 'safe' };
    const harmedNeighbor = this.#neighbors.find((neighbor) => {
      const isRead = files.some((file) => neighbor.inputFiles.includes(file));
      const after = isRead ? tryRead(() => neighbor.#withEditedFiles(editedFiles)) : neighbor;
      return !after || isHarmed(neighbor.#linter, after.#linter, edit);
    });
    return harmedNeighbor?.choice.files.at(-1);
  }

  /** This project with some edited files. @throws Failure */
  #withEditedFiles(editedFiles: ReadonlyMap<string, string>): ProjectLint {
    const unsaved = (file: string): string | undefined =>
      editedFiles.get(file) ?? this.options.readUnsaved?.(file);
    return new ProjectLint(this.choice, { ...this.options, readUnsaved: unsaved });
  }

  /** Has Compose read the fixed files, in a copy. That starts a process, but needs no engine. @throws Failure */
  async confirmWithCompose(fix: LintFix): Promise<ComposeConfirmation> {
    const compose = new ComposeCli(createPasswordMask([this.#linter.setup, this.#linter.setupAfter(fix)]));
    const labels = { ...this.#labels, isCheckout: false };
    const read = (file: string): string | undefined => contentsOf(fix).get(file) ?? this.#machine.read(file);
    const before = tryRead(() => readProject(labels, this.#machine));
    if (!before) return { kind: 'incomplete' };
    const after = readProject(labels, { ...this.#machine, read });
    let resolved: ComposeProject | undefined;
    try {
      resolved = await compose.resolve({ ...before, profiles: explicitProfilesOf(before) }, this.#machine);
    } catch (error) {
      // What Compose rejects without the fix, such as a misspelled key or `${PASSWORD:?}`, is no fault of the fix.
      if (error instanceof ComposeRejection) return { kind: 'incomplete' };
      throw error;
    }
    if (!resolved) return { kind: 'noCompose' };
    const objection = await findComposeObjection(
      fix.files,
      { before, after },
      resolved,
      compose,
      this.#machine,
    );
    return objection ? { kind: 'rejected', objection } : { kind: 'confirmed' };
  }
}

const SEARCH_LIMITS = { depth: 4, entries: 5000 };

/** The top of the repository, if that is near. */
function repositoryRootOf(folder: string, machine: ProjectFiles): string {
  const ancestors = [folder, dirname(folder), dirname(dirname(folder)), dirname(dirname(dirname(folder)))];
  return ancestors.find((one) => (machine.kindOf(join(one, '.git')) ?? 'absent') !== 'absent') ?? folder;
}

/** The other projects in and around a project's folder, whether or not the user has asked about them. */
function projectsNear(
  project: ProjectChoice,
  knownProjects: readonly ProjectChoice[],
  machine: ProjectFiles,
): ProjectChoice[] {
  const files = [...new Set([project.folder, repositoryRootOf(project.folder, machine)])]
    .flatMap((folder) => listFilesBelow(folder, machine.log, SEARCH_LIMITS).files)
    .filter((file) => isComposeFileName(basename(file)));
  const nearbyProjects = [...new Set(files)]
    .filter((file) => !knownProjects.some((one) => one.files.includes(file)))
    .flatMap((file) => tryRead(() => projectOfFile(file, machine, project.envFiles)) ?? []);
  const folderDefault = tryRead(() => defaultProject(project.folder, machine, project.envFiles)) ?? [];
  return firstOfEach([knownProjects, folderDefault, nearbyProjects].flat(), ({ files }) =>
    files.join(),
  ).filter(({ files }) => files.length > 0 && files.join() !== project.files.join());
}

interface SharedEdit {
  readonly files: readonly string[];
  /** The Compose files of the project that is fixed. */
  readonly ownFiles: readonly string[];
  readonly mustBeSafe: boolean;
}

const problemsOf = ({ result }: Linter, name: string): LintProblem[] =>
  result.problems.filter(({ services }) => services.includes(name));

const isSameProblem = (a: LintProblem, b: LintProblem): boolean =>
  a.rule === b.rule && a.setting === b.setting;

/**
 * An edit may change a service of another project only to fix a problem that the service has there too. What is right
 * with one overlay may be wrong without it.
 */
function isHarmed(before: Linter, after: Linter, { files, ownFiles, mustBeSafe }: SharedEdit): boolean {
  const isInFixedProject = ({ service }: ComposeMember): boolean => ownFiles.includes(service.span.file);
  const mayReadEditedFile = (candidate: ComposeMember): boolean =>
    !isInFixedProject(candidate) &&
    candidate.start.kind === 'script' &&
    seemsToRunRedis(candidate) &&
    files.some(
      (file) =>
        !ownFiles.includes(file) &&
        mayMount({ mounts: candidate.service.mounts.filter(({ kind }) => kind === 'bind') }, file),
    );
  if (after.setup.members.some(mayReadEditedFile)) return true;
  const changed = changedMembers(before.setup, after.setup);
  return before.setup.members.some((member) => {
    const problemsBefore = problemsOf(before, serviceNameOf(member));
    const problemsAfter = problemsOf(after, serviceNameOf(member));
    const fixedProblems = problemsBefore.filter(
      (one) => !problemsAfter.some((neighbor) => isSameProblem(one, neighbor)),
    );
    const newProblems = problemsAfter.filter(
      (one) =>
        !problemsBefore.some(
          (neighbor) => isSameProblem(one, neighbor) && neighbor.severity === one.severity,
        ),
    );
    // Fixing one error can reveal the next: with the right address, a replica may turn out to lack a password.
    // The edit has not caused that.
    const isUncovered = isInFixedProject(member) && fixedProblems.length > 0;
    if (
      newProblems.some(
        ({ severity, rule }) => rule === 'master-address' || (severity === 'error' && !isUncovered),
      )
    )
      return true;
    if (!changed.includes(member)) return false;
    if (mustBeSafe) return !fixedProblems.some(({ fixIsSafe }) => fixIsSafe);
    return (
      !isInFixedProject(member) &&
      (fixedProblems.length === 0 || after.result.notChecked.length > before.result.notChecked.length)
    );
  });
}
