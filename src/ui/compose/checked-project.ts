import { ProjectLint } from '../../compose/lint/lint-project';
import type { FixAttempt, FixScope, LintProblem } from '../../compose/lint/lint-result';
import type { ProjectChoice } from '../../compose/lint/project-choice';
import { projectOfFile, seemsToHaveTopology } from '../../compose/lint/project-of-file';
import { ProjectFiles } from '../../compose/projects/project-files';
import { Failure } from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import type { PatchedFile } from '../../core/model/observed/next-start';
import { getOrCreate } from '../../core/model/util/cache';
import { fileKey, unsavedAmong } from './documents';

/** One check of the project that a Compose file belongs to, with the text that is unsaved at this moment. */
export class CheckedProject {
  /** Undefined if the file is only a part of a project that was not found, or cannot be read. */
  readonly choice: ProjectChoice | undefined;
  readonly lint: ProjectLint | undefined;
  /** Why the project cannot be read. */
  readonly failure: Failure | undefined;
  /** Whether it has a topology, or seems to have one if it cannot be read. */
  readonly matters: boolean;
  /** What the check depends on, also files that do not exist. */
  readonly inputs: readonly string[];
  readonly #keys: ReadonlySet<string>;
  /** By file; undefined for one that is saved. */
  readonly #unsaved = new Map<string, string | undefined>();
  readonly #fixes = new Map<FixScope, FixAttempt>();
  readonly #comments = new Map<LintProblem, readonly PatchedFile[] | undefined>();

  constructor(
    readonly file: string,
    log: Log,
  ) {
    const machine = new ProjectFiles([], log, this.#unsavedText);
    try {
      this.choice = projectOfFile(file, machine);
      this.lint = this.choice && new ProjectLint(this.choice, { unsaved: this.#unsavedText, log });
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      this.failure = error;
    }
    this.matters = this.failure
      ? (this.choice?.files ?? [file]).some((one) => seemsToHaveTopology(machine.read(one) ?? ''))
      : (this.lint?.result.services.length ?? 0) > 0 || this.problems.length > 0;
    this.inputs = [...new Set([file, ...this.#unsaved.keys(), ...(this.lint?.inputs ?? [])])];
    this.#keys = new Set(this.inputs.map(fileKey));
  }

  get problems(): readonly LintProblem[] {
    return this.lint?.result.problems ?? [];
  }

  /** @param key a {@link fileKey} */
  reads(key: string): boolean {
    return this.#keys.has(key);
  }

  /** @param key the {@link fileKey} of a folder */
  readsBelow(key: string): boolean {
    return [...this.#keys].some((one) => one.startsWith(`${key}/`));
  }

  /** It costs several checks, so it is kept. */
  attempt(scope: FixScope): FixAttempt {
    return getOrCreate(
      this.#fixes,
      scope,
      () => this.lint?.attempt(scope) ?? { fix: undefined, withheld: new Map() },
    );
  }

  /** Only the attempt shows whether an edit also reaches an application, or another project. */
  hasSafeFix({ id, fixIsSafe }: LintProblem): boolean {
    return fixIsSafe && this.attempt('safe').fix?.fixed.some((one) => one.id === id) === true;
  }

  /** The files with the comments that accept a problem; undefined if there is no place for them. */
  accepting(problem: LintProblem): readonly PatchedFile[] | undefined {
    return getOrCreate(this.#comments, problem, () => this.lint?.accepting(problem));
  }

  /** A saved file is read from the disk, where the containers get it: an editor hides its encoding, and that it is gone. */
  readonly #unsavedText = (file: string): string | undefined =>
    getOrCreate(this.#unsaved, file, () => unsavedAmong([file])[0]?.getText());
}
