/** Judges a Compose project by its files. It needs no engine, and runs none of the project's code. */

import { basename, dirname, join } from 'node:path';
import type { Log } from '../../core/model/log';
import type { PatchedFile, ServerAtStake } from '../../core/model/observed/next-start';
import { type Text, text } from '../../core/model/text';
import { firstOfEach } from '../../core/model/util/collections';
import { isRedis } from '../checks/groups';
import type { Draft } from '../edit/apply-changes';
import { changedMembers } from '../edit/edit-effects';
import { withIgnoreComments } from '../ignored';
import type { Invocation } from '../next-step';
import { passwordMask } from '../passwords';
import { objectionTo } from '../projects/check-patch';
import { commandLine } from '../projects/compose-command';
import { Compose, namedProfiles, Rejection } from '../projects/compose-config';
import { filesBelow } from '../projects/files-below';
import { ownInterfaces } from '../projects/host-interfaces';
import { ProjectFiles } from '../projects/project-files';
import { mayMount } from '../read/container-files';
import { readable } from '../read/limits';
import type { Project, ProjectLabels } from '../read/model';
import { readProject } from '../read/project';
import type { LintRule } from '../rules';
import { serversAtStake } from '../servers-at-stake';
import { type Member, nameOf } from '../setup';
import type { FixAttempt, FixScope, LintFix, LintProblem, LintResult } from './lint-result';
import { Linter } from './linter';
import { defaultProject, labelsOf, type ProjectChoice } from './project-choice';
import { isComposeName, projectOfFile } from './project-of-file';

export interface LintOptions {
  readonly ignore?: readonly LintRule[];
  /** The text of a file that an editor has open. */
  readonly unsaved?: (file: string) => string | undefined;
  /** Other projects that a fix must not harm, besides those near its folder. */
  readonly others?: readonly ProjectChoice[];
  readonly log: Log;
}

/** What Compose says about a fix. */
export type Confirmation =
  /** `incomplete`: Compose cannot read the project even without the fix, as when a variable or an env file is missing. */
  | { readonly kind: 'confirmed' | 'noCompose' | 'incomplete' }
  | { readonly kind: 'rejected'; readonly objection: Text };

export interface ProjectAttempt extends FixAttempt {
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

  /** Starts no process. @throws Failure if a file cannot be read; UnreadableFile if that is due to a place in it */
  constructor(
    readonly choice: ProjectChoice,
    private readonly options: LintOptions,
  ) {
    const { ignore = [], unsaved, log } = options;
    this.#machine = new ProjectFiles([{ folder: choice.folder }], log, unsaved);
    this.#labels = labelsOf(choice, this.#machine);
    this.#linter = new Linter(this.#labels, this.#machine, { ignore, hostInterfaces: ownInterfaces() });
    this.result = this.#linter.result;
  }

