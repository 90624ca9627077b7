/** The result of fixing one problem after another in copies of the files, with a new check after each. */
import { render, type Text, text } from '../core/model/text';
import { problemKey } from './checks/check-context';
import type { StartCheck } from './checks/check-start';
import { DraftEditor, type PatchDraft } from './edit/apply-changes';
import type { ComposeProblem } from './problem';
import type { LintRule } from './rules';
import { type ComposeSetup, type ComposeSources, serviceNameOf } from './setup';

export interface FixResult {
  readonly draft: PatchDraft;
  readonly check: StartCheck;
  /** The problems that were fixed, including those that only an earlier change has brought to light. */
  readonly fixedProblems: readonly ComposeProblem[];
  /** By problem key: the harm that the problem's changes would have done, which is why they were not made. */
  readonly harms: ReadonlyMap<string, Text>;
  /** By problem key: any other reason why the problem's changes were not made. The text completes “because …”. */
  readonly obstacles: ReadonlyMap<string, Text>;
  /** The files that an edit would have needed, but that may not be written. */
  readonly unwritableFiles: ReadonlySet<string>;
}

/** One change may uncover the next problem, so the number of attempts is limited. */
const MAX_FIX_ATTEMPTS = 200;

const attemptKey = (problem: ComposeProblem): string =>
  `${problemKey(problem)} ${JSON.stringify(problem.changes.map(({ service, ...rest }) => ('port' in rest ? rest.kind : rest)))}`;

const countOccurrences = (problem: ComposeProblem, { problems }: StartCheck): number =>
  problems.filter((one) => problemKey(one) === problemKey(problem)).length;

export const canBePatched = ({ changes }: ComposeProblem): boolean =>
  changes.length > 0 && !changes.some(({ isForUser }) => isForUser);

export interface FixOptions {
  readonly checkSetup: (setup: ComposeSetup) => StartCheck;
  /** False for the problems that are to be left alone. */
  readonly mayFix: (problem: ComposeProblem) => boolean;
  /** Returns why a draft must be rejected, or undefined if it is acceptable. */
  readonly findObjection?: (draft: PatchDraft) => Text | undefined;
  /** Whether the problems of one rule are first tried at once, which spares a check for each. */
  readonly inBatches?: boolean;
  /** Set to learn only whether anything can be fixed. */
  readonly stopsAtFirstFix?: boolean | undefined;
}

