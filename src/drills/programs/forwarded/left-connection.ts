import type { Wait } from '../evidence';

/** A task that was waiting for a reply goes on within this time of getting it. ms */
const REACTION_MS = 2000;

/** By then, the forwarder has read what a client had written into a full socket buffer. ms */
const BACKLOG_MS = 1000;

/**
 * A connection to the old master that still had commands on it when the fault was undone, while their work went on
 * elsewhere. Either the client had given up on them, or a task of the program hung there. Only what it does after the late
 * replies tells which. Times are in ms since 1970.
 */
export class LeftConnection {
  /** Whether the program turned out to have been waiting on it. */
  wasAwaited = false;
  #answeredAt: number | undefined;

  constructor(
    readonly waits: readonly Wait[],
    /** Whether the forwarder had stopped reading from it, and so would not have seen it close. */
    readonly wasPaused: boolean,
    /** Whether it had been opened for one request. */
    readonly wasShortLived: boolean,
  ) {}

  noteReply(at: number): void {
    this.#answeredAt ??= at;
  }

  /** The client sends further work. It may use the node again later, as the replica that it has become. */
  noteWork(at: number, isOutdated: boolean): void {
    const afterMs = at - (this.#answeredAt ?? at);
    if (!this.wasPaused || afterMs > BACKLOG_MS) this.wasAwaited ||= isOutdated || afterMs < REACTION_MS;
  }

  noteClose(at: number): void {
    if (this.wasShortLived && !this.wasPaused && this.#answeredAt !== undefined)
      this.wasAwaited ||= at - this.#answeredAt < REACTION_MS;
  }
}
