import { SLOT_COUNT } from '../../src/core/model/slot-ranges';
import { findSlotRunAt } from './labels';
import type { SlotRun } from './owners';
import { moveRibbonCursorTo, ribbonView } from './view';
import { FULL_SLOT_WINDOW, panSlotWindow, zoomSlotWindow } from './window';

export const ZOOM_IN_FACTOR = 0.5;
const WHEEL_ZOOM_FACTOR = 0.8;

/** The slot to zoom around: the cursor if it is visible, or else the center of the visible range. */
export function ribbonZoomCenter(): number {
  const { visibleSlots, cursorSlot } = ribbonView;
  const isCursorVisible =
    cursorSlot !== undefined &&
    cursorSlot >= visibleSlots.first &&
    cursorSlot < visibleSlots.first + visibleSlots.count;
  return isCursorVisible ? cursorSlot : visibleSlots.first + visibleSlots.count / 2;
}

/** Handles a key. @returns false if the ribbon does not use it */
export function onRibbonKey({ key }: KeyboardEvent, runs: readonly SlotRun[]): boolean {
  const slot = ribbonView.cursorSlot ?? ribbonView.visibleSlots.first;
  const currentRange = findSlotRunAt(runs, slot)?.range ?? [slot, slot];
  const targetsByKey: Readonly<Record<string, number>> = {
    ArrowLeft: slot - 1,
    ArrowRight: ribbonView.cursorSlot === undefined ? slot : slot + 1,
    ArrowUp: slot > currentRange[0] ? currentRange[0] : (findSlotRunAt(runs, slot - 1)?.range[0] ?? 0),
    ArrowDown: currentRange[1] + 1,
    PageUp: slot - Math.round(ribbonView.visibleSlots.count / 10),
    PageDown: slot + Math.round(ribbonView.visibleSlots.count / 10),
    Home: 0,
    End: SLOT_COUNT - 1,
  };
  const target = targetsByKey[key];
  if (target !== undefined) moveRibbonCursorTo(target);
  else if (key === '+' || key === '=')
    ribbonView.visibleSlots = zoomSlotWindow(ribbonView.visibleSlots, ZOOM_IN_FACTOR, ribbonZoomCenter());
  else if (key === '-')
    ribbonView.visibleSlots = zoomSlotWindow(ribbonView.visibleSlots, 1 / ZOOM_IN_FACTOR, ribbonZoomCenter());
  else if (key === '0') ribbonView.visibleSlots = FULL_SLOT_WINDOW;
  else return false;
  return true;
}

/**
 * Zooms with Ctrl+wheel, which is also what a pinch sends, or with the wheel alone while the ribbon has the focus. Pans
 * when scrolling sideways. @returns false if the page should scroll as usual
 */
export function onRibbonWheel(event: WheelEvent, slot: number): boolean {
  const { deltaX, deltaY, ctrlKey, metaKey, shiftKey } = event;
  const { visibleSlots } = ribbonView;
  const horizontalDelta = shiftKey ? deltaX || deltaY : Math.abs(deltaX) > Math.abs(deltaY) ? deltaX : 0;
  if (horizontalDelta !== 0) {
    if (visibleSlots.count === SLOT_COUNT) return false;
    ribbonView.visibleSlots = panSlotWindow(
      visibleSlots,
      (Math.sign(horizontalDelta) * visibleSlots.count) / 12,
    );
    return true;
  }
  const focused = event.currentTarget === document.activeElement;
  if (!(ctrlKey || metaKey || focused) || deltaY === 0) return false;
  ribbonView.visibleSlots = zoomSlotWindow(
    visibleSlots,
    deltaY < 0 ? WHEEL_ZOOM_FACTOR : 1 / WHEEL_ZOOM_FACTOR,
    slot,
  );
  return true;
}
