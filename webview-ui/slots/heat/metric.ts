import { formatBytes } from '../../../src/core/model/format';
import {
  hottest,
  perSecond,
  SLOT_METRICS,
  type SlotMetric,
  type SlotStats,
} from '../../../src/core/model/slots/slot-stats';
import { getOrCreate, oncePer } from '../../../src/core/model/util/collections';
import { number, t } from '../../l10n';
import type { Polled } from './poller';

export type SlotStatsState = Polled<SlotStats>;

/** What the ribbon shows: owners alone, or also a metric. */
export type Shown = 'owners' | SlotMetric;

/** The values of all slots for one metric. */
export interface Heat {
  readonly metric: SlotMetric;
  /** By slot; negative if unknown. */
  readonly numbers: readonly number[];
  readonly top: readonly { readonly slot: number; readonly value: number }[];
  /** Total over all slots. */
  readonly sum: number;
}

const MAX_HOT_SLOTS = 10;
const known = oncePer((_: SlotStats) => new Map<SlotMetric, Heat | undefined>());

/**
 * The values for a metric. Undefined if there is no data, or if a rate cannot be computed yet because there is only one
 * sample.
 */
export function heatOf(round: SlotStatsState, metric: SlotMetric): Heat | undefined {
  if (round.kind !== 'told') return undefined;
  return getOrCreate(known(round.now), metric, () => measure(round, metric));
}

function measure(
  { now, before }: Extract<SlotStatsState, { kind: 'told' }>,
  metric: SlotMetric,
): Heat | undefined {
  const counts = now.metrics[metric];
  const earlier = before?.metrics[metric];
  if (!counts || (metric !== 'keys' && !earlier)) return undefined;
  const numbers =
    metric === 'keys' || !earlier ? counts : perSecond(earlier, counts, now.at - (before?.at ?? 0));
  const sum = numbers.reduce((all, n) => all + Math.max(n, 0), 0);
  return { metric, numbers, sum, top: hottest(numbers, MAX_HOT_SLOTS) };
}

/** A key or two in each slot must not look like a full cluster. */
const MIN_KEYS_SCALE = 10;

/** The value of a bar of full height. */
export const scaleOf = ({ metric, top }: Heat): number =>
  Math.max(top[0]?.value ?? 0, metric === 'keys' ? MIN_KEYS_SCALE : 0);

/** The available choices: key counts always, other metrics only if the servers are configured to collect them. */
export function choices(round: SlotStatsState, shown: Shown): readonly Shown[] {
  const told = round.kind === 'told' ? round.now.metrics : {};
  return ['owners', ...SLOT_METRICS.filter((m) => m === 'keys' || m === shown || m in told)];
}

export function shownWord(shown: Shown): string {
  switch (shown) {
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

export function valueWords(metric: SlotMetric, value: number): string {
  if (value < 0) return t('unknown');
  switch (metric) {
    case 'keys':
      return value === 1 ? t('1 key') : t('{0} keys', number(value));
    case 'cpu':
      // Microseconds per second: a full core is a million.
      return t('{0} % of a core', (value / 10_000).toFixed(2));
    case 'network':
      return t('{0}/s', formatBytes(Math.round(value)));
  }
}
