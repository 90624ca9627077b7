import type { TopologyStore } from '../../core/monitor/store';
import { type RunningDrill, runningDrills } from '../../drills/drill/running-drills';

/** Decides which drill a topology's dashboard shows: that of this window, or else one that the engine lists. */
export class DashboardDrillSelector {
  /** The record of this window's last drill. The engine lists it for a moment after that has ended. */
  #localRecordId: string | undefined;

  constructor(
    private readonly store: TopologyStore,
    private readonly topologyId: string,
  ) {}

  current(): RunningDrill | undefined {
    const nodes = this.store.get(this.topologyId)?.nodes ?? [];
    const [listedDrill] = this.store.runningDrills.flatMap((record) =>
      nodes.filter(({ id }) => id === record.node).map(({ name }) => ({ ...record, victim: name })),
    );
    const localDrill = runningDrills.get(this.topologyId);
    if (localDrill && localDrill.stage !== 'starting')
      this.#localRecordId = listedDrill?.id ?? this.#localRecordId;
    if (localDrill || !listedDrill || listedDrill.id === this.#localRecordId) return localDrill;
    return {
      fault: listedDrill.fault,
      pausesInstead: listedDrill.pausesInstead === true,
      victim: listedDrill.victim,
    };
  }
}
