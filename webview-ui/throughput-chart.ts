import type { TimelineEntry } from '../src/core/activity/entry';
import { splitOf } from '../src/core/model/health/sides';
import { membersOf } from '../src/core/model/topology';
import { clock, duration, localize, number, t } from './l10n';
import { type Child, el, svg, type VNode } from './rendering/elements';
import { memo, memoEach } from './rendering/memo';
import { OWNERS, shardTints } from './slots/tints';
import type { LagHistory } from './state/history';
import type { Scene } from './state/scene';
import { heading } from './widgets/controls';
import { entryIcon } from './widgets/entry-icon';
import { icon } from './widgets/icons';

/**
 * Time span of the chart, ms: usually as long as the extension's history. During an outage, the last half minute is
 * more useful.
 */
const USUAL_MS = 300_000;
const OUTAGE_MS = 30_000;
/**
 * Points per time span. Each is a mean over two seconds or one, because samples arrive about once a second but not
 * exactly.
 */
const POINTS = { [USUAL_MS]: 150, [OUTAGE_MS]: 30 } as const;
type Span = keyof typeof POINTS;

/** Shards beyond this number are drawn as one layer, because nobody could tell them apart. */
const MAX_LAYERS = 8;

/** Commands per second over time; NaN where nothing was recorded. */
type Series = Float64Array;

interface Layer {
  readonly tint: string;
  readonly values: Series;
}

/** Whether programs have used the topology in the last five minutes. A few typed commands are not worth a chart. */
export const hasTraffic = (scene: Scene): boolean => isUsed(layersOf(scene, USUAL_MS));

/** So many points in a row count as traffic, however low they are. */
const STEADY = 5;

const isUsed = memo((layers: readonly Layer[]): boolean => {
  let run = 0;
  return (stack(layers).at(-1)?.top ?? []).some((total) => {
    run = total > 0 ? run + 1 : 0;
    return total > IDLE || run >= STEADY;
  });
});

/** Traffic over the last minutes, with one layer per shard and marks for events. */
export function throughputChart(scene: Scene): VNode {
  const { outage } = scene;
  const span = outage ? OUTAGE_MS : USUAL_MS;
  const { most, peak, picture } = chart(layersOf(scene, span));
  return el(
    'section',
    { key: 'throughput-chart', class: 'throughput-chart', 'aria-labelledby': 'throughput-chart-title' },
    heading(
      'throughput-chart-title',
      t('Commands per second'),
      peak > most && el('span', { key: 'peak', class: 'dim plain' }, t('peak {0}', number(peak))),
    ),
    el(
      'div',
      { key: 'plot', class: 'plot' },
      el('i', { class: 'guide' }),
      picture,
      !outage && el('span', { key: 'max', class: 'max n' }, number(most)),
      ...gaps(scene, span),
      ...pins(scene, span),
    ),
    el(
      'div',
      { key: 'axis', class: 'axis', 'aria-hidden': 'true' },
      el('span', {}, outage ? t('30 s ago') : t('5 min ago')),
      el('span', {}, t('now')),
    ),
  );
}

const chart = memo((layers: readonly Layer[]) => {
  const stacked = stack(layers);
  const totals = stacked.at(-1)?.top.filter((n) => !Number.isNaN(n)) ?? [];
  const most = niceMaximum(withoutBursts(totals));
  const peak = Math.round(Math.max(0, ...totals));
  const label = spoken(stacked, Math.max(most, peak));
  return {
    most,
    peak,
    picture: el('div', { class: 'clip', role: 'img', 'aria-label': label }, area(stacked, most)),
  };
});

/** Up to this many commands per second, a topology counts as idle. */
const IDLE = 10;

/** A burst is more than this many times the usual traffic. */
const BURST = 4;

/**
 * The highest value apart from bursts, such as a bulk load, which would flatten everything else for five minutes. What
 * has lasted for the latest three points is no burst.
 */
function withoutBursts(values: readonly number[]): number {
  const busy = values.filter((n) => n > IDLE).sort((a, b) => a - b);
  const usual = Math.max(busy[Math.floor(busy.length * 0.75)] ?? IDLE, Math.min(...values.slice(-3)));
  return busy.findLast((n) => n <= usual * BURST) ?? 0;
}

/** Hatches the current outage and the earlier ones. */
function gaps({ outage, outages, asOf, snapshot }: Scene, span: Span): readonly Child[] {
  const place = (at: number): number => Math.min(Math.max(0, 1 - (asOf - at) / span), 1);
  const since = outage?.since;
  const earlier = outages.filter(([from, to]) => place(to) > 0 && from < (since ?? asOf));
  return [
    ...earlier.map(([from, to]) => {
      const says = t('Outage of about {0}, starting at {1}', duration(to - from), clock(from));
      const css = { left: percentOf(place(from)), right: percentOf(1 - place(Math.min(to, since ?? to))) };
      return el('div', {
        key: `gap ${from}`,
        class: 'gap',
        role: 'img',
        title: says,
        'aria-label': says,
        css,
      });
    }),
    since !== undefined &&
      el(
        'div',
        {
          key: 'gap',
          class: `gap${place(since) > 0.7 ? ' late' : ''}`,
          css: { left: percentOf(place(since)) },
        },
        el('span', {}, snapshot.shape === 'cluster' ? t('not served') : t('no master')),
      ),
  ];
}

