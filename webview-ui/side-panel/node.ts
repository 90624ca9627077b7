import {
  containerCapabilities,
  discoveredCapabilities,
  displayRoleOf,
  nodeCapabilities,
} from '../../src/core/model/capabilities';
import type { NodeSnapshot } from '../../src/core/model/snapshot';
import { nodeAddressOf, observedRole, shardNodesOf } from '../../src/core/model/topology';
import type { NodeAction } from '../../src/protocol';
import { nameParts } from '../diagram/node-card';
import { shardRows } from '../diagram/shard';
import { t } from '../l10n';
import { roleLabel } from '../node-table';
import { type Child, el, type VNode } from '../rendering/elements';
import type { PageScene } from '../state/scene';
import { ACTIVITY_VIEW } from '../state/view-state';
import { actionLabel } from '../widgets/action-labels';
import { heading, iconButton, openMenu, textButton } from '../widgets/controls';
import { copyButton } from '../widgets/copy';
import type { IconName } from '../widgets/icons';
import { statusIcon } from '../widgets/marks';
import { nodeActivitySection } from './activity';
import { lagChart } from './lag-chart';
import { factList, moreDetails } from './node-details';
import { nodeFacts } from './node-facts';
import { masterFigures } from './replication-figures';

const ICONS = {
  openCli: 'terminal',
  showLogs: 'output',
  copyAddress: 'copy',
  start: 'debug-start',
  stop: 'debug-stop',
  restart: 'debug-restart',
  pause: 'debug-pause',
  unpause: 'debug-start',
} satisfies Partial<Record<NodeAction, IconName>>;

type ToolbarAction = keyof typeof ICONS;

/** A node's actions, facts and activity. */
export function nodePanel(node: NodeSnapshot, scene: PageScene): readonly Child[] {
  const { pageActions, healthOf } = scene;
  const facts = nodeFacts(node, scene);
  return [
    heading(
      'node-title',
      '',
      el(
        'span',
        { key: 'name', class: 'node-name' },
        statusIcon(healthOf(node).level),
        ...nameParts(node, scene.snapshot),
        el('span', { class: 'dim plain' }, ` ${roleLabel(node, scene)}`),
      ),
      iconButton('close', t('Back to activity'), () => pageActions.showInSidePanel(ACTIVITY_VIEW), {
        kind: 'small',
      }),
    ),
    nodeToolbar(node, scene),
    shardCards(node, scene),
    factList(
      'facts',
      facts.filter((fact) => !fact.isRare),
    ),
    lagSection(node, scene),
    moreDetails(
      node.id,
      facts.filter((fact) => fact.isRare),
      pageActions,
    ),
    nodeActivitySection(node, scene),
  ];
}

/** The most frequent actions, as icons except for Start and Stop; the others are in the same menu as in the tree. */
function nodeToolbar(node: NodeSnapshot, { pageActions, runningAction, snapshot }: PageScene): VNode {
  if (!node.container)
    return copyButton(node.id, t('Copy Address'), () => nodeAddressOf(node) ?? node.name, pageActions.redraw);
  const available = new Set(containerCapabilities(node));
  const isBusy = runningAction(node.id)?.kind === 'running';
  const isLocked = discoveredCapabilities(node, snapshot).includes('locked');
  const actionHandler = (action: NodeAction) => () =>
    pageActions.call({ name: 'node', node: node.id, action });
  const toolButton = (action: ToolbarAction) =>
    action === 'start' || action === 'stop'
      ? textButton(actionLabel(action), actionHandler(action), {
          key: action,
          icon: ICONS[action],
          disabled: isBusy,
        })
      : iconButton(ICONS[action], actionLabel(action), actionHandler(action), {
          key: action,
          disabled: isBusy,
        });
  const readActions: readonly (ToolbarAction | false)[] = [
    available.has('reachable') && 'openCli',
    available.has('logs') && 'showLogs',
    available.has('reachable') && 'copyAddress',
  ];
  const lifecycleActions: readonly (ToolbarAction | false)[] = [
    available.has('startable') && 'start',
    available.has('unpausable') && 'unpause',
    available.has('stoppable') && 'stop',
    available.has('stoppable') && 'restart',
    available.has('pausable') && 'pause',
  ];
  const menu = JSON.stringify({
    webviewSection: 'node',
    redisNode: node.id,
    redisCan: nodeCapabilities(displayRoleOf(node), node, snapshot).join(' '),
    preventDefaultContextMenuItems: true,
  });
  return el(
    'div',
    { key: 'actions', class: 'strip', role: 'toolbar', 'aria-label': t('Actions on {0}', node.name) },
    isLocked &&
      textButton(actionLabel('enterPassword'), actionHandler('enterPassword'), {
        kind: 'second',
        key: 'enterPassword',
      }),
    ...readActions.filter((action) => action !== false).map(toolButton),
    el('i', { key: 'sep', class: 'sep' }),
    ...lifecycleActions.filter((action) => action !== false).map(toolButton),
    iconButton('ellipsis', t('More actions'), openMenu, { key: 'menu', menu }),
  );
}

/** The nodes of this node's shard, if the diagram only shows shards as tiles. */
function shardCards(node: NodeSnapshot, scene: PageScene): Child {
  const { shards } = scene.structure;
  const shard = shards.find((one) => shardNodesOf(one).includes(node));
  if (!shard || document.querySelector('.wall') === null) return undefined;
  return el('div', { key: 'family', class: 'shard o0' }, shardRows([shard], scene));
}

/** A replica's lag over the last five minutes. */
function lagSection(node: NodeSnapshot, scene: PageScene): Child {
  if (observedRole(node) !== 'replica') return undefined;
  const shard = scene.structure.shards.find((one) => one.replicas.includes(node));
  return el(
    'section',
    { key: 'lag', 'aria-labelledby': 'lag-title' },
    heading('lag-title', t('Lag'), el('span', { key: 'aside', class: 'dim plain' }, t('last 5 minutes'))),
    lagChart({
      name: node.name,
      lagSamples: scene.history.of(node.id, 'lagBytes'),
      bytesPerSecond: masterFigures(shard?.master, scene)?.rate,
      until: scene.asOf,
    }),
  );
}
