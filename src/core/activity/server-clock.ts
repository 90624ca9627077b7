/**
 * Converts the times of one machine's servers and engine to our clock. The two can differ by hours, and that of a virtual
 * machine drifts and jumps. A server reads its clock between our question and its answer, which bounds the difference.
 * It is corrected only as far as those bounds demand, so a slow answer changes nothing, and equal clocks stay equal.
 */
export class ServerClock {
  #offsetMs = 0;

  /** @param serverTime the time in an answer, on the server's clock. All are ms since 1970 */
  calibrate(serverTime: number, askedAt: number, answeredAt: number): void {
    this.#offsetMs = Math.min(Math.max(this.#offsetMs, askedAt - serverTime), answeredAt - serverTime);
  }

  toLocalTime(serverTime: number): number {
    return serverTime + this.#offsetMs;
  }
}
