import {
  additionCapabilities,
  discoveredCapabilities,
  topologyCapabilities,
} from '../src/core/model/capabilities';
import { areAllNodesStopped, containerCapabilities } from '../src/core/model/container-capabilities';
import { needsRepair } from '../src/core/model/health/topology-health';
import { awaitsManualSetup } from '../src/core/model/manual-mode';
import { repairableFindings } from '../src/core/model/rules/rule';
import { isReadOnly } from '../src/core/model/sources';
import { currentStepIndex } from '../src/learn/goals/exercise-steps';
import type { PageTopologyAction } from '../src/protocol';
import { consoleToggle } from './console/console';
import { t } from './l10n';
import { currentSlotMoveDraft, openSlotMoveForm } from './migration/draft';
import { el, type VNode, type VNodeChild } from './rendering/elements';
import type { RenderContext } from './state/render-context';
import { serverVersionsLabel } from './versions';
import { actionLabel } from './widgets/action-labels';
import { iconButton, openContextMenu, textButton } from './widgets/controls';

/**
 * The topology's name, key facts and actions: at most one primary action, a few frequent ones, and VS Code's menu for
 * the rest.
 */
export function titleBar(context: RenderContext): VNode {
  const {
    snapshot,
    findings,
    engineName,
    usesTls: tls,
    pageActions,
    runningActionOf,
    engineProblem,
  } = context;
  const availableActions = new Set<string>(topologyCapabilities(snapshot));
  if (repairableFindings(findings).length > 0) availableActions.add('repairable');
  const isEngineUnreachable = engineProblem !== undefined;
  const areActionsDisabled = runningActionOf()?.kind === 'running' || isEngineUnreachable;
  const actionHandler = (action: PageTopologyAction) => () =>
    pageActions.runCommand({ name: 'topology', action });
  const quietButton = (
    action: PageTopologyAction,
    icon: Parameters<typeof iconButton>[0],
    shrinks?: 'last',
  ) =>
    textButton(actionLabel(action), actionHandler(action), {
      key: action,
      icon,
      kind: 'quiet',
      iconCollapseOrder: shrinks,
      disabled: areActionsDisabled,
    });
  // The manifest's `webview/context` menu entries match these words.
  const menuContext = (actions: readonly string[]) =>
    JSON.stringify({
      redisTopology: snapshot.id,
      redisCan: actions.join(' '),
      preventDefaultContextMenuItems: true,
    });
  const openReshardForm = () => {
    openSlotMoveForm('reshard');
    pageActions.redraw();
  };
  const additions = additionCapabilities(snapshot);
  const menuActions = [...availableActions].filter(
    (word) => !additions.some((addition) => addition === word),
  );
  // In an exercise, these actions wait until the learner has connected the nodes.
  const areNodesConnected = !awaitsManualSetup(snapshot);
  // An engine without a name is called by its address. That of a local socket tells nothing about the topology.
  const engineLabel = /^(unix|npipe):/.test(engineName) ? '' : engineName;
  const facts = [shapeLabel(context), serverVersionsLabel(snapshot), tls ? 'TLS' : '', engineLabel];
  return el(
    'header',
    { key: 'bar', class: `bar of-${snapshot.shape}` },
    el('h1', { title: snapshot.name }, snapshot.name),
    el(
      'p',
      { class: 'facts' },
      ...facts.filter((fact) => fact !== '').map((fact, i) => el('span', {}, i === 0 ? fact : ` · ${fact}`)),
    ),
    el(
      'div',
      { class: 'acts', role: 'toolbar', 'aria-label': t('Actions on {0}', snapshot.name) },
      areNodesConnected &&
        availableActions.has('canFailOver') &&
        quietButton('failover', 'arrow-swap', 'last'),
      areNodesConnected &&
        availableActions.has('movable') &&
        textButton(t('Move Slots…'), openReshardForm, {
          key: 'reshard',
          icon: 'move',
          iconCollapseOrder: 'last',
          kind: 'quiet',
          disabled: isEngineUnreachable,
        }),
      areNodesConnected &&
        additions.length > 0 &&
        textButton(t('Add'), openContextMenu, {
          key: 'add',
          icon: 'add',
          kind: 'quiet',
          menuContext: menuContext(additions),
          disabled: isEngineUnreachable,
        }),
      // Only the gap after it changes with the state, so that the other buttons keep their places.
      stateDependentButton(context),
      el('i', { key: 'spacer', class: 'spacer' }),
      areNodesConnected &&
        availableActions.has('running') &&
        textButton(actionLabel('copyConnectionCode'), actionHandler('copyConnectionCode'), {
          key: 'copyConnectionCode',
          icon: 'plug',
          kind: isReadyToConnect(context) ? 'primary' : 'quiet',
          iconCollapseOrder: 'last',
          disabled: areActionsDisabled,
        }),
      !context.openDrillReport && !context.openProgramsReport && consoleToggle(context),
      isReadOnly(snapshot)
        ? quietButton('copyDiagnosis', 'copy')
        : iconButton('ellipsis', t('More actions'), openContextMenu, {
            key: 'menu',
            menuContext: menuContext(menuActions),
          }),
    ),
  );
}

