import type { ExerciseStep } from '../../src/core/stored/exercise-plan';
import {
  type ExerciseProgress,
  exerciseNotesOfKind,
  type RecordedReply,
} from '../../src/core/stored/exercise-progress';
import { currentStepPhaseOf, recordedRepliesOfStep } from '../../src/learn/exercises/plan-of';
import { localize, t } from '../l10n';
import { el, type VNode, type VNodeChild } from '../rendering/elements';
import type { RenderContext } from '../state/render-context';
import { textButton } from '../widgets/controls';
import { icon } from '../widgets/icons';
import { withUnbreakableNames } from '../widgets/unbreakable-names';
import { isTopologyBusy } from './step-help';
import { exerciseActionItem, exerciseParagraph, localizeExerciseText } from './step-text';

type StepQuestion = NonNullable<ExerciseStep['question']>;

/** The open step of a plan, as far as the learner has got with it. */
export function planStepContent(
  context: RenderContext,
  progress: ExerciseProgress,
  { text, question, actions }: ExerciseStep,
): VNodeChild[] {
  const awaitedPhase = currentStepPhaseOf(progress);
  const { checkFailureReason: unmetCheckMessage, progressMessage } =
    context.exerciseStepStatus?.step === progress.done ? context.exerciseStepStatus : {};
  return [
    exerciseParagraph(context, 'task', text),
    question && questionChoices(context, progress, question),
    ...(actions && awaitedPhase !== 'answer'
      ? [
          el(
            'ol',
            { key: 'actions', class: 'planned' },
            ...actions.map((one) => exerciseActionItem(context, one)),
          ),
          runButtons(context, progress.done, awaitedPhase === 'checks', progressMessage !== undefined),
        ]
      : []),
    el(
      'p',
      { key: 'state', class: 'dim state', role: 'status' },
      ...withUnbreakableNames(
        progressMessage
          ? localize(progressMessage)
          : awaitedPhase !== 'checks'
            ? ''
            : unmetCheckMessage
              ? t('Not done yet: {0}', localize(unmetCheckMessage))
              : t('Checking…'),
      ).filter(Boolean),
    ),
  ];
}

/** Buttons, because the arrow keys would choose among radio buttons, and the first answer stands. */
function questionChoices(
  context: RenderContext,
  progress: ExerciseProgress,
  { text, choices }: StepQuestion,
): VNode {
  const stepIndex = progress.done;
  const chosenAnswer = exerciseNotesOfKind(progress, 'answer', stepIndex)[0]?.choice;
  return el(
    'fieldset',
    { key: 'question', class: 'question' },
    el('legend', { class: 'said' }, ...withUnbreakableNames(localizeExerciseText(context, text))),
    ...choices.map((choiceText, i) => {
      const click = (): void => {
        if (!chosenAnswer)
          void context.pageActions.callExtension({
            name: 'step',
            action: 'answer',
            step: stepIndex,
            choice: i + 1,
          });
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
        ...withUnbreakableNames(localizeExerciseText(context, choiceText)),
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

function runButtons(context: RenderContext, stepIndex: number, hasRun: boolean, isRunning: boolean): VNode {
  const call = (action: 'run' | 'cancel') => (): void => {
    document.querySelector<HTMLElement>('.step-buttons .btn')?.focus();
    void context.pageActions.callExtension({ name: 'step', action, step: stepIndex });
  };
  return el(
    'div',
    { key: 'run', class: 'then step-buttons', afterRender: scrollIntoViewOnce },
    textButton(hasRun ? t('Run Once More') : t('Run'), call('run'), {
      key: 'run',
      icon: 'debug-start',
      kind: hasRun ? 'second' : 'primary',
      disabled: isTopologyBusy(context),
    }),
    isRunning && textButton(t('Cancel'), call('cancel'), { kind: 'second' }),
  );
}

/** A step that is done: what the learner expected, what the servers replied, and why. */
export function completedStepResult(
  context: RenderContext,
  progress: ExerciseProgress,
  { question, explanation }: ExerciseStep,
  stepIndex: number,
): VNodeChild[] {
  const recordedReplies = recordedRepliesOfStep(progress, stepIndex);
  return [
    question &&
      answerVerdict(context, question, exerciseNotesOfKind(progress, 'answer', stepIndex)[0]?.choice ?? 0),
    recordedReplies.length > 0 &&
      el(
        'ol',
        { key: 'evidence', class: 'evidence', 'aria-label': t('Commands and replies') },
        ...recordedReplies.map(recordedReplyItem),
      ),
    explanation !== undefined && exerciseParagraph(context, 'explanation', explanation),
  ];
}

function answerVerdict(
  context: RenderContext,
  { text, choices, answer }: StepQuestion,
  chosenAnswer: number,
): VNode {
  const choiceText = (n: number): string => localizeExerciseText(context, choices[n - 1] ?? '');
  const line = (kind: string, sentence: string, sign?: VNode): VNode =>
    el('p', { class: `said ${kind}` }, sign, ...withUnbreakableNames(sentence));
  return el(
    'div',
    { key: 'verdict', class: 'prediction' },
    exerciseParagraph(context, 'asked', text, 'dim'),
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

const recordedReplyItem = ({ node, line, reply, isCut: isTruncated, what }: RecordedReply): VNode =>
  what
    ? el('li', {}, localize(what))
    : el(
        'li',
        { 'data-verbatim': '' },
        el('span', { class: 'dim' }, node ? `${node}> ` : '$ '),
        line,
        reply.length > 0 && el('b', {}, [...reply, ...(isTruncated ? ['…'] : [])].join('\n')),
      );
