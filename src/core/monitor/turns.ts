/** Runs a task one turn at a time. All who ask before a turn begins share it, so nobody waits for more than two. */
export class Turns {
  /** The latest turn that was asked for. */
  last: Promise<void> = Promise.resolve();
  #isQueued = false;

  constructor(private readonly task: () => Promise<void>) {}

  /** Settles as the first turn does that begins after this call. */
  next(): Promise<void> {
    const begin = (): Promise<void> => {
      this.#isQueued = false;
      return this.task();
    };
    if (!this.#isQueued) this.last = this.last.then(begin, begin);
    this.#isQueued = true;
    return this.last;
  }
}
