import type { ActivityEntry } from '../src/core/model/activity-entry';
import { observedPartitionOf } from '../src/core/model/health/sides';
import { shardNodesOf } from '../src/core/model/topology';
import { formatLocalNumber, formatTimeOfDay, localize, localizeDuration, t } from './l10n';
import { el, svg, type VNode, type VNodeChild } from './rendering/elements';
import { memoizeLast, memoizeLastByKey } from './rendering/memo';
import { SHARD_COLORS, shardColorIndexes } from './slots/colors';
import type { NodeMetricsHistory } from './state/history';
import type { RenderContext } from './state/render-context';
import { sectionHeading } from './widgets/controls';
import { activityEntryIcon } from './widgets/entry-icon';
import { icon } from './widgets/icons';

/**
 * Time span of the chart, ms: usually as long as the extension's history. During an outage, the last half minute is
 * more useful.
 */
const DEFAULT_SPAN_MS = 300_000;
const OUTAGE_SPAN_MS = 30_000;
/**
 * Points per time span. Each is a mean over two seconds or one, because samples arrive about once a second but not
 * exactly.
 */
const POINTS_BY_SPAN = { [DEFAULT_SPAN_MS]: 150, [OUTAGE_SPAN_MS]: 30 } as const;
type ChartSpan = keyof typeof POINTS_BY_SPAN;

/** Shards beyond this number are drawn as one layer, because nobody could tell them apart. */
const MAX_LAYERS = 8;

/** Commands per second over time; NaN where nothing was recorded. */
type CommandRateSeries = Float64Array;

interface ChartLayer {
  readonly color: string;
  readonly values: CommandRateSeries;
}

/** Whether programs have used the topology in the last five minutes. A few typed commands are not worth a chart. */
export const hasTraffic = (context: RenderContext): boolean =>
  layersShowTraffic(layersOf(context, DEFAULT_SPAN_MS));

/** This many points in a row count as traffic, however low they are. */
const MIN_STEADY_POINTS = 5;

const layersShowTraffic = memoizeLast((layers: readonly ChartLayer[]): boolean => {
  let streak = 0;
  return (stackLayers(layers).at(-1)?.top ?? []).some((total) => {
    streak = total > 0 ? streak + 1 : 0;
    return total > MAX_IDLE_RATE || streak >= MIN_STEADY_POINTS;
  });
});

/** Traffic over the last minutes, with one layer per shard and marks for events. */
export function throughputChart(context: RenderContext): VNode {
  const { currentOutage: outage } = context;
  const span = outage ? OUTAGE_SPAN_MS : DEFAULT_SPAN_MS;
  const { most: axisMax, peak, chartImage } = buildChart(layersOf(context, span));
  return el(
    'section',
    { key: 'throughput-chart', class: 'throughput-chart', 'aria-labelledby': 'throughput-chart-title' },
    sectionHeading(
      'throughput-chart-title',
      t('Commands per second'),
      peak > axisMax &&
        el('span', { key: 'peak', class: 'dim plain' }, t('peak {0}', formatLocalNumber(peak))),
    ),
    el(
      'div',
      { key: 'plot', class: 'plot' },
      el('i', { class: 'guide' }),
      chartImage,
      !outage && el('span', { key: 'max', class: 'max n' }, formatLocalNumber(axisMax)),
      ...outageBands(context, span),
      ...eventPins(context, span),
    ),
    el(
      'div',
      { key: 'axis', class: 'axis', 'aria-hidden': 'true' },
      el('span', {}, outage ? t('30 s ago') : t('5 min ago')),
      el('span', {}, t('now')),
    ),
  );
}

const buildChart = memoizeLast((layers: readonly ChartLayer[]) => {
  const stacked = stackLayers(layers);
  const totals = stacked.at(-1)?.top.filter((n) => !Number.isNaN(n)) ?? [];
  const axisMax = roundUpAxisMaximum(maxWithoutBursts(totals));
  const peak = Math.round(Math.max(0, ...totals));
  const label = chartAriaLabel(stacked, Math.max(axisMax, peak));
  return {
    most: axisMax,
    peak,
    chartImage: el('div', { class: 'clip', role: 'img', 'aria-label': label }, areaChart(stacked, axisMax)),
  };
});

/** Up to this many commands per second, a topology counts as idle. */
const MAX_IDLE_RATE = 10;

/** A burst is more than this many times the usual traffic. */
const BURST_FACTOR = 4;

