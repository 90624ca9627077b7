import { setTimeout as sleep } from 'node:timers/promises';
import { errorMessage, Failure, throwIfCancelled } from '../../../core/model/failure';
import { exactDuration, formatDuration } from '../../../core/model/format';
import type { RequestSummary, Requests } from '../../../core/model/observed/drill-report';
import type { OperationContext } from '../../../core/model/operation-context';
import { text } from '../../../core/model/text';
import { poll, waitWhile } from '../../../core/wait';
import { SLOW_REQUEST_MS } from './program-figures';

const POLL_MS = 250;

const USUAL_RATE = 4;

const TOO_MANY_REQUESTS = 429;

/** How a URL is called. */
export interface RequestOptions {
  /** Their values may be secrets. */
  readonly headers?: readonly (readonly [name: string, value: string])[] | undefined;
  readonly perSecond?: number | undefined;
  /** Statuses of 400 and above that count as answers. */
  readonly accepted?: readonly number[] | undefined;
}

/** A request that takes this long has failed. ms */
const TIMEOUT_MS = 10_000;

/** A server works again once this many requests in a row were answered in time. */
const RECOVERED_AFTER = 4;

/** What an early demotion of the old master takes from a server's time to recover. ms */
const SAVED_MS = 10_000;

/** Undefined unless it is an http or https URL without a login. */
export function parseRequestUrl(given: string): URL | undefined {
  const url = URL.canParse(given) ? new URL(given) : undefined;
  return url && /^https?:$/.test(url.protocol) && !url.username && !url.password ? url : undefined;
}

/** Times are in ms since 1970. */
export interface FinishedRequest {
  readonly sentAt: number;
  readonly endedAt: number;
  readonly error: string | undefined;
  /** Set if it was turned away by a rate limit, which our own requests have used up. */
  readonly isLimited?: boolean;
}

const isGood = ({ sentAt, endedAt, error }: FinishedRequest): boolean =>
  error === undefined && endedAt - sentAt < SLOW_REQUEST_MS;

/** @param requests in the order in which they were sent */
export function summarizeRequests(requests: readonly FinishedRequest[]): RequestSummary {
  let longestOutageMs = 0;
  let troubleSince: number | undefined;
  for (const request of requests) {
    const since = troubleSince ?? (isGood(request) ? undefined : request.sentAt);
    if (since !== undefined) longestOutageMs = Math.max(longestOutageMs, request.endedAt - since);
    troubleSince = request.error === undefined ? undefined : since;
  }
  const failed = requests.filter(({ error }) => error !== undefined);
  const limited = requests.filter(({ isLimited }) => isLimited).length;
  return {
    sent: requests.length,
    failed: failed.length,
    slow: requests.filter((one) => !isGood(one)).length - failed.length,
    longestOutageMs,
    recovered: requests.length >= RECOVERED_AFTER && requests.slice(-RECOVERED_AFTER).every(isGood),
    lastError: failed.at(-1)?.error,
    ...(limited > 0 && { limited }),
  };
}

/** Whether requests began to fail or wait during a fault, and none was answered from then until it was undone. */
export function failedUntil(requests: readonly FinishedRequest[], undoneAt: number): boolean {
  const first = requests.find((one) => !isGood(one) && one.sentAt < undoneAt);
  const isAnswered = ({ sentAt, endedAt, error }: FinishedRequest): boolean =>
    error === undefined && sentAt >= (first?.sentAt ?? 0) && endedAt < undoneAt;
  return first !== undefined && !requests.some(isAnswered);
}

/** The end of a drill, in which missing work was waited for. ms */
const ENDING_MS = 5000;

/** A limit that lets most requests through, or that has been lifted, explains no missing work. */
export function endsLimited(requests: readonly FinishedRequest[]): boolean {
  const from = (requests.at(-1)?.sentAt ?? 0) - ENDING_MS;
  const last = requests.filter(({ sentAt }) => sentAt >= from);
  return 2 * last.filter(({ isLimited }) => isLimited).length > last.length;
}

