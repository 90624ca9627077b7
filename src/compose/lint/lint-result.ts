import type { FilePosition } from '../../core/model/file-location';
import type { PatchedFile } from '../../core/model/observed/next-start';
import type { Text } from '../../core/model/text';
import type { LintRule } from '../rules';

/** The result of checking a project's files, without any container. No text in it has a password. */
export interface LintResult {
  /** Sorted by file and line. */
  readonly problems: readonly LintProblem[];
  /** Each completes “Not checked: …”. */
  readonly notChecked: readonly Text[];
  /** How many problems a comment or an option has accepted. */
  readonly ignoredCount: number;
  /** The services that were taken for Redis or Valkey. Empty if there is nothing to judge: one plain server, or none. */
  readonly redisServiceNames: readonly string[];
}

/** Whether only running servers can complete the verdict. */
export const isPartialLintResult = ({ notChecked, problems }: LintResult): boolean =>
  notChecked.length > 0 || problems.some(({ setting }) => setting === 'variables');

export interface LintProblem {
  /** The same for this problem after an edit elsewhere in the files. */
  readonly id: string;
  readonly rule: LintRule;
  /** The subject of the problem, if a service can have several problems of this rule. */
  readonly setting: string | undefined;
  /** An error is certain from the files. A warning depends on the machine, or on how the project is used. */
  readonly severity: 'error' | 'warning';
  /** One sentence, without a full stop. */
  readonly message: Text;
  readonly position: FilePosition;
  /** The services that have this problem. For an error, they all have it because of this one position. */
  readonly services: readonly string[];
  /** Whether a fix can be tried. It may still turn out to be impossible. */
  readonly mayBeFixed: boolean;
  /** Whether that fix corrects a certain error in place, and can change nothing else. */
  readonly fixIsSafe: boolean;
  /** The possible side effect of a fix that is not safe, in a sentence. It is also the last line of `fixInstructions`. */
  readonly fixRisk: Text | undefined;
  /** Why the fix was tried, but not made. */
  readonly fixWithheldReason?: Text;
  /** How to fix the problem: a description of each edit, or advice. */
  readonly fixInstructions: readonly Text[];
}

/** All problems, those with a safe fix, or one. */
export type LintFixScope = 'all' | 'safe' | LintProblem;

export interface LintFixAttempt {
  /** Undefined if no edit helps. */
  readonly fix: LintFix | undefined;
  /** By the id of a problem whose fix was tried in vain: a sentence that says why. */
  readonly withheldReasons: ReadonlyMap<string, Text>;
}

/** Adds the reason to each problem whose fix is withheld. */
export const withWithheldReasons = (
  result: LintResult,
  withheld: LintFixAttempt['withheldReasons'],
): LintResult => ({
  ...result,
  problems: result.problems.map((problem) => {
    const why = withheld.get(problem.id);
    return why ? { ...problem, fixIsSafe: false, fixWithheldReason: why } : problem;
  }),
});

export interface LintFix {
  /** Contains secrets. */
  readonly patchedFiles: readonly PatchedFile[];
  /** A unified diff, without passwords. */
  readonly diff: string;
  /** The change in a few words, as the title of a Quick Fix. */
  readonly title: Text;
  /** The problems that the edits fix, with their positions before the fix. */
  readonly fixedProblems: readonly LintProblem[];
  /** The result of checking the files again after the fix. */
  readonly resultAfterFix: LintResult;
  /** Whole sentences about a project that has run before, such as that its images have to be built again. */
  readonly cautions: readonly Text[];
}
