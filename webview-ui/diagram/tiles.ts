import { describeNode } from '../../src/core/model/health/describe';
import { nameWithin } from '../../src/core/model/node-names';
import type { Level, NodeSnapshot } from '../../src/core/model/snapshot';
import { membersOf, type Shard } from '../../src/core/model/topology';
import { localize, number, t } from '../l10n';
import { el, screenReaderOnly, type VNode } from '../rendering/elements';
import { memoEach } from '../rendering/memo';
import type { PageActions, Scene } from '../state/scene';
import { icon } from '../widgets/icons';
import { levelWord } from '../widgets/marks';
import { consoleMark } from './node-mark';

/** Many shards: one tile for each, colored by load. Details are in the side panel and in the table. */
export function tiles(scene: Scene): VNode {
  const { shards } = scene.structure;
  const loads = shards.map(({ master }) => operations(master));
  const most = Math.max(...loads, 1);
  return el(
    'ul',
    { key: 'tiles', class: 'wall', 'aria-label': t('Shards') },
    ...shards.map((shard, i) => shardTile(shard, (loads[i] ?? 0) / most, scene)),
  );
}

const operations = (node: NodeSnapshot | undefined): number =>
  node?.answer.kind === 'data' ? node.answer.server.opsPerSecond : 0;

function shardTile(shard: Shard, load: number, scene: Scene): VNode {
  const nodes = membersOf(shard);
  const [node] = nodes;
  if (!node) return el('li', { key: shard.key });
  const levels = nodes.map((n) => scene.healthOf(n).level);
  const { selected, snapshot, act } = scene;
  const level: Level = scene.isBroken(shard) ? 'error' : (levels.find((l) => l !== 'ok') ?? 'ok');
  return tile(
    shard.key,
    node.id,
    /\d{4,}$/.exec(node.name)?.[0] ?? nameWithin(node, snapshot),
    t('{0}/s', number(operations(shard.master))),
    t('{0}: {1} ({2})', node.name, localize(describeNode(node, snapshot)), levelWord(level)),
    level,
    // Rounded to a tenth of the scale, which is as much as the eye can distinguish.
    Math.round(load * 10),
    selected !== undefined && nodes.includes(selected),
    scene.isBroken(shard),
    nodes.some((one) => one === scene.consoleNode),
    act,
  );
}

/** Memoized, because most tiles look the same as a second ago. */
const tile = memoEach(
  (
    id: string,
    name: string,
    rate: string,
    says: string,
    level: Level,
    load: number,
    selected: boolean,
    isBroken: boolean,
    hasConsole: boolean,
    act: PageActions,
  ): VNode =>
    el(
      'li',
      { key: id },
      el(
        'button',
        {
          class: `tile ${level}${selected ? ' sel' : ''}${isBroken ? ' down' : ''}`,
          type: 'button',
          'data-node': id,
          title: says,
          css: { '--h': `${load * 4}%` },
          on: { click: () => act.show({ kind: 'node', id }) },
        },
        name,
        el('small', {}, rate),
        screenReaderOnly(says),
        level === 'ok'
          ? icon('crown', 'crown')
          : level !== 'pending' && icon(level === 'error' ? 'error' : 'warning'),
      ),
      hasConsole && consoleMark(),
    ),
);
