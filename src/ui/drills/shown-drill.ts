import type { Store } from '../../core/monitor/store';
import { type RunningDrill, runningDrills } from '../../drills/drill/running-drills';

/** Decides which drill a topology's dashboard shows: that of this window, or else one that the engine lists. */
export class ShownDrill {
  /** The record of this window's last drill. The engine lists it for a moment after that has ended. */
  #ownRecord: string | undefined;

  constructor(
    private readonly store: Store,
    private readonly topologyId: string,
  ) {}

  current(): RunningDrill | undefined {
    const nodes = this.store.get(this.topologyId)?.nodes ?? [];
    const [listed] = this.store.liveDrills.flatMap((record) =>
      nodes.filter(({ id }) => id === record.node).map(({ name }) => ({ ...record, victim: name })),
    );
    const own = runningDrills.of(this.topologyId);
    if (own && own.stage !== 'starting') this.#ownRecord = listed?.id ?? this.#ownRecord;
    if (own || !listed || listed.id === this.#ownRecord) return own;
    return { fault: listed.fault, pausesInstead: listed.pausesInstead === true, victim: listed.victim };
  }
}