/**
 * The highest value apart from bursts, such as a bulk load, which would flatten everything else for five minutes. What
 * has lasted for the latest three points is no burst.
 */
function maxWithoutBursts(values: readonly number[]): number {
  const busyValues = values.filter((n) => n > MAX_IDLE_RATE).sort((a, b) => a - b);
  const typicalRate = Math.max(
    busyValues[Math.floor(busyValues.length * 0.75)] ?? MAX_IDLE_RATE,
    Math.min(...values.slice(-3)),
  );
  return busyValues.findLast((n) => n <= typicalRate * BURST_FACTOR) ?? 0;
}

/** Hatches the current outage and the earlier ones. */
function outageBands(
  { currentOutage: outage, recentOutages: outages, snapshotTime, snapshot }: RenderContext,
  span: ChartSpan,
): readonly VNodeChild[] {
  const positionOf = (at: number): number => Math.min(Math.max(0, 1 - (snapshotTime - at) / span), 1);
  const outageStart = outage?.since;
  const earlierOutages = outages.filter(
    ([from, to]) => positionOf(to) > 0 && from < (outageStart ?? snapshotTime),
  );
  return [
    ...earlierOutages.map(([from, to]) => {
      const label = t(
        'Outage of about {0}, starting at {1}',
        localizeDuration(to - from),
        formatTimeOfDay(from),
      );
      const css = {
        left: percentOf(positionOf(from)),
        right: percentOf(1 - positionOf(Math.min(to, outageStart ?? to))),
      };
      return el('div', {
        key: `gap ${from}`,
        class: 'gap',
        role: 'img',
        title: label,
        'aria-label': label,
        css,
      });
    }),
    outageStart !== undefined &&
      el(
        'div',
        {
          key: 'gap',
          class: `gap${positionOf(outageStart) > 0.7 ? ' late' : ''}`,
          css: { left: percentOf(positionOf(outageStart)) },
        },
        el('span', {}, snapshot.shape === 'cluster' ? t('not served') : t('no master')),
      ),
  ];
}

/** The time at which a chart's newest point ends. Charts are drawn again only when it changes. ms */
function lastPointAt(asOf: number, span: ChartSpan = DEFAULT_SPAN_MS): number {
  const step = span / POINTS_BY_SPAN[span];
  return Math.floor(asOf / step) * step;
}

const percentOf = (share: number): string => `${(share * 100).toFixed(2)}%`;

/**
 * Commands executed by masters, per shard. Memoized, because the header draws the same data, and clicks render it again.
 */
const layersOf = (context: RenderContext, span: ChartSpan): readonly ChartLayer[] =>
  (span === OUTAGE_SPAN_MS ? outageSpanLayers : defaultSpanLayers)(
    JSON.stringify(shardColorsAndNodes(context)),
    context.metricsHistory,
    lastPointAt(context.snapshotTime, span),
    span,
  );

type ShardColorAndNodes = readonly [tint: number, nodeIds: readonly string[]];

function shardColorsAndNodes({ structure: { shards }, snapshot }: RenderContext): ShardColorAndNodes[] {
  const tints = shardColorIndexes(shards, observedPartitionOf(snapshot));
  return shards.map((shard, i) => [tints[i] ?? i, shardNodesOf(shard).map(({ id }) => id)]);
}

const defaultSpanLayers = memoizeLast(computeLayers);
const outageSpanLayers = memoizeLast(computeLayers);

/** @param shardsJson each shard's color and node ids as JSON, which stays the same while the nodes' answers change */
function computeLayers(
  shardsJson: string,
  history: NodeMetricsHistory,
  end: number,
  span: ChartSpan,
): readonly ChartLayer[] {
  const shardLayers = (JSON.parse(shardsJson) as ShardColorAndNodes[]).map(([tint, nodeIds]) => ({
    color: SHARD_COLORS[tint % SHARD_COLORS.length] ?? '',
    values: commandRates(nodeIds, history, end, span),
  }));
  const [first] = shardLayers;
  if (shardLayers.length <= MAX_LAYERS || !first) return shardLayers;
  const values = first.values.map((_, index) =>
    sumIgnoringNaN(shardLayers.map((layer) => layer.values[index] ?? Number.NaN)),
  );
  return [{ color: first.color, values }];
}