export function fixProblems(
  sources: ComposeSources,
  setup: ComposeSetup,
  initialCheck: StartCheck,
  { checkSetup, mayFix, findObjection, inBatches, stopsAtFirstFix }: FixOptions,
): FixResult {
  const editor = new DraftEditor(sources);
  let draft: PatchDraft = { setup, files: new Map() };
  let check = initialCheck;
  const fixedProblems: ComposeProblem[] = [];
  const harms = new Map<string, Text>();
  const obstacles = new Map<string, Text>();
  const unbatchableRules = new Set<LintRule>();
  const attemptKeys = new Set<string>();
  const acceptDraft = (
    targetProblems: readonly ComposeProblem[],
    changedDraft: PatchDraft,
    checkAfter: StartCheck,
  ): void => {
    const remainingKeys = new Set(checkAfter.problems.map(problemKey));
    fixedProblems.push(
      ...check.problems.filter((one) => targetProblems.includes(one) || !remainingKeys.has(problemKey(one))),
    );
    for (const problem of targetProblems) attemptKeys.add(attemptKey(problem));
    draft = changedDraft;
    check = checkAfter;
  };
  for (let step = 0; step < MAX_FIX_ATTEMPTS; step++) {
    const fixable = check.problems.filter((one) => canBePatched(one) && mayFix(one));
    const untried = fixable.filter((one) => !attemptKeys.has(attemptKey(one)));
    const [nextProblem] = untried;
    if (!nextProblem) break;
    const plannedChanges = fixable.flatMap(({ changes }) => changes);
    const batch = inBatches && !unbatchableRules.has(nextProblem.rule) ? batchOf(nextProblem, untried) : [];
    if (batch.length > 1) {
      const batchDraft = editor.apply(
        draft,
        batch.flatMap(({ changes }) => changes),
        plannedChanges,
      );
      const checkAfter =
        batchDraft && !findObjection?.(batchDraft) ? checkSetup(batchDraft.setup) : undefined;
      if (
        batchDraft &&
        checkAfter &&
        batch.every((one) => countOccurrences(one, checkAfter) === 0 && !findHarm(one, check, checkAfter))
      ) {
        acceptDraft(batch, batchDraft, checkAfter);
        continue;
      }
      unbatchableRules.add(nextProblem.rule);
    }
    attemptKeys.add(attemptKey(nextProblem));
    const changedDraft = editor.apply(draft, nextProblem.changes, plannedChanges);
    const obstacle = changedDraft ? findObjection?.(changedDraft) : editor.obstacle;
    obstacles.set(problemKey(nextProblem), obstacle ?? text('no edit was found that cures it in this form'));
    if (!changedDraft || obstacle) continue;
    const after = withoutPatchDifferences(checkSetup(changedDraft.setup), initialCheck);

    if (
      nextProblem.changes.some(({ replacesStart }) => replacesStart) &&
      countOccurrences(nextProblem, after) >= countOccurrences(nextProblem, check)
    )
      continue;
    const harm = findHarm(nextProblem, check, after);
    if (harm) {
      harms.set(problemKey(nextProblem), harm);
      continue;
    }
    acceptDraft([nextProblem], changedDraft, after);
    if (stopsAtFirstFix) break;
  }
  return { draft, check, fixedProblems, harms, obstacles, unwritableFiles: editor.unwritableFiles };
}

/**
 * The problems of one rule that come first for their services. The fix of an earlier problem may make a later fix
 * needless.
 */
const batchOf = ({ rule }: ComposeProblem, untried: readonly ComposeProblem[]): ComposeProblem[] =>
  untried.filter(
    (problem) =>
      problem.rule === rule &&
      untried.find(({ member }) => member === problem.member)?.rule === rule &&
      !problem.changes.some(({ replacesStart }) => replacesStart),
  );

/**
 * Finds the harm that a fix would do. Connecting a replica, for instance, must not make it lose data, and fixing a
 * warning must not cause a new error.
 */
function findHarm(
  { changes, isUncertain }: ComposeProblem,
  checkBefore: StartCheck,
  checkAfter: StartCheck,
): Text | undefined {
  // A change with `replacesStart` only activates what the owner has written, so new problems are not its fault.
  if (changes.some(({ replacesStart }) => replacesStart)) return undefined;
  const knownHarms = new Set(checkBefore.harms.map(problemKey));
  const knownProblems = new Set(
    checkBefore.problems.map(({ rule, member }) => `${rule} ${serviceNameOf(member)}`),
  );
  const newError = checkAfter.problems.find(
    (one) =>
      !one.isUncertain &&
      !canBePatched(one) &&
      !knownProblems.has(`${one.rule} ${serviceNameOf(one.member)}`),
  );
  const harm =
    checkAfter.harms.find((one) => !knownHarms.has(problemKey(one))) ?? (isUncertain ? newError : undefined);
  return harm?.what(serviceNameOf(harm.member));
}

/** Where the patch has made the files differ from the running servers, it has done so on purpose. */
function withoutPatchDifferences(check: StartCheck, initialCheck: StartCheck): StartCheck {
  const knownProblems = new Set(initialCheck.problems.map(problemKey));
  const isCausedByPatch = (one: ComposeProblem): boolean =>
    one.isRuntimeDifference === true && !one.causes && !knownProblems.has(problemKey(one));
  const knownDifferences = new Set(initialCheck.differences.map((one) => render(one)));
  return {
    ...check,
    problems: check.problems.filter((one) => !isCausedByPatch(one)),
    differences: check.differences.filter((one) => knownDifferences.has(render(one))),
  };
}
