import { isIpAddress } from '../model/addresses/addresses';
import type { MasterFacts, ReplicaFacts } from '../model/snapshot';
import { scaleTimeout, timeLimits } from '../time-limits';
import type { ServerTarget } from './dial';
import { isReplyTimeout, NoReply, withReplyTimeout } from './reply';

/** With its default settings, the C library waits 10 s for each of up to three DNS servers. */
export const DNS_LOOKUP_TIMEOUT_MS = 30_000;

/**
 * Shorter time limits belong to steps during which writes are paused. They leave no time to check for a name lookup.
 */
const MIN_TIMEOUT_MS = 1500;

/** How long after a negative check a silent server is assumed not to be waiting for a lookup, ms. */
const RULED_OUT_DURATION_MS = 15_000;

/**
 * Tells a server that is blocked in a name lookup from one that is dead. A replica looks up the name of its lost
 * master every second, and if no DNS server answers, each attempt blocks it for several.
 */
export class LookupStalls {
  readonly #isWaitingForDns: ServerTarget['isWaitingForDns'];
  #likelihood: 'none' | 'possible' | 'expected' = 'possible';
  #ruledOutAt = Number.NEGATIVE_INFINITY;
  #pendingCheck: Promise<boolean> | undefined;

  constructor({ isWaitingForDns, isSentinel }: ServerTarget) {
    // Waiting does not help with a sentinel (see SentinelStalls).
    this.#isWaitingForDns = isSentinel ? undefined : isWaitingForDns;
  }

  /** Records a data node's latest answer. */
  observe(facts: MasterFacts | ReplicaFacts): void {
    if (facts.role === 'master' || isIpAddress(facts.masterHost)) this.#likelihood = 'none';
    else this.#likelihood = facts.link === 'down' ? 'expected' : 'possible';
  }

  /** Whether a server that has been silent for this long should get {@link DNS_LOOKUP_TIMEOUT_MS} more. */
  async isStalledByLookup(timeoutMs: number): Promise<boolean> {
    if (this.#likelihood === 'expected') return true;
    if (this.#likelihood === 'none') {
      // Its role may have changed since.
      this.#likelihood = 'possible';
      this.ruleOut();
    }
    const isRuledOut = performance.now() - this.#ruledOutAt < RULED_OUT_DURATION_MS;
    if (!this.#isWaitingForDns || isRuledOut || timeoutMs < MIN_TIMEOUT_MS) return false;
    this.#pendingCheck ??= this.#isWaitingForDns()
      // The caller then reports the server's silence, which says more than that its container could not be examined.
      .catch(() => false)
      .then((isWaiting) => {
        this.#pendingCheck = undefined;
        if (!isWaiting) this.ruleOut();
        return isWaiting;
      });
    return this.#pendingCheck;
  }

  /** Records that no lookup explains the server's silence. */
  ruleOut(): void {
    if (this.#likelihood === 'expected') this.#likelihood = 'possible';
    this.#ruledOutAt = performance.now();
  }
}

/** Between two lookups, a sentinel replies at once. ms */
const STALLED_REPLY_TIMEOUT_MS = 200;

/** How long an observed lookup explains a silence, and after how long we check for the next one, ms. */
const MAX_LOOKUP_AGE_MS = 20_000;

const RECHECK_INTERVAL_MS = 5000;

/**
 * Shortens the wait for a sentinel that keeps being blocked in name lookups. Unlike a replica, it has no data that would
 * be worth waiting for, and its log says why it is silent.
 */
export class SentinelStalls {
  readonly #isWaitingForDns: ServerTarget['isWaitingForDns'];
  #lookupSeenAt = Number.NEGATIVE_INFINITY;
  #isInTilt = false;
  #pendingCheck: Promise<void> | undefined;
  /** How many queries that we stopped waiting for are still unanswered. */
  #overdueQueries = 0;

  constructor({ isWaitingForDns, isSentinel }: ServerTarget) {
    this.#isWaitingForDns = isSentinel ? isWaitingForDns : undefined;
  }

  /** Whether the sentinel was recently found waiting for a DNS server. */
  get isStalling(): boolean {
    return performance.now() - this.#lookupSeenAt < MAX_LOOKUP_AGE_MS;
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
   * @throws NoReply; what `query` throws
   */
  async runUnlessStalled<T>(query: () => Promise<T>): Promise<T> {
    if (!this.#isWaitingForDns) return query();
    if (this.#overdueQueries === 0) {
      const pendingReply = query();
      const limitMs =
        this.isStalling || this.#isInTilt ? scaleTimeout(STALLED_REPLY_TIMEOUT_MS) : timeLimits.poll;
      if (!(await timesOut(withReplyTimeout(limitMs, pendingReply)))) return pendingReply;
      if (!this.isStalling) await Promise.race([this.#check(), waitForReply(pendingReply)]);
      if (!this.isStalling) return pendingReply;
      this.#overdueQueries++;
      void timesOut(pendingReply).then(() => this.#overdueQueries--);
    }
    if (performance.now() - this.#lookupSeenAt > RECHECK_INTERVAL_MS) void this.#check();
    throw new NoReply('it is waiting for a DNS server');
  }

  #check(): Promise<void> {
    // If the container cannot be examined, the silence is reported without a cause.
    this.#pendingCheck ??= Promise.resolve(this.#isWaitingForDns?.().catch(() => false)).then((isWaiting) => {
      this.#lookupSeenAt = isWaiting ? performance.now() : Number.NEGATIVE_INFINITY;
      this.#pendingCheck = undefined;
    });
    return this.#pendingCheck;
  }
}

const timesOut = (reply: Promise<unknown>): Promise<boolean> => reply.then(() => false, isReplyTimeout);

/** Never settles if the query times out, since that silence still has to be explained. */
const waitForReply = async (pendingReply: Promise<unknown>): Promise<void> =>
  (await timesOut(pendingReply)) ? new Promise(() => {}) : undefined;
