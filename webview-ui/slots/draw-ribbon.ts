import { intersectSlots, SLOT_COUNT, type SlotRange, subtractSlots } from '../../src/core/model/slot-ranges';
import { observedWidthOf } from '../rendering/measure';
import { type CanvasPalette, readCanvasPalette, themeRevision } from './colors';
import { slotRunLabel } from './labels';
import type { SlotRun } from './owners';
import { slotRibbonViewState } from './view';
import type { SlotWindow } from './window';

export const SLOT_RIBBON_HEIGHT_PX = 26;
/** Minimum width of slots with an unusual state, px, so that they stay visible however many slots share a pixel. */
const MIN_VISIBLE_WIDTH = 3;

interface RibbonCanvas {
  readonly context: CanvasRenderingContext2D;
  readonly width: number;
  readonly colors: CanvasPalette;
  readonly visibleSlots: SlotWindow;
  readonly xOfSlot: (slot: number) => number;
}

const lastDrawInputs = new WeakMap<Element, readonly unknown[]>();

/** Draws the ribbon of all slots, unless nothing has changed. */
export function drawSlotRibbon(
  canvas: HTMLCanvasElement,
  runs: readonly SlotRun[],
  plannedSlots: readonly SlotRange[],
): void {
  const width = observedWidthOf(canvas.parentElement) ?? 0;
  const scale = globalThis.devicePixelRatio || 1;
  const { visibleSlots, cursorSlot } = slotRibbonViewState;
  const inputs = [
    runs,
    plannedSlots.join(),
    width,
    scale,
    themeRevision(),
    visibleSlots.firstSlot,
    visibleSlots.slotCount,
    cursorSlot,
  ];
  const previousInputs = lastDrawInputs.get(canvas);
  if (width === 0 || (previousInputs && inputs.every((part, i) => part === previousInputs[i]))) return;
  lastDrawInputs.set(canvas, inputs);
  canvas.width = width * scale;
  canvas.height = SLOT_RIBBON_HEIGHT_PX * scale;
  canvas.style.width = `${width}px`;
  canvas.style.height = `${SLOT_RIBBON_HEIGHT_PX}px`;
  const context = canvas.getContext('2d');
  if (!context) return;
  context.scale(scale, scale);
  const xOfSlot = (slot: number) => ((slot - visibleSlots.firstSlot) / visibleSlots.slotCount) * width;
  const ribbon = { context, width, colors: readCanvasPalette(canvas), visibleSlots, xOfSlot };
  const isVisible = ([first, last]: SlotRange): boolean =>
    last >= visibleSlots.firstSlot && first < visibleSlots.firstSlot + visibleSlots.slotCount;
  const visibleRuns = runs.filter(({ range }) => isVisible(range));
  const servedRuns = visibleRuns.filter(({ state }) => state === 'served');
  for (const run of servedRuns)
    for (const range of subtractSlots([run.range], plannedSlots).filter(isVisible))
      drawServed(ribbon, { ...run, range });
  for (const run of servedRuns)
    for (const range of intersectSlots([run.range], plannedSlots).filter(isVisible))
      drawHatchedRun(ribbon, { ...run, range });
  for (const run of visibleRuns) if (run.state !== 'served') drawHatchedRun(ribbon, run);
  if (visibleSlots.slotCount < SLOT_COUNT) drawOverview(ribbon);
  if (cursorSlot !== undefined) drawCursor(ribbon, cursorSlot);
}

/** The visible part of a run in pixels, leaving a gap of one pixel before the next. */
function pixelExtent(
  { xOfSlot, width }: RibbonCanvas,
  { range }: SlotRun,
): { from: number; runWidth: number } {
  const from = Math.max(xOfSlot(range[0]), 0);
  return { from, runWidth: Math.max(Math.min(xOfSlot(range[1] + 1), width) - from - 1, 1) };
}

function drawServed(ribbon: RibbonCanvas, run: SlotRun): void {
  const { context, colors } = ribbon;
  const { from, runWidth } = pixelExtent(ribbon, run);
  fillRun(ribbon, run, from, runWidth);
  if (colors.outline && runWidth > 3) {
    context.strokeStyle = colors.outline;
    context.strokeRect(from + 0.5, 0.5, runWidth - 1, SLOT_RIBBON_HEIGHT_PX - 1);
  }
  const [first, last] = run.range;
  drawLabel(ribbon, first === last ? `${first}` : `${first}–${last}`, from, runWidth);
}

