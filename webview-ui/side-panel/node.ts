import { discoveredCapabilities, displayRoleOf, nodeCapabilities } from '../../src/core/model/capabilities';
import type { NodeSnapshot } from '../../src/core/model/snapshot';
import { nodeAddressOf, observedRole, shardNodesOf } from '../../src/core/model/topology';
import type { PageNodeAction } from '../../src/protocol';
import { nodeNameParts } from '../diagram/node-card';
import { shardNodeCards } from '../diagram/shard';
import { t } from '../l10n';
import { nodeRoleLabel } from '../node-table';
import { el, type VNode, type VNodeChild } from '../rendering/elements';
import type { RenderContext } from '../state/render-context';
import { ACTIVITY_SIDE_PANEL } from '../state/view-state';
import { actionLabel } from '../widgets/action-labels';
import { iconButton, openContextMenu, sectionHeading, textButton } from '../widgets/controls';
import { copyButton } from '../widgets/copy';
import type { IconName } from '../widgets/icons';
import { statusIcon } from '../widgets/status-icon';
import { nodeActivitySection } from './activity';
import { lagChart } from './lag-chart';
import { moreNodeDetails, nodeFactList } from './node-details';
import { nodeFacts } from './node-facts';
import { masterReplicationStats } from './replication-stats';

const ICON_BY_ACTION = {
  openCli: 'terminal',
  showLogs: 'output',
  copyAddress: 'copy',
  start: 'debug-start',
  stop: 'debug-stop',
  restart: 'debug-restart',
  pause: 'debug-pause',
  unpause: 'debug-start',
} satisfies Partial<Record<PageNodeAction, IconName>>;

type ToolbarAction = keyof typeof ICON_BY_ACTION;

/** A node's actions, facts and activity. */
export function nodePanel(node: NodeSnapshot, context: RenderContext): readonly VNodeChild[] {
  const { pageActions, healthOf } = context;
  const facts = nodeFacts(node, context);
  return [
    sectionHeading(
      'node-title',
      '',
      el(
        'span',
        { key: 'name', class: 'node-name' },
        statusIcon(healthOf(node).level),
        ...nodeNameParts(node, context.snapshot),
        el('span', { class: 'dim plain' }, ` ${nodeRoleLabel(node, context)}`),
      ),
      iconButton('close', t('Back to activity'), () => pageActions.showInSidePanel(ACTIVITY_SIDE_PANEL), {
        kind: 'small',
      }),
    ),
    nodeToolbar(node, context),
    shardCards(node, context),
    nodeFactList(
      'facts',
      facts.filter((fact) => !fact.isRarelyNeeded),
    ),
    lagSection(node, context),
    moreNodeDetails(
      node.id,
      facts.filter((fact) => fact.isRarelyNeeded),
      pageActions,
    ),
    nodeActivitySection(node, context),
  ];
}

/** The most frequent actions, as icons except for Start and Stop; the others are in the same menu as in the tree. */
function nodeToolbar(node: NodeSnapshot, { pageActions, runningActionOf, snapshot }: RenderContext): VNode {
  if (!node.container)
    return copyButton(node.id, t('Copy Address'), () => nodeAddressOf(node) ?? node.name, pageActions.redraw);
  const capabilities = new Set(nodeCapabilities(displayRoleOf(node), node, snapshot));
  const isBusy = runningActionOf(node.id)?.kind === 'running';
  const needsPassword = discoveredCapabilities(node, snapshot).includes('locked');
  const actionHandler = (action: PageNodeAction) => () =>
    pageActions.runCommand({ name: 'node', node: node.id, action });
  const toolButton = (action: ToolbarAction) =>
    action === 'start' || action === 'stop'
      ? textButton(actionLabel(action), actionHandler(action), {
          key: action,
          icon: ICON_BY_ACTION[action],
          disabled: isBusy,
        })
      : iconButton(ICON_BY_ACTION[action], actionLabel(action), actionHandler(action), {
          key: action,
          disabled: isBusy,
        });
  const readActions: readonly (ToolbarAction | false)[] = [
    capabilities.has('reachable') && 'openCli',
    capabilities.has('logs') && 'showLogs',
    capabilities.has('reachable') && 'copyAddress',
  ];
  const lifecycleActions: readonly (ToolbarAction | false)[] = [
    capabilities.has('startable') && 'start',
    capabilities.has('unpausable') && 'unpause',
    capabilities.has('stoppable') && 'stop',
    capabilities.has('stoppable') && 'restart',
    capabilities.has('pausable') && 'pause',
  ];
  const menuContext = JSON.stringify({
    webviewSection: 'node',
    redisNode: node.id,
    redisCan: [...capabilities].join(' '),
    preventDefaultContextMenuItems: true,
  });
  return el(
    'div',
    { key: 'actions', class: 'strip', role: 'toolbar', 'aria-label': t('Actions on {0}', node.name) },
    needsPassword &&
      textButton(actionLabel('enterPassword'), actionHandler('enterPassword'), {
        kind: 'second',
        key: 'enterPassword',
      }),
    ...readActions.filter((action) => action !== false).map(toolButton),
    el('i', { key: 'sep', class: 'sep' }),
    ...lifecycleActions.filter((action) => action !== false).map(toolButton),
    iconButton('ellipsis', t('More actions'), openContextMenu, { key: 'menu', menuContext }),
  );
}

/** The nodes of this node's shard, if the diagram only shows shards as tiles. */
function shardCards(node: NodeSnapshot, context: RenderContext): VNodeChild {
  const { shards } = context.structure;
  const shard = shards.find((one) => shardNodesOf(one).includes(node));
  if (!shard || document.querySelector('.wall') === null) return undefined;
  return el('div', { key: 'family', class: 'shard o0' }, shardNodeCards([shard], context));
}

/** A replica's lag over the last five minutes. */
function lagSection(node: NodeSnapshot, context: RenderContext): VNodeChild {
  if (observedRole(node) !== 'replica') return undefined;
  const shard = context.structure.shards.find((one) => one.replicas.includes(node));
  return el(
    'section',
    { key: 'lag', 'aria-labelledby': 'lag-title' },
    sectionHeading(
      'lag-title',
      t('Lag'),
      el('span', { key: 'aside', class: 'dim plain' }, t('last 5 minutes')),
    ),
    lagChart({
      name: node.name,
      lagSamples: context.metricsHistory.seriesOf(node.id, 'lagBytes'),
      bytesPerSecond: masterReplicationStats(shard?.master, context)?.bytesPerSecond,
      endTimeMs: context.snapshotTime,
    }),
  );
}
