import {
  capabilities,
  discoveredCapabilities,
  growthCapabilities,
  isStopped,
  topologyCapabilities,
} from '../src/core/model/capabilities';
import { isBeingWired, openStep } from '../src/core/model/exercise-steps';
import { needsRepair } from '../src/core/model/health/topology-health';
import { repairableFindings } from '../src/core/model/rules/rule';
import { isReadOnly } from '../src/core/model/sources';
import type { TopologyAction } from '../src/protocol';
import { consoleToggle } from './console/console';
import { t } from './l10n';
import { openDraft, openForm } from './migration/draft';
import { type Child, el, type VNode } from './rendering/elements';
import type { Scene } from './state/scene';
import { serverVersions } from './versions';
import { actionLabel } from './widgets/action-labels';
import { iconButton, openMenu, textButton } from './widgets/controls';

/**
 * The topology's name, key facts and actions: at most one primary action, a few frequent ones, and VS Code's menu for
 * the rest.
 */
export function bar(scene: Scene): VNode {
  const { snapshot, findings, engineName, tls, act, runningAction, trouble } = scene;
  const can = new Set<string>(topologyCapabilities(snapshot));
  if (repairableFindings(findings).length > 0) can.add('repairable');
  const isAway = trouble !== undefined;
  const isBusy = runningAction()?.kind === 'running' || isAway;
  const call = (action: TopologyAction) => () => act.call({ name: 'topology', action });
  const quiet = (action: TopologyAction, icon: Parameters<typeof iconButton>[0], shrinks?: 'last') =>
    textButton(actionLabel(action), call(action), {
      key: action,
      icon,
      kind: 'quiet',
      shrinks,
      disabled: isBusy,
    });
  // The manifest's `webview/context` menu entries match these words.
  const menu = (words: readonly string[]) =>
    JSON.stringify({
      redisTopology: snapshot.id,
      redisCan: words.join(' '),
      preventDefaultContextMenuItems: true,
    });
  const reshard = () => {
    openForm('reshard');
    act.redraw();
  };
  const additions = growthCapabilities(snapshot);
  const others = [...can].filter((word) => !additions.some((addition) => addition === word));
  // In an exercise, these actions wait until the learner has connected the nodes.
  const isWired = !isBeingWired(snapshot);
  // An engine without a name is called by its address. That of a local socket tells nothing about the topology.
  const where = /^(unix|npipe):/.test(engineName) ? '' : engineName;
  const facts = [shapeWord(scene), serverVersions(snapshot), tls ? 'TLS' : '', where];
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
      isWired && can.has('switchable') && quiet('failover', 'arrow-swap', 'last'),
      isWired &&
        can.has('movable') &&
        textButton(t('Move Slots…'), reshard, {
          key: 'reshard',
          icon: 'move',
          shrinks: 'last',
          kind: 'quiet',
          disabled: isAway,
        }),
      isWired &&
        additions.length > 0 &&
        textButton(t('Add'), openMenu, {
          key: 'add',
          icon: 'add',
          kind: 'quiet',
          menu: menu(additions),
          disabled: isAway,
        }),
      // Only the gap after it changes with the state, so that the other buttons keep their places.
      stateButton(scene),
      el('i', { key: 'spacer', class: 'spacer' }),
      isWired &&
        can.has('verifiable') &&
        textButton(actionLabel('copyConnectionCode'), call('copyConnectionCode'), {
          key: 'copyConnectionCode',
          icon: 'plug',
          kind: isConnectNext(scene) ? 'primary' : 'quiet',
          shrinks: 'last',
          disabled: isBusy,
        }),
      !scene.drill && !scene.programs && consoleToggle(scene),
      isReadOnly(snapshot)
        ? quiet('copyDiagnosis', 'copy')
        : iconButton('ellipsis', t('More actions'), openMenu, { key: 'menu', menu: menu(others) }),
    ),
  );
}

function urgentAction({ snapshot, findings, migration }: Scene): TopologyAction | undefined {
  if (snapshot.nodes.some((node) => discoveredCapabilities(node, snapshot).includes('locked')))
    return 'enterPassword';
  // A learner is meant to find the fault, and a migration opens slots on purpose.
  return needsRepair(snapshot, findings) && openStep(snapshot) === undefined && !migration.progress
    ? 'fix'
    : undefined;
}

/** Whether all is well and nothing else asks for attention, so that the next step is to use the topology. */
function isConnectNext(scene: Scene): boolean {
  const { snapshot, health, trouble, nextStart, migration, runningDrill, drill, programs } = scene;
  if (health.level !== 'ok' || trouble || urgentAction(scene) || nextStart?.hasPatch) return false;
  if (migration.progress || runningDrill || drill || programs) return false;
  return !snapshot.exercise && !openDraft() && scene.console.paste.state !== 'review';
}

/** The action that the topology's state calls for. Fault injection is only offered if all is well. */
function stateButton(scene: Scene): Child {
  const { snapshot, health, migration, act, runningAction, trouble } = scene;
  // The header offers to start a topology that is stopped as a whole.
  if (snapshot.state !== 'complete' || trouble || isStopped(snapshot)) return undefined;
  // A drill brings back the node that it has broken. A partition has to be healed first, which the header offers.
  if (scene.runningDrill || snapshot.partition) return undefined;
  const disabled = runningAction()?.kind === 'running';
  const call = (action: TopologyAction) => () => act.call({ name: 'topology', action });
  const next = (action: TopologyAction): VNode =>
    textButton(actionLabel(action), call(action), { key: 'state', kind: 'primary', disabled });
  const urgent = urgentAction(scene);
  if (urgent) return next(urgent);
  const stopped = snapshot.nodes.filter((node) => capabilities(node).includes('startable'));
  const [one] = stopped;
  if (one && stopped.length === 1) {
    const start = () => act.call({ name: 'node', node: one.id, action: 'start' });
    return textButton(t('Start {0}', one.name), start, {
      shrinks: 'late',
      key: 'state',
      icon: 'debug-start',
      kind: 'quiet',
      disabled,
    });
  }
  if (one)
    return textButton(actionLabel('startAll'), call('startAll'), {
      key: 'state',
      icon: 'debug-start',
      shrinks: 'late',
      kind: 'quiet',
      disabled,
    });
  if (scene.nextStart?.hasPatch) return next('fixFiles');
  if (isReadOnly(snapshot) || health.level !== 'ok' || migration.progress) return undefined;
  return textButton(actionLabel('drill'), call('drill'), {
    key: 'state',
    icon: 'beaker',
    shrinks: 'late',
    kind: 'quiet',
    disabled,
  });
}

function shapeWord({ snapshot }: Scene): string {
  switch (snapshot.shape) {
    case 'replication':
      return t('Replication');
    case 'sentinel':
      return t('Sentinel');
    case 'cluster':
      return t('Cluster');
  }
}
