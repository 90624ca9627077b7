import { SLOT_COUNT } from '../../src/core/model/slot-ranges';

/** The visible range of slots. */
export interface SlotWindow {
  readonly firstSlot: number;
  readonly slotCount: number;
}

export const FULL_SLOT_WINDOW: SlotWindow = { firstSlot: 0, slotCount: SLOT_COUNT };
const MIN_SLOTS = 32;

const clamp = (n: number, min: number, max: number) => Math.min(Math.max(n, min), max);

function clampWindow(first: number, count: number): SlotWindow {
  const slotCount = clamp(Math.round(count), MIN_SLOTS, SLOT_COUNT);
  return { firstSlot: clamp(Math.round(first), 0, SLOT_COUNT - slotCount), slotCount };
}

/** Zooms in (factor below 1) or out while keeping one slot in place. */
export function zoomSlotWindow(
  { firstSlot: first, slotCount: count }: SlotWindow,
  factor: number,
  anchorSlot: number,
): SlotWindow {
  const slotCount = clamp(count * factor, MIN_SLOTS, SLOT_COUNT);
  return clampWindow(anchorSlot - ((anchorSlot - first) * slotCount) / count, slotCount);
}

export const panSlotWindow = (
  { firstSlot: first, slotCount: count }: SlotWindow,
  slots: number,
): SlotWindow => clampWindow(first + slots, count);

/** Pans just far enough to make a slot visible. */
export function scrollSlotWindowTo(
  { firstSlot: first, slotCount: count }: SlotWindow,
  slot: number,
): SlotWindow {
  if (slot < first) return clampWindow(slot, count);
  return slot >= first + count
    ? clampWindow(slot - count + 1, count)
    : { firstSlot: first, slotCount: count };
}

/** Centers on a range, including some of its neighbors. */
export const slotWindowAround = (from: number, to: number): SlotWindow => {
  const count = Math.max((to - from + 1) * 2, MIN_SLOTS * 8);
  return clampWindow((from + to + 1 - count) / 2, count);
};
