/** Commands that follow each other more closely count as one burst of work. ms */
export const BURST_MS = 200;

/** Work can only be regular once it has come this many times. */
export const REGULAR_BURSTS = 3;

/** The number of latest gaps between bursts from which the present rate is taken. */
const RECENT_GAPS = 5;
/** The number of bursts that are kept, to tell how reliable that rate is. */
const KEPT_BURSTS = 30;

/** What would happen less often than this by chance is put down to the fault. */
export const CHANCE = 0.001;

/** Irregular work is too rare to judge if a silence of this length could still be chance. ms */
export const MAX_OVERDUE_MS = 20_000;

/** Gaps that differ by less than this factor come from a timer. Two gaps are easily alike by chance. */
const TIMER_SPREAD = { ofTwo: 1.06, ofMore: 1.2 };

/** Work with shorter gaps than this shows to the second when it is interrupted. ms */
const STEADY_GAP_MS = 1000;

/** How much later than usual evenly spaced work may come without having been held up, ms. */
const SLACK_MS = 500;

/** After how long work is overdue that usually comes at least this often. ms */
export const overdueAfterMs = (gapMs: number): number => 2 * gapMs + 1000;

/** The rate and timing of regular work before a fault, with which it is compared afterwards. */
export interface Baseline {
  readonly perSecond: number;
  /** After a longer silence, the work counts as stopped. ms */
  readonly overdueMs: number;
  /** If it comes later than this, it was held up. ms */
  readonly lateMs: number;
  /** Whether it comes so often or so evenly that its gaps measure an interruption. */
  readonly isSteady: boolean;
}

interface Burst {
  readonly at: number;
  count: number;
}

const gapsOf = (bursts: readonly Burst[]): number[] =>
  bursts.slice(1).map(({ at }, i) => at - (bursts[i]?.at ?? at));

/** Commands per second. The last burst only marks the end, because it may still grow. */
function rateOf(bursts: readonly Burst[]): number {
  const ms = (bursts.at(-1)?.at ?? 0) - (bursts[0]?.at ?? 0);
  return ms > 0 ? (bursts.slice(0, -1).reduce((sum, { count }) => sum + count, 0) * 1000) / ms : 0;
}

/** The bursts that come independently of each other. Those in the first second of a batch are one occasion. */
function occasionsOf(bursts: readonly Burst[]): Burst[] {
  let batchAt = 0;
  return bursts.filter(({ at }, i) => {
    const before = bursts[i - 1];
    if (!before || before.count < REGULAR_BURSTS || at - before.at >= 2 * BURST_MS) batchAt = at;
    return at === batchAt || at - batchAt >= STEADY_GAP_MS;
  });
}

/**
 * The recent times at which a command or message arrived, kept as bursts in bounded memory. Times are in ms since
 * 1970.
 */
export class ArrivalTimes {
  firstAt = Number.POSITIVE_INFINITY;
  lastAt = Number.NEGATIVE_INFINITY;
  #bursts: Burst[] = [];

