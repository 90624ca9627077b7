import { setTimeout as sleep } from 'node:timers/promises';
import { errorMessage, Failure, throwIfCancelled } from '../../../core/model/failure';
import { formatDuration, formatExactDuration } from '../../../core/model/format';
import type { HttpRequestReport, HttpRequestSummary } from '../../../core/model/observed/drill-report';
import type { OperationContext } from '../../../core/model/operation-context';
import { text } from '../../../core/model/text';
import { poll, waitWhile } from '../../../core/wait';
import { REQUEST_LATENCY_TOLERANCE_MS } from './program-run';

const POLL_INTERVAL_MS = 250;

const DEFAULT_REQUESTS_PER_SECOND = 4;

const TOO_MANY_REQUESTS = 429;

/** How a URL is called. */
export interface HttpLoadOptions {
  /** The headers' values may be secrets. */
  readonly headers?: readonly (readonly [name: string, value: string])[] | undefined;
  readonly perSecond?: number | undefined;
  /** Statuses of 400 and above that count as answers. */
  readonly acceptedStatuses?: readonly number[] | undefined;
}

/** A request that takes this long has failed. */
const REQUEST_TIMEOUT_MS = 10_000;

/** A server works again once this many requests in a row were answered in time. */
const GOOD_REQUESTS_TO_RECOVER = 4;

/** The time that an early demotion of the old master takes from a server's time to recover. */
const WAIT_AFTER_EARLY_DEMOTION_MS = 10_000;

/** Undefined unless it is an http or https URL without a login. */
export function parseRequestUrl(input: string): URL | undefined {
  const url = URL.canParse(input) ? new URL(input) : undefined;
  return url && /^https?:$/.test(url.protocol) && !url.username && !url.password ? url : undefined;
}

/** Times are in ms since 1970. */
export interface FinishedRequest {
  readonly sentAt: number;
  readonly endedAt: number;
  readonly error: string | undefined;
  /** Set if the request was turned away by a rate limit, which our own requests have used up. */
  readonly isRateLimited?: boolean;
}

const isAnsweredInTime = ({ sentAt, endedAt, error }: FinishedRequest): boolean =>
  error === undefined && endedAt - sentAt < REQUEST_LATENCY_TOLERANCE_MS;

/** @param requests in the order in which they were sent */
export function summarizeRequests(requests: readonly FinishedRequest[]): HttpRequestSummary {
  let longestOutageMs = 0;
  let failingSince: number | undefined;
  for (const request of requests) {
    const since = failingSince ?? (isAnsweredInTime(request) ? undefined : request.sentAt);
    if (since !== undefined) longestOutageMs = Math.max(longestOutageMs, request.endedAt - since);
    failingSince = request.error === undefined ? undefined : since;
  }
  const failedRequests = requests.filter(({ error }) => error !== undefined);
  const limitedCount = requests.filter(({ isRateLimited: isLimited }) => isLimited).length;
  return {
    sent: requests.length,
    failed: failedRequests.length,
    slow: requests.filter((one) => !isAnsweredInTime(one)).length - failedRequests.length,
    longestOutageMs,
    recovered:
      requests.length >= GOOD_REQUESTS_TO_RECOVER &&
      requests.slice(-GOOD_REQUESTS_TO_RECOVER).every(isAnsweredInTime),
    lastError: failedRequests.at(-1)?.error,
    ...(limitedCount > 0 && { limited: limitedCount }),
  };
}

/** Whether requests began to fail or wait during a fault, and none was answered from then until it was undone. */
export function requestsFailedUntil(requests: readonly FinishedRequest[], undoneAt: number): boolean {
  const firstFailedOrSlow = requests.find((one) => !isAnsweredInTime(one) && one.sentAt < undoneAt);
  const isAnswered = ({ sentAt, endedAt, error }: FinishedRequest): boolean =>
    error === undefined && sentAt >= (firstFailedOrSlow?.sentAt ?? 0) && endedAt < undoneAt;
  return firstFailedOrSlow !== undefined && !requests.some(isAnswered);
}

/** The length of the end of a drill, in which missing work was waited for. */
const FINAL_PHASE_DURATION_MS = 5000;

/** A limit that lets most requests through, or that has been lifted, explains no missing work. */
export function endsRateLimited(requests: readonly FinishedRequest[]): boolean {
  const finalPhaseStart = (requests.at(-1)?.sentAt ?? 0) - FINAL_PHASE_DURATION_MS;
  const finalRequests = requests.filter(({ sentAt }) => sentAt >= finalPhaseStart);
  return 2 * finalRequests.filter(({ isRateLimited: isLimited }) => isLimited).length > finalRequests.length;
}

