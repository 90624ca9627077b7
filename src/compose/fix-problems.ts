/** The result of fixing one problem after another in copies of the files, with a new check after each. */
import { render, type Text, text } from '../core/model/text';
import { composeProblemKey } from './checks/check-context';
import type { StartCheckResult } from './checks/check-start';
import { type PatchDraft, PatchDraftEditor } from './edit/apply-changes';
import type { ComposeProblem } from './problem';
import type { LintRule } from './rules';
import { type ComposeSetup, type ComposeSources, serviceNameOf } from './setup';

export interface ComposeFixResult {
  readonly draft: PatchDraft;
  readonly checkResult: StartCheckResult;
  /** The problems that were fixed, including those that only an earlier change has brought to light. */
  readonly fixedProblems: readonly ComposeProblem[];
  /** By problem key: the harm that the problem's changes would have done, which is why they were not made. */
  readonly harmsByProblemKey: ReadonlyMap<string, Text>;
  /** By problem key: any other reason why the problem's changes were not made. The text completes “because …”. */
  readonly obstaclesByProblemKey: ReadonlyMap<string, Text>;
  /** The files that an edit would have needed, but that may not be written. */
  readonly unwritableFiles: ReadonlySet<string>;
}

/** One change may uncover the next problem, so the number of attempts is limited. */
const MAX_FIX_ATTEMPTS = 200;

const attemptKey = (problem: ComposeProblem): string =>
  `${composeProblemKey(problem)} ${JSON.stringify(problem.changes.map(({ service, ...rest }) => ('port' in rest ? rest.kind : rest)))}`;

const countOccurrences = (problem: ComposeProblem, { problems }: StartCheckResult): number =>
  problems.filter((one) => composeProblemKey(one) === composeProblemKey(problem)).length;

export const canBePatched = ({ changes }: ComposeProblem): boolean =>
  changes.length > 0 && !changes.some(({ manualInstruction: isForUser }) => isForUser);

export interface ComposeFixOptions {
  readonly checkSetup: (setup: ComposeSetup) => StartCheckResult;
  /** False for the problems that are to be left alone. */
  readonly mayFix: (problem: ComposeProblem) => boolean;
  /** Returns why a draft must be rejected, or undefined if it is acceptable. */
  readonly findRejectionReason?: (draft: PatchDraft) => Text | undefined;
  /** Whether the problems of one rule are first tried at once, which spares a check for each. */
  readonly fixesInBatches?: boolean;
  /** Set to learn only whether anything can be fixed. */
  readonly stopsAtFirstFix?: boolean | undefined;
}

export function fixComposeProblems(
  sources: ComposeSources,
  setup: ComposeSetup,
  initialCheck: StartCheckResult,
  { checkSetup, mayFix, findRejectionReason, fixesInBatches, stopsAtFirstFix }: ComposeFixOptions,
): ComposeFixResult {
  const editor = new PatchDraftEditor(sources);
  let draft: PatchDraft = { setup, changedFiles: new Map() };
  let check = initialCheck;
  const fixedProblems: ComposeProblem[] = [];
  const harms = new Map<string, Text>();
  const obstacles = new Map<string, Text>();
  const unbatchableRules = new Set<LintRule>();
  const triedAttemptKeys = new Set<string>();
  const acceptDraft = (
    targetProblems: readonly ComposeProblem[],
    changedDraft: PatchDraft,
    checkAfter: StartCheckResult,
  ): void => {
    const remainingKeys = new Set(checkAfter.problems.map(composeProblemKey));
    fixedProblems.push(
      ...check.problems.filter(
        (one) => targetProblems.includes(one) || !remainingKeys.has(composeProblemKey(one)),
      ),
    );
    for (const problem of targetProblems) triedAttemptKeys.add(attemptKey(problem));
    draft = changedDraft;
    check = checkAfter;
  };
  for (let attempt = 0; attempt < MAX_FIX_ATTEMPTS; attempt++) {
    const fixableProblems = check.problems.filter((one) => canBePatched(one) && mayFix(one));
    const untriedProblems = fixableProblems.filter((one) => !triedAttemptKeys.has(attemptKey(one)));
    const [nextProblem] = untriedProblems;
    if (!nextProblem) break;
    const plannedChanges = fixableProblems.flatMap(({ changes }) => changes);
    const batch =
      fixesInBatches && !unbatchableRules.has(nextProblem.rule)
        ? problemBatchOf(nextProblem, untriedProblems)
        : [];
    if (batch.length > 1) {
      const batchDraft = editor.apply(
        draft,
        batch.flatMap(({ changes }) => changes),
        plannedChanges,
      );
      const checkAfter =
        batchDraft && !findRejectionReason?.(batchDraft) ? checkSetup(batchDraft.setup) : undefined;
      if (
        batchDraft &&
        checkAfter &&
        batch.every(
          (one) => countOccurrences(one, checkAfter) === 0 && !findHarmOfFix(one, check, checkAfter),
        )
      ) {
        acceptDraft(batch, batchDraft, checkAfter);
        continue;
      }
      unbatchableRules.add(nextProblem.rule);
    }
    triedAttemptKeys.add(attemptKey(nextProblem));
    const changedDraft = editor.apply(draft, nextProblem.changes, plannedChanges);
    const obstacle = changedDraft ? findRejectionReason?.(changedDraft) : editor.lastObstacle;
    obstacles.set(
      composeProblemKey(nextProblem),
      obstacle ?? text('no edit was found that cures it in this form'),
    );
    if (!changedDraft || obstacle) continue;
    const checkAfterChange = withoutDifferencesCausedByPatch(checkSetup(changedDraft.setup), initialCheck);

    if (
      nextProblem.changes.some(({ replacesStartCommand: replacesStart }) => replacesStart) &&
      countOccurrences(nextProblem, checkAfterChange) >= countOccurrences(nextProblem, check)
    )
      continue;
    const harm = findHarmOfFix(nextProblem, check, checkAfterChange);
    if (harm) {
      harms.set(composeProblemKey(nextProblem), harm);
      continue;
    }
    acceptDraft([nextProblem], changedDraft, checkAfterChange);
    if (stopsAtFirstFix) break;
  }
  return {
    draft,
    checkResult: check,
    fixedProblems,
    harmsByProblemKey: harms,
    obstaclesByProblemKey: obstacles,
    unwritableFiles: editor.unwritableFiles,
  };
}

