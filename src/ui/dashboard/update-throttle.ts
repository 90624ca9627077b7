/** A page gets its next update after this long, even if the window has not taken the last one. ms */
const DELIVERY_TIMEOUT_MS = 5000;

/**
 * Sends a page its next update only once the window has taken the last one. All messages to a window stand in one queue,
 * which a busy window empties slowly, and the tree has to pass through it once for each of its levels.
 */
export class DashboardUpdateThrottle {
  #deliveryTimer: NodeJS.Timeout | undefined;
  #hasPendingUpdate = false;

  /** @param onReady is called when an update that had to wait may be sent */
  constructor(private readonly onReady: () => void) {}

  /** @param postMessages sends the messages, whose deliveries never reject */
  send(postMessages: () => readonly PromiseLike<unknown>[]): void {
    this.#hasPendingUpdate = this.#deliveryTimer !== undefined;
    if (this.#hasPendingUpdate) return;
    const deliveries = postMessages();
    if (deliveries.length === 0) return;
    const onDelivered = (): void => {
      if (this.#deliveryTimer !== timer) return;
      this.reset();
      if (this.#hasPendingUpdate) this.onReady();
    };
    const timer = setTimeout(onDelivered, DELIVERY_TIMEOUT_MS);
    this.#deliveryTimer = timer;
    void Promise.all(deliveries).then(onDelivered);
  }

  /** Stops waiting for a delivery, for example because the page is gone or has been loaded again. */
  reset(): void {
    clearTimeout(this.#deliveryTimer);
    this.#deliveryTimer = undefined;
  }
}
