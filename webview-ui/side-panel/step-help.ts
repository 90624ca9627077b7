import { hidesFindings } from '../../src/core/model/manual-mode';
import type { NodeSnapshot } from '../../src/core/model/snapshot';
import { groupBy } from '../../src/core/model/util/collections';
import type { ExerciseAction, ExerciseStep } from '../../src/core/stored/exercise-plan';
import { joinCommandLine } from '../../src/learn/console/command-line';
import { type ExerciseStepAction, planExerciseStep } from '../../src/learn/console/exercise-step';
import { fillExercisePlaceholders, findNodesByPlanName } from '../../src/learn/exercises/runner/plan-nodes';
import { currentBuiltInStep, currentStepOffersSolution } from '../../src/learn/goals/exercise-steps';
import type { PageTopologyAction } from '../../src/protocol';
import { t } from '../l10n';
import { el, type VNode, type VNodeChild } from '../rendering/elements';
import type { RenderContext } from '../state/render-context';
import { actionLabel } from '../widgets/action-labels';
import { textButton } from '../widgets/controls';
import { copyButton } from '../widgets/copy';
import { exerciseActionItem, exerciseParagraph } from './step-text';

/** The hints and commands that the learner has asked for. Each step begins without them. */
const revealedHelpKeys = new Set<string>();

/** The help of one exercise must not show, unrecorded, in the next. */
const helpKeyOf = ({ snapshot }: RenderContext, stepIndex: number, help: string): string =>
  `${snapshot.id} ${stepIndex} ${help}`;

/** The help that the open step has. @param isAnswered the solution would give the answer to a question away */
export function exerciseStepHelp(
  context: RenderContext,
  { hint, solution = [] }: ExerciseStep,
  stepIndex: number,
  isAnswered: boolean,
): VNodeChild[] {
  const { snapshot, pageActions } = context;
  const builtInStep = currentBuiltInStep(snapshot);
  const canShowSolution = isAnswered && currentStepOffersSolution(snapshot);
  const showFindings = (): void =>
    void pageActions.callExtension({ name: 'step', action: 'help', step: stepIndex, help: 'findings' });
  const buttons = [
    hint !== undefined && revealButton(context, stepIndex, 'hint', t('Hint')),
    hidesFindings(snapshot) && textButton(t('Show Findings'), showFindings, { kind: 'small' }),
    canShowSolution && revealButton(context, stepIndex, 'solution', t('Show Commands')),
    canShowSolution && exerciseActionButton(context, 'doExerciseStep', 'small'),
  ];
  return [
    buttons.some(Boolean) && el('div', { key: 'help', class: 'strip' }, ...buttons),
    revealedHelpKeys.has(helpKeyOf(context, stepIndex, 'hint')) &&
      exerciseParagraph(context, 'hint', hint ?? '', 'clue'),
    revealedHelpKeys.has(helpKeyOf(context, stepIndex, 'solution')) &&
      (builtInStep
        ? commandList(context, planExerciseStep(builtInStep, snapshot))
        : el(
            'ul',
            { key: 'commands', class: 'commands' },
            ...solution.flatMap((one) => solutionItems(context, one)),
          )),
  ];
}

function revealButton(
  context: RenderContext,
  stepIndex: number,
  help: 'hint' | 'solution',
  label: string,
): VNode {
  const { pageActions } = context;
  const key = helpKeyOf(context, stepIndex, help);
  const click = async (): Promise<void> => {
    if (
      !revealedHelpKeys.delete(key) &&
      (await pageActions.callExtension({ name: 'step', action: 'help', step: stepIndex, help })).ok
    )
      revealedHelpKeys.add(key);
    pageActions.redraw();
    document.querySelector(help === 'hint' ? '.clue' : '.commands')?.scrollIntoView({ block: 'nearest' });
  };
  return textButton(label, () => void click(), { key, kind: 'small', expanded: revealedHelpKeys.has(key) });
}

/** Whether the topology takes no operation now. */
export const isTopologyBusy = ({
  runningActionOf,
  engineProblem,
  exerciseStepStatus: stepStatus,
}: RenderContext): boolean =>
  engineProblem !== undefined ||
  runningActionOf()?.kind === 'running' ||
  stepStatus?.progressMessage !== undefined;

export const exerciseActionButton = (
  context: RenderContext,
  action: PageTopologyAction,
  kind: 'second' | 'small',
): VNode =>
  textButton(actionLabel(action), () => context.pageActions.runCommand({ name: 'topology', action }), {
    kind,
    disabled: isTopologyBusy(context) && action !== 'copyPassword',
  });

function solutionItems(context: RenderContext, action: ExerciseAction): VNodeChild[] {
  if (!('run' in action)) return [exerciseActionItem(context, action)];
  const { snapshot } = context;
  const nodes = [action.on].flat().flatMap((name) => findNodesByPlanName(name, snapshot));
  if (nodes.length === 0) return [exerciseActionItem(context, action)];
  return nodes.map((node) =>
    el(
      'li',
      {},
      el('p', { class: 'dim' }, t('On {0}:', node.name)),
      ...[action.run]
        .flat()
        .map((line) => commandLineButton(context, node, fillExercisePlaceholders(line, snapshot))),
    ),
  );
}

function commandList(context: RenderContext, actions: readonly ExerciseStepAction[]): VNode {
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
        ...nodeActions.map((action) => actionLine(context, action)),
      ),
    ),
  );
}

function actionLine(context: RenderContext, action: ExerciseStepAction): VNode {
  if (action.kind !== 'start')
    return commandLineButton(context, action.node, joinCommandLine(action.command));
  const { id, name } = action.node;
  return textButton(
    t('Start {0}', name),
    () => context.pageActions.runCommand({ name: 'node', node: id, action: 'start' }),
    {
      icon: 'debug-start',
      kind: 'small',
    },
  );
}

function commandLineButton({ pageActions }: RenderContext, { id, name }: NodeSnapshot, line: string): VNode {
  return el(
    'div',
    { class: 'typed' },
    el(
      'button',
      {
        class: 'unfold',
        type: 'button',
        title: t('Type on {0}: {1}', name, line),
        on: { click: () => pageActions.prefillConsole(name, line) },
      },
      el('code', {}, line),
    ),
    copyButton(`${id} ${line}`, t('Copy Command'), () => line, pageActions.redraw, true),
  );
}
