import { isSlotStats, type SlotMetric, supportsSlotStats } from '../../../src/core/model/slots/slot-stats';
import { isReadOnly } from '../../../src/core/model/sources';
import type { PageCallResult } from '../../../src/protocol';
import type { PageActions, RenderContext } from '../../state/render-context';
import {
  availableRibbonModes,
  type SlotMetricValues,
  type SlotRibbonMode,
  type SlotStatsState,
  slotMetricValuesOf,
} from './metric';
import { ExtensionPoller, SLOT_STATS_POLL_INTERVAL_MS } from './poller';

const statsPoller = new ExtensionPoller(isSlotStats);
let chosenMode: SlotRibbonMode | undefined;

/** Delay between queries until the user chooses a metric: each answer has 16,384 rows. ms */
const BACKGROUND_POLL_INTERVAL_MS = 10_000;

/** Delay between queries while the console has written since the last one, ms. */
const OUTDATED_POLL_INTERVAL_MS = 500;

/** How many writes the console has made, and how many of them the latest answer knows of. */
const consoleWriteCounts = { total: 0, includedInStats: 0 };

export function countConsoleWrite(): void {
  consoleWriteCounts.total++;
}

async function querySlotStats(ask: PageActions['callExtension']): Promise<PageCallResult> {
  const { total } = consoleWriteCounts;
  const result = await ask({ name: 'slotStats' });
  consoleWriteCounts.includedInStats = total;
  return result;
}

/** The heat shown in this render. */
export interface SlotHeatmapView {
  readonly mode: SlotRibbonMode;
  /** Whether the user asked for it. Only then is it explained, and the busiest slots are listed. */
  readonly isChosenByUser: boolean;
  readonly availableModes: readonly SlotRibbonMode[];
  readonly setMode: (mode: SlotRibbonMode) => void;
  /** The chosen metric and its data; undefined while only owners are shown. */
  readonly metricView:
    | {
        readonly metric: SlotMetric;
        readonly stats: SlotStatsState;
        readonly metricValues: SlotMetricValues | undefined;
        readonly isOutdated: boolean;
      }
    | undefined;
}

/** Undefined if no server has statistics per slot. Only queries the servers while a metric is shown. */
export function pollSlotHeatmapView(context: RenderContext): SlotHeatmapView | undefined {
  const hasSlotStats = !isReadOnly(context.snapshot) && supportsSlotStats(context.snapshot);
  const { callExtension: request, redraw } = context.pageActions;
  // Servers that others run get no expensive command unasked.
  const mode = chosenMode ?? (context.snapshot.origin === 'created' ? 'keys' : 'owners');
  const isOutdated = mode === 'keys' && consoleWriteCounts.includedInStats < consoleWriteCounts.total;
  const intervalMs = chosenMode ? SLOT_STATS_POLL_INTERVAL_MS : BACKGROUND_POLL_INTERVAL_MS;
  if (hasSlotStats && mode !== 'owners')
    statsPoller.keepPolling(
      () => querySlotStats(request),
      redraw,
      isOutdated ? OUTDATED_POLL_INTERVAL_MS : intervalMs,
    );
  else statsPoller.stop();
  if (!hasSlotStats) return undefined;
  const { state } = statsPoller;
  return {
    mode,
    isChosenByUser: chosenMode !== undefined,
    availableModes: availableRibbonModes(state, mode),
    setMode: (newMode) => {
      chosenMode = newMode;
      redraw();
    },
    metricView:
      mode === 'owners'
        ? undefined
        : { metric: mode, stats: state, metricValues: slotMetricValuesOf(state, mode), isOutdated },
  };
}
