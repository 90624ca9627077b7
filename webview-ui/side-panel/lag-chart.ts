import type { SeriesPoint, TimeSeriesBuffer } from '../../src/core/monitor/history/time-series-buffer';
import { t } from '../l10n';
import { drawWhenVisible } from '../rendering/draw-when-visible';
import { el, type VNode } from '../rendering/elements';
import { observedWidthOf } from '../rendering/measure';
import { readCanvasPalette, themeRevision } from '../slots/colors';

/** Time span of a curve, ms. */
export const LAG_CHART_SPAN_MS = 300_000;
/** Points farther apart than this are not connected, because the node was not watched in between, ms. */
const MAX_POINT_GAP_MS = 3500;
/** Minimum value of the upper edge, bytes: otherwise tiny fluctuations would fill the chart. */
const MIN_AXIS_BYTES = 1024;

interface CanvasPoint {
  readonly x: number;
  readonly y: number;
}

/**
 * The value at the chart's upper edge. One second of writes takes up at most a third of the height: a healthy replica
 * acknowledges once a second, and that lag must not look alarming.
 */
export function lagAxisMax(points: readonly SeriesPoint[], bytesPerSecond: number | undefined): number {
  // Without a master's write rate there is no reference, so the highest point is placed halfway up.
  const headroom = bytesPerSecond ? 1.1 : 2;
  let axisMax = Math.max(MIN_AXIS_BYTES, 3 * (bytesPerSecond ?? 0));
  for (const { value } of points) if (value * headroom > axisMax) axisMax = value * headroom;
  return axisMax;
}

/** Splits a curve into lines, with gaps where nothing was measured. */
export function splitCurveAtGaps(
  points: readonly SeriesPoint[],
  toCanvasPoint: (point: SeriesPoint) => CanvasPoint,
): readonly CanvasPoint[][] {
  const lines: CanvasPoint[][] = [];
  let lastAt = Number.NEGATIVE_INFINITY;
  for (const point of points) {
    if (Number.isNaN(point.value)) lastAt = Number.NEGATIVE_INFINITY;
    else {
      if (point.at - lastAt > MAX_POINT_GAP_MS) lines.push([]);
      lines.at(-1)?.push(toCanvasPoint(point));
      lastAt = point.at;
    }
  }
  return lines;
}

const CHART_HEIGHT_PX = 28;
const BASELINE_Y = CHART_HEIGHT_PX - 2;
/** Interval between redraws if the user prefers reduced motion, ms. */
const REDUCED_MOTION_INTERVAL_MS = 10_000;
const reducedMotion = matchMedia('(prefers-reduced-motion: reduce)');
const lastDrawInputs = new WeakMap<Element, readonly unknown[]>();

interface LagChartOptions {
  /** The replica's name, for screen readers. */
  readonly name: string;
  readonly lagSamples: TimeSeriesBuffer | undefined;
  /** Bytes that its master writes per second. */
  readonly bytesPerSecond: number | undefined;
  /** Time at the right edge, ms since 1970. */
  readonly endTimeMs: number;
}

/** Lag in bytes over the last five minutes, drawn on a canvas; the figures beside it are text. */
export function lagChart(options: LagChartOptions): VNode {
  return el(
    'div',
    { class: 'curve', afterRender: (frame) => void observedWidthOf(frame) },
    el('canvas', {
      role: 'img',
      'aria-label': t('How many bytes {0} lagged behind in the last five minutes', options.name),
      afterRender: (canvas) => drawWhenVisible(canvas, () => paint(canvas as HTMLCanvasElement, options)),
    }),
  );
}

function paint(
  canvas: HTMLCanvasElement,
  { lagSamples, bytesPerSecond, endTimeMs: until }: LagChartOptions,
): void {
  const width = observedWidthOf(canvas.parentElement) ?? 0;
  const scale = window.devicePixelRatio || 1;
  const redrawTimeKey = reducedMotion.matches ? Math.floor(until / REDUCED_MOTION_INTERVAL_MS) : until;
  const inputs = [lagSamples, redrawTimeKey, width, scale, themeRevision()];
  const previousInputs = lastDrawInputs.get(canvas);
  if (width === 0 || (previousInputs && inputs.every((part, i) => part === previousInputs[i]))) return;
  lastDrawInputs.set(canvas, inputs);
  const context = prepareCanvas(canvas, width, scale);
  if (!context) return;
  const colors = readCanvasPalette(canvas);
  const points = lagSamples ? lagSamples.pointsAfter(until - LAG_CHART_SPAN_MS) : [];
  const axisMax = lagAxisMax(points, bytesPerSecond);
  const y = (bytes: number) => BASELINE_Y - (bytes / axisMax) * (BASELINE_Y - 2);
  context.lineWidth = 1;
  context.strokeStyle = colors.dimText;
  context.globalAlpha = 0.35;
  stroke(context, [
    { x: 0, y: BASELINE_Y + 1.5 },
    { x: width, y: BASELINE_Y + 1.5 },
  ]);
  context.globalAlpha = 1;
  if (bytesPerSecond) {
    const writeRateY = Math.round(y(bytesPerSecond)) + 0.5;
    context.setLineDash([1, 3]);
    stroke(context, [
      { x: 0, y: writeRateY },
      { x: width, y: writeRateY },
    ]);
    context.setLineDash([]);
  }
  context.strokeStyle = colors.shardColor(0);
  context.lineWidth = 1.25;
  const x = (at: number) => width - ((until - at) / LAG_CHART_SPAN_MS) * width;
  for (const line of splitCurveAtGaps(points, (p) => ({ x: x(p.at), y: y(p.value) }))) stroke(context, line);
}

/** Resizes and clears the canvas. */
function prepareCanvas(
  canvas: HTMLCanvasElement,
  width: number,
  scale: number,
): CanvasRenderingContext2D | null {
  const pixelWidth = Math.round(width * scale);
  const pixelHeight = Math.round(CHART_HEIGHT_PX * scale);
  if (canvas.width !== pixelWidth) canvas.width = pixelWidth;
  if (canvas.height !== pixelHeight) canvas.height = pixelHeight;
  const context = canvas.getContext('2d');
  context?.setTransform(scale, 0, 0, scale, 0, 0);
  context?.clearRect(0, 0, width, CHART_HEIGHT_PX);
  return context;
}

function stroke(context: CanvasRenderingContext2D, line: readonly CanvasPoint[]): void {
  const [first] = line;
  if (!first) return;
  context.beginPath();
  // Draws a single point as a dot.
  context.moveTo(line.length === 1 ? first.x - 1 : first.x, first.y);
  for (const { x, y } of line) context.lineTo(x, y);
  context.stroke();
}