/** Calls a URL several times a second, without waiting for earlier answers, as a server's users would. */
export class HttpLoadGenerator {
  /** Without the query, which may hold a token. */
  readonly #label: string;
  readonly #url: URL;
  readonly #requests: Promise<FinishedRequest>[] = [];
  readonly #stopController = new AbortController();
  #timer: NodeJS.Timeout | undefined;
  readonly #options: HttpLoadOptions;
  readonly #intervalMs: number;

  constructor(url: URL, options: HttpLoadOptions = {}) {
    this.#url = url;
    this.#options = options;
    this.#intervalMs = 1000 / (options.perSecond ?? DEFAULT_REQUESTS_PER_SECOND);
    this.#label = `${url.origin}${url.pathname}`;
  }

  /** Waits until the URL answers, and then keeps calling it. @throws Failure if it does not in time; Cancelled */
  async start(timeoutMs: number, { signal, reportStep: step }: OperationContext): Promise<void> {
    step(text('Waiting for {0} to answer', this.#label));
    const probeUrl = async (): Promise<string | undefined> => {
      const request = await this.#send(signal);
      throwIfCancelled(signal);
      return request.isRateLimited ? `status ${TOO_MANY_REQUESTS}` : request.error;
    };
    const error = await poll(probeUrl, (requestError) => requestError === undefined, {
      timeoutMs,
      intervalMs: POLL_INTERVAL_MS,
    });
    if (error !== undefined)
      throw new Failure(text('{0} did not answer within {1}', this.#label, formatDuration(timeoutMs)), {
        why: error,
        next: text('Choose a URL of your program that answers a GET request with a status below 400.'),
      });
    this.#timer = setInterval(
      () => this.#requests.push(this.#send(this.#stopController.signal)),
      this.#intervalMs,
    );
  }

  /**
   * Sends enough further requests to show a recovery, and waits for the answers.
   * @param since earlier requests do not count, ms since 1970
   * @param cancelWaitAfterEarlyDemotion given if the topology has recovered early, and out of the server's sight. The latest
   * requests are then proof enough. If they are not, the server gets the time that was saved, unless this is aborted
   * @param programHungUntil when the fault was undone, if a program had not moved by then, ms since 1970
   */
  async finish(
    since: number,
    cancelWaitAfterEarlyDemotion?: AbortSignal,
    programHungUntil?: number,
  ): Promise<HttpRequestReport> {
    const latestRequests = this.#requests.slice(-GOOD_REQUESTS_TO_RECOVER);
    if (!cancelWaitAfterEarlyDemotion || !(await Promise.all(latestRequests)).every(isAnsweredInTime)) {
      await waitWhile(() => cancelWaitAfterEarlyDemotion?.aborted === false, {
        timeoutMs: WAIT_AFTER_EARLY_DEMOTION_MS,
        intervalMs: POLL_INTERVAL_MS,
      });
      await sleep((GOOD_REQUESTS_TO_RECOVER + 1) * this.#intervalMs);
    }
    clearInterval(this.#timer);
    const requests = (await Promise.all(this.#requests)).filter(({ endedAt }) => endedAt >= since);
    const isHung = programHungUntil !== undefined && requestsFailedUntil(requests, programHungUntil);
    return {
      url: this.#label,
      summary: { ...summarizeRequests(requests), ...(isHung && { hung: true }) },
      ...(endsRateLimited(requests) && { endedLimited: true }),
    };
  }

  stop(): void {
    clearInterval(this.#timer);
    this.#stopController.abort();
  }

  /** Never rejects. A redirection counts as an answer, and is not followed to another host. */
  async #send(cancelSignal: AbortSignal): Promise<FinishedRequest> {
    const sentAt = Date.now();
    const timeout = AbortSignal.timeout(REQUEST_TIMEOUT_MS);
    const { headers = [], acceptedStatuses: accepted = [] } = this.#options;
    let error: string | undefined;
    let isLimited = false;
    try {
      const response = await fetch(this.#url, {
        redirect: 'manual',
        headers: headers.map(([name, value]) => [name, value]),
        signal: AbortSignal.any([cancelSignal, timeout]),
      });
      await response.body?.pipeTo(new WritableStream());
      const isRefused = response.status >= 400 && !accepted.includes(response.status);
      isLimited = isRefused && response.status === TOO_MANY_REQUESTS;
      if (isRefused && !isLimited) error = `status ${response.status}`;
    } catch (thrown) {
      const cause = thrown instanceof Error && thrown.cause ? thrown.cause : thrown;
      error = timeout.aborted
        ? `no answer within ${formatExactDuration(REQUEST_TIMEOUT_MS)}`
        : errorMessage(cause) || 'no connection';
    }
    return { sentAt, endedAt: Date.now(), error, isRateLimited: isLimited };
  }
}
