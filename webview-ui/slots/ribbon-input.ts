import { SLOT_COUNT } from '../../src/core/model/slot-ranges';
import { findRunAt } from './labels';
import type { SlotRun } from './owners';
import { moveCursorTo, ribbonView } from './view';
import { ALL_SLOTS, panWindow, zoomWindow } from './window';

export const ZOOM_IN_FACTOR = 0.5;
const WHEEL_ZOOM_FACTOR = 0.8;

/** The slot to zoom around: the cursor if it is visible, or else the center of the visible range. */
export function zoomCenter(): number {
  const { window, cursor } = ribbonView;
  const isCursorVisible =
    cursor !== undefined && cursor >= window.first && cursor < window.first + window.count;
  return isCursorVisible ? cursor : window.first + window.count / 2;
}

/** Handles a key. @returns false if the ribbon does not use it */
export function onRibbonKey({ key }: KeyboardEvent, runs: readonly SlotRun[]): boolean {
  const slot = ribbonView.cursor ?? ribbonView.window.first;
  const currentRange = findRunAt(runs, slot)?.range ?? [slot, slot];
  const targetsByKey: Readonly<Record<string, number>> = {
    ArrowLeft: slot - 1,
    ArrowRight: ribbonView.cursor === undefined ? slot : slot + 1,
    ArrowUp: slot > currentRange[0] ? currentRange[0] : (findRunAt(runs, slot - 1)?.range[0] ?? 0),
    ArrowDown: currentRange[1] + 1,
    PageUp: slot - Math.round(ribbonView.window.count / 10),
    PageDown: slot + Math.round(ribbonView.window.count / 10),
    Home: 0,
    End: SLOT_COUNT - 1,
  };
  const target = targetsByKey[key];
  if (target !== undefined) moveCursorTo(target);
  else if (key === '+' || key === '=')
    ribbonView.window = zoomWindow(ribbonView.window, ZOOM_IN_FACTOR, zoomCenter());
  else if (key === '-') ribbonView.window = zoomWindow(ribbonView.window, 1 / ZOOM_IN_FACTOR, zoomCenter());
  else if (key === '0') ribbonView.window = ALL_SLOTS;
  else return false;
  return true;
}

/**
 * Zooms with Ctrl+wheel, which is also what a pinch sends, or with the wheel alone while the ribbon has the focus. Pans
 * when scrolling sideways. @returns false if the page should scroll as usual
 */
export function onRibbonWheel(event: WheelEvent, slot: number): boolean {
  const { deltaX, deltaY, ctrlKey, metaKey, shiftKey } = event;
  const { window } = ribbonView;
  const sideways = shiftKey ? deltaX || deltaY : Math.abs(deltaX) > Math.abs(deltaY) ? deltaX : 0;
  if (sideways !== 0) {
    if (window.count === SLOT_COUNT) return false;
    ribbonView.window = panWindow(window, (Math.sign(sideways) * window.count) / 12);
    return true;
  }
  const focused = event.currentTarget === document.activeElement;
  if (!(ctrlKey || metaKey || focused) || deltaY === 0) return false;
  ribbonView.window = zoomWindow(window, deltaY < 0 ? WHEEL_ZOOM_FACTOR : 1 / WHEEL_ZOOM_FACTOR, slot);
  return true;
}
