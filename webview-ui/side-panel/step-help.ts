import { hidesFindings } from '../../src/core/model/manual-mode';
import type { NodeSnapshot } from '../../src/core/model/snapshot';
import { groupBy } from '../../src/core/model/util/collections';
import type { ExerciseAction, ExerciseStep } from '../../src/core/stored/exercise-plan';
import { joinCommandLine } from '../../src/learn/console/command-line';
import { planExerciseStep, type StepAction } from '../../src/learn/console/exercise-step';
import { fillPlaceholders, findNodesByPlanName } from '../../src/learn/exercises/runner/plan-nodes';
import { currentBuiltInStep, offersSolution } from '../../src/learn/goals/exercise-steps';
import type { TopologyAction } from '../../src/protocol';
import { t } from '../l10n';
import { type Child, el, type VNode } from '../rendering/elements';
import type { PageScene } from '../state/scene';
import { actionLabel } from '../widgets/action-labels';
import { textButton } from '../widgets/controls';
import { copyButton } from '../widgets/copy';
import { actionItem, planParagraph } from './step-text';

/** The hints and commands that the learner has asked for. Each step begins without them. */
const revealed = new Set<string>();

/** The help of one exercise must not show, unrecorded, in the next. */
const keyOf = ({ snapshot }: PageScene, step: number, help: string): string =>
  `${snapshot.id} ${step} ${help}`;

/** The help that the open step has. @param isAnswered the solution would give the answer to a question away */
export function stepHelp(
  scene: PageScene,
  { hint, solution = [] }: ExerciseStep,
  step: number,
  isAnswered: boolean,
): Child[] {
  const { snapshot, pageActions } = scene;
  const builtIn = currentBuiltInStep(snapshot);
  const isSolvable = isAnswered && offersSolution(snapshot);
  const showFindings = (): void =>
    void pageActions.ask({ name: 'step', action: 'help', step, help: 'findings' });
  const buttons = [
    hint !== undefined && revealButton(scene, step, 'hint', t('Hint')),
    hidesFindings(snapshot) && textButton(t('Show Findings'), showFindings, { kind: 'small' }),
    isSolvable && revealButton(scene, step, 'solution', t('Show Commands')),
    isSolvable && exerciseActionButton(scene, 'doExerciseStep', 'small'),
  ];
  return [
    buttons.some(Boolean) && el('div', { key: 'help', class: 'strip' }, ...buttons),
    revealed.has(keyOf(scene, step, 'hint')) && planParagraph(scene, 'hint', hint ?? '', 'clue'),
    revealed.has(keyOf(scene, step, 'solution')) &&
      (builtIn
        ? commandList(scene, planExerciseStep(builtIn, snapshot))
        : el(
            'ul',
            { key: 'commands', class: 'commands' },
            ...solution.flatMap((one) => solutionItems(scene, one)),
          )),
  ];
}

function revealButton(scene: PageScene, step: number, help: 'hint' | 'solution', label: string): VNode {
  const { pageActions } = scene;
  const key = keyOf(scene, step, help);
  const click = async (): Promise<void> => {
    if (!revealed.delete(key) && (await pageActions.ask({ name: 'step', action: 'help', step, help })).ok)
      revealed.add(key);
    pageActions.redraw();
    document.querySelector(help === 'hint' ? '.clue' : '.commands')?.scrollIntoView({ block: 'nearest' });
  };
  return textButton(label, () => void click(), { key, kind: 'small', expanded: revealed.has(key) });
}

/** Whether the topology takes no operation now. */
export const isTopologyBusy = ({ runningAction, engineProblem, stepStatus }: PageScene): boolean =>
  engineProblem !== undefined || runningAction()?.kind === 'running' || stepStatus?.doing !== undefined;

export const exerciseActionButton = (
  scene: PageScene,
  action: TopologyAction,
  kind: 'second' | 'small',
): VNode =>
  textButton(actionLabel(action), () => scene.pageActions.call({ name: 'topology', action }), {
    kind,
    disabled: isTopologyBusy(scene) && action !== 'copyPassword',
  });

function solutionItems(scene: PageScene, action: ExerciseAction): Child[] {
  if (!('run' in action)) return [actionItem(scene, action)];
  const { snapshot } = scene;
  const nodes = [action.on].flat().flatMap((name) => findNodesByPlanName(name, snapshot));
  if (nodes.length === 0) return [actionItem(scene, action)];
  return nodes.map((node) =>
    el(
      'li',
      {},
      el('p', { class: 'dim' }, t('On {0}:', node.name)),
      ...[action.run].flat().map((line) => commandLineButton(scene, node, fillPlaceholders(line, snapshot))),
    ),
  );
}

function commandList(scene: PageScene, actions: readonly StepAction[]): VNode {
  if (actions.length === 0)
    return el('p', { key: 'no commands', class: 'dim' }, t('This step needs no command right now.'));
  return el(
    'ul',
    { key: 'commands', class: 'commands' },
    ...groupBy(actions, ({ node }) => node.id).map((nodeActions) =>
      el(
        'li',
        { key: nodeActions[0].node.id },
        nodeActions[0].kind === 'command' &&
          el('p', { class: 'dim' }, t('On {0}:', nodeActions[0].node.name)),
        ...nodeActions.map((action) => actionLine(scene, action)),
      ),
    ),
  );
}

function actionLine(scene: PageScene, action: StepAction): VNode {
  if (action.kind !== 'start') return commandLineButton(scene, action.node, joinCommandLine(action.command));
  const { id, name } = action.node;
  return textButton(
    t('Start {0}', name),
    () => scene.pageActions.call({ name: 'node', node: id, action: 'start' }),
    {
      icon: 'debug-start',
      kind: 'small',
    },
  );
}

function commandLineButton({ pageActions }: PageScene, { id, name }: NodeSnapshot, line: string): VNode {
  return el(
    'div',
    { class: 'typed' },
    el(
      'button',
      {
        class: 'unfold',
        type: 'button',
        title: t('Type on {0}: {1}', name, line),
        on: { click: () => pageActions.proposeCommand(name, line) },
      },
      el('code', {}, line),
    ),
    copyButton(`${id} ${line}`, t('Copy Command'), () => line, pageActions.redraw, true),
  );
}
