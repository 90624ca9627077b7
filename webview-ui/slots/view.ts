import { SLOT_COUNT } from '../../src/core/model/slot-ranges';
import { FULL_SLOT_WINDOW, type SlotWindow, scrollSlotWindowTo, slotWindowAround } from './window';

/** The ribbon's view state. It is not saved. */
interface SlotRibbonViewState {
  visibleSlots: SlotWindow;
  /** The slot from which arrow keys move; also set by a search. */
  cursorSlot: number | undefined;
  /** The slot under the pointer. */
  hoveredSlot: number | undefined;
  /** The key whose slot the user is looking up. */
  searchedKey: string;
}

export const slotRibbonViewState: SlotRibbonViewState = {
  visibleSlots: FULL_SLOT_WINDOW,
  cursorSlot: undefined,
  hoveredSlot: undefined,
  searchedKey: '',
};

export function moveSlotCursorTo(slot: number): void {
  slotRibbonViewState.cursorSlot = Math.min(Math.max(slot, 0), SLOT_COUNT - 1);
  slotRibbonViewState.visibleSlots = scrollSlotWindowTo(
    slotRibbonViewState.visibleSlots,
    slotRibbonViewState.cursorSlot,
  );
}

/** Moves to a range and zooms in on it. */
export function zoomRibbonToSlots(from: number, to = from): void {
  slotRibbonViewState.visibleSlots = slotWindowAround(from, to);
  slotRibbonViewState.cursorSlot = from;
}
