import { describeNode } from '../../src/core/model/health/describe';
import { shortNodeName } from '../../src/core/model/node-names';
import type { HealthLevel, NodeSnapshot } from '../../src/core/model/snapshot';
import { type Shard, shardNodesOf } from '../../src/core/model/topology';
import { formatLocalNumber, localize, t } from '../l10n';
import { el, screenReaderOnly, type VNode } from '../rendering/elements';
import { memoizeLastByKey } from '../rendering/memo';
import type { PageActions, RenderContext } from '../state/render-context';
import { icon } from '../widgets/icons';
import { healthLevelName } from '../widgets/status-icon';
import { consoleNodeIndicator } from './node-icons';

/** Many shards: one tile for each, colored by load. Details are in the side panel and in the table. */
export function shardTiles(context: RenderContext): VNode {
  const { shards } = context.structure;
  const loads = shards.map(({ master }) => opsPerSecondOf(master));
  const maxLoad = Math.max(...loads, 1);
  return el(
    'ul',
    { key: 'tiles', class: 'wall', 'aria-label': t('Shards') },
    ...shards.map((shard, i) => shardTile(shard, (loads[i] ?? 0) / maxLoad, context)),
  );
}

const opsPerSecondOf = (node: NodeSnapshot | undefined): number =>
  node?.pollResult.kind === 'data' ? node.pollResult.server.opsPerSecond : 0;

function shardTile(shard: Shard, load: number, context: RenderContext): VNode {
  const nodes = shardNodesOf(shard);
  const [node] = nodes;
  if (!node) return el('li', { key: shard.key });
  const levels = nodes.map((n) => context.healthOf(n).level);
  const { selectedNode, snapshot, pageActions } = context;
  const level: HealthLevel = context.isShardBroken(shard)
    ? 'error'
    : (levels.find((l) => l !== 'ok') ?? 'ok');
  return tile(
    shard.key,
    node.id,
    /\d{4,}$/.exec(node.name)?.[0] ?? shortNodeName(node, snapshot),
    t('{0}/s', formatLocalNumber(opsPerSecondOf(shard.master))),
    t('{0}: {1} ({2})', node.name, localize(describeNode(node, snapshot)), healthLevelName(level)),
    level,
    // Rounded to a tenth of the scale, which is as much as the eye can distinguish.
    Math.round(load * 10),
    selectedNode !== undefined && nodes.includes(selectedNode),
    context.isShardBroken(shard),
    nodes.some((one) => one === context.consoleNode),
    pageActions,
  );
}

/** Memoized, because most tiles look the same as a second ago. */
const tile = memoizeLastByKey(
  (
    id: string,
    name: string,
    rate: string,
    label: string,
    level: HealthLevel,
    load: number,
    isSelected: boolean,
    isBroken: boolean,
    hasConsole: boolean,
    pageActions: PageActions,
  ): VNode =>
    el(
      'li',
      { key: id },
      el(
        'button',
        {
          class: `tile ${level}${isSelected ? ' sel' : ''}${isBroken ? ' down' : ''}`,
          type: 'button',
          'data-node': id,
          title: label,
          css: { '--h': `${load * 4}%` },
          on: { click: () => pageActions.showInSidePanel({ kind: 'node', id }) },
        },
        name,
        el('small', {}, rate),
        screenReaderOnly(label),
        level === 'ok'
          ? icon('crown', 'crown')
          : level !== 'pending' && icon(level === 'error' ? 'error' : 'warning'),
      ),
      hasConsole && consoleNodeIndicator(),
    ),
);
