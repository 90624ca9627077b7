import { moveSlotCursorTo, slotRibbonViewState } from './view';
import { panSlotWindow, type SlotWindow } from './window';

/** A press that moves less than this counts as a click, px. */
const CLICK_TOLERANCE_PX = 4;
let activePress: { readonly x: number; readonly window: SlotWindow; dragged: boolean } | undefined;

/** The slot at the pointer's position on the ribbon. */
export function slotUnderPointer(event: MouseEvent): number {
  const { left, width } = (event.currentTarget as Element).getBoundingClientRect();
  const { firstSlot: first, slotCount: count } = slotRibbonViewState.visibleSlots;
  const slot = first + Math.floor(((event.clientX - left) / Math.max(width, 1)) * count);
  return Math.min(Math.max(slot, first), first + count - 1);
}

export function onRibbonPress(event: PointerEvent): void {
  if (event.button !== 0) return;
  activePress = { x: event.clientX, window: slotRibbonViewState.visibleSlots, dragged: false };
  (event.currentTarget as Element).setPointerCapture(event.pointerId);
}

/** Pans while the button is pressed. @returns whether the visible range changed */
export function onRibbonDrag(event: PointerEvent): boolean {
  slotRibbonViewState.hoveredSlot = slotUnderPointer(event);
  if (!activePress) return false;
  const distance = activePress.x - event.clientX;
  if (!activePress.dragged && Math.abs(distance) < CLICK_TOLERANCE_PX) return false;
  activePress.dragged = true;
  const { width } = (event.currentTarget as Element).getBoundingClientRect();
  slotRibbonViewState.visibleSlots = panSlotWindow(
    activePress.window,
    (distance / Math.max(width, 1)) * activePress.window.slotCount,
  );
  return true;
}

/** A press without a drag sets the cursor. @returns whether it did */
export function onRibbonRelease(event: PointerEvent): boolean {
  const clicked = activePress !== undefined && !activePress.dragged;
  activePress = undefined;
  if (clicked) moveSlotCursorTo(slotUnderPointer(event));
  return clicked;
}
