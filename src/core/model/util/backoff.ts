const FIRST_DELAY_MS = 250;
const MAX_DELAY_MS = 5000;

/** The growing pauses between attempts to hold a connection. */
export class Backoff {
  #nextDelayMs = FIRST_DELAY_MS;
  #connectedAt: number | undefined;

  /** @param now ms */
  onConnected(now: number): void {
    this.#connectedAt = now;
  }

  /** How long to wait after an attempt, ms. Only a connection that has lasted makes the pauses short again. */
  nextDelayMs(now: number): number {
    if (now - (this.#connectedAt ?? now) >= MAX_DELAY_MS) this.#nextDelayMs = FIRST_DELAY_MS;
    this.#connectedAt = undefined;
    const delayMs = this.#nextDelayMs;
    this.#nextDelayMs = Math.min(delayMs * 2, MAX_DELAY_MS);
    return delayMs;
  }
}