/**
 * The problems of one rule that come first for their services. The fix of an earlier problem may make a later fix
 * needless.
 */
const problemBatchOf = (
  { rule }: ComposeProblem,
  untriedProblems: readonly ComposeProblem[],
): ComposeProblem[] =>
  untriedProblems.filter(
    (problem) =>
      problem.rule === rule &&
      untriedProblems.find(({ member }) => member === problem.member)?.rule === rule &&
      !problem.changes.some(({ replacesStartCommand: replacesStart }) => replacesStart),
  );

/**
 * Finds the harm that a fix would do. Connecting a replica, for instance, must not make it lose data, and fixing a
 * warning must not cause a new error.
 */
function findHarmOfFix(
  { changes, isUncertain }: ComposeProblem,
  checkBefore: StartCheckResult,
  checkAfter: StartCheckResult,
): Text | undefined {
  // A change with `replacesStartCommand` only activates what the owner has written, so new problems are not its fault.
  if (changes.some(({ replacesStartCommand: replacesStart }) => replacesStart)) return undefined;
  const earlierHarmKeys = new Set(checkBefore.harmfulProblems.map(composeProblemKey));
  const earlierProblemKeys = new Set(
    checkBefore.problems.map(({ rule, member }) => `${rule} ${serviceNameOf(member)}`),
  );
  const newError = checkAfter.problems.find(
    (one) =>
      !one.isUncertain &&
      !canBePatched(one) &&
      !earlierProblemKeys.has(`${one.rule} ${serviceNameOf(one.member)}`),
  );
  const harm =
    checkAfter.harmfulProblems.find((one) => !earlierHarmKeys.has(composeProblemKey(one))) ??
    (isUncertain ? newError : undefined);
  return harm?.describeForServices(serviceNameOf(harm.member));
}

/** Where the patch has made the files differ from the running servers, it has done so on purpose. */
function withoutDifferencesCausedByPatch(
  check: StartCheckResult,
  initialCheck: StartCheckResult,
): StartCheckResult {
  const initialProblemKeys = new Set(initialCheck.problems.map(composeProblemKey));
  const isCausedByPatch = (one: ComposeProblem): boolean =>
    one.isRuntimeDifference === true &&
    !one.causedFindingKinds &&
    !initialProblemKeys.has(composeProblemKey(one));
  const initialDifferences = new Set(initialCheck.runtimeDifferences.map((one) => render(one)));
  return {
    ...check,
    problems: check.problems.filter((one) => !isCausedByPatch(one)),
    runtimeDifferences: check.runtimeDifferences.filter((one) => initialDifferences.has(render(one))),
  };
}
