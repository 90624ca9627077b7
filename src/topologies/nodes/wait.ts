import { Failure, throwIfCancelled } from '../../core/model/failure';
import type { OperationContext } from '../../core/model/operation-context';
import { type Text, text } from '../../core/model/text';
import { poll } from '../../core/wait';

/** Returned by a test while its condition is not met yet; says which node is still missing what. */
export class ConditionNotMet {
  constructor(readonly reason: string) {}
}

interface WaitOptions {
  readonly signal: AbortSignal;
  readonly timeoutMs: number;
  /** Polling interval in ms; default 25 */
  readonly pollIntervalMs?: number;
  /** What the user can do after a timeout. */
  readonly timeoutAdvice?: Text;
  /** If given, a wait that lasts is reported as a step, with what is still missing. */
  readonly reportStep?: OperationContext['reportStep'];
  /** The text of that step, if what is awaited does not read as one. */
  readonly stepText?: Text;
}

/**
 * Polls until the test returns something other than ConditionNotMet.
 * @throws Failure on timeout, with what was awaited and the last ConditionNotMet
 * @throws Cancelled as soon as the signal is aborted
 */
export async function waitUntil<T>(
  what: Text,
  test: () => Promise<T | ConditionNotMet>,
  {
    signal,
    timeoutMs,
    pollIntervalMs: everyMs = 25,
    timeoutAdvice: next,
    reportStep: step,
    stepText = what,
  }: WaitOptions,
): Promise<T> {
  const wait = (reportCause?: (cause: string) => void): Promise<T | ConditionNotMet> => {
    const check = async (): Promise<T | ConditionNotMet> => {
      throwIfCancelled(signal);
      const result = await test();
      if (result instanceof ConditionNotMet) reportCause?.(result.reason);
      return result;
    };
    return poll(check, (result) => !(result instanceof ConditionNotMet), {
      timeoutMs,
      intervalMs: everyMs,
      signal,
    });
  };
  const lastResult = await (step ? waitWithProgress(step, stepText, wait) : wait());
  if (!(lastResult instanceof ConditionNotMet)) return lastResult;
  throw new Failure(text('Timed out after {1} s: {0}', what, Math.round(timeoutMs / 1000)), {
    why: lastResult.reason,
    ...(next && { next }),
    remedies: ['retry', 'showLog'],
  });
}

/**
 * Calls `run` for all items, at most `limit` at a time. After an error no further item is started, the running ones are
 * awaited, and the first error is thrown: nothing continues in the background.
 */
export async function forEachLimit<T>(
  items: readonly T[],
  limit: number,
  run: (item: T) => Promise<void>,
): Promise<void> {
  const errors: unknown[] = [];
  const queue = [...items];
  const worker = async () => {
    for (let item = queue.shift(); item !== undefined && errors.length === 0; item = queue.shift()) {
      try {
        await run(item);
      } catch (error) {
        errors.push(error);
      }
    }
  };
  await Promise.all(Array.from({ length: Math.min(limit, items.length) }, worker));
  if (errors.length > 0) throw errors[0];
}

/**
 * Waits until every promise has settled, then throws the first error. Unlike with Promise.all, nothing continues in the
 * background.
 */
export async function awaitAllThenThrow<T>(promises: Iterable<Promise<T>>): Promise<T[]> {
  const results = await Promise.allSettled(promises);
  return results.map((result) => {
    if (result.status === 'rejected') throw result.reason;
    return result.value;
  });
}

/** Most waits are shorter than this, and reporting them would only flicker. */
const REPORT_INTERVAL_MS = 2000;

/**
 * Reports a wait as a step once it has lasted a while, and again when its cause changes. A timer does that, because a
 * single request to a silent server can take many seconds.
 * @param wait may say what is still missing
 */
export async function waitWithProgress<T>(
  step: OperationContext['reportStep'],
  what: Text,
  wait: (reportCause: (cause: string) => void) => Promise<T>,
): Promise<T> {
  let cause = '';
  let reportedCause: string | undefined;
  const timer = setInterval(() => {
    if (cause !== reportedCause) step(cause ? text('{0}: {1}', what, cause) : what);
    reportedCause = cause;
  }, REPORT_INTERVAL_MS);
  try {
    return await wait((latestCause) => {
      cause = latestCause;
    });
  } finally {
    clearInterval(timer);
  }
}
