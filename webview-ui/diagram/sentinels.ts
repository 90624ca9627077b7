import type { NodeSnapshot } from '../../src/core/model/snapshot';
import { nodeAt } from '../../src/core/model/topology';
import { t } from '../l10n';
import { type Child, el, svg, type VNode } from '../rendering/elements';
import { heightOf } from '../rendering/measure';
import { inOrder, type Scene } from '../state/scene';
import { nodeCard } from './node-card';
import { shardRows } from './shard';

/** px */
const GAP = 8;
const WIDTH = 96;
const PADDING = 12;
const USUAL_CARD = 66;

/** Where a card is in its column, px. */
interface Place {
  readonly top: number;
  readonly height: number;
}

/** Cards are as tall as their text. When one changes, the page is rendered again. */
function heightsIn(column: string, count: number): number[] {
  const cards = document.querySelectorAll(`.watch ${column} .node`);
  return Array.from({ length: count }, (_, i) => (heightOf(cards[i] ?? null) ?? USUAL_CARD) + PADDING);
}

const total = (heights: readonly number[], gap: number): number =>
  heights.reduce((sum, height) => sum + height + gap, 0);

const places = (heights: readonly number[], gap: number): Place[] =>
  heights.map((height, i) => ({ top: total(heights.slice(0, i), gap), height }));

/** Sentinels on the left, nodes on the right, and a band from each sentinel to the node that it considers master. */
export function sentinelDiagram(scene: Scene): VNode {
  const { sentinels, shards } = scene.structure;
  const byRole = inOrder({ shards, sentinels: [] });
  // Cards keep their places in a failover; the bands move.
  const data = [...byRole].sort((a, b) => a.index - b.index || a.name.localeCompare(b.name));
  const left = heightsIn('.watchmen', sentinels.length);
  const right = heightsIn('.data', data.length);
  const height = Math.max(total(left, GAP), total(right, GAP), 2 * GAP) - GAP;
  const spread = (height - total(left, 0)) / Math.max(1, left.length - 1);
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
      ...bands(sentinels, data, [places(left, spread), places(right, GAP)], scene),
    ),
    el('div', { key: 'data', class: 'data o0' }, shardRows(shards, scene, data)),
  );
}

/** One band for each sentinel whose master is a known node; bands to the same node share its edge. */
function bands(
  sentinels: readonly NodeSnapshot[],
  data: readonly NodeSnapshot[],
  [left, right]: readonly [readonly Place[], readonly Place[]],
  scene: Scene,
): readonly Child[] {
  const named = sentinels.map((sentinel) => {
    const view = sentinel.answer.kind === 'sentinel' ? sentinel.answer.views[0] : undefined;
    const master = view && nodeAt(scene.snapshot, view.masterIp, view.masterPort);
    return { sentinel, view, at: master ? data.indexOf(master) : -1 };
  });
  return named.map(({ sentinel, view, at }, i) => {
    const start = left[i];
    const end = right[at];
    if (!view || !start || !end) return undefined;
    const same = named.filter((one) => one.at === at);
    const share = end.height / same.length;
    const top = end.top + same.findIndex((one) => one.sentinel === sentinel) * share;
    const from = start.top;
    const isDown = view.flags.some((flag) => flag === 's_down' || flag === 'o_down');
    const middle = WIDTH / 2;
    return svg('path', {
      key: sentinel.id,
      class: `band${isDown && !scene.doing ? ' down' : ''}`,
      d: `M0 ${from}C${middle} ${from} ${middle} ${top} ${WIDTH} ${top}V${top + share}C${middle} ${top + share} ${middle} ${from + start.height} 0 ${from + start.height}Z`,
    });
  });
}