function urgentAction({
  snapshot,
  findings,
  migrationStatus: migration,
}: RenderContext): PageTopologyAction | undefined {
  if (snapshot.nodes.some((node) => discoveredCapabilities(node, snapshot).includes('locked')))
    return 'enterPassword';
  // A learner is meant to find the fault, and a migration opens slots on purpose.
  return needsRepair(snapshot, findings) && currentStepIndex(snapshot) === undefined && !migration.progress
    ? 'fix'
    : undefined;
}

/** Whether all is well and nothing else asks for attention, so that the next step is to use the topology. */
function isReadyToConnect(context: RenderContext): boolean {
  const {
    snapshot,
    health,
    engineProblem,
    nextStart,
    migrationStatus: migration,
    runningDrill,
    openDrillReport: drill,
    openProgramsReport: programs,
  } = context;
  if (health.level !== 'ok' || engineProblem || urgentAction(context) || nextStart?.hasPatch) return false;
  if (migration.progress || runningDrill || drill || programs) return false;
  return (
    !snapshot.exercise && !currentSlotMoveDraft() && context.consoleModel.pasteController.state !== 'review'
  );
}

/** The action that the topology's state calls for. Fault injection is only offered if all is well. */
function stateDependentButton(context: RenderContext): VNodeChild {
  const {
    snapshot,
    health,
    migrationStatus: migration,
    pageActions,
    runningActionOf,
    engineProblem,
  } = context;
  // The header offers to start a topology that is stopped as a whole.
  if (snapshot.state !== 'complete' || engineProblem || areAllNodesStopped(snapshot)) return undefined;
  // A drill brings back the node that it has broken. A partition has to be healed first, which the header offers.
  if (context.runningDrill || snapshot.partition) return undefined;
  const disabled = runningActionOf()?.kind === 'running';
  const actionHandler = (action: PageTopologyAction) => () =>
    pageActions.runCommand({ name: 'topology', action });
  const primaryButton = (action: PageTopologyAction): VNode =>
    textButton(actionLabel(action), actionHandler(action), { key: 'state', kind: 'primary', disabled });
  const urgentTopologyAction = urgentAction(context);
  if (urgentTopologyAction) return primaryButton(urgentTopologyAction);
  const stoppedNodes = snapshot.nodes.filter((node) => containerCapabilities(node).includes('startable'));
  const [firstStopped] = stoppedNodes;
  if (firstStopped && stoppedNodes.length === 1) {
    const start = () => pageActions.runCommand({ name: 'node', node: firstStopped.id, action: 'start' });
    return textButton(t('Start {0}', firstStopped.name), start, {
      iconCollapseOrder: 'late',
      key: 'state',
      icon: 'debug-start',
      kind: 'quiet',
      disabled,
    });
  }
  if (firstStopped)
    return textButton(actionLabel('startAll'), actionHandler('startAll'), {
      key: 'state',
      icon: 'debug-start',
      iconCollapseOrder: 'late',
      kind: 'quiet',
      disabled,
    });
  if (context.nextStart?.hasPatch) return primaryButton('fixFiles');
  if (isReadOnly(snapshot) || health.level !== 'ok' || migration.progress) return undefined;
  return textButton(actionLabel('drill'), actionHandler('drill'), {
    key: 'state',
    icon: 'beaker',
    iconCollapseOrder: 'late',
    kind: 'quiet',
    disabled,
  });
}

function shapeLabel({ snapshot }: RenderContext): string {
  switch (snapshot.shape) {
    case 'replication':
      return t('Replication');
    case 'sentinel':
      return t('Sentinel');
    case 'cluster':
      return t('Cluster');
  }
}
