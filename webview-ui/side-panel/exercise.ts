import type { ExerciseStep } from '../../src/core/model/exercise-plan';
import type { ExerciseProgress } from '../../src/core/model/exercise-progress';
import { builtInSteps, currentStep, isBeingWired, openStep } from '../../src/core/model/exercise-steps';
import { awaitedOf, planOf } from '../../src/learn/exercises/plan-of';
import { t } from '../l10n';
import { type Child, el, screenReaderOnly, type VNode } from '../rendering/elements';
import type { Scene } from '../state/scene';
import { actionLabel } from '../widgets/action-labels';
import { heading, iconButton, textButton } from '../widgets/controls';
import { icon } from '../widgets/icons';
import { planStep, stepResult } from './plan-step';
import { actionButton, isBusy, stepHelp } from './step-help';
import { said, wordsOf } from './step-words';
import { openFindings, wiringStep } from './wiring-step';

/** How many steps were done when the panel was last drawn, and the steps whose results are open. */
let shown = { done: -1, unfolded: new Set<number>() };

/** The steps of an exercise; nothing for other topologies. */
export function exercisePanel(scene: Scene): readonly VNode[] {
  const { snapshot, act } = scene;
  const { exercise: progress } = snapshot;
  if (!progress || snapshot.state !== 'complete') return [];
  const { title, topology, steps } = planOf(progress);
  const { done } = progress;
  const isBuiltIn = builtInSteps(progress).length > 0;
  if (done !== shown.done && !isBuiltIn) presentResult(done);
  const end = () => act.call({ name: 'topology', action: 'endExercise' });
  const again = () => void act.ask({ name: 'step', action: 'beginAgain', step: done });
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
        t('Exercise: {0}', wordsOf(scene, title)),
        undefined,
        iconButton('close', actionLabel('endExercise'), end, { kind: 'small' }),
      ),
      awaitedOf(progress) === 'preparation'
        ? el(
            'p',
            { key: 'preparing', role: 'status' },
            t('The exercise is being prepared. If that was interrupted, begin it again.'),
          )
        : el('ol', { key: 'steps' }, ...steps.map((step, i) => stepItem(scene, progress, step, i))),
      ...(openStep(snapshot) === undefined ? conclusion(scene, isBuiltIn) : []),
      el(
        'div',
        { key: 'always', class: 'strip always' },
        (topology.auth ?? 'none') !== 'none' && actionButton(scene, 'copyPassword', 'small'),
        textButton(t('Begin Again'), again, { kind: 'small', disabled: isBusy(scene) }),
      ),
    ),
  ];
}

/** Opens the step that has just been done, and brings it into sight once it is drawn. */
function presentResult(done: number): void {
  const hadFocus = document.querySelector('.exercise:focus-within') !== null;
  const isNews = shown.done >= 0;
  shown = { done, unfolded: new Set([done - 1]) };
  if (!isNews) return;
  queueMicrotask(() => {
    const item = document.querySelectorAll('.exercise > ol > li')[done - 1];
    item?.scrollIntoView({ block: 'nearest' });
    if (hadFocus) item?.querySelector('button')?.focus({ preventScroll: true });
  });
}

/** Steps stay ticked, so what has gone wrong with the wiring since is said beside them. An experiment breaks things on purpose. */
function conclusion(scene: Scene, isBuiltIn: boolean): Child[] {
  const problems = isBuiltIn ? openFindings(scene) : [];
  const words =
    problems.length > 0
      ? t('You have completed all steps, but the topology now has a problem:')
      : t('All steps are done. Your work is kept for the report when you go on.');
  return [
    el('p', { key: 'finished' }, words),
    ...problems,
    el(
      'div',
      { key: 'then', class: 'then' },
      actionButton(scene, 'saveTopologyReport', 'second'),
      actionButton(scene, 'nextExercise', 'second'),
    ),
  ];
}

function stepItem(scene: Scene, progress: ExerciseProgress, step: ExerciseStep, index: number): VNode {
  const ahead = index - progress.done;
  const isBuiltIn = builtInSteps(progress).length > 0;
  const title = [ahead < 0 && screenReaderOnly(t('{0}: ', t('Done'))), wordsOf(scene, step.title)];
  const result = ahead < 0 && !isBuiltIn ? stepResult(scene, progress, step, index).filter(Boolean) : [];
  const isUnfolded = shown.unfolded.has(index);
  const click = (): void => {
    if (!shown.unfolded.delete(index)) shown.unfolded.add(index);
    scene.act.redraw();
  };
  return el(
    'li',
    {
      key: `${index}`,
      class: ahead < 0 ? 'done' : undefined,
      'aria-current': ahead === 0 ? 'step' : undefined,
    },
    icon(ahead < 0 ? 'pass-filled' : 'circle-large'),
    result.length > 0
      ? el(
          'button',
          {
            key: 'title',
            class: 'goal unfold',
            type: 'button',
            'aria-expanded': String(isUnfolded),
            on: { click },
          },
          ...title,
          icon(isUnfolded ? 'chevron-down' : 'chevron-right', 'sign'),
        )
      : el('p', { key: 'title', class: 'goal' }, ...title),
    ...(isUnfolded ? result : []),
    isBuiltIn && ahead === -1 && said(scene, 'verify', step.explanation ?? '', 'dim'),
    ...(ahead === 0 ? instructions(scene, progress, step) : []),
  );
}

function instructions(scene: Scene, progress: ExerciseProgress, step: ExerciseStep): Child[] {
  const { snapshot, stepStatus } = scene;
  const builtIn = currentStep(snapshot);
  const { kind, help } = planOf(progress);
  const failure = stepStatus?.step === progress.done && stepStatus.failure;
  return [
    ...(builtIn ? wiringStep(scene, step, builtIn) : planStep(scene, progress, step)),
    ...(kind === 'repair' ? openFindings(scene) : []),
    failure ? el('p', { key: 'failure', class: 'mistake error', role: 'alert' }, failure) : undefined,
    ...(help === false ? [] : stepHelp(scene, step, progress.done, awaitedOf(progress) !== 'answer')),
  ];
}
