import { SLOT_COUNT } from '../../src/core/model/slot-ranges';

/** The visible range of slots. */
export interface Window {
  readonly first: number;
  readonly count: number;
}

export const ALL: Window = { first: 0, count: SLOT_COUNT };
const MIN_SLOTS = 32;

const clamp = (n: number, least: number, most: number) => Math.min(Math.max(n, least), most);

function fitted(first: number, count: number): Window {
  const wide = clamp(Math.round(count), MIN_SLOTS, SLOT_COUNT);
  return { first: clamp(Math.round(first), 0, SLOT_COUNT - wide), count: wide };
}

/** Zooms in (factor below 1) or out while keeping one slot in place. */
export function zoomed({ first, count }: Window, factor: number, around: number): Window {
  const wide = clamp(count * factor, MIN_SLOTS, SLOT_COUNT);
  return fitted(around - ((around - first) * wide) / count, wide);
}

export const panned = ({ first, count }: Window, by: number): Window => fitted(first + by, count);

/** Pans just far enough to make a slot visible. */
export function scrolledTo({ first, count }: Window, slot: number): Window {
  if (slot < first) return fitted(slot, count);
  return slot >= first + count ? fitted(slot - count + 1, count) : { first, count };
}

/** Centers on a range, including some of its neighbors. */
export const around = (from: number, to: number): Window => {
  const count = Math.max((to - from + 1) * 2, MIN_SLOTS * 8);
  return fitted((from + to + 1 - count) / 2, count);
};
