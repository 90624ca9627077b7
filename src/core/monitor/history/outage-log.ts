import { type Outage, outageOf } from '../../model/health/outage';
import { toDisplaySnapshot } from '../../model/health/shown-state';
import type { TopologySnapshot } from '../../model/snapshot';

/** When clients were not served, ms since 1970. */
export type OutagePeriod = readonly [from: number, to: number];

/** As far back as the dashboard's chart goes, ms. */
const MAX_OUTAGE_AGE_MS = 300_000;

/**
 * An outage in which a master is down or the cluster says that it is. Nodes answer one after another, so slots that
 * move, or a planned failover, can look like an outage in the middle of a round.
 */
export function findConfirmedOutage(snapshot: TopologySnapshot): Outage | undefined {
  const outage = outageOf(toDisplaySnapshot(snapshot));
  const isClusterDown = snapshot.nodes.some(
    ({ pollResult }) => pollResult.kind === 'data' && pollResult.cluster?.state === 'fail',
  );
  return isClusterDown || outage?.downNodes.length ? outage : undefined;
}

/** The recent outages of one topology, as far as they were observed. */
export class OutageLog {
  #periods: readonly OutagePeriod[] = [];
  #observedAt = 0;
  #wasDown = false;

  get observedAt(): number {
    return this.#observedAt;
  }

  /** Oldest first. An outage that continues ends when it was last seen. */
  get periods(): readonly OutagePeriod[] {
    return this.#periods;
  }

  /** @param maxGapMs if the previous observation is older than this, what happened in between is unknown */
  observe(outage: Pick<Outage, 'since'> | undefined, now: number, maxGapMs: number): void {
    const periods = this.#periods.filter(([, to]) => now - to <= MAX_OUTAGE_AGE_MS);
    const ongoingPeriod = this.#wasDown && now - this.#observedAt <= maxGapMs ? periods.pop() : undefined;
    if (ongoingPeriod) periods.push([ongoingPeriod[0], now]);
    else if (outage) periods.push([Math.max(outage.since ?? now, this.#observedAt), now]);
    this.#periods = periods;
    this.#observedAt = now;
    this.#wasDown = outage !== undefined;
  }
}
