import { observedWidthOf } from '../../rendering/measure';
import { readCanvasPalette, themeRevision } from '../colors';
import { findSlotRunAt } from '../labels';
import type { SlotRun } from '../owners';
import { slotRibbonViewState } from '../view';
import type { SlotWindow } from '../window';
import { fullBarValueOf, type SlotMetricValues } from './metric';

const BARS_HEIGHT_PX = 24;
const lastDrawInputs = new WeakMap<Element, readonly unknown[]>();

/** For each bar, the highest value among its slots; negative if none of them is known. */
export function barPeaks(
  values: readonly number[],
  { firstSlot: first, slotCount: count }: SlotWindow,
  barCount: number,
): number[] {
  return Array.from({ length: barCount }, (_, bar) => {
    const from = first + Math.floor((bar * count) / barCount);
    const to = Math.max(first + Math.floor(((bar + 1) * count) / barCount), from + 1);
    let peak = -1;
    for (let slot = from; slot < to; slot++) peak = Math.max(peak, values[slot] ?? -1);
    return peak;
  });
}

/** Draws the bars above the ribbon in the colors of the slots' owners. Slots without data are dotted. */
export function drawSlotMetricBars(
  canvas: HTMLCanvasElement,
  heat: SlotMetricValues | undefined,
  runs: readonly SlotRun[],
): void {
  const width = observedWidthOf(canvas.parentElement) ?? 0;
  const scale = globalThis.devicePixelRatio || 1;
  const { visibleSlots } = slotRibbonViewState;
  const inputs = [heat, runs, width, scale, themeRevision(), visibleSlots.firstSlot, visibleSlots.slotCount];
  const previousInputs = lastDrawInputs.get(canvas);
  if (width === 0 || (previousInputs && inputs.every((part, i) => part === previousInputs[i]))) return;
  lastDrawInputs.set(canvas, inputs);
  canvas.width = width * scale;
  canvas.height = BARS_HEIGHT_PX * scale;
  canvas.style.width = `${width}px`;
  canvas.style.height = `${BARS_HEIGHT_PX}px`;
  const context = canvas.getContext('2d');
  if (!context || !heat) return;
  context.scale(scale, scale);
  const colors = readCanvasPalette(canvas);
  const fullScale = fullBarValueOf(heat);
  const barCount = Math.max(1, Math.min(Math.floor(width / 4), visibleSlots.slotCount));
  const step = width / barCount;
  barPeaks(heat.valuesBySlot, visibleSlots, barCount).forEach((peak, bar) => {
    const isUnknown = peak < 0;
    if (isUnknown && bar % 2 === 1) return;
    const share = fullScale > 0 ? Math.max(peak, 0) / fullScale : 0;
    // Any value above zero stays visible, however small it is compared to the highest.
    const barHeight = share > 0 ? Math.max(share * BARS_HEIGHT_PX, 2) : 1;
    context.globalAlpha = share > 0 ? (colors.outline ? 1 : 0.5 + 0.3 * share) : 0.35;
    const run = findSlotRunAt(
      runs,
      visibleSlots.firstSlot + Math.floor(((bar + 0.5) * visibleSlots.slotCount) / barCount),
    );
    context.fillStyle = share > 0 && run?.owner ? colors.shardColor(run.shardIndex) : colors.dimText;
    context.fillRect(
      Math.round(bar * step),
      BARS_HEIGHT_PX - barHeight,
      Math.max(Math.floor(step) - 1, 1),
      barHeight,
    );
  });
}
