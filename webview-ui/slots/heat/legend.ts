import { t } from '../../l10n';
import { el, type VNode, type VNodeChild } from '../../rendering/elements';
import { statusIcon } from '../../widgets/status-icon';
import type { SlotHeatmapView } from './heat';
import { formatMetricValue, type SlotMetricValues, type SlotStatsState } from './metric';
import { SLOT_STATS_POLL_INTERVAL_MS } from './poller';

type MetricView = NonNullable<SlotHeatmapView['metricView']>;

/** Explains what the bars show, or why there are none. */
export function slotHeatmapLegend({ stats, metricValues, metric }: MetricView): VNode {
  const warnings = stats.kind === 'told' ? missingStatsWarnings(stats) : [];
  return el(
    'div',
    { class: 'heat-words', key: 'heat-words' },
    el('p', { role: 'status', key: 'status' }, statusText(stats, metricValues)),
    metricValues && el('p', { class: 'dim', key: 'legend' }, legend(metricValues)),
    ...warnings,
    stats.kind === 'told' &&
      !('cpu' in stats.current.metrics) &&
      'keys' in stats.current.metrics &&
      metric === 'keys' &&
      el(
        'p',
        { class: 'dim', key: 'more' },
        t(
          'CPU and network usage are only measured on servers that have cluster-slot-stats-enabled set to yes.',
        ),
      ),
  );
}

function statusText(stats: SlotStatsState, heat: SlotMetricValues | undefined): VNodeChild {
  if (stats.kind === 'asking') return t('Reading slot statistics…');
  if (stats.kind === 'refused') return t('Slot statistics could not be read: {0}', stats.why);
  if (heat) return undefined;
  return stats.current.mastersWithoutStats.length > 0 && Object.keys(stats.current.metrics).length === 0
    ? undefined
    : t('Two samples are needed, so the first values appear in {0} s', SLOT_STATS_POLL_INTERVAL_MS / 1000);
}

function legend({ metric, busiestSlots: top }: SlotMetricValues): string {
  const [hottest] = top;
  if (!hottest) return metric === 'keys' ? t('No slot holds a key.') : t('No slot is active.');
  const maxValue = formatMetricValue(metric, hottest.value);
  return t(
    'Each bar shows the busiest slot in its range. The tallest bar is slot {0}, with {1}.',
    hottest.slot,
    maxValue,
  );
}

const missingStatsWarnings = ({ current }: Extract<SlotStatsState, { kind: 'told' }>): VNode[] =>
  current.mastersWithoutStats.map(({ node, why }) =>
    el(
      'p',
      { key: `silent ${node}` },
      statusIcon('warning'),
      t('{0} returned no statistics: {1}', node, why),
    ),
  );
