import { SLOT_COUNT } from '../../src/core/model/slot-ranges';
import { ALL, around, scrolledTo, type Window } from './window';

/** The ribbon's view state. It is not saved. */
interface View {
  window: Window;
  /** The slot from which arrow keys move; also set by a search. */
  cursor: number | undefined;
  /** The slot under the pointer. */
  hovered: number | undefined;
  /** The key whose slot the user is looking up. */
  key: string;
}

export const view: View = { window: ALL, cursor: undefined, hovered: undefined, key: '' };

export function moveTo(slot: number): void {
  view.cursor = Math.min(Math.max(slot, 0), SLOT_COUNT - 1);
  view.window = scrolledTo(view.window, view.cursor);
}

/** Moves to a range and zooms in on it. */
export function showSlots(from: number, to = from): void {
  view.window = around(from, to);
  view.cursor = from;
}
