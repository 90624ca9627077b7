import { statSync } from 'node:fs';
import { isKeyLossCaution } from '../../compose/lint/cautions';
import { ProjectLint } from '../../compose/lint/lint-project';
import type { FixAttempt, FixScope, LintFix, LintProblem } from '../../compose/lint/lint-result';
import type { ProjectChoice } from '../../compose/lint/project-choice';
import { projectOfFile, seemsToHaveTopology } from '../../compose/lint/project-of-file';
import { ProjectFiles } from '../../compose/projects/project-files';
import type { LintRule } from '../../compose/rules';
import { Failure } from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import type { NextStart, PatchedFile, StartProblem } from '../../core/model/observed/next-start';
import type { Finding } from '../../core/model/rules/rule';
import { joinTexts, type Text, text } from '../../core/model/text';
import { getOrCreate, memoizeByObject } from '../../core/model/util/collections';
import { fileKey, findUnsavedDocuments } from './documents';
import { type CheckedNextStart, inputFilesOf, type NextStarts } from './next-starts';
import { isChangeContainedIn } from './text-changes';

/** One check of the project that a Compose file belongs to, with the text that is unsaved at this moment. */
export class CheckedProject {
  /** Undefined if the file is only a part of a project that was not found, or cannot be read. */
  readonly choice: ProjectChoice | undefined;
  readonly lint: ProjectLint | undefined;
  /** Why the project cannot be read. */
  readonly failure: Failure | undefined;
  /** Whether the project has a topology, or seems to have one if it cannot be read. */
  readonly isRelevant: boolean;
  /** The files that the check depends on, including those that do not exist. */
  readonly inputs: readonly string[];
  readonly #inputKeys: ReadonlySet<string>;
  /** The unsaved text of each file; undefined for a file that is saved. */
  readonly #unsavedTexts = new Map<string, string | undefined>();
  readonly #fixAttempts = new Map<FixScope, FixAttempt>();
  readonly #ignoreEdits = new Map<LintProblem, readonly PatchedFile[] | undefined>();

