import type { PageCallResult } from '../../../src/protocol';
import { t } from '../../l10n';

/** Delay between an answer and the next query, ms. Rates are averages over this interval. */
export const SLOT_STATS_POLL_INTERVAL_MS = 3000;

/** The state of the polling after the latest answer. */
export type PollState<T> =
  | { readonly kind: 'asking' }
  | { readonly kind: 'refused'; readonly why: string }
  /** `previous`: the answer before the current one, for instance to compute rates. */
  | { readonly kind: 'told'; readonly current: T; readonly previous: T | undefined };

const INITIAL_STATE = { kind: 'asking' } as const;
type Query = () => Promise<PageCallResult>;

/**
 * Queries the extension repeatedly while the answers are shown, one query at a time. Every render that shows them must
 * call `keepPolling`; without that call the polling ends.
 */
export class ExtensionPoller<T> {
  readonly #isReply: (value: unknown) => value is T;
  #state: PollState<T> = INITIAL_STATE;
  #lastReply: T | undefined;
  #shouldKeepPolling = false;
  #isQuerying = false;
  #intervalMs = SLOT_STATS_POLL_INTERVAL_MS;
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(isReply: (value: unknown) => value is T) {
    this.#isReply = isReply;
  }

  get state(): PollState<T> {
    return this.#state;
  }

  keepPolling(query: Query, redraw: () => void, intervalMs = SLOT_STATS_POLL_INTERVAL_MS): void {
    if (intervalMs < this.#intervalMs) {
      clearTimeout(this.#timer);
      this.#timer = undefined;
    }
    this.#intervalMs = intervalMs;
    this.#shouldKeepPolling = true;
    if (!this.#isQuerying && this.#timer === undefined) void this.#poll(query, redraw);
  }

  /** Also discards the data: it would be stale when answers are shown again. */
  stop(): void {
    this.#shouldKeepPolling = false;
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#state = INITIAL_STATE;
    this.#lastReply = undefined;
  }

  async #poll(query: Query, redraw: () => void): Promise<void> {
    this.#isQuerying = true;
    const result = await query();
    this.#isQuerying = false;
    if (!this.#shouldKeepPolling) return;
    this.#onResult(result);
    this.#timer = setTimeout(() => {
      this.#timer = undefined;
      void this.#poll(query, redraw);
    }, this.#intervalMs);
    this.#shouldKeepPolling = false;
    redraw();
    if (!this.#shouldKeepPolling) this.stop();
  }

  #onResult(result: PageCallResult): void {
    if (!result.ok) this.#state = { kind: 'refused', why: result.message };
    else if (!this.#isReply(result.value))
      this.#state = { kind: 'refused', why: t('the reply is malformed') };
    else {
      this.#state = { kind: 'told', current: result.value, previous: this.#lastReply };
      this.#lastReply = result.value;
    }
  }
}
