import { getOrCreate } from '../../../core/model/util/collections';
import type { NewError } from '../evidence';
import { ArrivalTimes, CHANCE, REGULAR_BURSTS } from '../work/arrival-times';

/** Errors that come from the state of a server. They are never a usual reply, as WRONGTYPE can be. */
export const isRefusal = (code: string): boolean =>
  isPassing(code) || /^(?:READONLY|NOSCRIPT|OOM|MISCONF|NOREPLICAS|NOAUTH|NOPERM)$/.test(code);

/** The refusals that every failover causes for a moment. */
export const isPassing = (code: string): boolean =>
  isRedirection(code) || /^(?:LOADING|MASTERDOWN|UNBLOCKED|BUSY|CLUSTERDOWN)$/.test(code);

/** Clients follow these by themselves, so they only matter if nothing is served in between. */
const isRedirection = (code: string): boolean => /^(?:MOVED|ASK|TRYAGAIN|REDIRECT)$/.test(code);

/** The error codes that are told apart. Scripts can make up any number of them. */
const MAX_CODES = 20;

/** A reply that counts as served: with a value, without one, or with an error that is usual. */
export type Answer = 'value' | 'null' | 'error';

interface ErrorRun {
  readonly arrivals: ArrivalTimes;
  node: string;
  count: number;
  /** How many commands had been served when it began. */
  readonly servedBefore: number;
}

/** The kinds of replies that one piece of work gets, before a fault and after it. Times are in ms since 1970. */
export class ReplyRecord {
  /** Counted from its first value: what a program gets before that belongs to its start. */
  #counts = { value: 0, null: 0, error: 0 };
  #before = this.#counts;
  /** The replies since the last value. */
  #streak = { null: 0, error: 0 };
  /** When each error last came. */
  readonly #errors = new Map<string, number>();
  /** Undefined before the first fault. */
  #usualErrors: ReadonlySet<string> | undefined;
  readonly #runs = new Map<string, ErrorRun>();
  #lastError: string | undefined;

  /** @param since errors from before then are forgotten */
  beginFault(since: number): void {
    this.#usualErrors = new Set([...this.#errors].flatMap(([code, at]) => (at >= since ? code : [])));
    this.#before = { ...this.#counts };
    this.#streak = { null: 0, error: 0 };
    this.#runs.clear();
    this.#lastError = undefined;
  }

  isUsual(code: string): boolean {
    return !isRefusal(code) && (this.#usualErrors?.has(code) ?? true);
  }

  answer(answer: Answer, count: number): void {
    if (answer === 'value' && this.#counts.value === 0) {
      this.#counts = { value: 0, null: 0, error: 0 };
      this.#errors.clear();
    }
    this.#counts[answer] += count;
    if (answer === 'value') this.#streak.null = this.#streak.error = 0;
    else this.#streak[answer] += count;
    this.#lastError = undefined;
  }

  /** @param isJudged whether it came after the recovery */
  noteError(code: string, node: string, at: number, count: number, isJudged: boolean): void {
    if (this.#errors.size < MAX_CODES || this.#errors.has(code)) this.#errors.set(code, at);
    if (!isJudged || this.#usualErrors?.has(code) || this.#runs.size >= MAX_CODES) return;
    const run = getOrCreate(this.#runs, code, () => ({
      arrivals: new ArrivalTimes(),
      node,
      count: 0,
      servedBefore: totalOf(this.#counts),
    }));
    run.arrivals.add(at);
    run.node = node;
    run.count += count;
    this.#lastError = code;
  }

  /** The error that counts most against it, and when that first came. */
  newError(now: number): (NewError & { readonly since: number }) | undefined {
    const lasting = [...this.#runs].find(([code, run]) => this.#isLasting(code, run, now))?.[0];
    const code = lasting ?? this.#lastError;
    const run = code === undefined ? undefined : this.#runs.get(code);
    if (code === undefined || !run) return undefined;
    // What a program does at its start, such as creating a group, may fail when it is repeated after a reconnect.
    const isSuspect = isRefusal(code) ? !isPassing(code) : this.#isNoChance(run);
    const weight = lasting ? 'lasting' : isSuspect ? 'suspect' : 'last';
    return { node: run.node, code, weight, since: run.arrivals.firstAt };
  }

  /** Set if it used to get values, and now gets only replies that were the exception. */
  get change(): 'empty' | 'errors' | undefined {
    const { value, null: empty, error } = this.#before;
    if (value < REGULAR_BURSTS) return undefined;
    if (empty === 0 && isUnlikely(this.#streak.null, empty, value)) return 'empty';
    return error <= value && isUnlikely(this.#streak.error, error, value) ? 'errors' : undefined;
  }

  #isLasting(code: string, run: ErrorRun, now: number): boolean {
    if (!run.arrivals.isGoingOn(now)) return false;
    if (isRedirection(code)) return run.servedBefore === totalOf(this.#counts);
    return isRefusal(code) || this.#isNoChance(run);
  }

  /** Whether an error that comes this often would have shown before the fault. */
  #isNoChance({ count, servedBefore }: ErrorRun): boolean {
    const served = totalOf(this.#counts) - servedBefore;
    // The chance that of all its replies, taken in a random order, the early ones had none of the errors.
    return isUnlikely(count, served, totalOf(this.#before));
  }
}

const totalOf = (counts: Readonly<Record<Answer, number>>): number =>
  counts.value + counts.null + counts.error;

/** Whether so many replies of a kind in a row are no chance, after `alike` of that kind and `others` (Laplace's rule). */
function isUnlikely(inRow: number, alike: number, others: number): boolean {
  let chance = 1;
  for (let i = 1; i <= Math.min(inRow, 1000) && chance >= CHANCE; i++)
    chance *= (alike + i) / (alike + others + i);
  return inRow >= REGULAR_BURSTS && chance < CHANCE;
}
