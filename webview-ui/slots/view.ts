import { SLOT_COUNT } from '../../src/core/model/slot-ranges';
import { ALL_SLOTS, type SlotWindow, scrollWindowTo, windowAround } from './window';

/** The ribbon's view state. It is not saved. */
interface RibbonView {
  window: SlotWindow;
  /** The slot from which arrow keys move; also set by a search. */
  cursor: number | undefined;
  /** The slot under the pointer. */
  hovered: number | undefined;
  /** The key whose slot the user is looking up. */
  key: string;
}

export const ribbonView: RibbonView = { window: ALL_SLOTS, cursor: undefined, hovered: undefined, key: '' };

export function moveCursorTo(slot: number): void {
  ribbonView.cursor = Math.min(Math.max(slot, 0), SLOT_COUNT - 1);
  ribbonView.window = scrollWindowTo(ribbonView.window, ribbonView.cursor);
}

/** Moves to a range and zooms in on it. */
export function showSlots(from: number, to = from): void {
  ribbonView.window = windowAround(from, to);
  ribbonView.cursor = from;
}