  /** Merges the arrivals of several commands into one series. */
  static of(all: readonly ArrivalTimes[]): ArrivalTimes {
    const joined = new ArrivalTimes();
    for (const { at, count } of all.flatMap((one) => one.#bursts).sort((a, b) => a.at - b.at))
      joined.add(at, count);
    return joined;
  }

  /** @returns whether a new burst begins */
  add(at: number, count = 1): boolean {
    this.firstAt = Math.min(this.firstAt, at);
    this.lastAt = Math.max(this.lastAt, at);
    const last = this.#bursts.at(-1);
    if (last && at - last.at < BURST_MS) {
      last.count += count;
      return false;
    }
    if (this.#bursts.push({ at, count }) > KEPT_BURSTS) this.#bursts.shift();
    return true;
  }

  /** How many bursts are kept. */
  get times(): number {
    return this.#bursts.length;
  }

  /** When the oldest kept burst began. */
  get keptSince(): number {
    return this.#bursts[0]?.at ?? Number.NEGATIVE_INFINITY;
  }

  get longestGapMs(): number {
    return Math.max(0, ...this.#recentGaps);
  }

  /** The usual time between two commands. One long pause does not change it. */
  get medianGapMs(): number {
    const gaps = this.#recentGaps.sort((a, b) => a - b);
    const median = gaps[Math.floor(gaps.length / 2)] ?? 0;
    // A command every 10 ms is recorded as one burst every BURST_MS. Those gaps are no real pauses, so the rate counts.
    return median < 2 * BURST_MS ? Math.min(median, 1000 / this.perSecond) : median;
  }

  get perSecond(): number {
    return rateOf(this.#bursts.slice(-1 - RECENT_GAPS));
  }

  /** The rate of its slower half, which neither a busy start nor one peak raises. */
  get sustainedPerSecond(): number {
    const middle = Math.floor(this.times / 2);
    return Math.min(rateOf(this.#bursts.slice(0, middle + 1)), rateOf(this.#bursts.slice(middle)));
  }

  get #recentGaps(): number[] {
    return gapsOf(this.#bursts.slice(-1 - RECENT_GAPS));
  }

  timesSince(from: number): number {
    return this.#bursts.filter(({ at }) => at >= from).length;
  }

  /**
   * The rate since `from`, and the time over which it was measured. The first burst is left out: it has all that the
   * client had queued.
   */
  rateSince(from: number): { readonly perSecond: number; readonly forMs: number } {
    const bursts = this.#bursts.filter(({ at }) => at >= from).slice(1);
    return { perSecond: rateOf(bursts), forMs: (bursts.at(-1)?.at ?? 0) - (bursts[0]?.at ?? 0) };
  }

  /** Whether it has come several times, and is not overdue. */
  isGoingOn(now: number): boolean {
    return this.times >= REGULAR_BURSTS && now - this.lastAt <= overdueAfterMs(this.longestGapMs);
  }

  /**
   * The baseline for a fault that begins now.
   * @param watchedSince when the program began to work, and so from when on this could have come
   * @returns undefined if the work has ended, is dying down, or is too rare for its absence to mean anything
   */
  baselineAt(now: number, watchedSince: number): Baseline | undefined {
    if (!this.isGoingOn(now)) return undefined;
    const { times, keptSince, perSecond, longestGapMs } = this;
    const leadMs = times < KEPT_BURSTS ? Math.min(keptSince - watchedSince, MAX_OVERDUE_MS) : 0;
    const gaps = gapsOf(occasionsOf(this.#bursts));
    const occasions = gaps.length + 1;
    if (occasions < REGULAR_BURSTS) return undefined;
    const longest = Math.max(...gaps);
    const hasTimer =
      Math.max(longest, now - this.lastAt) <=
        TIMER_SPREAD[gaps.length > 2 ? 'ofMore' : 'ofTwo'] * Math.min(...gaps) &&
      // Three evenly spaced commands after a long silence may be one batch.
      // So work that began late counts as a timer only with more repeats, and longer gaps.
      (leadMs <= TIMER_SPREAD.ofMore * longest || (gaps.length > REGULAR_BURSTS && longest > SLACK_MS));
    if (hasTimer)
      return { perSecond, overdueMs: overdueAfterMs(longest), lateMs: longest + SLACK_MS, isSteady: true };
    // Of work that came at random n times in a period T, none comes in a further time t with a chance of (T / (T + t))^n.
    const byChanceMs = (now - keptSince + leadMs) * (CHANCE ** (-1 / occasions) - 1);
    const isDyingDown = this.timesSince((keptSince + now) / 2) * 4 <= times && longestGapMs > STEADY_GAP_MS;
    if (byChanceMs > MAX_OVERDUE_MS || isDyingDown) return undefined;
    const overdueMs = Math.max(byChanceMs, overdueAfterMs(longestGapMs));
    const restMs = Math.max(...gapsOf(this.#bursts));
    const isSteady = restMs <= STEADY_GAP_MS && occasions > 2 * RECENT_GAPS;
    return {
      perSecond,
      overdueMs,
      lateMs: isSteady && restMs < 2 * BURST_MS ? restMs + SLACK_MS : overdueMs,
      isSteady,
    };
  }
}

/** How long work is watched before a fault, in ms: long enough to see three times what comes every second, or every two. */
export const LEARNING_MS = { oneLoop: 3300, mixed: 6500 } as const;

/** Whether the work of a program needs more watching before a fault. Commands that always come together are one loop. */
export function needsWatching(all: readonly ArrivalTimes[], now: number): boolean {
  const seen = all.filter(({ times }) => times > 0);
  const spread = (times: readonly number[]): number => Math.max(...times) - Math.min(...times);
  const firsts = seen.map(({ firstAt }) => firstAt);
  const isOneLoop = spread(firsts) <= BURST_MS && spread(seen.map(({ times }) => times)) <= 1;
  // Work that has just missed its turn may have finished. A fault that began now would expect it back.
  const isFaltering = (one: ArrivalTimes): boolean =>
    one.isGoingOn(now) && one.times > RECENT_GAPS && now - one.lastAt > one.longestGapMs + BURST_MS;
  return (
    seen.length > 0 &&
    (now - Math.min(...firsts) < LEARNING_MS[isOneLoop ? 'oneLoop' : 'mixed'] || seen.some(isFaltering))
  );
}
