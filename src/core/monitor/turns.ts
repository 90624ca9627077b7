/** Runs a task one turn at a time. All who ask before a turn begins share it, so nobody waits for more than two. */
export class CoalescingQueue {
  /** The latest turn that was asked for. */
  latestRun: Promise<void> = Promise.resolve();
  #isQueued = false;

  constructor(private readonly task: () => Promise<void>) {}

  /** Settles as the first turn does that begins after this call. */
  enqueue(): Promise<void> {
    const begin = (): Promise<void> => {
      this.#isQueued = false;
      return this.task();
    };
    if (!this.#isQueued) this.latestRun = this.latestRun.then(begin, begin);
    this.#isQueued = true;
    return this.latestRun;
  }
}
