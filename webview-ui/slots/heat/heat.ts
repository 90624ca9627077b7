import { isSlotStats, type SlotMetric, supportsSlotStats } from '../../../src/core/model/slots/slot-stats';
import { isReadOnly } from '../../../src/core/model/sources';
import type { CallResult } from '../../../src/protocol';
import type { PageActions, PageScene } from '../../state/scene';
import {
  availableModes,
  heatOf,
  type RibbonMode,
  type SlotMetricValues,
  type SlotStatsState,
} from './metric';
import { POLL_INTERVAL_MS, Poller } from './poller';

const statsPoller = new Poller(isSlotStats);
let chosenMode: RibbonMode | undefined;

/** Delay between queries until the user chooses a metric: each answer has 16,384 rows. ms */
const BACKGROUND_POLL_INTERVAL_MS = 10_000;

/** Delay between queries while the console has written since the last one, ms. */
const OUTDATED_POLL_INTERVAL_MS = 500;

/** How many writes the console has made, and how many of them the latest answer knows of. */
const writes = { total: 0, counted: 0 };

export function countWrite(): void {
  writes.total++;
}

async function querySlotStats(ask: PageActions['ask']): Promise<CallResult> {
  const { total } = writes;
  const result = await ask({ name: 'slotStats' });
  writes.counted = total;
  return result;
}

/** The heat shown in this render. */
export interface HeatView {
  readonly mode: RibbonMode;
  /** Whether the user asked for it. Only then is it explained, and the busiest slots are listed. */
  readonly isChosen: boolean;
  readonly choices: readonly RibbonMode[];
  readonly setMode: (mode: RibbonMode) => void;
  /** The chosen metric and its data; undefined while only owners are shown. */
  readonly metricView:
    | {
        readonly metric: SlotMetric;
        readonly stats: SlotStatsState;
        readonly heat: SlotMetricValues | undefined;
        readonly isOutdated: boolean;
      }
    | undefined;
}

/** Undefined if no server has statistics per slot. Only queries the servers while a metric is shown. */
export function heatView(scene: PageScene): HeatView | undefined {
  const isOffered = !isReadOnly(scene.snapshot) && supportsSlotStats(scene.snapshot);
  const { ask, redraw } = scene.pageActions;
  // Servers that others run get no expensive command unasked.
  const mode = chosenMode ?? (scene.snapshot.origin === 'created' ? 'keys' : 'owners');
  const isOutdated = mode === 'keys' && writes.counted < writes.total;
  const intervalMs = chosenMode ? POLL_INTERVAL_MS : BACKGROUND_POLL_INTERVAL_MS;
  if (isOffered && mode !== 'owners')
    statsPoller.keepPolling(
      () => querySlotStats(ask),
      redraw,
      isOutdated ? OUTDATED_POLL_INTERVAL_MS : intervalMs,
    );
  else statsPoller.stop();
  if (!isOffered) return undefined;
  const { state } = statsPoller;
  return {
    mode,
    isChosen: chosenMode !== undefined,
    choices: availableModes(state, mode),
    setMode: (newMode) => {
      chosenMode = newMode;
      redraw();
    },
    metricView:
      mode === 'owners' ? undefined : { metric: mode, stats: state, heat: heatOf(state, mode), isOutdated },
  };
}
