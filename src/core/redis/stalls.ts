import { isAddress } from '../model/addresses/addresses';
import type { MasterFacts, ReplicaFacts } from '../model/snapshot';
import { scaled, timeLimits } from '../time-limits';
import type { Target } from './dial';
import { isSilence, NoReply, within } from './reply';

/** With its default settings, the C library waits 10 s for each of up to three DNS servers. */
export const MAX_LOOKUP_MS = 30_000;

/** Shorter limits are those of steps during which writes are paused. They leave no time for finding out. */
const MIN_TIMEOUT_MS = 1500;

/** How long it stays ruled out that a silent server is waiting for a lookup. */
const RULED_OUT_MS = 15_000;

/**
 * Tells a server that is blocked in a name lookup from one that is dead. A replica looks up the name of its lost
 * master every second, and if no DNS server answers, each attempt blocks it for several.
 */
export class LookupStalls {
  readonly #isWaitingForDns: Target['isWaitingForDns'];
  #likelihood: 'none' | 'possible' | 'expected' = 'possible';
  #ruledOutAt = Number.NEGATIVE_INFINITY;
  #checking: Promise<boolean> | undefined;

  constructor({ isWaitingForDns, isSentinel }: Target) {
    // Waiting does not help with a sentinel (stalls.ts).
    this.#isWaitingForDns = isSentinel ? undefined : isWaitingForDns;
  }

  /** Takes note of a data node's latest answer. */
  observe(facts: MasterFacts | ReplicaFacts): void {
    if (facts.role === 'master' || isAddress(facts.masterHost)) this.#likelihood = 'none';
    else this.#likelihood = facts.link === 'down' ? 'expected' : 'possible';
  }

  /** Whether a server that has been silent for this long deserves {@link MAX_LOOKUP_MS} more. */
  async explains(timeoutMs: number): Promise<boolean> {
    if (this.#likelihood === 'expected') return true;
    if (this.#likelihood === 'none') {
      // Its role may have changed since.
      this.#likelihood = 'possible';
      this.giveUp();
    }
    const isRuledOut = performance.now() - this.#ruledOutAt < RULED_OUT_MS;
    if (!this.#isWaitingForDns || isRuledOut || timeoutMs < MIN_TIMEOUT_MS) return false;
    this.#checking ??= this.#isWaitingForDns()
      // The caller then reports the server's silence, which says more than that its container could not be examined.
      .catch(() => false)
      .then((isWaiting) => {
        this.#checking = undefined;
        if (!isWaiting) this.giveUp();
        return isWaiting;
      });
    return this.#checking;
  }

  /** No lookup explains the server's silence. */
  giveUp(): void {
    if (this.#likelihood === 'expected') this.#likelihood = 'possible';
    this.#ruledOutAt = performance.now();
  }
}

/** Between two lookups, a sentinel replies at once. ms */
const BRIEF_MS = 200;

/** How long a lookup that was seen explains a silence, and after how long we look for the next one. ms */
const EXPLAINS_MS = 20_000;

const RECHECK_MS = 5000;

/**
 * Shortens the wait for a sentinel that keeps being blocked in name lookups. Unlike a replica, it has no data that would
 * be worth waiting for, and its log says why it is silent.
 */
export class SentinelStalls {
  readonly #isWaitingForDns: Target['isWaitingForDns'];
  #seenAt = Number.NEGATIVE_INFINITY;
  #isInTilt = false;
  #checking: Promise<void> | undefined;
  /** How many questions that we stopped waiting for are still unanswered. */
  #overdue = 0;

  constructor({ isWaitingForDns, isSentinel }: Target) {
    this.#isWaitingForDns = isSentinel ? isWaitingForDns : undefined;
  }

  /** Whether it was recently found waiting for a DNS server. */
  get isStalling(): boolean {
    return performance.now() - this.#seenAt < EXPLAINS_MS;
  }

  /** Takes note of its latest answer. One that is in TILT mode has been blocked, so its next silence is examined early. */
  observe(isInTilt: boolean): void {
    this.#isInTilt = isInTilt;
  }

  /**
   * Asks a question, and gives up early if lookups explain the silence.
   * @param ask must only read, since it goes on afterwards
   * @throws NoReply; what `ask` throws
   */
  async briefly<T>(ask: () => Promise<T>): Promise<T> {
    if (!this.#isWaitingForDns) return ask();
    if (this.#overdue === 0) {
      const asking = ask();
      const limitMs = this.isStalling || this.#isInTilt ? scaled(BRIEF_MS) : timeLimits.poll;
      if (!(await isSilent(within(limitMs, asking)))) return asking;
      if (!this.isStalling) await Promise.race([this.#check(), untilAnswered(asking)]);
      if (!this.isStalling) return asking;
      this.#overdue++;
      void isSilent(asking).then(() => this.#overdue--);
    }
    if (performance.now() - this.#seenAt > RECHECK_MS) void this.#check();
    throw new NoReply('it is waiting for a DNS server');
  }

  #check(): Promise<void> {
    // If the container cannot be examined, the silence is reported without a cause.
    this.#checking ??= Promise.resolve(this.#isWaitingForDns?.().catch(() => false)).then((isWaiting) => {
      this.#seenAt = isWaiting ? performance.now() : Number.NEGATIVE_INFINITY;
      this.#checking = undefined;
    });
    return this.#checking;
  }
}

const isSilent = (reply: Promise<unknown>): Promise<boolean> => reply.then(() => false, isSilence);

/** Never settles if the question times out, since that silence still has to be explained. */
const untilAnswered = async (asking: Promise<unknown>): Promise<void> =>
  (await isSilent(asking)) ? new Promise(() => {}) : undefined;