/** The time at which a chart's newest point ends. Charts are drawn again only when it changes. ms */
function lastPointAt(asOf: number, span: Span = USUAL_MS): number {
  const step = span / POINTS[span];
  return Math.floor(asOf / step) * step;
}

const percentOf = (share: number): string => `${(share * 100).toFixed(2)}%`;

/**
 * Commands executed by masters, per shard. Memoized, because the header draws the same data, and clicks render it again.
 */
const layersOf = (scene: Scene, span: Span): readonly Layer[] =>
  (span === OUTAGE_MS ? lastSeconds : lastMinutes)(
    JSON.stringify(tintedNodes(scene)),
    scene.history,
    lastPointAt(scene.asOf, span),
    span,
  );

type TintedNodes = readonly [tint: number, nodeIds: readonly string[]];

function tintedNodes({ structure: { shards }, snapshot }: Scene): TintedNodes[] {
  const tints = shardTints(shards, splitOf(snapshot));
  return shards.map((shard, i) => [tints[i] ?? i, membersOf(shard).map(({ id }) => id)]);
}

const lastMinutes = memo(layers);
const lastSeconds = memo(layers);

/** @param shards each shard's color and node ids as JSON, which stays the same while the nodes' answers change */
function layers(shards: string, history: LagHistory, end: number, span: Span): readonly Layer[] {
  const all = (JSON.parse(shards) as TintedNodes[]).map(([tint, nodeIds]) => ({
    tint: OWNERS[tint % OWNERS.length] ?? '',
    values: commandsOf(nodeIds, history, end, span),
  }));
  const [first] = all;
  if (all.length <= MAX_LAYERS || !first) return all;
  const values = first.values.map((_, at) => add(all.map((layer) => layer.values[at] ?? Number.NaN)));
  return [{ tint: first.tint, values }];
}

function commandsOf(nodeIds: readonly string[], history: LagHistory, end: number, span: Span): Series {
  const points = POINTS[span];
  const step = span / points;
  const from = end - span;
  const sums = new Float64Array(points);
  const counts = new Float64Array(points);
  const skips: [before: number, after: number][] = [];
  for (const id of nodeIds) {
    let before: number | undefined;
    history.commands(id)?.visit(from, (at, value) => {
      const point = Math.floor((at - from) / step);
      const isKnown = !Number.isNaN(value) && point < points;
      if (isKnown && before !== undefined && point - before > 1) skips.push([before, point]);
      before = isKnown ? point : undefined;
      if (!isKnown) return;
      sums[point] = (sums[point] ?? 0) + value;
      counts[point] = (counts[point] ?? 0) + 1;
    });
  }
  const means = sums.map((sum, i) => (counts[i] ? sum / (counts[i] ?? 1) : Number.NaN));
  // A long poll interval skips points. They are not a gap: the history marks gaps with a sample that has no value.
  for (const [before, after] of skips) {
    means.fill(((means[before] ?? Number.NaN) + (means[after] ?? Number.NaN)) / 2, before + 1, after);
  }
  return means;
}

/** The sum of the known values; NaN if there are none. */
function add(values: readonly number[]): number {
  const known = values.filter((value) => !Number.isNaN(value));
  return known.length === 0 ? Number.NaN : known.reduce((sum, value) => sum + value, 0);
}

interface Stacked {
  /** Undefined to inherit the surrounding color. */
  readonly tint: string | undefined;
  readonly bottom: readonly number[];
  readonly top: readonly number[];
}

/** Stacks each layer on top of those before it. */
function stack(layers: readonly Layer[]): readonly Stacked[] {
  const length = layers[0]?.values.length ?? 0;
  const known = Array.from({ length }, (_, i) => layers.some(({ values }) => !Number.isNaN(values[i])));
  let bottom: readonly number[] = known.map((is) => (is ? 0 : Number.NaN));
  return layers.map(({ tint, values }) => {
    const from = bottom;
    bottom = from.map((n, i) => n + (Number.isNaN(values[i]) ? 0 : (values[i] ?? 0)));
    return { tint, bottom: from, top: bottom };
  });
}

/** A sparkline of all commands of the last minute. */
export const totalSparkline = (scene: Scene): Child => sparklineOfAll(layersOf(scene, USUAL_MS));

const sparklineOfAll = memo((layers: readonly Layer[]) =>
  sparkline(stack(layers).at(-1)?.top.slice(-30) ?? [], 'var(--fg)'),
);

/** A sparkline of a node's commands of the last minute. */
export const nodeSparkline = (nodeId: string, { history, asOf }: Scene): Child =>
  sparklineOfNode(nodeId, nodeId, history, lastPointAt(asOf));

