import type { NodeSnapshot } from '../../src/core/model/snapshot';
import { findNodeAt } from '../../src/core/model/topology';
import { t } from '../l10n';
import { type Child, el, svg, type VNode } from '../rendering/elements';
import { heightOf } from '../rendering/measure';
import { nodesInDisplayOrder, type PageScene } from '../state/scene';
import { nodeCard } from './node-card';
import { shardRows } from './shard';

/** px */
const GAP = 8;
const WIDTH = 96;
const PADDING = 12;
const DEFAULT_CARD_HEIGHT = 66;

/** Where a card is in its column, px. */
interface CardPosition {
  readonly top: number;
  readonly height: number;
}

/** Cards are as tall as their text. When one changes, the page is rendered again. */
function cardHeights(columnSelector: string, count: number): number[] {
  const cards = document.querySelectorAll(`.watch ${columnSelector} .node`);
  return Array.from(
    { length: count },
    (_, i) => (heightOf(cards[i] ?? null) ?? DEFAULT_CARD_HEIGHT) + PADDING,
  );
}

const totalHeight = (heights: readonly number[], gap: number): number =>
  heights.reduce((sum, height) => sum + height + gap, 0);

const cardPositions = (heights: readonly number[], gap: number): CardPosition[] =>
  heights.map((height, i) => ({ top: totalHeight(heights.slice(0, i), gap), height }));

/** Sentinels on the left, nodes on the right, and a band from each sentinel to the node that it considers master. */
export function sentinelDiagram(scene: PageScene): VNode {
  const { sentinels, shards } = scene.structure;
  const byRole = nodesInDisplayOrder({ shards, sentinels: [] });
  // Cards keep their places in a failover; the bands move.
  const dataNodes = [...byRole].sort((a, b) => a.index - b.index || a.name.localeCompare(b.name));
  const leftHeights = cardHeights('.watchmen', sentinels.length);
  const rightHeights = cardHeights('.data', dataNodes.length);
  const height = Math.max(totalHeight(leftHeights, GAP), totalHeight(rightHeights, GAP), 2 * GAP) - GAP;
  const leftGap = (height - totalHeight(leftHeights, 0)) / Math.max(1, leftHeights.length - 1);
  return el(
    'div',
    {
      key: 'watch',
      class: 'watch',
      after: (watch) => {
        for (const card of watch.querySelectorAll('.node')) heightOf(card);
      },
    },
    el(
      'ul',
      { key: 'sentinels', class: 'watchmen o0', 'aria-label': t('Sentinels') },
      ...sentinels.map((node) => nodeCard(node, scene)),
    ),
    svg(
      'svg',
      {
        key: 'bands',
        class: 'calls',
        viewBox: `0 0 ${WIDTH} ${height}`,
        width: WIDTH,
        height,
        preserveAspectRatio: 'none',
        'aria-hidden': 'true',
      },
      ...bands(
        sentinels,
        dataNodes,
        [cardPositions(leftHeights, leftGap), cardPositions(rightHeights, GAP)],
        scene,
      ),
    ),
    el('div', { key: 'data', class: 'data o0' }, shardRows(shards, scene, dataNodes)),
  );
}

/** One band for each sentinel whose master is a known node; bands to the same node share its edge. */
function bands(
  sentinels: readonly NodeSnapshot[],
  dataNodes: readonly NodeSnapshot[],
  [left, right]: readonly [readonly CardPosition[], readonly CardPosition[]],
  scene: PageScene,
): readonly Child[] {
  const targets = sentinels.map((sentinel) => {
    const view = sentinel.answer.kind === 'sentinel' ? sentinel.answer.views[0] : undefined;
    const master = view && findNodeAt(scene.snapshot, view.masterIp, view.masterPort);
    return { sentinel, view, at: master ? dataNodes.indexOf(master) : -1 };
  });
  return targets.map(({ sentinel, view, at }, i) => {
    const start = left[i];
    const end = right[at];
    if (!view || !start || !end) return undefined;
    const bandsToMaster = targets.filter((one) => one.at === at);
    const bandHeight = end.height / bandsToMaster.length;
    const top = end.top + bandsToMaster.findIndex((one) => one.sentinel === sentinel) * bandHeight;
    const startTop = start.top;
    const isDown = view.flags.some((flag) => flag === 's_down' || flag === 'o_down');
    const middle = WIDTH / 2;
    return svg('path', {
      key: sentinel.id,
      class: `band${isDown && !scene.doing ? ' down' : ''}`,
      d: `M0 ${startTop}C${middle} ${startTop} ${middle} ${top} ${WIDTH} ${top}V${top + bandHeight}C${middle} ${top + bandHeight} ${middle} ${startTop + start.height} 0 ${startTop + start.height}Z`,
    });
  });
}
