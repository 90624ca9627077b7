import { SLOT_COUNT } from '../../src/core/model/slot-ranges';
import { findSlotRunAt } from './labels';
import type { SlotRun } from './owners';
import { moveSlotCursorTo, slotRibbonViewState } from './view';
import { FULL_SLOT_WINDOW, panSlotWindow, zoomSlotWindow } from './window';

export const ZOOM_IN_FACTOR = 0.5;
const WHEEL_ZOOM_FACTOR = 0.8;

/** The slot to zoom around: the cursor if it is visible, or else the center of the visible range. */
export function ribbonZoomCenter(): number {
  const { visibleSlots, cursorSlot } = slotRibbonViewState;
  const isCursorVisible =
    cursorSlot !== undefined &&
    cursorSlot >= visibleSlots.firstSlot &&
    cursorSlot < visibleSlots.firstSlot + visibleSlots.slotCount;
  return isCursorVisible ? cursorSlot : visibleSlots.firstSlot + visibleSlots.slotCount / 2;
}

/** Handles a key. @returns false if the ribbon does not use it */
export function onRibbonKey({ key }: KeyboardEvent, runs: readonly SlotRun[]): boolean {
  const slot = slotRibbonViewState.cursorSlot ?? slotRibbonViewState.visibleSlots.firstSlot;
  const currentRange = findSlotRunAt(runs, slot)?.range ?? [slot, slot];
  const targetsByKey: Readonly<Record<string, number>> = {
    ArrowLeft: slot - 1,
    ArrowRight: slotRibbonViewState.cursorSlot === undefined ? slot : slot + 1,
    ArrowUp: slot > currentRange[0] ? currentRange[0] : (findSlotRunAt(runs, slot - 1)?.range[0] ?? 0),
    ArrowDown: currentRange[1] + 1,
    PageUp: slot - Math.round(slotRibbonViewState.visibleSlots.slotCount / 10),
    PageDown: slot + Math.round(slotRibbonViewState.visibleSlots.slotCount / 10),
    Home: 0,
    End: SLOT_COUNT - 1,
  };
  const target = targetsByKey[key];
  if (target !== undefined) moveSlotCursorTo(target);
  else if (key === '+' || key === '=')
    slotRibbonViewState.visibleSlots = zoomSlotWindow(
      slotRibbonViewState.visibleSlots,
      ZOOM_IN_FACTOR,
      ribbonZoomCenter(),
    );
  else if (key === '-')
    slotRibbonViewState.visibleSlots = zoomSlotWindow(
      slotRibbonViewState.visibleSlots,
      1 / ZOOM_IN_FACTOR,
      ribbonZoomCenter(),
    );
  else if (key === '0') slotRibbonViewState.visibleSlots = FULL_SLOT_WINDOW;
  else return false;
  return true;
}

/**
 * Zooms with Ctrl+wheel, which is also what a pinch sends, or with the wheel alone while the ribbon has the focus. Pans
 * when scrolling sideways. @returns false if the page should scroll as usual
 */
export function onRibbonWheel(event: WheelEvent, slot: number): boolean {
  const { deltaX, deltaY, ctrlKey, metaKey, shiftKey } = event;
  const { visibleSlots } = slotRibbonViewState;
  const horizontalDelta = shiftKey ? deltaX || deltaY : Math.abs(deltaX) > Math.abs(deltaY) ? deltaX : 0;
  if (horizontalDelta !== 0) {
    if (visibleSlots.slotCount === SLOT_COUNT) return false;
    slotRibbonViewState.visibleSlots = panSlotWindow(
      visibleSlots,
      (Math.sign(horizontalDelta) * visibleSlots.slotCount) / 12,
    );
    return true;
  }
  const focused = event.currentTarget === document.activeElement;
  if (!(ctrlKey || metaKey || focused) || deltaY === 0) return false;
  slotRibbonViewState.visibleSlots = zoomSlotWindow(
    visibleSlots,
    deltaY < 0 ? WHEEL_ZOOM_FACTOR : 1 / WHEEL_ZOOM_FACTOR,
    slot,
  );
  return true;
}
