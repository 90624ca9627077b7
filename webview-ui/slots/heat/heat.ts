import { countsPerSlot, isSlotHeat, type SlotMetric } from '../../../src/core/model/slots/slot-stats';
import { isReadOnly } from '../../../src/core/model/sources';
import type { CallResult } from '../../../src/protocol';
import type { PageActions, Scene } from '../../state/scene';
import { choices, type Heat, heatOf, type Shown, type SlotStatsState } from './metric';
import { PAUSE_MS, Poller } from './poller';

const watch = new Poller(isSlotHeat);
let chosen: Shown | undefined;

/** Delay between queries until the user chooses a metric: each answer has 16,384 rows. ms */
const GLANCE_MS = 10_000;

/** The same while the console has written since the last query, ms. */
const OUTDATED_MS = 500;

/** How many writes the console has made, and how many of them the latest answer knows of. */
const writes = { made: 0, counted: 0 };

export function countWrite(): void {
  writes.made++;
}

async function askForStats(ask: PageActions['ask']): Promise<CallResult> {
  const { made } = writes;
  const result = await ask({ name: 'slotStats' });
  writes.counted = made;
  return result;
}

/** The heat shown in this render. */
export interface HeatView {
  readonly shown: Shown;
  /** Whether the user asked for it. Only then is it explained, and the busiest slots are listed. */
  readonly isChosen: boolean;
  readonly choices: readonly Shown[];
  readonly choose: (shown: Shown) => void;
  /** The chosen metric and its data; undefined while only owners are shown. */
  readonly looked:
    | {
        readonly metric: SlotMetric;
        readonly round: SlotStatsState;
        readonly heat: Heat | undefined;
        readonly isOutdated: boolean;
      }
    | undefined;
}

/** Undefined if no server has statistics per slot. Only queries the servers while a metric is shown. */
export function heatView(scene: Scene): HeatView | undefined {
  const offered = !isReadOnly(scene.snapshot) && countsPerSlot(scene.snapshot);
  const { ask, redraw } = scene.act;
  // Servers that others run get no expensive command unasked.
  const shown = chosen ?? (scene.snapshot.origin === 'created' ? 'keys' : 'owners');
  const isOutdated = shown === 'keys' && writes.counted < writes.made;
  const usualMs = chosen ? PAUSE_MS : GLANCE_MS;
  if (offered && shown !== 'owners')
    watch.want(() => askForStats(ask), redraw, isOutdated ? OUTDATED_MS : usualMs);
  else watch.stop();
  if (!offered) return undefined;
  const { round } = watch;
  return {
    shown,
    isChosen: chosen !== undefined,
    choices: choices(round, shown),
    choose: (next) => {
      chosen = next;
      redraw();
    },
    looked: shown === 'owners' ? undefined : { metric: shown, round, heat: heatOf(round, shown), isOutdated },
  };
}
