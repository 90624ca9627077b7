const FIRST_MS = 250;
const LONGEST_MS = 5000;

/** The growing pauses between attempts to hold a connection. */
export class Backoff {
  #nextMs = FIRST_MS;
  #connectedAt: number | undefined;

  /** @param now ms */
  connected(now: number): void {
    this.#connectedAt = now;
  }

  /** How long to wait after an attempt, ms. Only a connection that has lasted makes the pauses short again. */
  pause(now: number): number {
    if (now - (this.#connectedAt ?? now) >= LONGEST_MS) this.#nextMs = FIRST_MS;
    this.#connectedAt = undefined;
    const ms = this.#nextMs;
    this.#nextMs = Math.min(ms * 2, LONGEST_MS);
    return ms;
  }
}
