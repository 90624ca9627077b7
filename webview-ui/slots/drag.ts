import { moveCursorTo, ribbonView } from './view';
import { panWindow, type SlotWindow } from './window';

/** A press that moves less than this counts as a click, px. */
const CLICK_TOLERANCE_PX = 4;
let press: { readonly x: number; readonly window: SlotWindow; dragged: boolean } | undefined;

/** The slot at the pointer's position on the ribbon. */
export function slotUnder(event: MouseEvent): number {
  const { left, width } = (event.currentTarget as Element).getBoundingClientRect();
  const { first, count } = ribbonView.window;
  const slot = first + Math.floor(((event.clientX - left) / Math.max(width, 1)) * count);
  return Math.min(Math.max(slot, first), first + count - 1);
}

export function onRibbonPress(event: PointerEvent): void {
  if (event.button !== 0) return;
  press = { x: event.clientX, window: ribbonView.window, dragged: false };
  (event.currentTarget as Element).setPointerCapture(event.pointerId);
}

/** Pans while the button is pressed. @returns whether the visible range changed */
export function onRibbonDrag(event: PointerEvent): boolean {
  ribbonView.hovered = slotUnder(event);
  if (!press) return false;
  const distance = press.x - event.clientX;
  if (!press.dragged && Math.abs(distance) < CLICK_TOLERANCE_PX) return false;
  press.dragged = true;
  const { width } = (event.currentTarget as Element).getBoundingClientRect();
  ribbonView.window = panWindow(press.window, (distance / Math.max(width, 1)) * press.window.count);
  return true;
}

/** A press without a drag sets the cursor. @returns whether it did */
export function onRibbonRelease(event: PointerEvent): boolean {
  const clicked = press !== undefined && !press.dragged;
  press = undefined;
  if (clicked) moveCursorTo(slotUnder(event));
  return clicked;
}
