import { scaled, timeLimits } from '../time-limits';
import type { Target } from './dial';
import { isSilence, NoReply, within } from './reply';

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
