import { EXERCISES, LESSONS } from '../../src/domain/exercise/lessons';
import { planStep, type StepAction } from '../../src/domain/exercise/plan-step';
import {
  awaitedNodes,
  currentStep,
  isBeingWired,
  STEPS,
  type StepId,
} from '../../src/domain/exercise/progress';
import { groupBy, namesOf } from '../../src/domain/findings/rule';
import { configString } from '../../src/domain/quoting';
import { addressOf } from '../../src/domain/topology';
import { seriousIn } from '../../src/domain/topology-health';
import type { TopologyAction } from '../../src/protocol';
import { actionLabel } from '../action-labels';
import { heading, iconButton, textButton } from '../controls';
import { copyButton } from '../copy';
import { type Child, el, screenReaderOnly, type VNode } from '../elements';
import { icon } from '../icons';
import { localize, t } from '../l10n';
import type { Scene } from '../scene';

/** The hints and commands that the learner has asked for. Each step begins without them. */
const revealed = new Set<string>();

/** The steps of an exercise; nothing for other topologies. */
export function exerciseRail(scene: Scene): readonly VNode[] {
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
        t('Exercise: {0}', localize(EXERCISES[shape].title)),
        undefined,
        iconButton('close', actionLabel('endExercise'), end, { kind: 'small' }),
      ),
      el('ol', { key: 'steps' }, ...STEPS[shape].map((step, i) => stepItem(scene, step, i - done))),
      !currentStep(snapshot) &&
        el(
          'p',
          { key: 'finished' },
          t('All steps are done. The report has your nodes, their configuration and their replies.'),
        ),
      !currentStep(snapshot) && actionButton(scene, 'saveTopologyReport', 'second'),
    ),
  ];
}

/** @param ahead 0 for the current step, negative for those that are done */
function stepItem(scene: Scene, step: StepId, ahead: number): VNode {
  const { title, verify } = LESSONS[step];
  return el(
    'li',
    { key: step, class: ahead < 0 ? 'done' : undefined, 'aria-current': ahead === 0 ? 'step' : undefined },
    icon(ahead < 0 ? 'pass-filled' : 'circle-large'),
    el(
      'p',
      { key: 'title', class: 'goal' },
      ahead < 0 && screenReaderOnly(`${t('Done')}: `),
      localize(title),
    ),
    ahead === -1 && el('p', { key: 'verify', class: 'dim' }, localize(verify)),
    ...(ahead === 0 ? instructions(scene, step) : []),
  );
}

function instructions(scene: Scene, step: StepId): Child[] {
  const { snapshot, findings, act } = scene;
  const { task, hint } = LESSONS[step];
  const awaited = awaitedNodes(step, snapshot);
  return [
    el('p', { key: 'task' }, localize(task)),
    ...seriousIn(findings)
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
      ),
    awaited.length < snapshot.nodes.length &&
      el('p', { key: 'awaited', class: 'dim' }, t('Not there yet: {0}', namesOf(awaited))),
    el(
      'div',
      { key: 'help', class: 'strip' },
      revealButton(scene, `${step} hint`, t('Hint')),
      revealButton(scene, `${step} commands`, t('Show Commands')),
      actionButton(scene, 'doExerciseStep', 'small'),
    ),
    revealed.has(`${step} hint`) && el('p', { key: 'hint', class: 'clue' }, localize(hint)),
    revealed.has(`${step} commands`) ? commands(scene, planStep(step, snapshot)) : addresses(scene),
  ];
}

function revealButton({ act }: Scene, key: string, label: string): VNode {
  const isOpen = revealed.has(key);
  const click = () => {
    if (!revealed.delete(key)) revealed.add(key);
    act.redraw();
  };
  return el(
    'button',
    {
      key,
      class: `btn small${isOpen ? ' on' : ''}`,
      type: 'button',
      'aria-expanded': String(isOpen),
      on: { click },
    },
    label,
  );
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

const terminalButton = ({ act }: Scene, { id, name, container }: StepAction['node']): VNode =>
  textButton(name, () => act.call({ name: 'node', node: id, action: 'openCli' }), {
    icon: 'terminal',
    kind: 'small',
    title: actionLabel('openCli'),
    disabled: container?.state !== 'running',
  });

/** All that is needed to solve a step without help: a terminal on each node, and the address that the others use. */
const addresses = (scene: Scene): VNode =>
  el(
    'ul',
    { key: 'addresses', class: 'terminals', 'aria-label': actionLabel('openCli') },
    ...scene.snapshot.nodes.map((node) =>
      el('li', { key: node.id }, terminalButton(scene, node), el('span', { class: 'mono' }, addressOf(node))),
    ),
  );

function commands(scene: Scene, actions: readonly StepAction[]): VNode {
  if (actions.length === 0)
    return el('p', { key: 'no commands', class: 'dim' }, t('There is nothing to type right now.'));
  return el(
    'ul',
    { key: 'commands', class: 'commands' },
    ...groupBy(actions, ({ node }) => node.id).map((own) =>
      el(
        'li',
        { key: own[0].node.id },
        own[0].kind === 'command' && terminalButton(scene, own[0].node),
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
  const line = action.command.map((word) => (/^[\w.:-]+$/.test(word) ? word : configString(word))).join(' ');
  return el(
    'div',
    { key: line, class: 'typed' },
    el('code', {}, line),
    copyButton(`${id} ${line}`, t('Copy Command'), () => line, act.redraw, true),
  );
}
