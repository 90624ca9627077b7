/** Judges a Compose project by its files. It needs no engine, and runs none of the project's code. */

import { basename, dirname, join } from 'node:path';
import type { Log } from '../../core/model/log';
import type { PatchedFile, ServerToBackUp } from '../../core/model/observed/next-start';
import { type Text, text } from '../../core/model/text';
import { firstOfEach } from '../../core/model/util/collections';
import type { PatchDraft } from '../edit/apply-changes';
import { membersChangedBetween } from '../edit/edit-effects';
import { filesWithIgnoreComments } from '../ignored';
import { seemsToRunRedis } from '../is-redis';
import { createPasswordMask } from '../passwords';
import type { ProjectCommand } from '../plan-rollout';
import { findComposeObjection } from '../projects/check-patch';
import { formatProjectCommand } from '../projects/compose-command';
import { ComposeCli, ComposeRejection, explicitProfilesOf } from '../projects/compose-config';
import { listFilesBelow } from '../projects/files-below';
import { localNetworkInterfaces } from '../projects/host-interfaces';
import { ProjectFiles } from '../projects/project-files';
import { mayMountFile } from '../read/container-files';
import { undefinedOnFailure } from '../read/limits';
import type { ComposeProject, ComposeProjectLabels } from '../read/model';
import { readComposeProject } from '../read/project';
import type { LintRule } from '../rules';
import { findServersToBackUp } from '../servers-to-back-up';
import { type ComposeMember, serviceNameOf } from '../setup';
import type { LintFix, LintFixAttempt, LintFixScope, LintProblem, LintResult } from './lint-result';
import { ComposeLinter } from './linter';
import { type ComposeProjectChoice, defaultProjectOfFolder, projectLabelsOf } from './project-choice';
import { isComposeFileName, projectOfFile } from './project-of-file';

export interface LintOptions {
  readonly ignore?: readonly LintRule[];
  /** The text of a file that an editor has open. */
  readonly readUnsavedFile?: (file: string) => string | undefined;
  /** Other projects that a fix must not harm, besides those near its folder. */
  readonly otherProjects?: readonly ComposeProjectChoice[];
  readonly log: Log;
}

export type ComposeFixVerdict =
  /** `incomplete`: Compose cannot read the project even without the fix, as when a variable or an env file is missing. */
  | { readonly kind: 'confirmed' | 'noCompose' | 'incomplete' }
  | { readonly kind: 'rejected'; readonly objection: Text };

export interface ProjectFixAttempt extends LintFixAttempt {
  /** Set if the only fix would harm another project, with that project's file. */
  readonly fixHarmingOtherProject?: { readonly fix: LintFix; readonly file: string } | undefined;
}

const patchedContentsOf = ({ patchedFiles: files }: Pick<LintFix, 'patchedFiles'>): Map<string, string> =>
  new Map(files.map(({ path, after }) => [path, after]));

export class ProjectLint {
  readonly result: LintResult;
  readonly #projectFiles: ProjectFiles;
  readonly #linter: ComposeLinter;
  readonly #labels: ComposeProjectLabels;
  #neighborProjects: readonly ProjectLint[] | undefined;

