import type { NodeSnapshot } from '../../src/core/model/snapshot';
import { findNodeAt } from '../../src/core/model/topology';
import { t } from '../l10n';
import { el, svg, type VNode, type VNodeChild } from '../rendering/elements';
import { observedHeightOf } from '../rendering/measure';
import { nodesInDisplayOrder, type RenderContext } from '../state/render-context';
import { nodeCard } from './node-card';
import { shardNodeCards } from './shard';

/** px */
const CARD_GAP_PX = 8;
const BANDS_WIDTH_PX = 96;
const CARD_PADDING_PX = 12;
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
    (_, i) => (observedHeightOf(cards[i] ?? null) ?? DEFAULT_CARD_HEIGHT) + CARD_PADDING_PX,
  );
}

const totalHeight = (heights: readonly number[], gap: number): number =>
  heights.reduce((sum, height) => sum + height + gap, 0);

const cardPositions = (heights: readonly number[], gap: number): CardPosition[] =>
  heights.map((height, i) => ({ top: totalHeight(heights.slice(0, i), gap), height }));

/** Sentinels on the left, nodes on the right, and a band from each sentinel to the node that it considers master. */
export function sentinelDiagram(context: RenderContext): VNode {
  const { sentinels, shards } = context.structure;
  const nodesByRole = nodesInDisplayOrder({ shards, sentinels: [] });
  // Cards keep their places in a failover; the bands move.
  const dataNodes = [...nodesByRole].sort((a, b) => a.index - b.index || a.name.localeCompare(b.name));
  const sentinelCardHeights = cardHeights('.watchmen', sentinels.length);
  const dataCardHeights = cardHeights('.data', dataNodes.length);
  const height =
    Math.max(
      totalHeight(sentinelCardHeights, CARD_GAP_PX),
      totalHeight(dataCardHeights, CARD_GAP_PX),
      2 * CARD_GAP_PX,
    ) - CARD_GAP_PX;
  const sentinelCardGap =
    (height - totalHeight(sentinelCardHeights, 0)) / Math.max(1, sentinelCardHeights.length - 1);
  return el(
    'div',
    {
      key: 'watch',
      class: 'watch',
      afterRender: (watch) => {
        for (const card of watch.querySelectorAll('.node')) observedHeightOf(card);
      },
    },
    el(
      'ul',
      { key: 'sentinels', class: 'watchmen o0', 'aria-label': t('Sentinels') },
      ...sentinels.map((node) => nodeCard(node, context)),
    ),
    svg(
      'svg',
      {
        key: 'bands',
        class: 'calls',
        viewBox: `0 0 ${BANDS_WIDTH_PX} ${height}`,
        width: BANDS_WIDTH_PX,
        height,
        preserveAspectRatio: 'none',
        'aria-hidden': 'true',
      },
      ...sentinelToMasterBands(
        sentinels,
        dataNodes,
        [cardPositions(sentinelCardHeights, sentinelCardGap), cardPositions(dataCardHeights, CARD_GAP_PX)],
        context,
      ),
    ),
    el('div', { key: 'data', class: 'data o0' }, shardNodeCards(shards, context, dataNodes)),
  );
}

/** One band for each sentinel whose master is a known node; bands to the same node share its edge. */
function sentinelToMasterBands(
  sentinels: readonly NodeSnapshot[],
  dataNodes: readonly NodeSnapshot[],
  [sentinelPositions, dataNodePositions]: readonly [readonly CardPosition[], readonly CardPosition[]],
  context: RenderContext,
): readonly VNodeChild[] {
  const targets = sentinels.map((sentinel) => {
    const view = sentinel.pollResult.kind === 'sentinel' ? sentinel.pollResult.masterViews[0] : undefined;
    const master = view && findNodeAt(context.snapshot, view.masterIp, view.masterPort);
    return { sentinel, view, at: master ? dataNodes.indexOf(master) : -1 };
  });
  return targets.map(({ sentinel, view, at }, i) => {
    const start = sentinelPositions[i];
    const end = dataNodePositions[at];
    if (!view || !start || !end) return undefined;
    const bandsToMaster = targets.filter((one) => one.at === at);
    const bandHeight = end.height / bandsToMaster.length;
    const top = end.top + bandsToMaster.findIndex((one) => one.sentinel === sentinel) * bandHeight;
    const startTop = start.top;
    const isDown = view.flags.some((flag) => flag === 's_down' || flag === 'o_down');
    const middle = BANDS_WIDTH_PX / 2;
    return svg('path', {
      key: sentinel.id,
      class: `band${isDown && !context.operationTitle ? ' down' : ''}`,
      d: `M0 ${startTop}C${middle} ${startTop} ${middle} ${top} ${BANDS_WIDTH_PX} ${top}V${top + bandHeight}C${middle} ${top + bandHeight} ${middle} ${startTop + start.height} 0 ${startTop + start.height}Z`,
    });
  });
}
