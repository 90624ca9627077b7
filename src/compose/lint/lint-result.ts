import type { PatchedFile } from '../../core/model/observed/next-start';
import type { Text } from '../../core/model/text';
import type { FilePosition } from '../../core/startup/traced';
import type { LintRule } from '../rules';

/** What a project's files say about it, without any container. No text in it has a password. */
export interface LintResult {
  /** By file and line. */
  readonly problems: readonly LintProblem[];
  /** Each completes “Not checked: …”. */
  readonly notChecked: readonly Text[];
  /** How many problems a comment or an option has accepted. */
  readonly ignored: number;
  /** The services that were taken for Redis or Valkey. Empty if there is nothing to judge: one plain server, or none. */
  readonly services: readonly string[];
}

/** Whether only running servers can complete the verdict. */
export const isPartialResult = ({ notChecked, problems }: LintResult): boolean =>
  notChecked.length > 0 || problems.some(({ setting }) => setting === 'variables');

export interface LintProblem {
  /** The same for this problem after an edit elsewhere in the files. */
  readonly id: string;
  readonly rule: LintRule;
  /** What it is about, if a service can have several problems of this rule. */
  readonly setting: string | undefined;
  /** An error is certain from the files. A warning depends on the machine, or on how the project is used. */
  readonly severity: 'error' | 'warning';
  /** One sentence, without a full stop. */
  readonly what: Text;
  readonly place: FilePosition;
  /** The services that have this problem. Those of an error have it because of this one place. */
  readonly services: readonly string[];
  /** Whether a fix can be tried. It may still turn out to be impossible. */
  readonly mayBeFixed: boolean;
  /** Whether that fix corrects a certain error in place, and can change nothing else. */
  readonly fixIsSafe: boolean;
  /** What it may cost otherwise, in a sentence. That is also the last line of the cure. */
  readonly risk: Text | undefined;
  /** Why the fix was tried, but not made. */
  readonly withheld?: Text;
  /** What cures it: each edit in words, or advice. */
  readonly cure: readonly Text[];
}

/** All problems, those with a safe fix, or one. */
export type FixScope = 'all' | 'safe' | LintProblem;

export interface FixAttempt {
  /** Undefined if no edit helps. */
  readonly fix: LintFix | undefined;
  /** By the id of a problem whose fix was tried in vain: a sentence that says why. */
  readonly withheld: ReadonlyMap<string, Text>;
}

/** The same problems, but those whose fix is withheld say why. */
export const withWithheldReasons = (result: LintResult, withheld: FixAttempt['withheld']): LintResult => ({
  ...result,
  problems: result.problems.map((problem) => {
    const why = withheld.get(problem.id);
    return why ? { ...problem, fixIsSafe: false, withheld: why } : problem;
  }),
});

export interface LintFix {
  /** Contains secrets. */
  readonly files: readonly PatchedFile[];
  /** A unified diff, without passwords. */
  readonly diff: string;
  /** What it changes, in a few words: the title of a Quick Fix. */
  readonly title: Text;
  /** The reasons for its edits, with their places before the fix. */
  readonly fixed: readonly LintProblem[];
  /** The result of checking the files again after the fix. */
  readonly result: LintResult;
  /** Whole sentences about a project that has run before, such as that its images have to be built again. */
  readonly cautions: readonly Text[];
}