/** Calls a URL several times a second, without waiting for earlier answers, as a server's users would. */
export class RequestLoad {
  /** Without the query, which may hold a token. */
  readonly #label: string;
  readonly #url: URL;
  readonly #requests: Promise<FinishedRequest>[] = [];
  readonly #stopped = new AbortController();
  #timer: NodeJS.Timeout | undefined;
  readonly #options: RequestOptions;
  readonly #everyMs: number;

  constructor(url: URL, options: RequestOptions = {}) {
    this.#url = url;
    this.#options = options;
    this.#everyMs = 1000 / (options.perSecond ?? USUAL_RATE);
    this.#label = `${url.origin}${url.pathname}`;
  }

  /** Waits until the URL answers, and then keeps calling it. @throws Failure if it does not in time; Cancelled */
  async start(timeoutMs: number, { signal, step }: OperationContext): Promise<void> {
    step(text('Waiting for {0} to answer', this.#label));
    const ask = async (): Promise<string | undefined> => {
      const sent = await this.#send(signal);
      throwIfCancelled(signal);
      return sent.isLimited ? `status ${TOO_MANY_REQUESTS}` : sent.error;
    };
    const error = await poll(ask, (found) => found === undefined, { timeoutMs, everyMs: POLL_MS });
    if (error !== undefined)
      throw new Failure(text('{0} did not answer within {1}', this.#label, formatDuration(timeoutMs)), {
        why: error,
        next: text('Choose a URL of your program that answers a GET request with a status below 400.'),
      });
    this.#timer = setInterval(() => this.#requests.push(this.#send(this.#stopped.signal)), this.#everyMs);
  }

  /**
   * Sends enough further requests to show a recovery, and waits for the answers.
   * @param since earlier requests do not count, ms since 1970
   * @param early given if the topology has recovered early, and out of the server's sight. The latest requests are then
   *   proof enough. If they are not, the server gets the time that was saved, unless this is aborted
   * @param hungUntil when the fault was undone, if a program had not moved by then, ms since 1970
   */
  async finish(since: number, early?: AbortSignal, hungUntil?: number): Promise<Requests> {
    const latest = this.#requests.slice(-RECOVERED_AFTER);
    if (!early || !(await Promise.all(latest)).every(isGood)) {
      await waitWhile(() => early?.aborted === false, { timeoutMs: SAVED_MS, everyMs: POLL_MS });
      await sleep((RECOVERED_AFTER + 1) * this.#everyMs);
    }
    clearInterval(this.#timer);
    const requests = (await Promise.all(this.#requests)).filter(({ endedAt }) => endedAt >= since);
    const isHung = hungUntil !== undefined && failedUntil(requests, hungUntil);
    return {
      url: this.#label,
      summary: { ...summarizeRequests(requests), ...(isHung && { hung: true }) },
      ...(endsLimited(requests) && { endedLimited: true }),
    };
  }

  stop(): void {
    clearInterval(this.#timer);
    this.#stopped.abort();
  }

  /** Never rejects. A redirection counts as an answer, and is not followed to another host. */
  async #send(canceled: AbortSignal): Promise<FinishedRequest> {
    const sentAt = Date.now();
    const timeout = AbortSignal.timeout(TIMEOUT_MS);
    const { headers = [], accepted = [] } = this.#options;
    let error: string | undefined;
    let isLimited = false;
    try {
      const response = await fetch(this.#url, {
        redirect: 'manual',
        headers: headers.map(([name, value]) => [name, value]),
        signal: AbortSignal.any([canceled, timeout]),
      });
      await response.body?.pipeTo(new WritableStream());
      const isRefused = response.status >= 400 && !accepted.includes(response.status);
      isLimited = isRefused && response.status === TOO_MANY_REQUESTS;
      if (isRefused && !isLimited) error = `status ${response.status}`;
    } catch (thrown) {
      const cause = thrown instanceof Error && thrown.cause ? thrown.cause : thrown;
      error = timeout.aborted
        ? `no answer within ${exactDuration(TIMEOUT_MS)}`
        : errorMessage(cause) || 'no connection';
    }
    return { sentAt, endedAt: Date.now(), error, isLimited };
  }
}