function commandRates(
  nodeIds: readonly string[],
  history: NodeMetricsHistory,
  end: number,
  span: ChartSpan,
): CommandRateSeries {
  const pointCount = POINTS_BY_SPAN[span];
  const stepMs = span / pointCount;
  const from = end - span;
  const sums = new Float64Array(pointCount);
  const counts = new Float64Array(pointCount);
  const skippedRanges: [before: number, after: number][] = [];
  for (const id of nodeIds) {
    let previousPoint: number | undefined;
    history.masterCommandRatesOf(id)?.forEachAfter(from, (at, value) => {
      const point = Math.floor((at - from) / stepMs);
      const hasValue = !Number.isNaN(value) && point < pointCount;
      if (hasValue && previousPoint !== undefined && point - previousPoint > 1)
        skippedRanges.push([previousPoint, point]);
      previousPoint = hasValue ? point : undefined;
      if (!hasValue) return;
      sums[point] = (sums[point] ?? 0) + value;
      counts[point] = (counts[point] ?? 0) + 1;
    });
  }
  const means = sums.map((sum, i) => (counts[i] ? sum / (counts[i] ?? 1) : Number.NaN));
  // A long poll interval skips points. They are not a gap: the history marks gaps with a sample that has no value.
  for (const [before, after] of skippedRanges) {
    means.fill(((means[before] ?? Number.NaN) + (means[after] ?? Number.NaN)) / 2, before + 1, after);
  }
  return means;
}

/** The sum of the known values; NaN if there are none. */
function sumIgnoringNaN(values: readonly number[]): number {
  const numbers = values.filter((value) => !Number.isNaN(value));
  return numbers.length === 0 ? Number.NaN : numbers.reduce((sum, value) => sum + value, 0);
}

interface StackedLayer {
  /** Undefined to inherit the surrounding color. */
  readonly color: string | undefined;
  readonly bottom: readonly number[];
  readonly top: readonly number[];
}

/** Stacks each layer on top of those before it. */
function stackLayers(layers: readonly ChartLayer[]): readonly StackedLayer[] {
  const length = layers[0]?.values.length ?? 0;
  const hasValueAt = Array.from({ length }, (_, i) => layers.some(({ values }) => !Number.isNaN(values[i])));
  let bottom: readonly number[] = hasValueAt.map((isKnown) => (isKnown ? 0 : Number.NaN));
  return layers.map(({ color, values }) => {
    const layerBottom = bottom;
    bottom = layerBottom.map((n, i) => n + (Number.isNaN(values[i]) ? 0 : (values[i] ?? 0)));
    return { color, bottom: layerBottom, top: bottom };
  });
}

/** A sparkline of all commands of the last minute. */
export const totalCommandsSparkline = (context: RenderContext): VNodeChild =>
  sparklineOfAll(layersOf(context, DEFAULT_SPAN_MS));

const sparklineOfAll = memoizeLast((layers: readonly ChartLayer[]) =>
  sparkline(stackLayers(layers).at(-1)?.top.slice(-30) ?? [], 'var(--fg)'),
);

/** A sparkline of a node's commands of the last minute. */
export const nodeSparkline = (
  nodeId: string,
  { metricsHistory: history, snapshotTime }: RenderContext,
): VNodeChild => sparklineOfNode(nodeId, nodeId, history, lastPointAt(snapshotTime));

const sparklineOfNode = memoizeLastByKey((nodeId: string, history: NodeMetricsHistory, end: number) => {
  const values: number[] = [];
  history.seriesOf(nodeId, 'opsPerSecond')?.forEachAfter(end - 60_000, (_, value) => values.push(value));
  return sparkline(values);
});

/**
 * The smallest of 10, 20, 50, 100 … that leaves 10 % headroom. A step is much larger than usual fluctuations, so the
 * chart's scale rarely changes.
 */
export function roundUpAxisMaximum(value: number): number {
  if (value <= 10) return 10;
  const power = 10 ** Math.floor(Math.log10(value));
  return [1, 2, 5, 10].map((n) => n * power).find((n) => n >= value * 1.1) ?? 20 * power;
}

/** Ranges of consecutive known points: the chart has gaps where nothing was recorded. */
function rangesWithValues(values: readonly number[]): readonly (readonly [number, number])[] {
  const ranges: [number, number][] = [];
  for (const [i, value] of values.entries()) {
    if (Number.isNaN(value)) continue;
    const last = ranges.at(-1);
    if (last && last[1] === i - 1) last[1] = i;
    else ranges.push([i, i]);
  }
  return ranges;
}

