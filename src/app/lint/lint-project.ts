/** Judges a Compose project by its files. It needs no engine, and runs none of the project's code. */
import type { LintFix, LintProblem, LintResult } from '../../domain/compose/lint/lint-result';
import { Linter } from '../../domain/compose/lint/linter';
import type { Project, ProjectLabels } from '../../domain/compose/read/model';
import { readProject } from '../../domain/compose/read/project';
import type { LintRule } from '../../domain/compose/rules';
import type { Log } from '../../domain/log';
import type { Text } from '../../domain/text';
import { objectionTo } from '../compose/check-patch';
import { commandLine } from '../compose/compose-command';
import { Compose, namedProfiles, Rejection } from '../compose/compose-config';
import { ownInterfaces } from '../compose/host-interfaces';
import { ProjectFiles } from '../compose/project-files';
import { labelsOf, type ProjectChoice } from './project-choice';
import { readable } from './project-of-file';

export interface LintOptions {
  readonly ignore?: readonly LintRule[];
  /** The text of a file that an editor has open. */
  readonly unsaved?: (file: string) => string | undefined;
  readonly log: Log;
}

/** What Compose says about a fix. */
export type Confirmation =
  /** `incomplete`: Compose cannot read the project even without the fix, as when a variable or an env file is missing. */
  | { readonly kind: 'confirmed' | 'noCompose' | 'incomplete' }
  | { readonly kind: 'rejected'; readonly objection: Text };

export class ProjectLint {
  readonly result: LintResult;
  readonly #machine: ProjectFiles;
  readonly #linter: Linter;
  readonly #labels: ProjectLabels;

  /** Starts no process. @throws Failure if a file cannot be read; UnreadableFile if that is due to a place in it */
  constructor(choice: ProjectChoice, { ignore = [], unsaved, log }: LintOptions) {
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

  /**
   * Works out the edits for one problem, or for all. Starts no process, and writes nothing.
   * @returns undefined if no edit helps
   */
  fix(problem?: LintProblem): LintFix | undefined {
    return this.#linter.fix(problem);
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
      if (error instanceof Rejection && this.#linter.isIncomplete) return { kind: 'incomplete' };
      throw error;
    }
    if (!resolved) return { kind: 'noCompose' };
    const objection = await objectionTo(fix.files, { before, after }, resolved, compose, this.#machine);
    return objection ? { kind: 'rejected', objection } : { kind: 'confirmed' };
  }
}
