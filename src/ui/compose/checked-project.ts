import { ProjectLint } from '../../compose/lint/lint-project';
import type { LintFixAttempt, LintFixScope, LintProblem } from '../../compose/lint/lint-result';
import type { ComposeProjectChoice } from '../../compose/lint/project-choice';
import { projectOfFile, textSeemsToDefineTopology } from '../../compose/lint/project-of-file';
import { ProjectFiles } from '../../compose/projects/project-files';
import { Failure } from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import type { PatchedFile } from '../../core/model/observed/next-start';
import { getOrCreate } from '../../core/model/util/collections';
import { fileUriKey, findUnsavedDocuments } from '../core/compose-documents';

/** One check of the project that a Compose file belongs to, with the text that is unsaved at this moment. */
export class CheckedComposeProject {
  /** Undefined if the file is only a part of a project that was not found, or cannot be read. */
  readonly projectChoice: ComposeProjectChoice | undefined;
  readonly lintResult: ProjectLint | undefined;
  /** Why the project cannot be read. */
  readonly readFailure: Failure | undefined;
  /** Whether the project has a topology, or seems to have one if it cannot be read. */
  readonly hasTopology: boolean;
  /** The files that the check depends on, including those that do not exist. */
  readonly inputFiles: readonly string[];
  readonly #inputFileKeys: ReadonlySet<string>;
  /** The unsaved text of each file; undefined for a file that is saved. */
  readonly #unsavedTexts = new Map<string, string | undefined>();
  readonly #fixAttempts = new Map<LintFixScope, LintFixAttempt>();
  readonly #ignoreEdits = new Map<LintProblem, readonly PatchedFile[] | undefined>();

  constructor(
    readonly file: string,
    log: Log,
  ) {
    const projectFiles = new ProjectFiles([], log, this.#readUnsavedText);
    try {
      this.projectChoice = projectOfFile(file, projectFiles);
      this.lintResult =
        this.projectChoice &&
        new ProjectLint(this.projectChoice, { readUnsavedFile: this.#readUnsavedText, log });
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      this.readFailure = error;
    }
    this.hasTopology = this.readFailure
      ? (this.projectChoice?.files ?? [file]).some((one) =>
          textSeemsToDefineTopology(projectFiles.read(one) ?? ''),
        )
      : (this.lintResult?.result.redisServiceNames.length ?? 0) > 0 || this.problems.length > 0;
    this.inputFiles = [
      ...new Set([file, ...this.#unsavedTexts.keys(), ...(this.lintResult?.inputFiles ?? [])]),
    ];
    this.#inputFileKeys = new Set(this.inputFiles.map(fileUriKey));
  }

  get problems(): readonly LintProblem[] {
    return this.lintResult?.result.problems ?? [];
  }

  /** @param key a {@link fileUriKey} */
  dependsOn(key: string): boolean {
    return this.#inputFileKeys.has(key);
  }

  /** @param key the {@link fileUriKey} of a folder */
  dependsOnFolder(key: string): boolean {
    return [...this.#inputFileKeys].some((one) => one.startsWith(`${key}/`));
  }

  /** An attempt costs several checks, so its result is cached. */
  attemptFix(scope: LintFixScope): LintFixAttempt {
    return getOrCreate(
      this.#fixAttempts,
      scope,
      () => this.lintResult?.planFix(scope) ?? { fix: undefined, withheldReasons: new Map() },
    );
  }

  /** Only the attempt shows whether an edit also reaches an application, or another project. */
  hasSafeFix({ id, fixIsSafe }: LintProblem): boolean {
    return fixIsSafe && this.attemptFix('safe').fix?.fixedProblems.some((one) => one.id === id) === true;
  }

  /** The files with comments added that accept a problem; undefined if there is no place for such comments. */
  filesWithIgnoreComments(problem: LintProblem): readonly PatchedFile[] | undefined {
    return getOrCreate(this.#ignoreEdits, problem, () => this.lintResult?.filesWithProblemIgnored(problem));
  }

  /**
   * A saved file is read from the disk, as the containers read it: an editor would hide its encoding, or that it was
   * deleted.
   */
  readonly #readUnsavedText = (file: string): string | undefined =>
    getOrCreate(this.#unsavedTexts, file, () => findUnsavedDocuments([file])[0]?.getText());
}
