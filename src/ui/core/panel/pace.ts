/** A page gets its next update after this long, even if the window has not taken the last one. ms */
const LONGEST_WAIT_MS = 5000;

/**
 * Sends a page its next update only once the window has taken the last one. All messages to a window stand in one queue,
 * which a busy window empties slowly, and the tree has to pass through it once for each of its levels.
 */
export class Pace {
  #waiting: NodeJS.Timeout | undefined;
  #isWanted = false;

  /** @param onFree is called when an update that had to wait may be sent */
  constructor(private readonly onFree: () => void) {}

  /** @param post sends the messages, whose deliveries never reject */
  send(post: () => readonly PromiseLike<unknown>[]): void {
    this.#isWanted = this.#waiting !== undefined;
    if (this.#isWanted) return;
    const deliveries = post();
    if (deliveries.length === 0) return;
    const free = (): void => {
      if (this.#waiting !== waiting) return;
      this.reset();
      if (this.#isWanted) this.onFree();
    };
    const waiting = setTimeout(free, LONGEST_WAIT_MS);
    this.#waiting = waiting;
    void Promise.all(deliveries).then(free);
  }

  /** The page is gone, or has been loaded again. */
  reset(): void {
    clearTimeout(this.#waiting);
    this.#waiting = undefined;
  }
}
