import type { CallResult } from '../../../src/protocol';
import { t } from '../../l10n';

/** Delay between an answer and the next query, ms. Rates are averages over this interval. */
export const PAUSE_MS = 3000;

/** What is known from the latest answer. */
export type Polled<T> =
  | { readonly kind: 'asking' }
  | { readonly kind: 'refused'; readonly why: string }
  /** `before`: the previous answer, for instance to compute rates. */
  | { readonly kind: 'told'; readonly now: T; readonly before: T | undefined };

const ASKING = { kind: 'asking' } as const;
type Ask = () => Promise<CallResult>;

/**
 * Queries the extension repeatedly while the answers are shown, one query at a time. Every render that shows them must
 * call `want`; without that call the polling ends.
 */
export class Poller<T> {
  readonly #isAnswer: (value: unknown) => value is T;
  #round: Polled<T> = ASKING;
  #last: T | undefined;
  #wanted = false;
  #under = false;
  #pauseMs = PAUSE_MS;
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(isAnswer: (value: unknown) => value is T) {
    this.#isAnswer = isAnswer;
  }

  get round(): Polled<T> {
    return this.#round;
  }

  want(ask: Ask, redraw: () => void, pauseMs = PAUSE_MS): void {
    if (pauseMs < this.#pauseMs) {
      clearTimeout(this.#timer);
      this.#timer = undefined;
    }
    this.#pauseMs = pauseMs;
    this.#wanted = true;
    if (!this.#under && this.#timer === undefined) void this.#next(ask, redraw);
  }

  /** Also discards the data: it would be stale when answers are shown again. */
  stop(): void {
    this.#wanted = false;
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#round = ASKING;
    this.#last = undefined;
  }

  async #next(ask: Ask, redraw: () => void): Promise<void> {
    this.#under = true;
    const result = await ask();
    this.#under = false;
    if (!this.#wanted) return;
    this.#take(result);
    this.#timer = setTimeout(() => {
      this.#timer = undefined;
      void this.#next(ask, redraw);
    }, this.#pauseMs);
    this.#wanted = false;
    redraw();
    if (!this.#wanted) this.stop();
  }

  #take(result: CallResult): void {
    if (!result.ok) this.#round = { kind: 'refused', why: result.message };
    else if (!this.#isAnswer(result.value))
      this.#round = { kind: 'refused', why: t('the reply is malformed') };
    else {
      this.#round = { kind: 'told', now: result.value, before: this.#last };
      this.#last = result.value;
    }
  }
}
