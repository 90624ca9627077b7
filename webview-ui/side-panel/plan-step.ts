import type { ExerciseStep } from '../../src/core/stored/exercise-plan';
import { type ExerciseProgress, notesOf, type RecordedReply } from '../../src/core/stored/exercise-progress';
import { awaitedPhaseOf, stepRepliesOf } from '../../src/learn/exercises/plan-of';
import { localize, t } from '../l10n';
import { type Child, el, type VNode } from '../rendering/elements';
import type { PageScene } from '../state/scene';
import { textButton } from '../widgets/controls';
import { icon } from '../widgets/icons';
import { withUnbreakableNames } from '../widgets/whole-names';
import { isTopologyBusy } from './step-help';
import { actionItem, localizePlanText, planParagraph } from './step-text';

type StepQuestion = NonNullable<ExerciseStep['question']>;

/** The open step of a plan, as far as the learner has got with it. */
export function planStepContent(
  scene: PageScene,
  progress: ExerciseProgress,
  { text, question, actions }: ExerciseStep,
): Child[] {
  const awaited = awaitedPhaseOf(progress);
  const { missing, doing } = scene.stepStatus?.step === progress.done ? scene.stepStatus : {};
  return [
    planParagraph(scene, 'task', text),
    question && questionChoices(scene, progress, question),
    ...(actions && awaited !== 'answer'
      ? [
          el('ol', { key: 'actions', class: 'planned' }, ...actions.map((one) => actionItem(scene, one))),
          runButtons(scene, progress.done, awaited === 'checks', doing !== undefined),
        ]
      : []),
    el(
      'p',
      { key: 'state', class: 'dim state', role: 'status' },
      ...withUnbreakableNames(
        doing
          ? localize(doing)
          : awaited !== 'checks'
            ? ''
            : missing
              ? t('Not done yet: {0}', localize(missing))
              : t('Checking…'),
      ).filter(Boolean),
    ),
  ];
}

/** Buttons, because the arrow keys would choose among radio buttons, and the first answer stands. */
function questionChoices(
  scene: PageScene,
  progress: ExerciseProgress,
  { text, choices }: StepQuestion,
): VNode {
  const step = progress.done;
  const chosenAnswer = notesOf(progress, 'answer', step)[0]?.choice;
  return el(
    'fieldset',
    { key: 'question', class: 'question' },
    el('legend', { class: 'said' }, ...withUnbreakableNames(localizePlanText(scene, text))),
    ...choices.map((choiceText, i) => {
      const click = (): void => {
        if (!chosenAnswer)
          void scene.pageActions.ask({ name: 'step', action: 'answer', step, choice: i + 1 });
      };
      return el(
        'button',
        {
          class: 'choice said',
          type: 'button',
          'aria-pressed': String(chosenAnswer === i + 1),
          'aria-disabled': chosenAnswer ? 'true' : undefined,
          on: { click },
        },
        ...withUnbreakableNames(localizePlanText(scene, choiceText)),
      );
    }),
  );
}

const revealedElements = new WeakSet<Element>();

/** An answer adds the actions below the question, which may be at the window's edge. */
function scrollIntoViewOnce(buttons: Element): void {
  if (revealedElements.has(buttons)) return;
  revealedElements.add(buttons);
  if (document.querySelector('.choice:focus'))
    queueMicrotask(() => buttons.scrollIntoView({ block: 'nearest' }));
}

function runButtons(scene: PageScene, step: number, hasRun: boolean, isRunning: boolean): VNode {
  const call = (action: 'run' | 'cancel') => (): void => {
    document.querySelector<HTMLElement>('.step-buttons .btn')?.focus();
    void scene.pageActions.ask({ name: 'step', action, step });
  };
  return el(
    'div',
    { key: 'run', class: 'then step-buttons', after: scrollIntoViewOnce },
    textButton(hasRun ? t('Run Once More') : t('Run'), call('run'), {
      key: 'run',
      icon: 'debug-start',
      kind: hasRun ? 'second' : 'primary',
      disabled: isTopologyBusy(scene),
    }),
    isRunning && textButton(t('Cancel'), call('cancel'), { kind: 'second' }),
  );
}

/** A step that is done: what the learner expected, what the servers replied, and why. */
export function stepResult(
  scene: PageScene,
  progress: ExerciseProgress,
  { question, explanation }: ExerciseStep,
  step: number,
): Child[] {
  const evidence = stepRepliesOf(progress, step);
  return [
    question && answerVerdict(scene, question, notesOf(progress, 'answer', step)[0]?.choice ?? 0),
    evidence.length > 0 &&
      el(
        'ol',
        { key: 'evidence', class: 'evidence', 'aria-label': t('Commands and replies') },
        ...evidence.map(evidenceItem),
      ),
    explanation !== undefined && planParagraph(scene, 'explanation', explanation),
  ];
}

function answerVerdict(
  scene: PageScene,
  { text, choices, answer }: StepQuestion,
  chosenAnswer: number,
): VNode {
  const choiceText = (n: number): string => localizePlanText(scene, choices[n - 1] ?? '');
  const line = (kind: string, sentence: string, sign?: VNode): VNode =>
    el('p', { class: `said ${kind}` }, sign, ...withUnbreakableNames(sentence));
  return el(
    'div',
    { key: 'verdict', class: 'prediction' },
    planParagraph(scene, 'asked', text, 'dim'),
    chosenAnswer !== answer &&
      line('other', t('Your answer: {0}', choiceText(chosenAnswer)), answer ? icon('close') : undefined),
    answer !== undefined &&
      line(
        'correct',
        chosenAnswer === answer
          ? t('You were right: {0}', choiceText(answer))
          : t('The right answer: {0}', choiceText(answer)),
        icon('pass-filled'),
      ),
  );
}

const evidenceItem = ({ node, line, reply, isCut, what }: RecordedReply): VNode =>
  what
    ? el('li', {}, localize(what))
    : el(
        'li',
        { 'data-verbatim': '' },
        el('span', { class: 'dim' }, node ? `${node}> ` : '$ '),
        line,
        reply.length > 0 && el('b', {}, [...reply, ...(isCut ? ['…'] : [])].join('\n')),
      );
