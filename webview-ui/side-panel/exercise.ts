import { isBeingWired } from '../../src/core/model/manual-mode';
import type { ExerciseStep } from '../../src/core/stored/exercise-plan';
import type { ExerciseProgress } from '../../src/core/stored/exercise-progress';
import { awaitedPhaseOf, exercisePlanOf } from '../../src/learn/exercises/plan-of';
import { builtInSteps, currentBuiltInStep, currentStepIndex } from '../../src/learn/goals/exercise-steps';
import { t } from '../l10n';
import { type Child, el, screenReaderOnly, type VNode } from '../rendering/elements';
import type { PageScene } from '../state/scene';
import { actionLabel } from '../widgets/action-labels';
import { heading, iconButton, textButton } from '../widgets/controls';
import { icon } from '../widgets/icons';
import { planStepContent, stepResult } from './plan-step';
import { exerciseActionButton, isTopologyBusy, stepHelp } from './step-help';
import { localizePlanText, planParagraph } from './step-text';
import { findingNotices, wiringStep } from './wiring-step';

/** How many steps were done when the panel was last drawn, and the steps whose results are open. */
let panelState = { done: -1, expanded: new Set<number>() };

/** The steps of an exercise; nothing for other topologies. */
export function exercisePanel(scene: PageScene): readonly VNode[] {
  const { snapshot, pageActions } = scene;
  const { exercise: progress } = snapshot;
  if (!progress || snapshot.state !== 'complete') return [];
  const { title, topology, steps } = exercisePlanOf(progress);
  const { done } = progress;
  const isBuiltIn = builtInSteps(progress).length > 0;
  if (done !== panelState.done && !isBuiltIn) revealStepResult(done);
  const endExercise = () => pageActions.call({ name: 'topology', action: 'endExercise' });
  const beginAgain = () => void pageActions.ask({ name: 'step', action: 'beginAgain', step: done });
  return [
    el(
      'section',
      {
        key: 'exercise',
        class: `exercise${isBuiltIn ? ' built-in' : ''}${isBeingWired(snapshot) ? ' wiring' : ''}`,
        'aria-labelledby': 'exercise-title',
      },
      heading(
        'exercise-title',
        t('Exercise: {0}', localizePlanText(scene, title)),
        undefined,
        iconButton('close', actionLabel('endExercise'), endExercise, { kind: 'small' }),
      ),
      awaitedPhaseOf(progress) === 'preparation'
        ? el(
            'p',
            { key: 'preparing', role: 'status' },
            t('The exercise is being prepared. If that was interrupted, begin it again.'),
          )
        : el('ol', { key: 'steps' }, ...steps.map((step, i) => stepItem(scene, progress, step, i))),
      ...(currentStepIndex(snapshot) === undefined ? conclusion(scene, isBuiltIn) : []),
      el(
        'div',
        { key: 'always', class: 'strip always' },
        (topology.auth ?? 'none') !== 'none' && exerciseActionButton(scene, 'copyPassword', 'small'),
        textButton(t('Begin Again'), beginAgain, { kind: 'small', disabled: isTopologyBusy(scene) }),
      ),
    ),
  ];
}

/** Opens the step that has just been done, and brings it into sight once it is drawn. */
function revealStepResult(done: number): void {
  const hadFocus = document.querySelector('.exercise:focus-within') !== null;
  const wasDrawnBefore = panelState.done >= 0;
  panelState = { done, expanded: new Set([done - 1]) };
  if (!wasDrawnBefore) return;
  queueMicrotask(() => {
    const item = document.querySelectorAll('.exercise > ol > li')[done - 1];
    item?.scrollIntoView({ block: 'nearest' });
    if (hadFocus) item?.querySelector('button')?.focus({ preventScroll: true });
  });
}

/** Steps stay ticked, so what has gone wrong with the wiring since is said beside them. An experiment breaks things on purpose. */
function conclusion(scene: PageScene, isBuiltIn: boolean): Child[] {
  const problems = isBuiltIn ? findingNotices(scene) : [];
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
      exerciseActionButton(scene, 'saveTopologyReport', 'second'),
      exerciseActionButton(scene, 'nextExercise', 'second'),
    ),
  ];
}

function stepItem(scene: PageScene, progress: ExerciseProgress, step: ExerciseStep, index: number): VNode {
  const stepsAhead = index - progress.done;
  const isBuiltIn = builtInSteps(progress).length > 0;
  const title = [
    stepsAhead < 0 && screenReaderOnly(t('{0}: ', t('Done'))),
    localizePlanText(scene, step.title),
  ];
  const result = stepsAhead < 0 && !isBuiltIn ? stepResult(scene, progress, step, index).filter(Boolean) : [];
  const isExpanded = panelState.expanded.has(index);
  const click = (): void => {
    if (!panelState.expanded.delete(index)) panelState.expanded.add(index);
    scene.pageActions.redraw();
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
          icon(isExpanded ? 'chevron-down' : 'chevron-right', 'sign'),
        )
      : el('p', { key: 'title', class: 'goal' }, ...title),
    ...(isExpanded ? result : []),
    isBuiltIn && stepsAhead === -1 && planParagraph(scene, 'verify', step.explanation ?? '', 'dim'),
    ...(stepsAhead === 0 ? instructions(scene, progress, step) : []),
  );
}

function instructions(scene: PageScene, progress: ExerciseProgress, step: ExerciseStep): Child[] {
  const { snapshot, stepStatus } = scene;
  const builtIn = currentBuiltInStep(snapshot);
  const { kind, help } = exercisePlanOf(progress);
  const failure = stepStatus?.step === progress.done && stepStatus.failure;
  return [
    ...(builtIn ? wiringStep(scene, step, builtIn) : planStepContent(scene, progress, step)),
    ...(kind === 'repair' ? findingNotices(scene) : []),
    failure ? el('p', { key: 'failure', class: 'mistake error', role: 'alert' }, failure) : undefined,
    ...(help === false ? [] : stepHelp(scene, step, progress.done, awaitedPhaseOf(progress) !== 'answer')),
  ];
}