function areaChart(layers: readonly StackedLayer[], axisMax: number): VNode {
  const width = Math.max((layers[0]?.top.length ?? 1) - 1, 1);
  const y = (value: number) => (100 - (value / axisMax) * 100).toFixed(1);
  const linePath = (values: readonly number[], from: number, to: number, firstCommand: string) => {
    const step = from <= to ? 1 : -1;
    let path = '';
    for (let i = from; i !== to + step; i += step)
      path += `${path ? 'L' : firstCommand}${i} ${y(values[i] ?? 0)}`;
    return path;
  };
  return svg(
    'svg',
    { class: 'area', viewBox: `0 0 ${width} 100`, preserveAspectRatio: 'none', 'aria-hidden': 'true' },
    ...layers.flatMap(({ color, bottom, top }, i) => {
      const ranges = rangesWithValues(top);
      const topPaths = ranges.map(([a, b]) => linePath(top, a, b, 'M'));
      const fillPaths = ranges.map(([a, b], k) => `${topPaths[k]}${linePath(bottom, b, a, 'L')}Z`);
      return [
        svg('path', {
          key: `fill ${i}`,
          class: 'fill',
          css: color ? { '--o': color } : {},
          d: fillPaths.join(''),
        }),
        svg('path', {
          key: `line ${i}`,
          class: 'line',
          css: color ? { '--o': color } : {},
          d: topPaths.join(''),
        }),
      ];
    }),
  );
}

/** A chart the size of a word, by default in the surrounding color. It begins with the first known value. */
function sparkline(samples: readonly number[], color?: string): VNodeChild {
  const values = samples.slice(samples.findIndex((value) => !Number.isNaN(value)));
  const numbers = values.filter((value) => !Number.isNaN(value));
  if (numbers.length < 2) return undefined;
  // With a smaller scale than the chart's, a single command would look like a burst.
  const axisMax = Math.max(Math.max(...numbers) * 1.15, roundUpAxisMaximum(0));
  return el(
    'span',
    { key: 'spark', class: 'spark', 'aria-hidden': 'true' },
    areaChart([{ color, bottom: values.map((v) => (Number.isNaN(v) ? v : 0)), top: values }], axisMax),
  );
}

function chartAriaLabel(layers: readonly StackedLayer[], maxRate: number): string {
  const currentRate = layers.at(-1)?.top.findLast((value) => !Number.isNaN(value));
  return currentRate === undefined
    ? t('No values yet')
    : t('{0} now, at most {1}', formatLocalNumber(Math.round(currentRate)), formatLocalNumber(maxRate));
}

/** Only what the user did and what affects who serves clients is marked on the chart. */
const isMarkedOnChart = ({ kind, severity }: ActivityEntry): boolean =>
  kind === 'failover' ||
  kind === 'operation' ||
  (kind === 'engine' && severity !== 'info' && severity !== 'good');

/** Minimum distance between marks, as a fraction of the width. Of those that would overlap, a failover or else the newest is shown. */
const MIN_PIN_DISTANCE = 0.03;

function eventPins(
  { activityEntries: events, snapshotTime, pageActions }: RenderContext,
  span: number,
): readonly VNode[] {
  const positionOf = ({ at }: ActivityEntry): number => 1 - (snapshotTime - at) / span;
  const pinnedEntries: ActivityEntry[] = [];
  for (const entry of events.filter(isMarkedOnChart).sort((a, b) => b.at - a.at)) {
    if (positionOf(entry) < 0.01) break;
    if (positionOf(entry) > 1) continue;
    const last = pinnedEntries.at(-1);
    if (!last || positionOf(last) - positionOf(entry) >= MIN_PIN_DISTANCE) pinnedEntries.push(entry);
    else if (entry.kind === 'failover' && last.kind !== 'failover') pinnedEntries.splice(-1, 1, entry);
  }
  return pinnedEntries.map((entry) => {
    const label = `${formatTimeOfDay(entry.at)} · ${localize(entry.what)}`;
    return el(
      'button',
      {
        key: `pin ${entry.id}`,
        class: 'pin',
        type: 'button',
        // The keyboard reaches the same entries in the activity.
        tabindex: '-1',
        title: label,
        'aria-label': label,
        css: { left: percentOf(positionOf(entry)) },
        on: { click: () => pageActions.showActivityEntry(entry.id) },
      },
      icon(activityEntryIcon(entry)),
    );
  });
}
