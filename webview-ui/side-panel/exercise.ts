import { wordsText } from '../../src/core/model/exercise-plan';
import {
  currentStep,
  isBeingWired,
  nextExercise,
  STEPS,
  type StepId,
} from '../../src/core/model/exercise-steps';
import { seriousIn } from '../../src/core/model/health/topology-health';
import type { Text } from '../../src/core/model/text';
import { groupBy } from '../../src/core/model/util/group-by';
import { futileMeetings } from '../../src/learn/console/addresses';
import { joinWords } from '../../src/learn/console/command-line';
import { planStep, type StepAction } from '../../src/learn/console/exercise-step';
import { shortcomings } from '../../src/learn/exercises/goals/progress';
import { mistake, type Shortcoming } from '../../src/learn/exercises/goals/shortcoming';
import { builtInStep, WIRING_PLANS } from '../../src/learn/exercises/plan-of';
import type { TopologyAction } from '../../src/protocol';
import { taskInHeader } from '../header/exercise';
import { localize, t } from '../l10n';
import { type Child, el, screenReaderOnly, type VNode } from '../rendering/elements';
import type { Scene } from '../state/scene';
import { actionLabel } from '../widgets/action-labels';
import { heading, iconButton, textButton } from '../widgets/controls';
import { copyButton } from '../widgets/copy';
import { icon } from '../widgets/icons';
import { withWholeNames } from '../widgets/whole-names';

/** The hints and commands that the learner has asked for. Each step begins without them. */
const revealed = new Set<string>();

/** The steps of an exercise; nothing for other topologies. */
export function exercisePanel(scene: Scene): readonly VNode[] {
  const { snapshot, act } = scene;
  if (!snapshot.exercise || snapshot.state !== 'complete') return [];
  const { shape, done } = snapshot.exercise;
  const end = () => act.call({ name: 'topology', action: 'endExercise' });
  return [
    el(
      'section',
      {
        key: 'exercise',
        class: isBeingWired(snapshot) ? 'exercise wiring' : 'exercise',
        'aria-labelledby': 'exercise-title',
      },
      heading(
        'exercise-title',
        t('Exercise: {0}', localize(wordsText(WIRING_PLANS[shape].title))),
        undefined,
        iconButton('close', actionLabel('endExercise'), end, { kind: 'small' }),
      ),
      el('ol', { key: 'steps' }, ...STEPS[shape].map((step, i) => stepItem(scene, step, i - done))),
      ...(currentStep(snapshot) ? [] : conclusion(scene)),
      !currentStep(snapshot) &&
        el(
          'div',
          { key: 'then', class: 'then' },
          actionButton(scene, 'saveTopologyReport', 'second'),
          nextExercise(shape) && actionButton(scene, 'startExercise', 'second'),
        ),
    ),
  ];
}

/** Steps stay ticked, so what has gone wrong since is said beside them. */
function conclusion(scene: Scene): Child[] {
  const problems = openFindings(scene);
  const words =
    problems.length > 0
      ? t('You have completed all steps, but the topology now has a problem:')
      : t(
          'All steps are done. You can combine several exercises in one report, as long as you keep their topologies.',
        );
  return [el('p', { key: 'finished' }, words), ...problems];
}

/** @param explained the ids of nodes whose mistake the step has explained already */
const openFindings = ({ findings, act }: Scene, explained: readonly string[] = []): VNode[] =>
  seriousIn(findings)
    .filter(({ nodes }) => nodes.length === 0 || !nodes.every((id) => explained.includes(id)))
    .slice(0, 2)
    .map(({ id, severity, what, why }) =>
      el(
        'div',
        { key: id, class: `mistake ${severity}` },
        el('b', {}, localize(what)),
        el('p', {}, localize(why)),
        el(
          'button',
          { class: 'link', type: 'button', on: { click: () => act.show({ kind: 'findings' }) } },
          t('Details'),
        ),
      ),
    );

/** What keeps the step from being ticked, and what to try. */
function feedback(scene: Scene, step: StepId): VNode[] {
  const missing = [...futileMeeting(scene, step), ...shortcomings(step, scene.snapshot)];
  if (missing.length === 0)
    return [
      el(
        'p',
        { key: 'checking', class: 'dim' },
        t('The last step is marked as done once all findings are resolved.'),
      ),
    ];
  return missing
    .slice(0, 2)
    .map(({ what, isMistake }, i) =>
      el(
        'p',
        { key: `missing ${i}`, class: isMistake ? 'mistake warning' : 'dim' },
        ...withWholeNames(isMistake ? localize(what) : t('Not done yet: {0}', localize(what))),
      ),
    );
}