  /**
   * Starts no process.
   * @throws Failure if a file cannot be read; UnreadableFileFailure if that is due to a position in the file
   */
  constructor(
    readonly choice: ComposeProjectChoice,
    private readonly options: LintOptions,
  ) {
    const { ignore = [], readUnsavedFile, log } = options;
    this.#projectFiles = new ProjectFiles([{ folder: choice.folder }], log, readUnsavedFile);
    this.#labels = projectLabelsOf(choice, this.#projectFiles);
    this.#linter = new ComposeLinter(this.#labels, this.#projectFiles, {
      ignore,
      hostInterfaces: localNetworkInterfaces(),
    });
    this.result = this.#linter.result;
  }

  /** The command that starts what was not checked, for a shell in some folder. */
  upCommand(shellFolder: string): string {
    const project = { ...this.#linter.project, shellFolder };
    const up: ProjectCommand = { program: 'compose', args: ['up', '-d'] };
    return formatProjectCommand(up, ['docker', 'compose'], project, this.#projectFiles);
  }

  /** The files that the result depends on, also those that do not exist. */
  get inputFiles(): readonly string[] {
    return this.#projectFiles.requestedFiles;
  }

  /** Works out the edits. Starts no process, and writes nothing. */
  planFix(scope: LintFixScope, { stopsAtFirst = false } = {}): ProjectFixAttempt {
    const firstAttempt = this.#linter.planFix(scope, { stopsAtFirstFix: stopsAtFirst });
    const { fix } = firstAttempt;
    const harmedFile = fix && this.#findHarmedProject(patchedContentsOf(fix), scope);
    if (!fix || !harmedFile) return firstAttempt;
    // Asking the other projects after each edit is slow, so that is done only once one of them has objected.
    const findObjection = ({ changedFiles: files }: PatchDraft): Text | undefined => {
      const harmedProjectFile = this.#findHarmedProject(files, scope);
      return harmedProjectFile === undefined
        ? undefined
        : text(
            'the project of {0} shares the file, and may not work with the edit',
            this.#projectFiles.displayNameOf(harmedProjectFile),
          );
    };
    const attemptSparingOtherProjects = this.#linter.planFix(scope, {
      findRejectionReason: findObjection,
      stopsAtFirstFix: stopsAtFirst,
    });
    return attemptSparingOtherProjects.fix
      ? attemptSparingOtherProjects
      : { ...attemptSparingOtherProjects, fixHarmingOtherProject: { fix, file: harmedFile } };
  }

  /**
   * The files with the comments that ignore a problem; undefined if the comments would not have that effect. Writes
   * nothing.
   * @throws Failure
   */
  filesWithProblemIgnored({ id, rule, services }: LintProblem): PatchedFile[] | undefined {
    const files = filesWithIgnoreComments(this.#linter.setup, rule, services);
    if (!files.every(({ path }) => this.#projectFiles.mayWrite(path))) return undefined;
    const { problems } = this.#withEditedFiles(patchedContentsOf({ patchedFiles: files })).result;
    return problems.some((one) => one.id === id) ? undefined : files;
  }

  /** The servers whose data a fix may cost, also those of other projects that read its files. */
  serversToBackUpFor(fix: LintFix): ServerToBackUp[] {
    const editedFiles = patchedContentsOf(fix);
    const otherProjectsServers = (this.#neighborProjects ?? [])
      .filter(({ inputFiles }) => fix.patchedFiles.some(({ path }) => inputFiles.includes(path)))
      .flatMap((otherProblem) => {
        const after = undefinedOnFailure(() => otherProblem.#withEditedFiles(editedFiles)) ?? otherProblem;
        return findServersToBackUp(otherProblem.#linter.setup, after.#linter.setup);
      });
    return [
      ...findServersToBackUp(this.#linter.setup, this.#linter.setupAfter(fix)),
      ...otherProjectsServers,
    ];
  }

  /** The last file of the first other project that some edited files would harm. */
  #findHarmedProject(editedFiles: ReadonlyMap<string, string>, scope: LintFixScope): string | undefined {
    const { options } = this;
    this.#neighborProjects ??= projectsNear(
      this.choice,
      options.otherProjects ?? [],
      new ProjectFiles([], options.log, options.readUnsavedFile),
    ).flatMap((choice) => undefinedOnFailure(() => new ProjectLint(choice, options)) ?? []);
    const files = [...editedFiles.keys()];
    const edit = {
      files,
      fixedProjectFiles: this.#linter.project.composeFiles,
      mustBeSafe: scope === 'safe',
    };
    const harmedNeighbor = this.#neighborProjects.find((otherProblem) => {
      const isRead = files.some((file) => otherProblem.inputFiles.includes(file));
      const after = isRead
        ? undefinedOnFailure(() => otherProblem.#withEditedFiles(editedFiles))
        : otherProblem;
      return !after || isProjectHarmedByEdit(otherProblem.#linter, after.#linter, edit);
    });
    return harmedNeighbor?.choice.files.at(-1);
  }

  /** This project with some edited files. @throws Failure */
  #withEditedFiles(editedFiles: ReadonlyMap<string, string>): ProjectLint {
    const readEditedFile = (file: string): string | undefined =>
      editedFiles.get(file) ?? this.options.readUnsavedFile?.(file);
    return new ProjectLint(this.choice, { ...this.options, readUnsavedFile: readEditedFile });
  }

  /** Has Compose read the fixed files, in a copy. That starts a process, but needs no engine. @throws Failure */
  async confirmWithCompose(fix: LintFix): Promise<ComposeFixVerdict> {
    const compose = new ComposeCli(createPasswordMask([this.#linter.setup, this.#linter.setupAfter(fix)]));
    const labels = { ...this.#labels, isFreshCheckout: false };
    const readPatchedFile = (file: string): string | undefined =>
      patchedContentsOf(fix).get(file) ?? this.#projectFiles.read(file);
    const before = undefinedOnFailure(() => readComposeProject(labels, this.#projectFiles));
    if (!before) return { kind: 'incomplete' };
    const after = readComposeProject(labels, { ...this.#projectFiles, read: readPatchedFile });
    let resolvedProject: ComposeProject | undefined;
    try {
      resolvedProject = await compose.resolveProject(
        { ...before, profiles: explicitProfilesOf(before) },
        this.#projectFiles,
      );
    } catch (error) {
      // What Compose rejects without the fix, such as a misspelled key or `${PASSWORD:?}`, is no fault of the fix.
      if (error instanceof ComposeRejection) return { kind: 'incomplete' };
      throw error;
    }
    if (!resolvedProject) return { kind: 'noCompose' };
    const objection = await findComposeObjection(
      fix.patchedFiles,
      { before, after },
      resolvedProject,
      compose,
      this.#projectFiles,
    );
    return objection ? { kind: 'rejected', objection } : { kind: 'confirmed' };
  }
}

const SEARCH_LIMITS = { depth: 4, entries: 5000 };

/** The top of the repository, if that is near. */
function repositoryRootOf(folder: string, machine: ProjectFiles): string {
  const ancestors = [folder, dirname(folder), dirname(dirname(folder)), dirname(dirname(dirname(folder)))];
  return ancestors.find((one) => (machine.pathKindOf(join(one, '.git')) ?? 'absent') !== 'absent') ?? folder;
}

/** The other projects in and around a project's folder, whether or not the user has asked about them. */
function projectsNear(
  project: ComposeProjectChoice,
  knownProjects: readonly ComposeProjectChoice[],
  machine: ProjectFiles,
): ComposeProjectChoice[] {
  const files = [...new Set([project.folder, repositoryRootOf(project.folder, machine)])]
    .flatMap((folder) => listFilesBelow(folder, machine.log, SEARCH_LIMITS).files)
    .filter((file) => isComposeFileName(basename(file)));
  const nearbyProjects = [...new Set(files)]
    .filter((file) => !knownProjects.some((one) => one.files.includes(file)))
    .flatMap((file) => undefinedOnFailure(() => projectOfFile(file, machine, project.envFiles)) ?? []);
  const defaultFolderProject =
    undefinedOnFailure(() => defaultProjectOfFolder(project.folder, machine, project.envFiles)) ?? [];
  return firstOfEach([knownProjects, defaultFolderProject, nearbyProjects].flat(), ({ files }) =>
    files.join(),
  ).filter(({ files }) => files.length > 0 && files.join() !== project.files.join());
}

interface SharedEdit {
  readonly files: readonly string[];
  /** The Compose files of the project that is fixed. */
  readonly fixedProjectFiles: readonly string[];
  readonly mustBeSafe: boolean;
}

const problemsOf = ({ result }: ComposeLinter, name: string): LintProblem[] =>
  result.problems.filter(({ services }) => services.includes(name));

const isSameProblem = (a: LintProblem, b: LintProblem): boolean =>
  a.rule === b.rule && a.setting === b.setting;

/**
 * An edit may change a service of another project only to fix a problem that the service has there too. What is right
 * with one overlay may be wrong without it.
 */
function isProjectHarmedByEdit(
  before: ComposeLinter,
  after: ComposeLinter,
  { files, fixedProjectFiles, mustBeSafe }: SharedEdit,
): boolean {
  const isInFixedProject = ({ service }: ComposeMember): boolean =>
    fixedProjectFiles.includes(service.span.file);
  const mayReadEditedFile = (candidate: ComposeMember): boolean =>
    !isInFixedProject(candidate) &&
    candidate.start.kind === 'script' &&
    seemsToRunRedis(candidate) &&
    files.some(
      (file) =>
        !fixedProjectFiles.includes(file) &&
        mayMountFile({ mounts: candidate.service.mounts.filter(({ kind }) => kind === 'bind') }, file),
    );
  if (after.setup.members.some(mayReadEditedFile)) return true;
  const changedMemberList = membersChangedBetween(before.setup, after.setup);
  return before.setup.members.some((member) => {
    const problemsBefore = problemsOf(before, serviceNameOf(member));
    const problemsAfter = problemsOf(after, serviceNameOf(member));
    const fixedProblems = problemsBefore.filter(
      (one) => !problemsAfter.some((otherProblem) => isSameProblem(one, otherProblem)),
    );
    const newProblems = problemsAfter.filter(
      (one) =>
        !problemsBefore.some(
          (otherProblem) => isSameProblem(one, otherProblem) && otherProblem.severity === one.severity,
        ),
    );
    // Fixing one error can reveal the next: with the right address, a replica may turn out to lack a password.
    // The edit has not caused that.
    const mayBeRevealedByFix = isInFixedProject(member) && fixedProblems.length > 0;
    if (
      newProblems.some(
        ({ severity, rule }) => rule === 'master-address' || (severity === 'error' && !mayBeRevealedByFix),
      )
    )
      return true;
    if (!changedMemberList.includes(member)) return false;
    if (mustBeSafe) return !fixedProblems.some(({ fixIsSafe }) => fixIsSafe);
    return (
      !isInFixedProject(member) &&
      (fixedProblems.length === 0 || after.result.notChecked.length > before.result.notChecked.length)
    );
  });
}
