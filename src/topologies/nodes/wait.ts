import { Failure, throwIfCancelled } from '../../core/model/failure';
import type { OperationContext } from '../../core/model/operation-context';
import { type Text, text } from '../../core/model/text';
import { poll } from '../../core/wait';

/** Returned by a test while its condition is not met yet; says which node is still missing what. */
export class NotYet {
  constructor(readonly because: string) {}
}

interface WaitOptions {
  readonly signal: AbortSignal;
  /** ms */
  readonly timeoutMs: number;
  /** Polling interval in ms; default 25 */
  readonly everyMs?: number;
  /** What the user can do after a timeout. */
  readonly next?: Text;
  /** If given, a wait that lasts is reported as a step, with what is still missing. */
  readonly step?: OperationContext['step'];
  /** The text of that step, if what is awaited does not read as one. */
  readonly shown?: Text;
}

/**
 * Polls until the test returns something other than NotYet.
 * @throws Failure on timeout, with what was awaited and the last NotYet
 * @throws Cancelled as soon as the signal is aborted
 */
export async function waitUntil<T>(
  what: Text,
  test: () => Promise<T | NotYet>,
  { signal, timeoutMs, everyMs = 25, next, step, shown = what }: WaitOptions,
): Promise<T> {
  const wait = (because?: (cause: string) => void): Promise<T | NotYet> => {
    const look = async (): Promise<T | NotYet> => {
      throwIfCancelled(signal);
      const found = await test();
      if (found instanceof NotYet) because?.(found.because);
      return found;
    };
    return poll(look, (found) => !(found instanceof NotYet), { timeoutMs, everyMs, signal });
  };
  const last = await (step ? reportingWait(step, shown, wait) : wait());
  if (!(last instanceof NotYet)) return last;
  throw new Failure(text('Timed out after {1} s: {0}', what, Math.round(timeoutMs / 1000)), {
    why: last.because,
    ...(next && { next }),
    remedies: ['retry', 'showLog'],
  });
}

/**
 * Runs `act` on all items, at most `limit` at a time. After an error no further item is started, the running ones are
 * awaited, and the first error is thrown: nothing continues in the background.
 */
export async function forEachLimit<T>(
  items: readonly T[],
  limit: number,
  act: (item: T) => Promise<void>,
): Promise<void> {
  const errors: unknown[] = [];
  const waiting = [...items];
  const worker = async () => {
    for (let item = waiting.shift(); item !== undefined && errors.length === 0; item = waiting.shift()) {
      try {
        await act(item);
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
export async function settleAll<T>(under: Iterable<Promise<T>>): Promise<T[]> {
  const ended = await Promise.allSettled(under);
  return ended.map((r) => {
    if (r.status === 'rejected') throw r.reason;
    return r.value;
  });
}

/** Most waits are shorter, and would only flicker. In ms. */
const REPORT_MS = 2000;

/**
 * Reports a wait as a step once it has lasted a while, and again when its cause changes. A timer does that, because a
 * single request to a silent server can take many seconds.
 * @param wait may say what is still missing
 */
export async function reportingWait<T>(
  step: OperationContext['step'],
  what: Text,
  wait: (because: (cause: string) => void) => Promise<T>,
): Promise<T> {
  let cause = '';
  let reported: string | undefined;
  const timer = setInterval(() => {
    if (cause !== reported) step(cause ? text('{0}: {1}', what, cause) : what);
    reported = cause;
  }, REPORT_MS);
  try {
    return await wait((latest) => {
      cause = latest;
    });
  } finally {
    clearInterval(timer);
  }
}
