import { getOrCreate } from '../../../core/model/util/collections';
import type { NewWorkloadError } from '../evidence';
import { ArrivalTimes, MIN_REGULAR_BURSTS, SIGNIFICANCE_LEVEL } from './arrival-times';

/** Errors that come from the state of a server. They are never a usual reply, as WRONGTYPE can be. */
export const isServerStateError = (code: string): boolean =>
  isTransientFailoverError(code) || /^(?:READONLY|NOSCRIPT|OOM|MISCONF|NOREPLICAS|NOAUTH|NOPERM)$/.test(code);

/** The refusals that every failover causes for a moment. */
export const isTransientFailoverError = (code: string): boolean =>
  isRedirection(code) || /^(?:LOADING|MASTERDOWN|UNBLOCKED|BUSY|CLUSTERDOWN)$/.test(code);

/** Clients follow these by themselves, so they only matter if nothing is served in between. */
const isRedirection = (code: string): boolean => /^(?:MOVED|ASK|TRYAGAIN|REDIRECT)$/.test(code);

/** The error codes that are told apart. Scripts can make up any number of them. */
const MAX_ERROR_CODES = 20;

/** A reply that counts as served: with a value, without one, or with an error that is usual. */
export type ServedReplyKind = 'value' | 'null' | 'error';

interface ErrorRun {
  readonly arrivals: ArrivalTimes;
  node: string;
  count: number;
  /** How many commands had been served when the run began. */
  readonly servedCountAtStart: number;
}

/** The kinds of replies that one workload gets, before a fault and after it. Times are in ms since 1970. */
export class ReplyStats {
  /** Counted from the first value: the replies before that belong to the program's start. */
  #counts = { value: 0, null: 0, error: 0 };
  #countsBeforeFault = this.#counts;
  /** The replies since the last value. */
  #repliesSinceLastValue = { null: 0, error: 0 };
  readonly #lastErrorAtByCode = new Map<string, number>();
  /** Undefined before the first fault. */
  #errorCodesBeforeFault: ReadonlySet<string> | undefined;
  readonly #errorRuns = new Map<string, ErrorRun>();
  #lastErrorCode: string | undefined;

  /** @param since errors from before then are forgotten */
  beginFault(since: number): void {
    this.#errorCodesBeforeFault = new Set(
      [...this.#lastErrorAtByCode].flatMap(([code, at]) => (at >= since ? code : [])),
    );
    this.#countsBeforeFault = { ...this.#counts };
    this.#repliesSinceLastValue = { null: 0, error: 0 };
    this.#errorRuns.clear();
    this.#lastErrorCode = undefined;
  }

  isUsualError(code: string): boolean {
    return !isServerStateError(code) && (this.#errorCodesBeforeFault?.has(code) ?? true);
  }

  recordReplies(replyKind: ServedReplyKind, count: number): void {
    if (replyKind === 'value' && this.#counts.value === 0) {
      this.#counts = { value: 0, null: 0, error: 0 };
      this.#lastErrorAtByCode.clear();
    }
    this.#counts[replyKind] += count;
    if (replyKind === 'value') this.#repliesSinceLastValue.null = this.#repliesSinceLastValue.error = 0;
    else this.#repliesSinceLastValue[replyKind] += count;
    this.#lastErrorCode = undefined;
  }

  /** @param isAfterRecovery whether the error came after the recovery, and so counts against the workload */
  noteError(code: string, node: string, at: number, count: number, isAfterRecovery: boolean): void {
    if (this.#lastErrorAtByCode.size < MAX_ERROR_CODES || this.#lastErrorAtByCode.has(code))
      this.#lastErrorAtByCode.set(code, at);
    if (!isAfterRecovery || this.#errorCodesBeforeFault?.has(code) || this.#errorRuns.size >= MAX_ERROR_CODES)
      return;
    const run = getOrCreate(this.#errorRuns, code, () => ({
      arrivals: new ArrivalTimes(),
      node,
      count: 0,
      servedCountAtStart: totalOf(this.#counts),
    }));
    run.arrivals.add(at);
    run.node = node;
    run.count += count;
    this.#lastErrorCode = code;
  }

  /** Returns the error that counts most against this workload, and when that error first came. */
  worstNewError(now: number): (NewWorkloadError & { readonly since: number }) | undefined {
    const lastingCode = [...this.#errorRuns].find(([code, run]) => this.#isLasting(code, run, now))?.[0];
    const code = lastingCode ?? this.#lastErrorCode;
    const run = code === undefined ? undefined : this.#errorRuns.get(code);
    if (code === undefined || !run) return undefined;
    // What a program does at its start, such as creating a group, may fail when it is repeated after a reconnect.
    const isSuspect = isServerStateError(code)
      ? !isTransientFailoverError(code)
      : this.#isStatisticallySignificant(run);
    const weight = lastingCode ? 'lasting' : isSuspect ? 'suspect' : 'last';
    return { node: run.node, code, recurrence: weight, since: run.arrivals.firstAt };
  }

  /** Set if the workload got values before the fault, and since gets only replies that were the exception. */
  get replyChange(): 'empty' | 'errors' | undefined {
    const { value, null: empty, error } = this.#countsBeforeFault;
    if (value < MIN_REGULAR_BURSTS) return undefined;
    if (empty === 0 && isStreakUnlikely(this.#repliesSinceLastValue.null, empty, value)) return 'empty';
    return error <= value && isStreakUnlikely(this.#repliesSinceLastValue.error, error, value)
      ? 'errors'
      : undefined;
  }

  #isLasting(code: string, run: ErrorRun, now: number): boolean {
    if (!run.arrivals.isOngoing(now)) return false;
    if (isRedirection(code)) return run.servedCountAtStart === totalOf(this.#counts);
    return isServerStateError(code) || this.#isStatisticallySignificant(run);
  }

  /** Whether an error that comes this often would have shown before the fault. */
  #isStatisticallySignificant({ count, servedCountAtStart: servedBefore }: ErrorRun): boolean {
    const served = totalOf(this.#counts) - servedBefore;
    // The chance that of all its replies, taken in a random order, the early ones had none of the errors.
    return isStreakUnlikely(count, served, totalOf(this.#countsBeforeFault));
  }
}

const totalOf = (counts: Readonly<Record<ServedReplyKind, number>>): number =>
  counts.value + counts.null + counts.error;

/**
 * Whether so many replies of a kind in a row are no chance, after `sameKindCount` of that kind and `otherCount` others
 * (Laplace's rule).
 */
function isStreakUnlikely(streakLength: number, sameKindCount: number, otherCount: number): boolean {
  let chance = 1;
  for (let i = 1; i <= Math.min(streakLength, 1000) && chance >= SIGNIFICANCE_LEVEL; i++)
    chance *= (sameKindCount + i) / (sameKindCount + otherCount + i);
  return streakLength >= MIN_REGULAR_BURSTS && chance < SIGNIFICANCE_LEVEL;
}
