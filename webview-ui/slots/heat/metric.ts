import { formatBytes } from '../../../src/core/model/format';
import {
  hottestSlots,
  SLOT_METRICS,
  type SlotMetric,
  type SlotStats,
  slotRatesPerSecond,
} from '../../../src/core/model/slots/slot-stats';
import { getOrCreate, memoizeByObject } from '../../../src/core/model/util/collections';
import { formatLocalNumber, t } from '../../l10n';
import type { PollState } from './poller';

export type SlotStatsState = PollState<SlotStats>;

/** What the ribbon shows: owners alone, or also a metric. */
export type SlotRibbonMode = 'owners' | SlotMetric;

/** The values of all slots for one metric. */
export interface SlotMetricValues {
  readonly metric: SlotMetric;
  /** By slot; negative if unknown. */
  readonly valuesBySlot: readonly number[];
  readonly busiestSlots: readonly { readonly slot: number; readonly value: number }[];
  /** Total over all slots. */
  readonly sum: number;
}

const MAX_HOT_SLOTS = 10;
const cacheOf = memoizeByObject((_: SlotStats) => new Map<SlotMetric, SlotMetricValues | undefined>());

/**
 * The values for a metric. Undefined if there is no data, or if a rate cannot be computed yet because there is only one
 * sample.
 */
export function slotMetricValuesOf(stats: SlotStatsState, metric: SlotMetric): SlotMetricValues | undefined {
  if (stats.kind !== 'told') return undefined;
  return getOrCreate(cacheOf(stats.current), metric, () => computeMetricValues(stats, metric));
}

function computeMetricValues(
  { current, previous }: Extract<SlotStatsState, { kind: 'told' }>,
  metric: SlotMetric,
): SlotMetricValues | undefined {
  const counts = current.metrics[metric];
  const previousCounts = previous?.metrics[metric];
  if (!counts || (metric !== 'keys' && !previousCounts)) return undefined;
  const valuesBySlot =
    metric === 'keys' || !previousCounts
      ? counts
      : slotRatesPerSecond(previousCounts, counts, current.at - (previous?.at ?? 0));
  const sum = valuesBySlot.reduce((all, n) => all + Math.max(n, 0), 0);
  return { metric, valuesBySlot, sum, busiestSlots: hottestSlots(valuesBySlot, MAX_HOT_SLOTS) };
}

/** A key or two in each slot must not look like a full cluster. */
const MIN_KEYS_SCALE = 10;

/** The value of a bar of full height. */
export const fullBarValueOf = ({ metric, busiestSlots: top }: SlotMetricValues): number =>
  Math.max(top[0]?.value ?? 0, metric === 'keys' ? MIN_KEYS_SCALE : 0);

/** The available choices: key counts always, other metrics only if the servers are configured to collect them. */
export function availableRibbonModes(stats: SlotStatsState, mode: SlotRibbonMode): readonly SlotRibbonMode[] {
  const reportedMetrics = stats.kind === 'told' ? stats.current.metrics : {};
  return ['owners', ...SLOT_METRICS.filter((m) => m === 'keys' || m === mode || m in reportedMetrics)];
}

export function ribbonModeLabel(mode: SlotRibbonMode): string {
  switch (mode) {
    case 'owners':
      return t('Owners');
    case 'keys':
      return t('Keys');
    case 'cpu':
      return t('CPU');
    case 'network':
      return t('Network');
  }
}

export function formatMetricValue(metric: SlotMetric, value: number): string {
  if (value < 0) return t('unknown');
  switch (metric) {
    case 'keys':
      return value === 1 ? t('1 key') : t('{0} keys', formatLocalNumber(value));
    case 'cpu':
      // Microseconds per second: a full core is a million.
      return t('{0} % of a core', (value / 10_000).toFixed(2));
    case 'network':
      return t('{0}/s', formatBytes(Math.round(value)));
  }
}