  /** The command that starts what was not checked, for a shell in some folder. */
  upCommand(shellFolder: string): string {
    const project = { ...this.#linter.project, shellFolder };
    const up: Invocation = { program: 'compose', args: ['up', '-d'] };
    return commandLine(up, ['docker', 'compose'], project, this.#machine);
  }

  /** The files that the result depends on, also those that do not exist. */
  get inputs(): readonly string[] {
    return this.#machine.asked;
  }

  /** Works out the edits. Starts no process, and writes nothing. */
  attempt(scope: FixScope, { stopsAtFirst = false } = {}): ProjectAttempt {
    const whole = this.#linter.attempt(scope, { stopsAtFirst });
    const { fix } = whole;
    const file = fix && this.#harmedBy(contentsOf(fix), scope);
    if (!fix || !file) return whole;
    // Asking the other projects after each edit is slow, so that is done only once one of them has objected.
    const objection = ({ files }: Draft): Text | undefined => {
      const harmed = this.#harmedBy(files, scope);
      return harmed === undefined
        ? undefined
        : text(
            'the project of {0} shares the file, and may not work with the edit',
            this.#machine.nameOf(harmed),
          );
    };
    const careful = this.#linter.attempt(scope, { objection, stopsAtFirst });
    return careful.fix ? careful : { ...careful, refused: { fix, file } };
  }

  /** The files with the comments that accept a problem; undefined if those would not. Writes nothing. @throws Failure */
  accepting({ id, rule, services }: LintProblem): PatchedFile[] | undefined {
    const files = withIgnoreComments(this.#linter.setup, rule, services);
    if (!files.every(({ path }) => this.#machine.mayWrite(path))) return undefined;
    const { problems } = this.#with(contentsOf({ files })).result;
    return problems.some((one) => one.id === id) ? undefined : files;
  }

  /** The servers whose data a fix may cost, also those of other projects that read its files. */
  atStakeIn(fix: LintFix): ServerAtStake[] {
    const edited = contentsOf(fix);
    const ofOthers = (this.#neighbors ?? [])
      .filter(({ inputs }) => fix.files.some(({ path }) => inputs.includes(path)))
      .flatMap((other) => {
        const after = readable(() => other.#with(edited)) ?? other;
        return serversAtStake(other.#linter.setup, after.#linter.setup);
      });
    return [...serversAtStake(this.#linter.setup, this.#linter.setupAfter(fix)), ...ofOthers];
  }

  /** The last file of the first other project that some edited files would harm. */
  #harmedBy(edited: ReadonlyMap<string, string>, scope: FixScope): string | undefined {
    const { options } = this;
    this.#neighbors ??= projectsNear(
      this.choice,
      options.others ?? [],
      new ProjectFiles([], options.log, options.unsaved),
    ).flatMap((choice) => readable(() => new ProjectLint(choice, options)) ?? []);
    const files = [...edited.keys()];
    const edit = { files, ownFiles: this.#linter.project.composeFiles, mustBeSafe: scope === 'safe' };
    const harmed = this.#neighbors.find((other) => {
      const isRead = files.some((file) => other.inputs.includes(file));
      const after = isRead ? readable(() => other.#with(edited)) : other;
      return !after || isHarmed(other.#linter, after.#linter, edit);
    });
    return harmed?.choice.files.at(-1);
  }

  /** This project with some edited files. @throws Failure */
  #with(edited: ReadonlyMap<string, string>): ProjectLint {
    const unsaved = (file: string): string | undefined => edited.get(file) ?? this.options.unsaved?.(file);
    return new ProjectLint(this.choice, { ...this.options, unsaved });
  }

  /** Has Compose read the fixed files, in a copy. That starts a process, but needs no engine. @throws Failure */
  async confirm(fix: LintFix): Promise<Confirmation> {
    const compose = new Compose(passwordMask([this.#linter.setup, this.#linter.setupAfter(fix)]));
    const labels = { ...this.#labels, isCheckout: false };
    const read = (file: string): string | undefined => contentsOf(fix).get(file) ?? this.#machine.read(file);
    const before = readable(() => readProject(labels, this.#machine));
    if (!before) return { kind: 'incomplete' };
    const after = readProject(labels, { ...this.#machine, read });
    let resolved: Project | undefined;
    try {
      resolved = await compose.resolve({ ...before, profiles: namedProfiles(before) }, this.#machine);
    } catch (error) {
      // What Compose rejects without the fix, such as a misspelled key or `${PASSWORD:?}`, is no fault of the fix.
      if (error instanceof Rejection) return { kind: 'incomplete' };
      throw error;
    }
    if (!resolved) return { kind: 'noCompose' };
    const objection = await objectionTo(fix.files, { before, after }, resolved, compose, this.#machine);
    return objection ? { kind: 'rejected', objection } : { kind: 'confirmed' };
  }
}

const SEARCH = { depth: 4, entries: 5000 };

/** The top of the repository, if that is near. */
function topOf(folder: string, machine: ProjectFiles): string {
  const above = [folder, dirname(folder), dirname(dirname(folder)), dirname(dirname(dirname(folder)))];
  return above.find((one) => (machine.kindOf(join(one, '.git')) ?? 'absent') !== 'absent') ?? folder;
}

/** The other projects in and around a project's folder, whether or not the user has asked about them. */
function projectsNear(
  own: ProjectChoice,
  known: readonly ProjectChoice[],
  machine: ProjectFiles,
): ProjectChoice[] {
  const files = [...new Set([own.folder, topOf(own.folder, machine)])]
    .flatMap((folder) => filesBelow(folder, machine.log, SEARCH).files)
    .filter((file) => isComposeName(basename(file)));
  const found = [...new Set(files)]
    .filter((file) => !known.some((one) => one.files.includes(file)))
    .flatMap((file) => readable(() => projectOfFile(file, machine, own.envFiles)) ?? []);
  const usual = readable(() => defaultProject(own.folder, machine, own.envFiles)) ?? [];
  return firstOfEach([known, usual, found].flat(), ({ files }) => files.join()).filter(
    ({ files }) => files.length > 0 && files.join() !== own.files.join(),
  );
}

interface SharedEdit {
  readonly files: readonly string[];
  /** The Compose files of the project that is fixed. */
  readonly ownFiles: readonly string[];
  readonly mustBeSafe: boolean;
}

const problemsOf = ({ result }: Linter, name: string): LintProblem[] =>
  result.problems.filter(({ services }) => services.includes(name));

const isAlike = (a: LintProblem, b: LintProblem): boolean => a.rule === b.rule && a.setting === b.setting;

/**
 * An edit may change a service of another project only to cure a problem that it has there too. What is right with one
 * overlay may be wrong without it.
 */
function isHarmed(before: Linter, after: Linter, { files, ownFiles, mustBeSafe }: SharedEdit): boolean {
  const isOwn = ({ service }: Member): boolean => ownFiles.includes(service.span.file);
  const isUnread = (one: Member): boolean =>
    !isOwn(one) &&
    one.start.kind === 'script' &&
    isRedis(one) &&
    files.some(
      (file) =>
        !ownFiles.includes(file) &&
        mayMount({ mounts: one.service.mounts.filter(({ kind }) => kind === 'bind') }, file),
    );
  if (after.setup.members.some(isUnread)) return true;
  const changed = changedMembers(before.setup, after.setup);
  return before.setup.members.some((member) => {
    const old = problemsOf(before, nameOf(member));
    const current = problemsOf(after, nameOf(member));
    const cured = old.filter((one) => !current.some((other) => isAlike(one, other)));
    const added = current.filter(
      (one) => !old.some((other) => isAlike(one, other) && other.severity === one.severity),
    );
    // Fixing one error can reveal the next: with the right address, a replica may turn out to lack a password.
    // The edit has not caused that.
    const isUncovered = isOwn(member) && cured.length > 0;
    if (
      added.some(({ severity, rule }) => rule === 'master-address' || (severity === 'error' && !isUncovered))
    )
      return true;
    if (!changed.includes(member)) return false;
    if (mustBeSafe) return !cured.some(({ fixIsSafe }) => fixIsSafe);
    return (
      !isOwn(member) &&
      (cured.length === 0 || after.result.notChecked.length > before.result.notChecked.length)
    );
  });
}
