import { isAddress } from '../model/addresses/addresses';
import type { MasterFacts, ReplicaFacts } from '../model/snapshot';
import type { Target } from './dial';

/** With its default settings, the C library waits 10 s for each of up to three DNS servers. */
export const MAX_LOOKUP_MS = 30_000;

/** Shorter limits are those of steps during which writes are paused. They leave no time for finding out. */
const MIN_TIMEOUT_MS = 1500;

/** How long it stays ruled out that a silent server is waiting for a lookup. */
const RULED_OUT_MS = 15_000;

/**
 * Tells a server that is blocked in a name lookup from one that is dead. A replica looks up the name of its lost
 * master every second, and if no DNS server answers, each attempt blocks it for several.
 */
export class LookupStalls {
  readonly #isWaitingForDns: Target['isWaitingForDns'];
  #likelihood: 'none' | 'possible' | 'expected' = 'possible';
  #ruledOutAt = Number.NEGATIVE_INFINITY;
  #checking: Promise<boolean> | undefined;

  constructor({ isWaitingForDns, isSentinel }: Target) {
    // Waiting does not help with a sentinel (sentinel-stalls.ts).
    this.#isWaitingForDns = isSentinel ? undefined : isWaitingForDns;
  }

  /** Takes note of a data node's latest answer. */
  observe(facts: MasterFacts | ReplicaFacts): void {
    if (facts.role === 'master' || isAddress(facts.masterHost)) this.#likelihood = 'none';
    else this.#likelihood = facts.link === 'down' ? 'expected' : 'possible';
  }

  /** Whether a server that has been silent for this long deserves {@link MAX_LOOKUP_MS} more. */
  async explains(timeoutMs: number): Promise<boolean> {
    if (this.#likelihood === 'expected') return true;
    if (this.#likelihood === 'none') {
      // Its role may have changed since.
      this.#likelihood = 'possible';
      this.giveUp();
    }
    const isRuledOut = performance.now() - this.#ruledOutAt < RULED_OUT_MS;
    if (!this.#isWaitingForDns || isRuledOut || timeoutMs < MIN_TIMEOUT_MS) return false;
    this.#checking ??= this.#isWaitingForDns()
      // The caller then reports the server's silence, which says more than that its container could not be examined.
      .catch(() => false)
      .then((isWaiting) => {
        this.#checking = undefined;
        if (!isWaiting) this.giveUp();
        return isWaiting;
      });
    return this.#checking;
  }

  /** No lookup explains the server's silence. */
  giveUp(): void {
    if (this.#likelihood === 'expected') this.#likelihood = 'possible';
    this.#ruledOutAt = performance.now();
  }
}
