import { countsPerSlot, isSlotHeat, type SlotMetric } from '../../../src/domain/slots/slot-stats';
import type { Scene } from '../../scene';
import { choices, type Heat, heatOf, type Shown, type SlotStatsState } from './metric';
import { Poller } from './poller';

const watch = new Poller(isSlotHeat);
let shown: Shown = 'owners';

/** The heat shown in this render. */
export interface HeatView {
  readonly shown: Shown;
  readonly choices: readonly Shown[];
  readonly choose: (shown: Shown) => void;
  /** The chosen metric and its data; undefined while only owners are shown. */
  readonly looked:
    | { readonly metric: SlotMetric; readonly round: SlotStatsState; readonly heat: Heat | undefined }
    | undefined;
}

/** Undefined if no server has statistics per slot. Only queries the servers while a metric is shown. */
export function heatView(scene: Scene): HeatView | undefined {
  const offered = countsPerSlot(scene.snapshot);
  const { ask, redraw } = scene.act;
  if (offered && shown !== 'owners') watch.want(() => ask({ name: 'slotStats' }), redraw);
  else watch.stop();
  if (!offered) return undefined;
  const { round } = watch;
  return {
    shown,
    choices: choices(round, shown),
    choose: (next) => {
      shown = next;
      redraw();
    },
    looked: shown === 'owners' ? undefined : { metric: shown, round, heat: heatOf(round, shown) },
  };
}
