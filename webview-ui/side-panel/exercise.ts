import { awaitsManualSetup } from '../../src/core/model/manual-mode';
import type { ExerciseStep } from '../../src/core/stored/exercise-plan';
import type { ExerciseProgress } from '../../src/core/stored/exercise-progress';
import { currentStepPhaseOf, exercisePlanOf } from '../../src/learn/exercises/plan-of';
import { builtInStepsOf, currentBuiltInStep, currentStepIndex } from '../../src/learn/goals/exercise-steps';
import { t } from '../l10n';
import { el, screenReaderOnly, type VNode, type VNodeChild } from '../rendering/elements';
import type { RenderContext } from '../state/render-context';
import { actionLabel } from '../widgets/action-labels';
import { iconButton, sectionHeading, textButton } from '../widgets/controls';
import { icon } from '../widgets/icons';
import { unfoldArrow } from '../widgets/unfold-arrow';
import { builtInStepContent, findingNotices } from './built-in-step';
import { completedStepResult, planStepContent } from './plan-step';
import { exerciseActionButton, exerciseStepHelp, isTopologyBusy } from './step-help';
import { exerciseParagraph, localizeExerciseText } from './step-text';

/** How many steps were done when the panel was last drawn, and the steps whose results are open. */
let panelState = { done: -1, expandedSteps: new Set<number>() };

/** The steps of an exercise; nothing for other topologies. */
export function exercisePanel(context: RenderContext): readonly VNode[] {
  const { snapshot, pageActions } = context;
  const { exercise: progress } = snapshot;
  if (!progress || snapshot.state !== 'complete') return [];
  const { title, topology, steps } = exercisePlanOf(progress);
  const { done: doneStepCount } = progress;
  const isBuiltIn = builtInStepsOf(progress).length > 0;
  if (doneStepCount !== panelState.done && !isBuiltIn) revealStepResult(doneStepCount);
  const endExercise = () => pageActions.runCommand({ name: 'topology', action: 'endExercise' });
  const beginAgain = () =>
    void pageActions.callExtension({ name: 'step', action: 'beginAgain', step: doneStepCount });
  return [
    el(
      'section',
      {
        key: 'exercise',
        class: `exercise${isBuiltIn ? ' built-in' : ''}${awaitsManualSetup(snapshot) ? ' wiring' : ''}`,
        'aria-labelledby': 'exercise-title',
      },
      sectionHeading(
        'exercise-title',
        t('Exercise: {0}', localizeExerciseText(context, title)),
        undefined,
        iconButton('close', actionLabel('endExercise'), endExercise, { kind: 'small' }),
      ),
      currentStepPhaseOf(progress) === 'preparation'
        ? el(
            'p',
            { key: 'preparing', role: 'status' },
            t('The exercise is being prepared. If that was interrupted, begin it again.'),
          )
        : el('ol', { key: 'steps' }, ...steps.map((step, i) => stepItem(context, progress, step, i))),
      ...(currentStepIndex(snapshot) === undefined ? completionMessage(context, isBuiltIn) : []),
      el(
        'div',
        { key: 'always', class: 'strip always' },
        (topology.auth ?? 'none') !== 'none' && exerciseActionButton(context, 'copyPassword', 'small'),
        textButton(t('Begin Again'), beginAgain, { kind: 'small', disabled: isTopologyBusy(context) }),
      ),
    ),
  ];
}

/** Opens the step that has just been done, and brings it into sight once it is drawn. */
function revealStepResult(doneStepCount: number): void {
  const hadFocus = document.querySelector('.exercise:focus-within') !== null;
  const wasDrawnBefore = panelState.done >= 0;
  panelState = { done: doneStepCount, expandedSteps: new Set([doneStepCount - 1]) };
  if (!wasDrawnBefore) return;
  queueMicrotask(() => {
    const item = document.querySelectorAll('.exercise > ol > li')[doneStepCount - 1];
    item?.scrollIntoView({ block: 'nearest' });
    if (hadFocus) item?.querySelector('button')?.focus({ preventScroll: true });
  });
}

/**
 * Completed steps stay ticked, so later problems with the connections are shown next to them. An experiment breaks
 * things on purpose.
 */
function completionMessage(context: RenderContext, isBuiltIn: boolean): VNodeChild[] {
  const problems = isBuiltIn ? findingNotices(context) : [];
  const message =
    problems.length > 0
      ? t('You have completed all steps, but the topology now has a problem:')
      : t('All steps are done. Your work is kept for the report when you go on.');
  return [
    el('p', { key: 'finished' }, message),
    ...problems,
    el(
      'div',
      { key: 'then', class: 'then' },
      exerciseActionButton(context, 'saveTopologyReport', 'second'),
      exerciseActionButton(context, 'nextExercise', 'second'),
    ),
  ];
}

function stepItem(
  context: RenderContext,
  progress: ExerciseProgress,
  step: ExerciseStep,
  index: number,
): VNode {
  const stepsAhead = index - progress.done;
  const isBuiltIn = builtInStepsOf(progress).length > 0;
  const title = [
    stepsAhead < 0 && screenReaderOnly(t('{0}: ', t('Done'))),
    localizeExerciseText(context, step.title),
  ];
  const result =
    stepsAhead < 0 && !isBuiltIn ? completedStepResult(context, progress, step, index).filter(Boolean) : [];
  const isExpanded = panelState.expandedSteps.has(index);
  const click = (): void => {
    if (!panelState.expandedSteps.delete(index)) panelState.expandedSteps.add(index);
    context.pageActions.redraw();
  };
  return el(
    'li',
    {
      key: `${index}`,
      class: stepsAhead < 0 ? 'done' : undefined,
      'aria-current': stepsAhead === 0 ? 'step' : undefined,
    },
    icon(stepsAhead < 0 ? 'pass-filled' : 'circle-large'),
    result.length > 0
      ? el(
          'button',
          {
            key: 'title',
            class: 'goal unfold',
            type: 'button',
            'aria-expanded': String(isExpanded),
            on: { click },
          },
          ...title,
          unfoldArrow(isExpanded),
        )
      : el('p', { key: 'title', class: 'goal' }, ...title),
    ...(isExpanded ? result : []),
    isBuiltIn && stepsAhead === -1 && exerciseParagraph(context, 'verify', step.explanation ?? '', 'dim'),
    ...(stepsAhead === 0 ? instructions(context, progress, step) : []),
  );
}

function instructions(context: RenderContext, progress: ExerciseProgress, step: ExerciseStep): VNodeChild[] {
  const { snapshot, exerciseStepStatus: stepStatus } = context;
  const builtInStep = currentBuiltInStep(snapshot);
  const { kind, help } = exercisePlanOf(progress);
  const failure = stepStatus?.step === progress.done && stepStatus.requestError;
  return [
    ...(builtInStep
      ? builtInStepContent(context, step, builtInStep)
      : planStepContent(context, progress, step)),
    ...(kind === 'repair' ? findingNotices(context) : []),
    failure ? el('p', { key: 'failure', class: 'mistake error', role: 'alert' }, failure) : undefined,
    ...(help === false
      ? []
      : exerciseStepHelp(context, step, progress.done, currentStepPhaseOf(progress) !== 'answer')),
  ];
}
