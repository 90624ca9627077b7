import { type Outage, outageOf } from '../../model/health/outage';
import { asShown } from '../../model/health/shown-state';
import type { TopologySnapshot } from '../../model/snapshot';

/** When clients were not served, ms since 1970. */
export type OutagePeriod = readonly [from: number, to: number];

/** As far back as the dashboard's chart goes, ms. */
const KEPT_MS = 300_000;

/**
 * An outage in which a master is down or the cluster says that it is. Nodes answer one after another, so slots that
 * move, or a planned failover, can look like an outage in the middle of a round.
 */
export function certainOutage(snapshot: TopologySnapshot): Outage | undefined {
  const outage = outageOf(asShown(snapshot));
  const isClusterDown = snapshot.nodes.some(
    ({ answer }) => answer.kind === 'data' && answer.cluster?.state === 'fail',
  );
  return isClusterDown || outage?.down.length ? outage : undefined;
}

/** The recent outages of one topology, as far as they were observed. */
export class OutageLog {
  #periods: readonly OutagePeriod[] = [];
  #seenAt = 0;
  #wasDown = false;

  get seenAt(): number {
    return this.#seenAt;
  }

  /** Oldest first. An outage that continues ends when it was last seen. */
  get periods(): readonly OutagePeriod[] {
    return this.#periods;
  }

  /** @param gapMs if the previous observation is older than this, what happened in between is unknown */
  see(outage: Pick<Outage, 'since'> | undefined, now: number, gapMs: number): void {
    const periods = this.#periods.filter(([, to]) => now - to <= KEPT_MS);
    const continued = this.#wasDown && now - this.#seenAt <= gapMs ? periods.pop() : undefined;
    if (continued) periods.push([continued[0], now]);
    else if (outage) periods.push([Math.max(outage.since ?? now, this.#seenAt), now]);
    this.#periods = periods;
    this.#seenAt = now;
    this.#wasDown = outage !== undefined;
  }
}
