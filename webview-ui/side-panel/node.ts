import {
  capabilities,
  discoveredCapabilities,
  nodeCapabilities,
  shownRole,
} from '../../src/core/model/capabilities';
import type { NodeSnapshot } from '../../src/core/model/snapshot';
import { addressOf, membersOf, observedRole } from '../../src/core/model/topology';
import type { NodeAction } from '../../src/protocol';
import { nameParts } from '../diagram/node-card';
import { shardRows } from '../diagram/shard';
import { t } from '../l10n';
import { roleWord } from '../node-table';
import { type Child, el, type VNode } from '../rendering/elements';
import type { Scene } from '../state/scene';
import { ACTIVITY } from '../state/view-state';
import { actionLabel } from '../widgets/action-labels';
import { heading, iconButton, openMenu, textButton } from '../widgets/controls';
import { copyButton } from '../widgets/copy';
import type { IconName } from '../widgets/icons';
import { statusIcon } from '../widgets/marks';
import { activityOf } from './activity';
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

type Tool = keyof typeof ICONS;

/** A node's actions, facts and activity. */
export function nodePanel(node: NodeSnapshot, scene: Scene): readonly Child[] {
  const { act, healthOf } = scene;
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
        el('span', { class: 'dim plain' }, ` ${roleWord(node, scene)}`),
      ),
      iconButton('close', t('Back to activity'), () => act.show(ACTIVITY), { kind: 'small' }),
    ),
    actions(node, scene),
    family(node, scene),
    factList(
      'facts',
      facts.filter((fact) => !fact.seldom),
    ),
    lag(node, scene),
    moreDetails(
      node.id,
      facts.filter((fact) => fact.seldom),
      act,
    ),
    activityOf(node, scene),
  ];
}

/** The most frequent actions, as icons except for Start and Stop; the others are in the same menu as in the tree. */
function actions(node: NodeSnapshot, { act, runningAction, snapshot }: Scene): VNode {
  if (!node.container)
    return copyButton(node.id, t('Copy Address'), () => addressOf(node) ?? node.name, act.redraw);
  const can = new Set(capabilities(node));
  const isBusy = runningAction(node.id)?.kind === 'running';
  const locked = discoveredCapabilities(node, snapshot).includes('locked');
  const run = (action: NodeAction) => () => act.call({ name: 'node', node: node.id, action });
  const tool = (action: Tool) =>
    action === 'start' || action === 'stop'
      ? textButton(actionLabel(action), run(action), { key: action, icon: ICONS[action], disabled: isBusy })
      : iconButton(ICONS[action], actionLabel(action), run(action), { key: action, disabled: isBusy });
  const looks: readonly (Tool | false)[] = [
    can.has('reachable') && 'openCli',
    can.has('logs') && 'showLogs',
    can.has('reachable') && 'copyAddress',
  ];
  const changes: readonly (Tool | false)[] = [
    can.has('startable') && 'start',
    can.has('unpausable') && 'unpause',
    can.has('stoppable') && 'stop',
    can.has('stoppable') && 'restart',
    can.has('pausable') && 'pause',
  ];
  const menu = JSON.stringify({
    webviewSection: 'node',
    redisNode: node.id,
    redisCan: nodeCapabilities(shownRole(node), node, snapshot).join(' '),
    preventDefaultContextMenuItems: true,
  });
  return el(
    'div',
    { key: 'actions', class: 'strip', role: 'toolbar', 'aria-label': t('Actions on {0}', node.name) },
    locked &&
      textButton(actionLabel('enterPassword'), run('enterPassword'), {
        kind: 'second',
        key: 'enterPassword',
      }),
    ...looks.filter((action) => action !== false).map(tool),
    el('i', { key: 'sep', class: 'sep' }),
    ...changes.filter((action) => action !== false).map(tool),
    iconButton('ellipsis', t('More actions'), openMenu, { key: 'menu', menu }),
  );
}

/** The nodes of this node's shard, if the diagram only shows shards as tiles. */
function family(node: NodeSnapshot, scene: Scene): Child {
  const { shards } = scene.structure;
  const shard = shards.find((one) => membersOf(one).includes(node));
  if (!shard || document.querySelector('.wall') === null) return undefined;
  return el('div', { key: 'family', class: 'shard o0' }, shardRows([shard], scene));
}

/** A replica's lag over the last five minutes. */
function lag(node: NodeSnapshot, scene: Scene): Child {
  if (observedRole(node) !== 'replica') return undefined;
  const shard = scene.structure.shards.find((one) => one.replicas.includes(node));
  return el(
    'section',
    { key: 'lag', 'aria-labelledby': 'lag-title' },
    heading('lag-title', t('Lag'), el('span', { key: 'aside', class: 'dim plain' }, t('last 5 minutes'))),
    lagChart({
      name: node.name,
      ring: scene.history.of(node.id, 'lagBytes'),
      oneSecond: masterFigures(shard?.master, scene)?.rate,
      until: scene.asOf,
    }),
  );
}
