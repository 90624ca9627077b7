/** Waiting and polling. Deadlines are on the monotonic clock, so setting the time of day neither ends nor extends a wait. */

import { setTimeout as sleep } from 'node:timers/promises';
import { Cancelled } from './model/failure';
import { Backoff } from './model/util/backoff';

export interface PollOptions {
  readonly timeoutMs: number;
  /** The pause between two checks. */
  readonly intervalMs: number;
  /** Ends a pause with Cancelled. */
  readonly signal?: AbortSignal;
}

/**
 * Calls `check` at once, and again until its result is the awaited one or a call ends after the deadline.
 * @returns the last result, awaited or not
 */
export async function poll<T>(
  check: () => T | Promise<T>,
  isDone: (result: T) => boolean,
  { timeoutMs, intervalMs: everyMs, signal }: PollOptions,
): Promise<T> {
  for (const deadline = performance.now() + timeoutMs; ; await cancelableDelay(everyMs, signal)) {
    const result = await check();
    if (isDone(result) || performance.now() >= deadline) return result;
  }
}

/** Returns when the condition no longer holds, or at the deadline. It is not checked after that. */
export async function waitWhile(
  condition: () => boolean | Promise<boolean>,
  { timeoutMs, intervalMs: everyMs, signal }: PollOptions,
): Promise<void> {
  const deadline = performance.now() + timeoutMs;
  while (performance.now() < deadline && (await condition())) await cancelableDelay(everyMs, signal);
}

/** Tries again after an error that may pass. @throws any other error, or the last one after the deadline */
export async function retry<T>(
  attempt: () => Promise<T>,
  isTransient: (error: unknown) => boolean,
  { timeoutMs, intervalMs: everyMs, signal }: PollOptions,
): Promise<T> {
  for (const deadline = performance.now() + timeoutMs; ; await cancelableDelay(everyMs, signal)) {
    try {
      return await attempt();
    } catch (error) {
      if (!isTransient(error) || performance.now() >= deadline) throw error;
    }
  }
}

/**
 * Listens again, after a pause, whenever a connection has ended. Never rejects: errors go to `onError`, and it ends
 * with the signal.
 */
export async function listenWithReconnect(
  listen: (onConnected: () => void) => Promise<void>,
  onError: (error: unknown) => void,
  signal: AbortSignal,
): Promise<void> {
  const backoff = new Backoff();
  while (!signal.aborted) {
    try {
      await listen(() => backoff.onConnected(performance.now()));
    } catch (error) {
      if (signal.aborted) return;
      onError(error);
    }
    // Rejects only if the signal is aborted, which the loop condition checks.
    await sleep(backoff.nextDelayMs(performance.now()), undefined, { signal }).catch(() => {});
  }
}

/** A timer that is set to more fires at once. About 25 days, in ms. */
export const MAX_TIMER_DELAY_MS = 2 ** 31 - 1;

/** Does nothing for a while. @throws Cancelled as soon as the signal is aborted */
export async function cancelableDelay(ms: number, signal?: AbortSignal): Promise<void> {
  await sleep(Math.min(ms, MAX_TIMER_DELAY_MS), undefined, { signal }).catch(() => {
    throw new Cancelled();
  });
}