  constructor(
    readonly file: string,
    log: Log,
  ) {
    const projectFiles = new ProjectFiles([], log, this.#readUnsavedText);
    try {
      this.choice = projectOfFile(file, projectFiles);
      this.lint = this.choice && new ProjectLint(this.choice, { readUnsaved: this.#readUnsavedText, log });
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      this.failure = error;
    }
    this.isRelevant = this.failure
      ? (this.choice?.files ?? [file]).some((one) => seemsToHaveTopology(projectFiles.read(one) ?? ''))
      : (this.lint?.result.services.length ?? 0) > 0 || this.problems.length > 0;
    this.inputs = [...new Set([file, ...this.#unsavedTexts.keys(), ...(this.lint?.inputFiles ?? [])])];
    this.#inputKeys = new Set(this.inputs.map(fileKey));
  }

  get problems(): readonly LintProblem[] {
    return this.lint?.result.problems ?? [];
  }

  /** @param key a {@link fileKey} */
  dependsOn(key: string): boolean {
    return this.#inputKeys.has(key);
  }

  /** @param key the {@link fileKey} of a folder */
  dependsOnFolder(key: string): boolean {
    return [...this.#inputKeys].some((one) => one.startsWith(`${key}/`));
  }

  /** An attempt costs several checks, so its result is cached. */
  attemptFix(scope: FixScope): FixAttempt {
    return getOrCreate(
      this.#fixAttempts,
      scope,
      () => this.lint?.planFix(scope) ?? { fix: undefined, withheld: new Map() },
    );
  }

  /** Only the attempt shows whether an edit also reaches an application, or another project. */
  hasSafeFix({ id, fixIsSafe }: LintProblem): boolean {
    return fixIsSafe && this.attemptFix('safe').fix?.fixed.some((one) => one.id === id) === true;
  }

  /** The files with comments added that accept a problem; undefined if there is no place for such comments. */
  filesWithIgnoreComments(problem: LintProblem): readonly PatchedFile[] | undefined {
    return getOrCreate(this.#ignoreEdits, problem, () => this.lint?.filesIgnoring(problem));
  }

  /**
   * A saved file is read from the disk, as the containers read it: an editor would hide its encoding, or that it was
   * deleted.
   */
  readonly #readUnsavedText = (file: string): string | undefined =>
    getOrCreate(this.#unsavedTexts, file, () => findUnsavedDocuments([file])[0]?.getText());
}

const modifiedAt = (file: string): number | undefined => statSync(file, { throwIfNoEntry: false })?.mtimeMs;

const modificationTimesOf = memoizeByObject(
  ({ next }: CheckedNextStart) => new Map(inputFilesOf(next).map((file) => [file, modifiedAt(file)])),
);

/**
 * The result of checking a project's containers. That check has read the saved files, and knows the servers' roles and
 * keys.
 */
export class RunningProject {
  readonly nextStart: NextStart;
  readonly findings: readonly Finding[];
  readonly #modificationTimes: ReadonlyMap<string, number | undefined>;

  constructor(
    readonly topologyId: string,
    knownStart: CheckedNextStart,
  ) {
    this.nextStart = knownStart.next;
    this.findings = knownStart.findings;
    this.#modificationTimes = modificationTimesOf(knownStart);
  }

  isSameProjectAs({ choice }: CheckedProject): boolean {
    const composeFileKeys = this.nextStart.files.map(fileKey);
    return choice?.files.some((file) => composeFileKeys.includes(fileKey(file))) ?? false;
  }

  /**
   * Whether the results for a file apply to the text that the user sees. Other files are not compared, as a sentinel
   * may rewrite its own at any time.
   */
  isUpToDateFor(file: string): boolean {
    return (
      findUnsavedDocuments([...this.#modificationTimes.keys()]).length === 0 &&
      [...this.nextStart.files, file].every((one) => modifiedAt(one) === this.#modificationTimes.get(one))
    );
  }

  /**
   * The problem of a rule that this check leaves to the user, for example because a replica would lose its own keys.
   */
  findRefusedProblem(rule: LintRule): StartProblem | undefined {
    const { obstacle, problems } = this.nextStart;
    // With an obstacle, the check has tried no patch at all.
    return problems.find((one) => one.rule === rule && (obstacle ? one.isForUser : !one.isPatched));
  }

  /** Whether a fix from the files alone does nothing that this check has refused, or would do in another way. */
  allowsFix({ fixed, files }: LintFix): boolean {
    const { patch, problems } = this.nextStart;
    if (fixed.some(({ rule }) => this.findRefusedProblem(rule))) return false;
    // The files' master may not be the one that has the data.
    const isPatchedToo = problems.some((one) => one.losesData || fixed.some(({ rule }) => rule === one.rule));
    if (!patch || !isPatchedToo) return true;
    // Where the patch gives the present master a fixed address, that master's name leads to the same roles.
    const isHarmless =
      !problems.some(({ losesData }) => losesData) &&
      !fixed.some(({ risk }) => risk && isKeyLossCaution(risk));
    const [master, ...otherMasters] = patch.dataKeeping.filter(({ isMaster }) => isMaster);
    const hostnameWords =
      isHarmless && master && otherMasters.length === 0
        ? [master.service, 'sentinel', 'resolve-hostnames', 'yes']
        : [];
    return files.every((file) => {
      const patched = patch.files.find(({ path }) => fileKey(path) === fileKey(file.path));
      return isChangeContainedIn(file, patched, hostnameWords);
    });
  }

  /** Why this check does not allow a fix; undefined if it does. */
  objectionTo(fix: LintFix): Text | undefined {
    if (this.allowsFix(fix)) return undefined;
    const [refusal] = fix.fixed.flatMap(({ rule }) => this.findRefusedProblem(rule) ?? []);
    return refusal
      ? text(
          'This is not fixed, because of the project’s containers: {0}',
          joinTexts(refusal.byHand, ' ') ?? refusal.what,
        )
      : text(
          'This is not fixed from the files alone, because the running servers need another edit. Preview all Redis fixes to see it.',
        );
  }
}

/** The running projects that the tree or a dashboard has shown. No engine is queried. */
export const runningProjects = (starts: NextStarts): RunningProject[] =>
  [...starts.all].filter(([, { next }]) => next.isRead).map(([id, known]) => new RunningProject(id, known));
