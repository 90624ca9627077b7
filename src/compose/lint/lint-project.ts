/** Judges a Compose project by its files. It needs no engine, and runs none of the project's code. */

import type { Log } from '../../core/model/log';
import type { ServerAtStake } from '../../core/model/observed/next-start';
import type { Text } from '../../core/model/text';
import { text } from '../../core/model/text';
import type { Draft } from '../edit/apply-changes';
import { objectionTo } from '../projects/check-patch';
import { commandLine } from '../projects/compose-command';
import { Compose, namedProfiles, Rejection } from '../projects/compose-config';
import { ownInterfaces } from '../projects/host-interfaces';
import { ProjectFiles } from '../projects/project-files';
import { readable } from '../read/limits';
import type { Project, ProjectLabels } from '../read/model';
import { readProject } from '../read/project';
import type { LintRule } from '../rules';
import { serversAtStake } from '../servers-at-stake';
import type { FixAttempt, FixScope, LintFix, LintResult } from './lint-result';
import { Linter } from './linter';
import { labelsOf, type ProjectChoice } from './project-choice';
import { isHarmed, projectsNear } from './shared-files';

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
    return commandLine(
      { program: 'compose', args: ['up', '-d'] },
      ['docker', 'compose'],
      project,
      this.#machine,
    );
  }

  /** The files that the result depends on, also those that do not exist. */
  get inputs(): readonly string[] {
    return this.#machine.asked;
  }

  /** Works out the edits. Starts no process, and writes nothing. */
  attempt(scope: FixScope, { stopsAtFirst = false } = {}): ProjectAttempt {
    const whole = this.#linter.attempt(scope, { stopsAtFirst });
    const { fix } = whole;
    const file = fix && this.#harmedBy(new Map(fix.files.map(({ path, after }) => [path, after])), scope);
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

  /** The servers whose data a fix may cost, also those of other projects that read its files. */
  atStakeIn(fix: LintFix): ServerAtStake[] {
    const { options } = this;
    const unsaved = (file: string): string | undefined =>
      fix.files.find(({ path }) => path === file)?.after ?? options.unsaved?.(file);
    const ofOthers = (this.#neighbors ?? [])
      .filter(({ inputs }) => fix.files.some(({ path }) => inputs.includes(path)))
      .flatMap((other) => {
        const after = readable(() => new ProjectLint(other.choice, { ...options, unsaved })) ?? other;
        return serversAtStake(other.#linter.setup, after.#linter.setup);
      });
    return [...this.#linter.atStakeIn(fix), ...ofOthers];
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
    const unsaved = (file: string): string | undefined => edited.get(file) ?? options.unsaved?.(file);
    const harmed = this.#neighbors.find((other) => {
      const isRead = files.some((file) => other.inputs.includes(file));
      const after = isRead ? readable(() => new ProjectLint(other.choice, { ...options, unsaved })) : other;
      return !after || isHarmed(other.#linter, after.#linter, edit);
    });
    return harmed?.choice.files.at(-1);
  }

  /** Has Compose read the fixed files, in a copy. That starts a process, but needs no engine. @throws Failure */
  async confirm(fix: LintFix): Promise<Confirmation> {
    const compose = new Compose(this.#linter.maskFor(fix));
    const labels = { ...this.#labels, isCheckout: false };
    const read = (file: string): string | undefined =>
      fix.files.find(({ path }) => path === file)?.after ?? this.#machine.read(file);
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
