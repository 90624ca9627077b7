import type { ExerciseStep } from '../../src/core/model/exercise-plan';
import { type ExerciseProgress, notesOf, type Seen } from '../../src/core/model/exercise-progress';
import { awaitedOf, evidenceOf } from '../../src/learn/exercises/plan-of';
import { localize, t } from '../l10n';
import { type Child, el, type VNode } from '../rendering/elements';
import type { Scene } from '../state/scene';
import { textButton } from '../widgets/controls';
import { icon } from '../widgets/icons';
import { withWholeNames } from '../widgets/whole-names';
import { isBusy } from './step-help';
import { actionItem, said, wordsOf } from './step-words';

type Question = NonNullable<ExerciseStep['question']>;

/** The open step of a plan, as far as the learner has got with it. */
export function planStep(
  scene: Scene,
  progress: ExerciseProgress,
  { text, question, actions }: ExerciseStep,
): Child[] {
  const awaited = awaitedOf(progress);
  const { missing, doing } = scene.stepStatus?.step === progress.done ? scene.stepStatus : {};
  return [
    said(scene, 'task', text),
    question && choices(scene, progress, question),
    ...(actions && awaited !== 'answer'
      ? [
          el('ol', { key: 'actions', class: 'planned' }, ...actions.map((one) => actionItem(scene, one))),
          runButtons(scene, progress.done, awaited === 'checks', doing !== undefined),
        ]
      : []),
    el(
      'p',
      { key: 'state', class: 'dim state', role: 'status' },
      ...withWholeNames(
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
function choices(scene: Scene, progress: ExerciseProgress, { text, choices }: Question): VNode {
  const step = progress.done;
  const chosen = notesOf(progress, 'answer', step)[0]?.choice;
  return el(
    'fieldset',
    { key: 'question', class: 'question' },
    el('legend', { class: 'said' }, ...withWholeNames(wordsOf(scene, text))),
    ...choices.map((words, i) => {
      const click = (): void => {
        if (!chosen) void scene.act.ask({ name: 'step', action: 'answer', step, choice: i + 1 });
      };
      return el(
        'button',
        {
          class: 'choice said',
          type: 'button',
          'aria-pressed': String(chosen === i + 1),
          'aria-disabled': chosen ? 'true' : undefined,
          on: { click },
        },
        ...withWholeNames(wordsOf(scene, words)),
      );
    }),
  );
}

const appeared = new WeakSet<Element>();

/** An answer adds the actions below the question, which may be at the window's edge. */
function showOnce(buttons: Element): void {
  if (appeared.has(buttons)) return;
  appeared.add(buttons);
  if (document.querySelector('.choice:focus'))
    queueMicrotask(() => buttons.scrollIntoView({ block: 'nearest' }));
}

function runButtons(scene: Scene, step: number, hasRun: boolean, isRunning: boolean): VNode {
  const call = (action: 'run' | 'cancel') => (): void => {
    document.querySelector<HTMLElement>('.step-buttons .btn')?.focus();
    void scene.act.ask({ name: 'step', action, step });
  };
  return el(
    'div',
    { key: 'run', class: 'then step-buttons', after: showOnce },
    textButton(hasRun ? t('Run Once More') : t('Run'), call('run'), {
      key: 'run',
      icon: 'debug-start',
      kind: hasRun ? 'second' : 'primary',
      disabled: isBusy(scene),
    }),
    isRunning && textButton(t('Cancel'), call('cancel'), { kind: 'second' }),
  );
}

/** A step that is done: what the learner expected, what the servers replied, and why. */
export function stepResult(
  scene: Scene,
  progress: ExerciseProgress,
  { question, explanation }: ExerciseStep,
  step: number,
): Child[] {
  const evidence = evidenceOf(progress, step);
  return [
    question && verdict(scene, question, notesOf(progress, 'answer', step)[0]?.choice ?? 0),
    evidence.length > 0 &&
      el(
        'ol',
        { key: 'evidence', class: 'evidence', 'aria-label': t('Commands and replies') },
        ...evidence.map(seenItem),
      ),
    explanation !== undefined && said(scene, 'explanation', explanation),
  ];
}

function verdict(scene: Scene, { text, choices, answer }: Question, chosen: number): VNode {
  const choice = (n: number): string => wordsOf(scene, choices[n - 1] ?? '');
  const line = (kind: string, words: string, sign?: VNode): VNode =>
    el('p', { class: `said ${kind}` }, sign, ...withWholeNames(words));
  return el(
    'div',
    { key: 'verdict', class: 'prediction' },
    said(scene, 'asked', text, 'dim'),
    chosen !== answer &&
      line('other', t('Your answer: {0}', choice(chosen)), answer ? icon('close') : undefined),
    answer !== undefined &&
      line(
        'correct',
        chosen === answer
          ? t('You were right: {0}', choice(answer))
          : t('The right answer: {0}', choice(answer)),
        icon('pass-filled'),
      ),
  );
}

const seenItem = ({ node, line, reply, isCut, what }: Seen): VNode =>
  what
    ? el('li', {}, localize(what))
    : el(
        'li',
        { 'data-verbatim': '' },
        el('span', { class: 'dim' }, node ? `${node}> ` : '$ '),
        line,
        reply.length > 0 && el('b', {}, [...reply, ...(isCut ? ['…'] : [])].join('\n')),
      );
