import type { Point, Ring } from '../../src/core/monitor/history/ring-buffer';
import { t } from '../l10n';
import { el, type VNode } from '../rendering/elements';
import { widthOf } from '../rendering/measure';
import { drawWhenSeen } from '../rendering/seen';
import { readPalette, themeRevision } from '../slots/tints';

/** Time span of a curve, ms. */
export const SPAN_MS = 300_000;
/** Points farther apart than this are not connected, because the node was not watched in between, ms. */
const JOINED_MS = 3500;
/** Minimum value of the upper edge, bytes: otherwise tiny fluctuations would fill the chart. */
const MIN_TOP = 1024;

interface Spot {
  readonly x: number;
  readonly y: number;
}

/**
 * The value at the chart's upper edge. One second of writes takes up at most a third of the height: a healthy replica
 * acknowledges once a second, and that lag must not look alarming.
 */
export function topOf(points: readonly Point[], oneSecond: number | undefined): number {
  // Without a master's write rate there is no reference, so the highest point is placed halfway up.
  const headroom = oneSecond ? 1.1 : 2;
  let top = Math.max(MIN_TOP, 3 * (oneSecond ?? 0));
  for (const { value } of points) if (value * headroom > top) top = value * headroom;
  return top;
}

/** Splits a curve into lines, with gaps where nothing was measured. */
export function linesOf(points: readonly Point[], toSpot: (point: Point) => Spot): readonly Spot[][] {
  const lines: Spot[][] = [];
  let last = Number.NEGATIVE_INFINITY;
  for (const point of points) {
    if (Number.isNaN(point.value)) last = Number.NEGATIVE_INFINITY;
    else {
      if (point.at - last > JOINED_MS) lines.push([]);
      lines.at(-1)?.push(toSpot(point));
      last = point.at;
    }
  }
  return lines;
}

const HEIGHT = 28;
const FLOOR = HEIGHT - 2;
/** Interval between redraws if the user prefers reduced motion, ms. */
const STILL_MS = 10_000;
const still = matchMedia('(prefers-reduced-motion: reduce)');
const drawn = new WeakMap<Element, readonly unknown[]>();

interface LagChart {
  /** The replica's name, for screen readers. */
  readonly name: string;
  readonly ring: Ring | undefined;
  /** Bytes that its master writes per second. */
  readonly oneSecond: number | undefined;
  /** Time at the right edge, ms since 1970. */
  readonly until: number;
}

/** Lag in bytes over the last five minutes, drawn on a canvas; the figures beside it are text. */
export function lagChart(of: LagChart): VNode {
  return el(
    'div',
    { class: 'curve', after: (frame) => void widthOf(frame) },
    el('canvas', {
      role: 'img',
      'aria-label': t('How many bytes {0} lagged behind in the last five minutes', of.name),
      after: (canvas) => drawWhenSeen(canvas, () => paint(canvas as HTMLCanvasElement, of)),
    }),
  );
}

function paint(canvas: HTMLCanvasElement, { ring, oneSecond, until }: LagChart): void {
  const width = widthOf(canvas.parentElement) ?? 0;
  const scale = window.devicePixelRatio || 1;
  const moment = still.matches ? Math.floor(until / STILL_MS) : until;
  const look = [ring, moment, width, scale, themeRevision()];
  const before = drawn.get(canvas);
  if (width === 0 || (before && look.every((part, i) => part === before[i]))) return;
  drawn.set(canvas, look);
  const pen = sheet(canvas, width, scale);
  if (!pen) return;
  const colors = readPalette(canvas);
  const points = ring ? ring.lastOf(until - SPAN_MS) : [];
  const top = topOf(points, oneSecond);
  const y = (bytes: number) => FLOOR - (bytes / top) * (FLOOR - 2);
  pen.lineWidth = 1;
  pen.strokeStyle = colors.dim;
  pen.globalAlpha = 0.35;
  stroke(pen, [
    { x: 0, y: FLOOR + 1.5 },
    { x: width, y: FLOOR + 1.5 },
  ]);
  pen.globalAlpha = 1;
  if (oneSecond) {
    const line = Math.round(y(oneSecond)) + 0.5;
    pen.setLineDash([1, 3]);
    stroke(pen, [
      { x: 0, y: line },
      { x: width, y: line },
    ]);
    pen.setLineDash([]);
  }
  pen.strokeStyle = colors.tint(0);
  pen.lineWidth = 1.25;
  const x = (at: number) => width - ((until - at) / SPAN_MS) * width;
  for (const line of linesOf(points, (p) => ({ x: x(p.at), y: y(p.value) }))) stroke(pen, line);
}

/** Resizes and clears the canvas. */
function sheet(canvas: HTMLCanvasElement, width: number, scale: number): CanvasRenderingContext2D | null {
  const w = Math.round(width * scale);
  const h = Math.round(HEIGHT * scale);
  if (canvas.width !== w) canvas.width = w;
  if (canvas.height !== h) canvas.height = h;
  const pen = canvas.getContext('2d');
  pen?.setTransform(scale, 0, 0, scale, 0, 0);
  pen?.clearRect(0, 0, width, HEIGHT);
  return pen;
}

function stroke(pen: CanvasRenderingContext2D, line: readonly Spot[]): void {
  const [first] = line;
  if (!first) return;
  pen.beginPath();
  // Draws a single point as a dot.
  pen.moveTo(line.length === 1 ? first.x - 1 : first.x, first.y);
  for (const { x, y } of line) pen.lineTo(x, y);
  pen.stroke();
}
