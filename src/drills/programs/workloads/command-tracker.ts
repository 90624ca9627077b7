import type { ProgramCommandKind } from '../../../core/model/observed/program-impact';
import type { WorkloadBaseline, WorkloadEvidence } from '../evidence';
import { ArrivalTimes } from './arrival-times';
import { isTransientFailoverError, ReplyStats, type ServedReplyKind } from './reply-stats';

/** Work is slower than before below these shares of its rate. The rate alone also depends on how busy the machine is. */
const SLOWDOWN_THRESHOLDS = { withFewerConnections: 0.65, otherwise: 0.2 };

/** How long it takes to measure a rate. */
const MIN_RATE_DURATION_MS = 1500;

/** When a topology could serve programs again after a fault. Times are in ms since 1970. */
export interface RecoveryTimes {
  /** Infinite until the recovery. */
  readonly recoveredAt: number;
  /** When the topology first served this program's work on this shard again. */
  readonly firstServedAt: number;
}

/**
 * One command of a program, with one key pattern if the observer sees keys, on one shard: how it was served before a fault,
 * and how afterwards. Times are in ms since 1970.
 */
export class CommandTracker {
  arrivalTimes = new ArrivalTimes();
  readonly replyStats = new ReplyStats();
  /** The command's rate and timing before the fault; undefined unless it was regular then. */
  baseline: WorkloadBaseline | undefined;
  wasServedBeforeFault = false;
  node: string | undefined;
  /** Whether the command has met an error or a broken connection since it was last served. */
  hasFailedSinceLastServed = false;
  /**
   * Whether the command has had nothing to do, like the writes to a cache without misses. It is then not late either.
   */
  hasNothingToDo = false;
  #timingBeforeFault = { gapMs: 0, perSecond: 0, at: 0 };
  #longestOutage = { from: 0, ms: 0 };
  /** The highest rate since the recovery. Work that was back in full may slow down for reasons of its own. */
  #peakRateSinceRecovery = 0;

  constructor(
    public label: string,
    readonly kind: ProgramCommandKind,
    readonly shard: number | undefined,
  ) {}

  /** @param programStartedAt when the program began to work */
  beginFault(at: number, programStartedAt: number): void {
    const {
      medianGapMs: gapMs,
      sustainedPerSecond: perSecond,
      burstCount,
      oldestBurstAt,
    } = this.arrivalTimes;
    this.baseline = this.arrivalTimes.baselineAt(at, programStartedAt);
    this.wasServedBeforeFault = burstCount > 0;
    this.hasFailedSinceLastServed = false;
    this.replyStats.beginFault(oldestBurstAt);
    this.#timingBeforeFault = { gapMs, perSecond, at };
    this.#longestOutage = { from: at, ms: 0 };
    this.#peakRateSinceRecovery = 0;
  }

  noteServed(node: string, at: number, replyKind: ServedReplyKind, recovery: RecoveryTimes, count = 1): void {
    const { lastAt } = this.arrivalTimes;
    this.node = node;
    this.hasFailedSinceLastServed = false;
    this.replyStats.recordReplies(replyKind, count);
    if (
      !this.arrivalTimes.add(at, count) ||
      !this.baseline ||
      at < recovery.recoveredAt ||
      this.kind !== 'command'
    )
      return;
    const { perSecond, forMs } = this.arrivalTimes.rateSince(recovery.recoveredAt);
    if (forMs >= MIN_RATE_DURATION_MS)
      this.#peakRateSinceRecovery = Math.max(this.#peakRateSinceRecovery, perSecond);
    // The program's first work shows when its client was back. This command only adds an outage if it came clearly
    // later.
    const { gapMs } = this.#timingBeforeFault;
    const isLate =
      !this.hasNothingToDo &&
      this.arrivalTimes.burstsSince(recovery.recoveredAt) <= 2 &&
      at - Math.max(lastAt, recovery.firstServedAt) > this.baseline.lateAfterMs;
    const outageMs = at - lastAt - gapMs;
    if (isLate && outageMs > this.#longestOutage.ms)
      this.#longestOutage = { from: lastAt + gapMs, ms: outageMs };
  }

  /** Takes in an error, which counts as served if it is a usual one. */
  noteError(node: string, at: number, code: string, recovery: RecoveryTimes, count = 1): void {
    this.replyStats.noteError(code, node, at, count, at >= recovery.recoveredAt);
    if (this.replyStats.isUsualError(code)) this.noteServed(node, at, 'error', recovery, count);
    else this.hasFailedSinceLastServed = true;
  }

  /**
   * The evidence from this command's own times and replies. The observer adds what the program's connections show,
   * such as `connectedTo`.
   */
  evidence(now: number, recoveredAt: number, hasFewerConnections: boolean): WorkloadEvidence {
    const { label, kind, shard, baseline, node, hasFailedSinceLastServed, arrivalTimes } = this;
    const error = this.replyStats.worstNewError(now);
    const burstsSinceRecovery = arrivalTimes.burstsSince(recoveredAt);
    const dueAt = Math.max(this.#timingBeforeFault.at, arrivalTimes.lastAt + this.#timingBeforeFault.gapMs);
    return {
      label,
      kind,
      shard,
      baseline,
      node,
      hasFailedSinceServed: hasFailedSinceLastServed,
      error,
      isCertain: true,
      servedSinceRecovery:
        burstsSinceRecovery > 1 ? 'regularly' : arrivalTimes.lastAt >= recoveredAt ? 'once' : 'never',
      unservedMs: now - Math.max(recoveredAt, arrivalTimes.lastAt),
      missedSince: Math.min(baseline ? dueAt : now, error?.since ?? now),
      degradation:
        this.replyStats.replyChange ??
        (this.#isSlower(recoveredAt, hasFewerConnections) ? 'slower' : undefined),
      hasClientMoved:
        error !== undefined && !isTransientFailoverError(error.code) && error.code !== 'READONLY',
      longestOutage: this.#longestOutage,
    };
  }

  /** Whether the command comes clearly less often than before, as when one of several tasks that send it has died. */
  #isSlower(recoveredAt: number, hasFewerConnections: boolean): boolean {
    if (!this.baseline?.isSteady || this.kind !== 'command') return false;
    if (hasFewerConnections)
      return (
        this.#peakRateSinceRecovery <
        SLOWDOWN_THRESHOLDS.withFewerConnections * this.#timingBeforeFault.perSecond
      );
    const { perSecond, forMs } = this.arrivalTimes.rateSince(recoveredAt);
    return (
      forMs > 0 &&
      Math.max(perSecond, this.#peakRateSinceRecovery) <
        SLOWDOWN_THRESHOLDS.otherwise * this.#timingBeforeFault.perSecond
    );
  }
}
