import { seriousFindings } from '../../src/core/model/health/topology-health';
import type { Text } from '../../src/core/model/text';
import { BUILT_IN_EXERCISE_STEPS, type BuiltInExerciseStepId } from '../../src/core/stored/built-in-steps';
import type { ExerciseStep } from '../../src/core/stored/exercise-plan';
import { findFailedMeets } from '../../src/learn/console/addresses';
import { findStepShortcomings } from '../../src/learn/goals/progress';
import { mistakeShortcoming, type StepShortcoming } from '../../src/learn/goals/shortcoming';
import { exerciseTaskText } from '../header/exercise';
import { localize, t } from '../l10n';
import { el, type VNode, type VNodeChild } from '../rendering/elements';
import type { RenderContext } from '../state/render-context';
import { withUnbreakableNames } from '../widgets/unbreakable-names';
import { exerciseParagraph } from './step-text';

/** The content of the current step, if its checks are implemented in code. */
export function builtInStepContent(
  context: RenderContext,
  { text: task, explanation = '' }: ExerciseStep,
  stepId: BuiltInExerciseStepId,
): VNodeChild[] {
  const { snapshot } = context;
  return [
    !exerciseTaskText(context) && exerciseParagraph(context, 'task', task),
    // The last step is about verifying, and a write already ticks it.
    stepId === BUILT_IN_EXERCISE_STEPS[snapshot.shape].at(-1) &&
      exerciseParagraph(context, 'verify', explanation),
    ...stepFeedback(context, stepId),
    ...findingNotices(
      context,
      findStepShortcomings(stepId, snapshot).flatMap(({ nodeIds: nodes = [] }) => nodes),
    ),
  ];
}

/** @param explainedIds the ids of nodes whose mistake the step has explained already */
export const findingNotices = (
  { findings, pageActions }: RenderContext,
  explainedIds: readonly string[] = [],
): VNode[] =>
  seriousFindings(findings)
    .filter(({ nodes }) => nodes.length === 0 || !nodes.every((id) => explainedIds.includes(id)))
    .slice(0, 2)
    .map(({ id, severity, what, why }) =>
      el(
        'div',
        { key: id, class: `mistake ${severity}` },
        el('b', {}, localize(what)),
        el('p', {}, localize(why)),
        el(
          'button',
          {
            class: 'link',
            type: 'button',
            on: { click: () => pageActions.showInSidePanel({ kind: 'findings' }) },
          },
          t('Details'),
        ),
      ),
    );

/** The paragraphs that say why the step is not ticked, and what to try. */
function stepFeedback(context: RenderContext, step: BuiltInExerciseStepId): VNode[] {
  const shortcomings = [
    ...failedMeetShortcomings(context, step),
    ...findStepShortcomings(step, context.snapshot),
  ];
  if (shortcomings.length === 0)
    return [
      el(
        'p',
        { key: 'checking', class: 'dim' },
        t('The last step is marked as done once all findings are resolved.'),
      ),
    ];
  return shortcomings
    .slice(0, 2)
    .map(({ message: what, isMistake }, i) =>
      el(
        'p',
        { key: `missing ${i}`, class: isMistake ? 'mistake warning' : 'dim' },
        ...withUnbreakableNames(isMistake ? localize(what) : t('Not done yet: {0}', localize(what))),
      ),
    );
}

/** The last CLUSTER MEET that led nowhere. Its node forgets it too soon for anybody to read about it. */
let lastFailedMeet: { readonly address: string; readonly what: Text; readonly seenAt: number } | undefined;

const FAILED_MEET_DISPLAY_DURATION_MS = 30_000;

function failedMeetShortcomings(
  { snapshot, snapshotTime, consoleModel: model, consoleNode }: RenderContext,
  step: BuiltInExerciseStepId,
): StepShortcoming[] {
  const [failedMeet] = findFailedMeets(snapshot);
  if (failedMeet) lastFailedMeet = { ...failedMeet, seenAt: snapshotTime };
  if (
    step !== 'meet' ||
    !lastFailedMeet ||
    snapshotTime - lastFailedMeet.seenAt > FAILED_MEET_DISPLAY_DURATION_MS
  )
    return [];
  const { address, what } = lastFailedMeet;
  const isInConsole = consoleNode && model.entries.some(({ line }) => line.includes(address));
  return isInConsole ? [] : mistakeShortcoming(what);
}