const sparklineOfNode = memoEach((nodeId: string, history: LagHistory, end: number) => {
  const values: number[] = [];
  history.of(nodeId, 'opsPerSecond')?.visit(end - 60_000, (_, value) => values.push(value));
  return sparkline(values);
});

/**
 * The smallest of 10, 20, 50, 100 … that leaves 10 % headroom. A step is much larger than usual fluctuations, so the
 * chart's scale rarely changes.
 */
export function niceMaximum(value: number): number {
  if (value <= 10) return 10;
  const power = 10 ** Math.floor(Math.log10(value));
  return [1, 2, 5, 10].map((n) => n * power).find((n) => n >= value * 1.1) ?? 20 * power;
}

/** Ranges of consecutive known points: the chart has gaps where nothing was recorded. */
function runs(values: readonly number[]): readonly (readonly [number, number])[] {
  const found: [number, number][] = [];
  for (const [i, value] of values.entries()) {
    if (Number.isNaN(value)) continue;
    const last = found.at(-1);
    if (last && last[1] === i - 1) last[1] = i;
    else found.push([i, i]);
  }
  return found;
}

function area(layers: readonly Stacked[], most: number): VNode {
  const width = Math.max((layers[0]?.top.length ?? 1) - 1, 1);
  const y = (value: number) => (100 - (value / most) * 100).toFixed(1);
  const line = (values: readonly number[], from: number, to: number, start: string) => {
    const step = from <= to ? 1 : -1;
    let path = '';
    for (let i = from; i !== to + step; i += step) path += `${path ? 'L' : start}${i} ${y(values[i] ?? 0)}`;
    return path;
  };
  return svg(
    'svg',
    { class: 'area', viewBox: `0 0 ${width} 100`, preserveAspectRatio: 'none', 'aria-hidden': 'true' },
    ...layers.flatMap(({ tint, bottom, top }, i) => {
      const parts = runs(top);
      const upper = parts.map(([a, b]) => line(top, a, b, 'M'));
      const filled = parts.map(([a, b], k) => `${upper[k]}${line(bottom, b, a, 'L')}Z`);
      return [
        svg('path', {
          key: `fill ${i}`,
          class: 'fill',
          css: tint ? { '--o': tint } : {},
          d: filled.join(''),
        }),
        svg('path', { key: `line ${i}`, class: 'line', css: tint ? { '--o': tint } : {}, d: upper.join('') }),
      ];
    }),
  );
}

/** A chart the size of a word, by default in the surrounding color. It begins with the first known value. */
function sparkline(all: readonly number[], tint?: string): Child {
  const values = all.slice(all.findIndex((value) => !Number.isNaN(value)));
  const known = values.filter((value) => !Number.isNaN(value));
  if (known.length < 2) return undefined;
  // With a smaller scale than the chart's, a single command would look like a burst.
  const most = Math.max(Math.max(...known) * 1.15, niceMaximum(0));
  return el(
    'span',
    { key: 'spark', class: 'spark', 'aria-hidden': 'true' },
    area([{ tint, bottom: values.map((v) => (Number.isNaN(v) ? v : 0)), top: values }], most),
  );
}

function spoken(layers: readonly Stacked[], most: number): string {
  const now = layers.at(-1)?.top.findLast((value) => !Number.isNaN(value));
  return now === undefined
    ? t('No values yet')
    : t('{0} now, at most {1}', number(Math.round(now)), number(most));
}

/** Only what the user did and what affects who serves clients is marked on the chart. */
const isPinned = ({ kind, severity }: TimelineEntry): boolean =>
  kind === 'failover' ||
  kind === 'operation' ||
  (kind === 'engine' && severity !== 'info' && severity !== 'good');

/** Minimum distance between marks, as a fraction of the width. Of those that would overlap, a failover or else the newest is shown. */
const APART = 0.03;

function pins({ events, asOf, act }: Scene, span: number): readonly VNode[] {
  const place = ({ at }: TimelineEntry): number => 1 - (asOf - at) / span;
  const shown: TimelineEntry[] = [];
  for (const entry of events.filter(isPinned).sort((a, b) => b.at - a.at)) {
    if (place(entry) < 0.01) break;
    if (place(entry) > 1) continue;
    const last = shown.at(-1);
    if (!last || place(last) - place(entry) >= APART) shown.push(entry);
    else if (entry.kind === 'failover' && last.kind !== 'failover') shown.splice(-1, 1, entry);
  }
  return shown.map((entry) => {
    const says = `${clock(entry.at)} · ${localize(entry.what)}`;
    return el(
      'button',
      {
        key: `pin ${entry.id}`,
        class: 'pin',
        type: 'button',
        // The keyboard reaches the same entries in the activity.
        tabindex: '-1',
        title: says,
        'aria-label': says,
        css: { left: percentOf(place(entry)) },
        on: { click: () => act.showEntry(entry.id) },
      },
      icon(entryIcon(entry)),
    );
  });
}
