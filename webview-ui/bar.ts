import {
  additionCapabilities,
  containerCapabilities,
  discoveredCapabilities,
  isStopped,
  topologyCapabilities,
} from '../src/core/model/capabilities';
import { needsRepair } from '../src/core/model/health/topology-health';
import { isBeingWired } from '../src/core/model/manual-mode';
import { repairableFindings } from '../src/core/model/rules/rule';
import { isReadOnly } from '../src/core/model/sources';
import { currentStepIndex } from '../src/learn/goals/exercise-steps';
import type { TopologyAction } from '../src/protocol';
import { consoleToggle } from './console/console';
import { t } from './l10n';
import { currentDraft, openForm } from './migration/draft';
import { type Child, el, type VNode } from './rendering/elements';
import type { PageScene } from './state/scene';
import { serverVersions } from './versions';
import { actionLabel } from './widgets/action-labels';
import { iconButton, openMenu, textButton } from './widgets/controls';

/**
 * The topology's name, key facts and actions: at most one primary action, a few frequent ones, and VS Code's menu for
 * the rest.
 */
export function titleBar(scene: PageScene): VNode {
  const { snapshot, findings, engineName, tls, pageActions, runningAction, engineProblem } = scene;
  const availableActions = new Set<string>(topologyCapabilities(snapshot));
  if (repairableFindings(findings).length > 0) availableActions.add('repairable');
  const isEngineUnreachable = engineProblem !== undefined;
  const isBusy = runningAction()?.kind === 'running' || isEngineUnreachable;
  const actionHandler = (action: TopologyAction) => () => pageActions.call({ name: 'topology', action });
  const quietButton = (action: TopologyAction, icon: Parameters<typeof iconButton>[0], shrinks?: 'last') =>
    textButton(actionLabel(action), actionHandler(action), {
      key: action,
      icon,
      kind: 'quiet',
      shrinks,
      disabled: isBusy,
    });
  // The manifest's `webview/context` menu entries match these words.
  const menuContext = (actions: readonly string[]) =>
    JSON.stringify({
      redisTopology: snapshot.id,
      redisCan: actions.join(' '),
      preventDefaultContextMenuItems: true,
    });
  const openReshardForm = () => {
    openForm('reshard');
    pageActions.redraw();
  };
  const additions = additionCapabilities(snapshot);
  const menuActions = [...availableActions].filter(
    (word) => !additions.some((addition) => addition === word),
  );
  // In an exercise, these actions wait until the learner has connected the nodes.
  const isWired = !isBeingWired(snapshot);
  // An engine without a name is called by its address. That of a local socket tells nothing about the topology.
  const engineLabel = /^(unix|npipe):/.test(engineName) ? '' : engineName;
  const facts = [shapeLabel(scene), serverVersions(snapshot), tls ? 'TLS' : '', engineLabel];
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
      isWired && availableActions.has('switchable') && quietButton('failover', 'arrow-swap', 'last'),
      isWired &&
        availableActions.has('movable') &&
        textButton(t('Move Slots…'), openReshardForm, {
          key: 'reshard',
          icon: 'move',
          shrinks: 'last',
          kind: 'quiet',
          disabled: isEngineUnreachable,
        }),
      isWired &&
        additions.length > 0 &&
        textButton(t('Add'), openMenu, {
          key: 'add',
          icon: 'add',
          kind: 'quiet',
          menu: menuContext(additions),
          disabled: isEngineUnreachable,
        }),
      // Only the gap after it changes with the state, so that the other buttons keep their places.
      stateButton(scene),
      el('i', { key: 'spacer', class: 'spacer' }),
      isWired &&
        availableActions.has('verifiable') &&
        textButton(actionLabel('copyConnectionCode'), actionHandler('copyConnectionCode'), {
          key: 'copyConnectionCode',
          icon: 'plug',
          kind: isConnectNext(scene) ? 'primary' : 'quiet',
          shrinks: 'last',
          disabled: isBusy,
        }),
      !scene.drill && !scene.programs && consoleToggle(scene),
      isReadOnly(snapshot)
        ? quietButton('copyDiagnosis', 'copy')
        : iconButton('ellipsis', t('More actions'), openMenu, {
            key: 'menu',
            menu: menuContext(menuActions),
          }),
    ),
  );
}

function urgentAction({ snapshot, findings, migration }: PageScene): TopologyAction | undefined {
  if (snapshot.nodes.some((node) => discoveredCapabilities(node, snapshot).includes('locked')))
    return 'enterPassword';
  // A learner is meant to find the fault, and a migration opens slots on purpose.
  return needsRepair(snapshot, findings) && currentStepIndex(snapshot) === undefined && !migration.progress
    ? 'fix'
    : undefined;
}

/** Whether all is well and nothing else asks for attention, so that the next step is to use the topology. */
function isConnectNext(scene: PageScene): boolean {
  const { snapshot, health, engineProblem, nextStart, migration, runningDrill, drill, programs } = scene;
  if (health.level !== 'ok' || engineProblem || urgentAction(scene) || nextStart?.hasPatch) return false;
  if (migration.progress || runningDrill || drill || programs) return false;
  return !snapshot.exercise && !currentDraft() && scene.console.paste.state !== 'review';
}

/** The action that the topology's state calls for. Fault injection is only offered if all is well. */
function stateButton(scene: PageScene): Child {
  const { snapshot, health, migration, pageActions, runningAction, engineProblem } = scene;
  // The header offers to start a topology that is stopped as a whole.
  if (snapshot.state !== 'complete' || engineProblem || isStopped(snapshot)) return undefined;
  // A drill brings back the node that it has broken. A partition has to be healed first, which the header offers.
  if (scene.runningDrill || snapshot.partition) return undefined;
  const disabled = runningAction()?.kind === 'running';
  const actionHandler = (action: TopologyAction) => () => pageActions.call({ name: 'topology', action });
  const primaryButton = (action: TopologyAction): VNode =>
    textButton(actionLabel(action), actionHandler(action), { key: 'state', kind: 'primary', disabled });
  const urgent = urgentAction(scene);
  if (urgent) return primaryButton(urgent);
  const stoppedNodes = snapshot.nodes.filter((node) => containerCapabilities(node).includes('startable'));
  const [firstStopped] = stoppedNodes;
  if (firstStopped && stoppedNodes.length === 1) {
    const start = () => pageActions.call({ name: 'node', node: firstStopped.id, action: 'start' });
    return textButton(t('Start {0}', firstStopped.name), start, {
      shrinks: 'late',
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
      shrinks: 'late',
      kind: 'quiet',
      disabled,
    });
  if (scene.nextStart?.hasPatch) return primaryButton('fixFiles');
  if (isReadOnly(snapshot) || health.level !== 'ok' || migration.progress) return undefined;
  return textButton(actionLabel('drill'), actionHandler('drill'), {
    key: 'state',
    icon: 'beaker',
    shrinks: 'late',
    kind: 'quiet',
    disabled,
  });
}

function shapeLabel({ snapshot }: PageScene): string {
  switch (snapshot.shape) {
    case 'replication':
      return t('Replication');
    case 'sentinel':
      return t('Sentinel');
    case 'cluster':
      return t('Cluster');
  }
}
