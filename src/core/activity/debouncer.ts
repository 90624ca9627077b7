/** Minimum time between two queries of the same topology, ms. */
const APART_MS = 120;

/** Queries a topology soon after an event. Events in quick succession share one query. */
export class Debouncer {
  readonly #waiting = new Map<string, NodeJS.Timeout>();
  readonly #last = new Map<string, number>();

  constructor(private readonly ask: (topologyId: string) => void) {}

  /** @param now ms */
  nudge(topologyId: string, now: number): void {
    if (this.#waiting.has(topologyId)) return;
    const wait = Math.max(0, (this.#last.get(topologyId) ?? 0) + APART_MS - now);
    this.#last.set(topologyId, now + wait);
    this.#waiting.set(
      topologyId,
      setTimeout(() => {
        this.#waiting.delete(topologyId);
        this.ask(topologyId);
      }, wait),
    );
  }

  forget(topologyId: string): void {
    clearTimeout(this.#waiting.get(topologyId));
    this.#waiting.delete(topologyId);
    this.#last.delete(topologyId);
  }

  dispose(): void {
    for (const id of [...this.#waiting.keys()]) this.forget(id);
  }
}
