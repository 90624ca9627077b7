import type { WorkloadBaseline } from '../evidence';

/** Commands that follow each other more closely count as one burst of work. */
export const BURST_DURATION_MS = 200;

/** Work can only be regular once it has come this many times. */
export const MIN_REGULAR_BURSTS = 3;

/** The number of latest gaps between bursts from which the present rate is taken. */
const RECENT_GAP_COUNT = 5;
/** The number of bursts that are kept, to tell how reliable that rate is. */
const MAX_BURSTS = 30;

/** An outcome that would happen less often than this by chance is put down to the fault. */
export const SIGNIFICANCE_LEVEL = 0.001;

/** Irregular work is too rare to judge if a silence of this length could still be chance. */
export const MAX_OVERDUE_DURATION_MS = 20_000;

/** Gaps that differ by less than this factor come from a timer. Two gaps are easily alike by chance. */
const MAX_TIMER_GAP_RATIO = { ofTwo: 1.06, ofMore: 1.2 };

/** If work has shorter gaps than this, its interruptions can be timed to the second. */
const MAX_STEADY_INTERVAL_MS = 1000;

/** How much later than usual evenly spaced work may come without having been held up. */
const LATENESS_TOLERANCE_MS = 500;

/** Returns the silence after which work is overdue, if it usually comes at least every `gapMs`. */
export const overdueAfterMs = (gapMs: number): number => 2 * gapMs + 1000;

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