function fillRun(
  { context, colors }: RibbonCanvas,
  { shardIndex }: SlotRun,
  from: number,
  runWidth: number,
): void {
  context.globalAlpha = colors.outline ? 0.1 : 0.34;
  context.fillStyle = colors.shardColor(shardIndex);
  context.fillRect(from, 0, runWidth, SLOT_RIBBON_HEIGHT_PX);
  context.globalAlpha = 1;
}

/**
 * Draws hatching: rising in the error or warning color for slots that are not served or disputed, falling in the text
 * color for slots that are moving or planned to.
 */
function drawHatchedRun(ribbon: RibbonCanvas, run: SlotRun): void {
  const { context, colors } = ribbon;
  const { from, runWidth: exactWidth } = pixelExtent(ribbon, run);
  const runWidth = Math.max(exactWidth, MIN_VISIBLE_WIDTH);
  const isPlanned = run.state === 'served';
  const isMoving = isPlanned || run.state === 'migrating' || run.state === 'importing';
  context.save();
  context.beginPath();
  context.rect(from, 0, runWidth, SLOT_RIBBON_HEIGHT_PX);
  context.clip();
  context.fillStyle = colors.background;
  context.fillRect(from, 0, runWidth, SLOT_RIBBON_HEIGHT_PX);
  if (isMoving) fillRun(ribbon, run, from, runWidth);
  context.strokeStyle =
    run.state === 'unserved' ? colors.error : run.state === 'disputed' ? colors.warning : colors.text;
  context.globalAlpha = 0.45;
  context.beginPath();
  for (let hatchX = from - SLOT_RIBBON_HEIGHT_PX; hatchX < from + runWidth; hatchX += 6) {
    context.moveTo(hatchX, isMoving ? 0 : SLOT_RIBBON_HEIGHT_PX);
    context.lineTo(hatchX + SLOT_RIBBON_HEIGHT_PX, isMoving ? SLOT_RIBBON_HEIGHT_PX : 0);
  }
  context.stroke();
  context.globalAlpha = 1;
  context.strokeRect(from + 0.5, 0.5, Math.max(runWidth - 1, 1), SLOT_RIBBON_HEIGHT_PX - 1);
  context.restore();
  if (!isPlanned) drawLabel(ribbon, slotRunLabel(run), from, runWidth, true);
}

function drawLabel(
  { context, colors }: RibbonCanvas,
  text: string,
  from: number,
  runWidth: number,
  clearsBackground = false,
): void {
  context.font = `11px ${colors.fontFamily}`;
  const textWidth = context.measureText(text).width;
  if (textWidth + 14 > runWidth) return;
  if (clearsBackground) {
    context.fillStyle = colors.background;
    context.fillRect(from + 5, 5, textWidth + 6, SLOT_RIBBON_HEIGHT_PX - 10);
  }
  context.fillStyle = colors.text;
  context.fillText(text, from + 8, 17);
}

/** When zoomed in, marks the visible part of all slots. */
function drawOverview({ context, width, colors, visibleSlots: window }: RibbonCanvas): void {
  context.fillStyle = colors.text;
  const runWidth = Math.max((window.slotCount / SLOT_COUNT) * width, 4);
  context.fillRect((window.firstSlot / SLOT_COUNT) * width, SLOT_RIBBON_HEIGHT_PX - 2, runWidth, 2);
}

function drawCursor(
  { context, colors, visibleSlots: window, width, xOfSlot }: RibbonCanvas,
  slot: number,
): void {
  if (slot < window.firstSlot || slot >= window.firstSlot + window.slotCount) return;
  const slotWidth = width / window.slotCount;
  const markerX = Math.min(Math.max(xOfSlot(slot) + slotWidth / 2, 1), width - 1);
  context.strokeStyle = colors.text;
  context.lineWidth = 2;
  if (slotWidth > 6) context.strokeRect(xOfSlot(slot) + 1, 1, slotWidth - 2, SLOT_RIBBON_HEIGHT_PX - 2);
  context.fillStyle = colors.text;
  context.beginPath();
  context.moveTo(markerX, 7);
  context.lineTo(markerX - 5, 0);
  context.lineTo(markerX + 5, 0);
  context.fill();
}
