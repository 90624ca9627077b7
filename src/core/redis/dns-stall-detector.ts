import { isIpAddress } from '../model/addresses/addresses';
import type { MasterFacts, ReplicaFacts } from '../model/snapshot';
import type { ServerTarget } from './dial';

/** With its default settings, the C library waits 10 s for each of up to three DNS servers. */
export const DNS_LOOKUP_TIMEOUT_MS = 30_000;

/**
 * Shorter time limits belong to steps during which writes are paused. They leave no time to check for a name lookup.
 */
const MIN_TIMEOUT_FOR_DNS_CHECK_MS = 1500;

/** How long after a negative check a silent server is assumed not to be waiting for a lookup, ms. */
const RULED_OUT_DURATION_MS = 15_000;

/**
 * Tells a server that is blocked in a name lookup from one that is dead. A replica looks up the name of its lost
 * master every second, and if no DNS server answers, each attempt blocks it for several.
 */
export class DnsStallDetector {
  readonly #isWaitingForDns: ServerTarget['isWaitingForDns'];
  #stallLikelihood: 'none' | 'possible' | 'expected' = 'possible';
  #ruledOutAt = Number.NEGATIVE_INFINITY;
  #pendingCheck: Promise<boolean> | undefined;

  constructor({ isWaitingForDns, isSentinel }: ServerTarget) {
    // Waiting does not help with a sentinel (see SentinelStallDetector).
    this.#isWaitingForDns = isSentinel ? undefined : isWaitingForDns;
  }

  /** Records a data node's latest poll result. */
  observe(facts: MasterFacts | ReplicaFacts): void {
    if (facts.role === 'master' || isIpAddress(facts.masterHost)) this.#stallLikelihood = 'none';
    else this.#stallLikelihood = facts.linkStatus === 'down' ? 'expected' : 'possible';
  }

  /** Whether a server that has been silent for this long should get {@link DNS_LOOKUP_TIMEOUT_MS} more. */
  async isStalledByDnsLookup(timeoutMs: number): Promise<boolean> {
    if (this.#stallLikelihood === 'expected') return true;
    if (this.#stallLikelihood === 'none') {
      // Its role may have changed since.
      this.#stallLikelihood = 'possible';
      this.ruleOutDnsStall();
    }
    const isRuledOut = performance.now() - this.#ruledOutAt < RULED_OUT_DURATION_MS;
    if (!this.#isWaitingForDns || isRuledOut || timeoutMs < MIN_TIMEOUT_FOR_DNS_CHECK_MS) return false;
    this.#pendingCheck ??= this.#isWaitingForDns()
      // The caller then reports the server's silence, which says more than that its container could not be examined.
      .catch(() => false)
      .then((isWaiting) => {
        this.#pendingCheck = undefined;
        if (!isWaiting) this.ruleOutDnsStall();
        return isWaiting;
      });
    return this.#pendingCheck;
  }

  /** Records that no lookup explains the server's silence. */
  ruleOutDnsStall(): void {
    if (this.#stallLikelihood === 'expected') this.#stallLikelihood = 'possible';
    this.#ruledOutAt = performance.now();
  }
}
