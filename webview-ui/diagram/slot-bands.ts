import type { Move } from '../../src/core/model/slots/migration-progress';
import { svg, type VNode } from '../rendering/elements';
import type { SlotRun } from '../slots/owners';
import { tintClass } from '../slots/tints';
import { view } from '../slots/view';

/** px */
const HEIGHT = 44;
export const GAP = 10;

interface Band {
  readonly from: number;
  readonly to: number;
  /** The shard that serves the slots, or to which they are moving. */
  readonly shard: number;
  readonly state: 'served' | 'moving' | 'down';
}

/**
 * Bands that connect each part of the ribbon with the shard that serves it.
 * @param moves planned moves: their slots are drawn at their targets, as a preview
 */
export function slotBands(
  runs: readonly SlotRun[],
  moves: readonly Move[],
  masterIds: readonly (string | undefined)[],
  width: number,
): VNode {
  const { first, count } = view.window;
  const x = (slot: number) => Math.min(Math.max(((slot - first) / count) * width, 0), width);
  const bands = runs
    .flatMap((run) => split(run, moves, masterIds))
    .map((band) => ({ ...band, x0: x(band.from), x1: x(band.to + 1) }))
    .filter(({ x0, x1 }) => x1 - x0 > 0.5);
  const cards = masterIds.length;
  const card = (width - GAP * (cards - 1)) / cards;
  const totals = masterIds.map((_, shard) =>
    bands.filter((b) => b.shard === shard).reduce((sum, b) => sum + b.x1 - b.x0, 0),
  );
  const used = masterIds.map(() => 0);
  return svg(
    'svg',
    {
      key: 'bands',
      class: 'bands',
      viewBox: `0 0 ${width} ${HEIGHT}`,
      width,
      height: HEIGHT,
      preserveAspectRatio: 'none',
      'aria-hidden': 'true',
    },
    ...bands.flatMap(({ x0, x1, shard, state, from }) => {
      const total = totals[shard];
      if (!total) return [];
      const left = shard * (card + GAP) + (used[shard] ?? 0);
      const w = (card * (x1 - x0)) / total;
      used[shard] = (used[shard] ?? 0) + w;
      const middle = HEIGHT / 2;
      return svg('path', {
        key: `${from}`,
        class: `band ${tintClass(shard)} ${state}`,
        d: `M${r(x0)} 0C${r(x0)} ${middle} ${r(left)} ${middle} ${r(left)} ${HEIGHT}H${r(left + w)}C${r(left + w)} ${middle} ${r(x1)} ${middle} ${r(x1)} 0Z`,
      });
    }),
  );
}

const r = (n: number) => n.toFixed(1);

/** A run as one band, or as several if only some of its slots are to move. */
function split(
  { range, tint, state }: SlotRun,
  moves: readonly Move[],
  masterIds: readonly (string | undefined)[],
): Band[] {
  const [first, last] = range;
  if (tint < 0) return [];
  const bands: Band[] = [];
  let from = first;
  const leaving = moves
    .filter((move) => move.from === masterIds[tint])
    .flatMap((move) =>
      move.slots.map(([a, b]) => ({
        a: Math.max(a, first),
        b: Math.min(b, last),
        to: masterIds.indexOf(move.to),
      })),
    )
    .filter(({ a, b }) => a <= b)
    .sort((one, other) => one.a - other.a);
  const own = state === 'served' ? 'served' : 'moving';
  for (const { a, b, to } of leaving) {
    if (a > from) bands.push({ from, to: a - 1, shard: tint, state: own });
    bands.push({ from: a, to: b, shard: to, state: 'moving' });
    from = b + 1;
  }
  if (from <= last) bands.push({ from, to: last, shard: tint, state: own });
  return bands;
}
