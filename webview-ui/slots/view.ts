import { SLOT_COUNT } from '../../src/core/model/slot-ranges';
import { FULL_SLOT_WINDOW, type SlotWindow, scrollSlotWindowTo, slotWindowAround } from './window';

/** The ribbon's view state. It is not saved. */
interface RibbonView {
  visibleSlots: SlotWindow;
  /** The slot from which arrow keys move; also set by a search. */
  cursorSlot: number | undefined;
  /** The slot under the pointer. */
  hoveredSlot: number | undefined;
  /** The key whose slot the user is looking up. */
  key: string;
}

export const ribbonView: RibbonView = {
  visibleSlots: FULL_SLOT_WINDOW,
  cursorSlot: undefined,
  hoveredSlot: undefined,
  key: '',
};

export function moveRibbonCursorTo(slot: number): void {
  ribbonView.cursorSlot = Math.min(Math.max(slot, 0), SLOT_COUNT - 1);
  ribbonView.visibleSlots = scrollSlotWindowTo(ribbonView.visibleSlots, ribbonView.cursorSlot);
}

/** Moves to a range and zooms in on it. */
export function zoomRibbonToSlots(from: number, to = from): void {
  ribbonView.visibleSlots = slotWindowAround(from, to);
  ribbonView.cursorSlot = from;
}
