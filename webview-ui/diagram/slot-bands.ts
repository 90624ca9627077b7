import type { SlotMove } from '../../src/core/model/slots/migration-progress';
import { svg, type VNode } from '../rendering/elements';
import { shardColorClass } from '../slots/colors';
import type { SlotRun } from '../slots/owners';
import { slotRibbonViewState } from '../slots/view';

/** px */
const BANDS_HEIGHT_PX = 44;
export const SHARD_CARD_GAP_PX = 10;

interface SlotBand {
  readonly from: number;
  readonly to: number;
  /** The shard that serves the slots, or to which they are moving. */
  readonly shardIndex: number;
  readonly state: 'served' | 'moving' | 'down';
}

/**
 * Bands that connect each part of the ribbon with the shard that serves it.
 * @param moves planned moves: their slots are drawn at their targets, as a preview
 */
export function slotBands(
  runs: readonly SlotRun[],
  moves: readonly SlotMove[],
  masterIds: readonly (string | undefined)[],
  width: number,
): VNode {
  const { firstSlot: first, slotCount: count } = slotRibbonViewState.visibleSlots;
  const xOfSlot = (slot: number) => Math.min(Math.max(((slot - first) / count) * width, 0), width);
  const bands = runs
    .flatMap((run) => splitIntoBands(run, moves, masterIds))
    .map((band) => ({ ...band, x0: xOfSlot(band.from), x1: xOfSlot(band.to + 1) }))
    .filter(({ x0, x1 }) => x1 - x0 > 0.5);
  const cardCount = masterIds.length;
  const cardWidth = (width - SHARD_CARD_GAP_PX * (cardCount - 1)) / cardCount;
  const totalWidthsByShard = masterIds.map((_, shard) =>
    bands.filter((b) => b.shardIndex === shard).reduce((sum, b) => sum + b.x1 - b.x0, 0),
  );
  const usedWidths = masterIds.map(() => 0);
  return svg(
    'svg',
    {
      key: 'bands',
      class: 'bands',
      viewBox: `0 0 ${width} ${BANDS_HEIGHT_PX}`,
      width,
      height: BANDS_HEIGHT_PX,
      preserveAspectRatio: 'none',
      'aria-hidden': 'true',
    },
    ...bands.flatMap(({ x0, x1, shardIndex: shard, state, from }) => {
      const total = totalWidthsByShard[shard];
      if (!total) return [];
      const left = shard * (cardWidth + SHARD_CARD_GAP_PX) + (usedWidths[shard] ?? 0);
      const bandWidth = (cardWidth * (x1 - x0)) / total;
      usedWidths[shard] = (usedWidths[shard] ?? 0) + bandWidth;
      const middle = BANDS_HEIGHT_PX / 2;
      return svg('path', {
        key: `${from}`,
        class: `band ${shardColorClass(shard)} ${state}`,
        d: `M${formatCoordinate(x0)} 0C${formatCoordinate(x0)} ${middle} ${formatCoordinate(left)} ${middle} ${formatCoordinate(left)} ${BANDS_HEIGHT_PX}H${formatCoordinate(left + bandWidth)}C${formatCoordinate(left + bandWidth)} ${middle} ${formatCoordinate(x1)} ${middle} ${formatCoordinate(x1)} 0Z`,
      });
    }),
  );
}

const formatCoordinate = (n: number) => n.toFixed(1);

/** A run as one band, or as several if only some of its slots are to move. */
function splitIntoBands(
  { range, shardIndex, state }: SlotRun,
  moves: readonly SlotMove[],
  masterIds: readonly (string | undefined)[],
): SlotBand[] {
  const [first, last] = range;
  if (shardIndex < 0) return [];
  const bands: SlotBand[] = [];
  let nextSlot = first;
  const movingRanges = moves
    .filter((move) => move.from === masterIds[shardIndex])
    .flatMap((move) =>
      move.slots.map(([a, b]) => ({
        start: Math.max(a, first),
        end: Math.min(b, last),
        to: masterIds.indexOf(move.to),
      })),
    )
    .filter(({ start, end }) => start <= end)
    .sort((one, other) => one.start - other.start);
  const stayingState = state === 'served' ? 'served' : 'moving';
  for (const { start, end, to } of movingRanges) {
    if (start > nextSlot) bands.push({ from: nextSlot, to: start - 1, shardIndex, state: stayingState });
    bands.push({ from: start, to: end, shardIndex: to, state: 'moving' });
    nextSlot = end + 1;
  }
  if (nextSlot <= last) bands.push({ from: nextSlot, to: last, shardIndex, state: stayingState });
  return bands;
}
