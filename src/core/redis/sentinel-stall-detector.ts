import { scaleTimeout, timeLimits } from '../time-limits';
import type { ServerTarget } from './dial';
import { isReplyTimeout, NoReplyError, withReplyTimeout } from './reply';

/** Between two lookups, a sentinel replies at once. ms */
const STALLED_REPLY_TIMEOUT_MS = 200;

/** How long an observed lookup explains a silence, and after how long we check for the next one, ms. */
const MAX_LOOKUP_AGE_MS = 20_000;

const RECHECK_INTERVAL_MS = 5000;

/**
 * Shortens the wait for a sentinel that keeps being blocked in name lookups. Unlike a replica, it has no data that would
 * be worth waiting for, and its log says why it is silent.
 */
export class SentinelStallDetector {
  readonly #isWaitingForDns: ServerTarget['isWaitingForDns'];
  #lastDnsLookupAt = Number.NEGATIVE_INFINITY;
  #isInTilt = false;
  #pendingCheck: Promise<void> | undefined;
  /** How many queries that we stopped waiting for are still unanswered. */
  #overdueQueryCount = 0;

  constructor({ isWaitingForDns, isSentinel }: ServerTarget) {
    this.#isWaitingForDns = isSentinel ? isWaitingForDns : undefined;
  }

  /** Whether the sentinel was recently found waiting for a DNS server. */
  get isStalling(): boolean {
    return performance.now() - this.#lastDnsLookupAt < MAX_LOOKUP_AGE_MS;
  }

  /**
   * Records the sentinel's latest answer. A sentinel in TILT mode has been blocked, so its next silence is examined
   * early.
   */
  observe(isInTilt: boolean): void {
    this.#isInTilt = isInTilt;
  }

  /**
   * Runs a query, and gives up early if lookups explain the silence.
   * @param query must only read, since it goes on afterwards
   * @throws NoReplyError; what `query` throws
   */
  async runUnlessStalled<T>(query: () => Promise<T>): Promise<T> {
    if (!this.#isWaitingForDns) return query();
    if (this.#overdueQueryCount === 0) {
      const pendingReply = query();
      const limitMs =
        this.isStalling || this.#isInTilt ? scaleTimeout(STALLED_REPLY_TIMEOUT_MS) : timeLimits.poll;
      if (!(await timesOut(withReplyTimeout(limitMs, pendingReply)))) return pendingReply;
      if (!this.isStalling) await Promise.race([this.#checkForDnsLookup(), waitForReply(pendingReply)]);
      if (!this.isStalling) return pendingReply;
      this.#overdueQueryCount++;
      void timesOut(pendingReply).then(() => this.#overdueQueryCount--);
    }
    if (performance.now() - this.#lastDnsLookupAt > RECHECK_INTERVAL_MS) void this.#checkForDnsLookup();
    throw new NoReplyError('it is waiting for a DNS server');
  }

  #checkForDnsLookup(): Promise<void> {
    // If the container cannot be examined, the silence is reported without a cause.
    this.#pendingCheck ??= Promise.resolve(this.#isWaitingForDns?.().catch(() => false)).then((isWaiting) => {
      this.#lastDnsLookupAt = isWaiting ? performance.now() : Number.NEGATIVE_INFINITY;
      this.#pendingCheck = undefined;
    });
    return this.#pendingCheck;
  }
}

const timesOut = (reply: Promise<unknown>): Promise<boolean> => reply.then(() => false, isReplyTimeout);

/** Never settles if the query times out, since that silence still has to be explained. */
const waitForReply = async (pendingReply: Promise<unknown>): Promise<void> =>
  (await timesOut(pendingReply)) ? new Promise(() => {}) : undefined;
