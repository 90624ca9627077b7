import { statSync } from 'node:fs';
import { losesKeys } from '../../compose/lint/cautions';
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
import { getOrCreate, oncePer } from '../../core/model/util/collections';
import { fileKey, unsavedAmong } from './documents';
import { filesOfStart, type KnownStart, type NextStarts } from './next-starts';
import { isPartOf } from './text-changes';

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

const modifiedAt = (file: string): number | undefined => statSync(file, { throwIfNoEntry: false })?.mtimeMs;

const timesOf = oncePer(
  ({ next }: KnownStart) => new Map(filesOfStart(next).map((file) => [file, modifiedAt(file)])),
);

/** What the check of a project's containers has found. It has read the saved files, and knows the servers' roles and keys. */
export class RunningProject {
  readonly next: NextStart;
  readonly findings: readonly Finding[];
  readonly #times: ReadonlyMap<string, number | undefined>;

  constructor(
    readonly topologyId: string,
    known: KnownStart,
  ) {
    this.next = known.next;
    this.findings = known.findings;
    this.#times = timesOf(known);
  }

  isOf({ choice }: CheckedProject): boolean {
    const own = this.next.files.map(fileKey);
    return choice?.files.some((file) => own.includes(fileKey(file))) ?? false;
  }

  /** Whether what it says about a file is about the text that the user sees. A sentinel may rewrite another at any time. */
  isCurrentIn(file: string): boolean {
    return (
      unsavedAmong([...this.#times.keys()]).length === 0 &&
      [...this.next.files, file].every((one) => modifiedAt(one) === this.#times.get(one))
    );
  }

  /** The problem of a rule that it leaves to the user, for example because a replica would lose its own keys. */
  refusalOf(rule: LintRule): StartProblem | undefined {
    const { obstacle, problems } = this.next;
    // With an obstacle, it has tried no patch at all.
    return problems.find((one) => one.rule === rule && (obstacle ? one.isForUser : !one.isPatched));
  }

  /** Whether a fix from the files alone does nothing that this check has refused, or would do in another way. */
  allows({ fixed, files }: LintFix): boolean {
    const { patch, problems } = this.next;
    if (fixed.some(({ rule }) => this.refusalOf(rule))) return false;
    // The files' master may not be the one that has the data.
    const isPatchedToo = problems.some((one) => one.losesData || fixed.some(({ rule }) => rule === one.rule));
    if (!patch || !isPatchedToo) return true;
    // Where the patch gives the present master a fixed address, that master's name leads to the same roles.
    const isHarmless =
      !problems.some(({ losesData }) => losesData) && !fixed.some(({ risk }) => risk && losesKeys(risk));
    const [master, ...others] = patch.dataKeeping.filter(({ isMaster }) => isMaster);
    const byName =
      isHarmless && master && others.length === 0
        ? [master.service, 'sentinel', 'resolve-hostnames', 'yes']
        : [];
    return files.every((file) => {
      const patched = patch.files.find(({ path }) => fileKey(path) === fileKey(file.path));
      return isPartOf(file, patched, byName);
    });
  }

  /** Why it does not allow a fix. */
  objectionTo(fix: LintFix): Text | undefined {
    if (this.allows(fix)) return undefined;
    const [refusal] = fix.fixed.flatMap(({ rule }) => this.refusalOf(rule) ?? []);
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

/** Those that the tree or a dashboard has shown. Nothing here asks an engine. */
export const runningProjects = (starts: NextStarts): RunningProject[] =>
  [...starts.all].filter(([, { next }]) => next.isRead).map(([id, known]) => new RunningProject(id, known));
