/**
 * Runs a callback, one run at a time. All who ask before a run begins share that run, so nobody waits for more than two.
 */
export class CoalescingQueue {
  /** The latest run that was requested. */
  latestRun: Promise<void> = Promise.resolve();
  #isQueued = false;

  constructor(private readonly callback: () => Promise<void>) {}

  /** Settles with the result of the first run that begins after this call. */
  enqueue(): Promise<void> {
    const startRun = (): Promise<void> => {
      this.#isQueued = false;
      return this.callback();
    };
    if (!this.#isQueued) this.latestRun = this.latestRun.then(startRun, startRun);
    this.#isQueued = true;
    return this.latestRun;
  }
}