/** @param ahead 0 for the current step, negative for those that are done */
function stepItem(scene: Scene, step: StepId, ahead: number): VNode {
  const { title, explanation: verify = '' } = builtInStep(step);
  return el(
    'li',
    { key: step, class: ahead < 0 ? 'done' : undefined, 'aria-current': ahead === 0 ? 'step' : undefined },
    icon(ahead < 0 ? 'pass-filled' : 'circle-large'),
    el(
      'p',
      { key: 'title', class: 'goal' },
      ahead < 0 && screenReaderOnly(t('{0}: ', t('Done'))),
      localize(wordsText(title)),
    ),
    ahead === -1 && el('p', { key: 'verify', class: 'dim' }, localize(wordsText(verify))),
    ...(ahead === 0 ? instructions(scene, step) : []),
  );
}

function instructions(scene: Scene, step: StepId): Child[] {
  const { snapshot } = scene;
  const { text: task, hint = '', explanation: verify = '' } = builtInStep(step);
  return [
    !taskInHeader(scene) && el('p', { key: 'task' }, localize(wordsText(task))),
    // The last step is about verifying, and a write already ticks it.
    step === STEPS[snapshot.shape].at(-1) && el('p', { key: 'verify' }, localize(wordsText(verify))),
    ...feedback(scene, step),
    ...openFindings(
      scene,
      shortcomings(step, snapshot).flatMap(({ nodes = [] }) => nodes),
    ),
    el(
      'div',
      { key: 'help', class: 'strip' },
      revealButton(scene, `${step} hint`, t('Hint')),
      revealButton(scene, `${step} commands`, t('Show Commands')),
      actionButton(scene, 'doExerciseStep', 'small'),
    ),
    revealed.has(`${step} hint`) && el('p', { key: 'hint', class: 'clue' }, localize(wordsText(hint))),
    revealed.has(`${step} commands`) && commands(scene, planStep(step, snapshot)),
  ];
}

/** The last CLUSTER MEET that led nowhere. Its node forgets it too soon for anybody to read about it. */
let futile: { readonly address: string; readonly what: Text; readonly seenAt: number } | undefined;

const FUTILE_MS = 30_000;

function futileMeeting({ snapshot, asOf, console: model, consoleNode }: Scene, step: StepId): Shortcoming[] {
  const [meeting] = futileMeetings(snapshot);
  if (meeting) futile = { ...meeting, seenAt: asOf };
  if (step !== 'meet' || !futile || asOf - futile.seenAt > FUTILE_MS) return [];
  const { address, what } = futile;
  const isInConsole = consoleNode && model.entries.some(({ line }) => line.includes(address));
  return isInConsole ? [] : mistake(what);
}

function revealButton({ act }: Scene, key: string, label: string): VNode {
  const click = (): void => {
    if (!revealed.delete(key)) revealed.add(key);
    act.redraw();
    document
      .querySelector(key.endsWith('hint') ? '.clue' : '.commands')
      ?.scrollIntoView({ block: 'nearest' });
  };
  return textButton(label, click, { key, kind: 'small', expanded: revealed.has(key) });
}

const actionButton = (
  { act, runningAction, trouble }: Scene,
  action: TopologyAction,
  kind: 'second' | 'small',
): VNode =>
  textButton(actionLabel(action), () => act.call({ name: 'topology', action }), {
    kind,
    disabled: trouble !== undefined || runningAction()?.kind === 'running',
  });

function commands(scene: Scene, actions: readonly StepAction[]): VNode {
  if (actions.length === 0)
    return el('p', { key: 'no commands', class: 'dim' }, t('This step needs no command right now.'));
  return el(
    'ul',
    { key: 'commands', class: 'commands' },
    ...groupBy(actions, ({ node }) => node.id).map((own) =>
      el(
        'li',
        { key: own[0].node.id },
        own[0].kind === 'command' && el('p', { class: 'dim' }, t('On {0}:', own[0].node.name)),
        ...own.map((action) => actionLine(scene, action)),
      ),
    ),
  );
}

function actionLine({ act }: Scene, action: StepAction): VNode {
  const { id, name } = action.node;
  if (action.kind === 'start')
    return textButton(t('Start {0}', name), () => act.call({ name: 'node', node: id, action: 'start' }), {
      icon: 'debug-start',
      kind: 'small',
    });
  const line = joinWords(action.command);
  return el(
    'div',
    { key: line, class: 'typed' },
    el(
      'button',
      {
        class: 'unfold',
        type: 'button',
        title: t('Type on {0}: {1}', name, line),
        on: { click: () => act.prepare(name, line) },
      },
      el('code', {}, line),
    ),
    copyButton(`${id} ${line}`, t('Copy Command'), () => line, act.redraw, true),
  );
}
