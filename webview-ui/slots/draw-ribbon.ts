import { SLOT_COUNT, type SlotRange, slotsInBoth, slotsWithout } from '../../src/core/model/slot-ranges';
import { widthOf } from '../rendering/measure';
import type { SlotRun } from './owners';
import { type Palette, readPalette, themeRevision } from './tints';
import { view } from './view';
import type { Window } from './window';
import { stretchLabel } from './words';

/** px */
export const HEIGHT = 26;
/** Minimum width of slots with an unusual state, px, so that they stay visible however many slots share a pixel. */
const MIN_SEEN = 3;

interface Sheet {
  readonly pen: CanvasRenderingContext2D;
  readonly width: number;
  readonly colors: Palette;
  readonly window: Window;
  readonly x: (slot: number) => number;
}

const drawn = new WeakMap<Element, readonly unknown[]>();

/** Draws the ribbon of all slots, unless nothing has changed. */
export function drawRibbon(
  canvas: HTMLCanvasElement,
  runs: readonly SlotRun[],
  planned: readonly SlotRange[],
): void {
  const width = widthOf(canvas.parentElement) ?? 0;
  const scale = globalThis.devicePixelRatio || 1;
  const { window, cursor } = view;
  const look = [runs, planned.join(), width, scale, themeRevision(), window.first, window.count, cursor];
  const before = drawn.get(canvas);
  if (width === 0 || (before && look.every((part, i) => part === before[i]))) return;
  drawn.set(canvas, look);
  canvas.width = width * scale;
  canvas.height = HEIGHT * scale;
  canvas.style.width = `${width}px`;
  canvas.style.height = `${HEIGHT}px`;
  const pen = canvas.getContext('2d');
  if (!pen) return;
  pen.scale(scale, scale);
  const x = (slot: number) => ((slot - window.first) / window.count) * width;
  const sheet = { pen, width, colors: readPalette(canvas), window, x };
  const isSeen = ([first, last]: SlotRange): boolean =>
    last >= window.first && first < window.first + window.count;
  const seen = runs.filter(({ range }) => isSeen(range));
  const served = seen.filter(({ state }) => state === 'served');
  for (const run of served)
    for (const range of slotsWithout([run.range], planned).filter(isSeen))
      drawServed(sheet, { ...run, range });
  for (const run of served)
    for (const range of slotsInBoth([run.range], planned).filter(isSeen))
      drawUnusual(sheet, { ...run, range });
  for (const run of seen) if (run.state !== 'served') drawUnusual(sheet, run);
  if (window.count < SLOT_COUNT) drawOverview(sheet);
  if (cursor !== undefined) drawCursor(sheet, cursor);
}

/** The visible part of a run in pixels, leaving a gap of one pixel before the next. */
function extent({ x, width }: Sheet, { range }: SlotRun): { from: number; w: number } {
  const from = Math.max(x(range[0]), 0);
  return { from, w: Math.max(Math.min(x(range[1] + 1), width) - from - 1, 1) };
}

function drawServed(sheet: Sheet, run: SlotRun): void {
  const { pen, colors } = sheet;
  const { from, w } = extent(sheet, run);
  fill(sheet, run, from, w);
  if (colors.outline && w > 3) {
    pen.strokeStyle = colors.outline;
    pen.strokeRect(from + 0.5, 0.5, w - 1, HEIGHT - 1);
  }
  const [first, last] = run.range;
  label(sheet, first === last ? `${first}` : `${first}–${last}`, from, w);
}

function fill({ pen, colors }: Sheet, { tint }: SlotRun, from: number, w: number): void {
  pen.globalAlpha = colors.outline ? 0.1 : 0.34;
  pen.fillStyle = colors.tint(tint);
  pen.fillRect(from, 0, w, HEIGHT);
  pen.globalAlpha = 1;
}

/**
 * Draws hatching: rising in the error or warning color for slots that are not served or disputed, falling in the text
 * color for slots that are moving or planned to.
 */
function drawUnusual(sheet: Sheet, run: SlotRun): void {
  const { pen, colors } = sheet;
  const { from, w: exact } = extent(sheet, run);
  const w = Math.max(exact, MIN_SEEN);
  const isPlanned = run.state === 'served';
  const isMoving = isPlanned || run.state === 'migrating' || run.state === 'importing';
  pen.save();
  pen.beginPath();
  pen.rect(from, 0, w, HEIGHT);
  pen.clip();
  pen.fillStyle = colors.background;
  pen.fillRect(from, 0, w, HEIGHT);
  if (isMoving) fill(sheet, run, from, w);
  pen.strokeStyle =
    run.state === 'unserved' ? colors.error : run.state === 'disputed' ? colors.warning : colors.text;
  pen.globalAlpha = 0.45;
  pen.beginPath();
  for (let at = from - HEIGHT; at < from + w; at += 6) {
    pen.moveTo(at, isMoving ? 0 : HEIGHT);
    pen.lineTo(at + HEIGHT, isMoving ? HEIGHT : 0);
  }
  pen.stroke();
  pen.globalAlpha = 1;
  pen.strokeRect(from + 0.5, 0.5, Math.max(w - 1, 1), HEIGHT - 1);
  pen.restore();
  if (!isPlanned) label(sheet, stretchLabel(run), from, w, true);
}

function label({ pen, colors }: Sheet, words: string, from: number, w: number, cleared = false): void {
  pen.font = `11px ${colors.family}`;
  const size = pen.measureText(words).width;
  if (size + 14 > w) return;
  if (cleared) {
    pen.fillStyle = colors.background;
    pen.fillRect(from + 5, 5, size + 6, HEIGHT - 10);
  }
  pen.fillStyle = colors.text;
  pen.fillText(words, from + 8, 17);
}

/** When zoomed in, marks the visible part of all slots. */
function drawOverview({ pen, width, colors, window }: Sheet): void {
  pen.fillStyle = colors.text;
  const w = Math.max((window.count / SLOT_COUNT) * width, 4);
  pen.fillRect((window.first / SLOT_COUNT) * width, HEIGHT - 2, w, 2);
}

function drawCursor({ pen, colors, window, width, x }: Sheet, slot: number): void {
  if (slot < window.first || slot >= window.first + window.count) return;
  const cell = width / window.count;
  const at = Math.min(Math.max(x(slot) + cell / 2, 1), width - 1);
  pen.strokeStyle = colors.text;
  pen.lineWidth = 2;
  if (cell > 6) pen.strokeRect(x(slot) + 1, 1, cell - 2, HEIGHT - 2);
  pen.fillStyle = colors.text;
  pen.beginPath();
  pen.moveTo(at, 7);
  pen.lineTo(at - 5, 0);
  pen.lineTo(at + 5, 0);
  pen.fill();
}