/** The bursts that come independently of each other. Those in the first second of a batch count as one. */
function independentBurstsOf(bursts: readonly Burst[]): Burst[] {
  let batchAt = 0;
  return bursts.filter(({ at }, i) => {
    const previous = bursts[i - 1];
    if (!previous || previous.count < MIN_REGULAR_BURSTS || at - previous.at >= 2 * BURST_DURATION_MS)
      batchAt = at;
    return at === batchAt || at - batchAt >= MAX_STEADY_INTERVAL_MS;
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
  static merge(series: readonly ArrivalTimes[]): ArrivalTimes {
    const merged = new ArrivalTimes();
    for (const { at, count } of series.flatMap((one) => one.#bursts).sort((a, b) => a.at - b.at))
      merged.add(at, count);
    return merged;
  }

  /** @returns whether a new burst begins */
  add(at: number, count = 1): boolean {
    this.firstAt = Math.min(this.firstAt, at);
    this.lastAt = Math.max(this.lastAt, at);
    const last = this.#bursts.at(-1);
    if (last && at - last.at < BURST_DURATION_MS) {
      last.count += count;
      return false;
    }
    if (this.#bursts.push({ at, count }) > MAX_BURSTS) this.#bursts.shift();
    return true;
  }

  get burstCount(): number {
    return this.#bursts.length;
  }

  get oldestBurstAt(): number {
    return this.#bursts[0]?.at ?? Number.NEGATIVE_INFINITY;
  }

  get longestGapMs(): number {
    return Math.max(0, ...this.#recentGaps);
  }

  /** The usual time between two commands. One long pause does not change it. */
  get medianGapMs(): number {
    const gaps = this.#recentGaps.sort((a, b) => a - b);
    const median = gaps[Math.floor(gaps.length / 2)] ?? 0;
    // A command every 10 ms is recorded as one burst every BURST_DURATION_MS. Those gaps are no real pauses, so the
    // rate counts.
    return median < 2 * BURST_DURATION_MS ? Math.min(median, 1000 / this.perSecond) : median;
  }

  get perSecond(): number {
    return rateOf(this.#bursts.slice(-1 - RECENT_GAP_COUNT));
  }

  /** The rate of the slower half of the bursts, which neither a busy start nor one peak raises. */
  get sustainedPerSecond(): number {
    const middle = Math.floor(this.burstCount / 2);
    return Math.min(rateOf(this.#bursts.slice(0, middle + 1)), rateOf(this.#bursts.slice(middle)));
  }

  get #recentGaps(): number[] {
    return gapsOf(this.#bursts.slice(-1 - RECENT_GAP_COUNT));
  }

  burstsSince(from: number): number {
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

  /** Whether the work has come several times, and is not overdue. */
  isOngoing(now: number): boolean {
    return this.burstCount >= MIN_REGULAR_BURSTS && now - this.lastAt <= overdueAfterMs(this.longestGapMs);
  }

  /**
   * The baseline for a fault that begins now.
   * @param programStartedAt when the program began to work, and so from when on this could have come
   * @returns undefined if the work has ended, is dying down, or is too rare for its absence to mean anything
   */
  baselineAt(now: number, programStartedAt: number): WorkloadBaseline | undefined {
    if (!this.isOngoing(now)) return undefined;
    const { burstCount, oldestBurstAt, perSecond, longestGapMs } = this;
    const silenceBeforeFirstBurstMs =
      burstCount < MAX_BURSTS ? Math.min(oldestBurstAt - programStartedAt, MAX_OVERDUE_DURATION_MS) : 0;
    const gaps = gapsOf(independentBurstsOf(this.#bursts));
    const independentCount = gaps.length + 1;
    if (independentCount < MIN_REGULAR_BURSTS) return undefined;
    const longestMs = Math.max(...gaps);
    const isTimerDriven =
      Math.max(longestMs, now - this.lastAt) <=
        MAX_TIMER_GAP_RATIO[gaps.length > 2 ? 'ofMore' : 'ofTwo'] * Math.min(...gaps) &&
      // Three evenly spaced commands after a long silence may be one batch.
      // So work that began late counts as a timer only with more repeats, and longer gaps.
      (silenceBeforeFirstBurstMs <= MAX_TIMER_GAP_RATIO.ofMore * longestMs ||
        (gaps.length > MIN_REGULAR_BURSTS && longestMs > LATENESS_TOLERANCE_MS));
    if (isTimerDriven)
      return {
        perSecond,
        stoppedAfterMs: overdueAfterMs(longestMs),
        lateAfterMs: longestMs + LATENESS_TOLERANCE_MS,
        isSteady: true,
      };
    // Of work that came at random n times in a period T, none comes in a further time t with a chance of (T / (T + t))^n.
    const maxRandomSilenceMs =
      (now - oldestBurstAt + silenceBeforeFirstBurstMs) * (SIGNIFICANCE_LEVEL ** (-1 / independentCount) - 1);
    const isDyingDown =
      this.burstsSince((oldestBurstAt + now) / 2) * 4 <= burstCount && longestGapMs > MAX_STEADY_INTERVAL_MS;
    if (maxRandomSilenceMs > MAX_OVERDUE_DURATION_MS || isDyingDown) return undefined;
    const overdueMs = Math.max(maxRandomSilenceMs, overdueAfterMs(longestGapMs));
    const longestPauseMs = Math.max(...gapsOf(this.#bursts));
    const isSteady = longestPauseMs <= MAX_STEADY_INTERVAL_MS && independentCount > 2 * RECENT_GAP_COUNT;
    return {
      perSecond,
      stoppedAfterMs: overdueMs,
      lateAfterMs:
        isSteady && longestPauseMs < 2 * BURST_DURATION_MS
          ? longestPauseMs + LATENESS_TOLERANCE_MS
          : overdueMs,
      isSteady,
    };
  }
}

/**
 * How long work is watched before a fault: long enough for three arrivals of work that comes every second, or every
 * two.
 */
export const BASELINE_DURATION_MS = { oneLoop: 3300, mixed: 6500 } as const;

/** Whether the work of a program needs more watching before a fault. Commands that always come together are one loop. */
export function needsLongerBaseline(series: readonly ArrivalTimes[], now: number): boolean {
  const activeSeries = series.filter(({ burstCount }) => burstCount > 0);
  const rangeOf = (values: readonly number[]): number => Math.max(...values) - Math.min(...values);
  const firstArrivals = activeSeries.map(({ firstAt }) => firstAt);
  const isOneLoop =
    rangeOf(firstArrivals) <= BURST_DURATION_MS &&
    rangeOf(activeSeries.map(({ burstCount }) => burstCount)) <= 1;
  // Work that has just missed its turn may have finished. A fault that began now would expect it back.
  const hasMissedInterval = (arrivals: ArrivalTimes): boolean =>
    arrivals.isOngoing(now) &&
    arrivals.burstCount > RECENT_GAP_COUNT &&
    now - arrivals.lastAt > arrivals.longestGapMs + BURST_DURATION_MS;
  return (
    activeSeries.length > 0 &&
    (now - Math.min(...firstArrivals) < BASELINE_DURATION_MS[isOneLoop ? 'oneLoop' : 'mixed'] ||
      activeSeries.some(hasMissedInterval))
  );
}
