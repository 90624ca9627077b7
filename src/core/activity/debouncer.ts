/** Minimum time between two queries of the same topology. */
const MIN_QUERY_INTERVAL_MS = 120;

/** Queries a topology soon after an event. Events in quick succession share one query. */
export class TopologyQueryDebouncer {
  readonly #timers = new Map<string, NodeJS.Timeout>();
  readonly #lastQueryAt = new Map<string, number>();

  constructor(private readonly query: (topologyId: string) => void) {}

  /** @param now ms */
  schedule(topologyId: string, now: number): void {
    if (this.#timers.has(topologyId)) return;
    const delayMs = Math.max(0, (this.#lastQueryAt.get(topologyId) ?? 0) + MIN_QUERY_INTERVAL_MS - now);
    this.#lastQueryAt.set(topologyId, now + delayMs);
    this.#timers.set(
      topologyId,
      setTimeout(() => {
        this.#timers.delete(topologyId);
        this.query(topologyId);
      }, delayMs),
    );
  }

  forget(topologyId: string): void {
    clearTimeout(this.#timers.get(topologyId));
    this.#timers.delete(topologyId);
    this.#lastQueryAt.delete(topologyId);
  }

  dispose(): void {
    for (const id of [...this.#timers.keys()]) this.forget(id);
  }
}
