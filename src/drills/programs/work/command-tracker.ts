import type { WorkKind } from '../../../core/model/observed/program-impact';
import type { Baseline, WorkEvidence } from '../evidence';
import { ArrivalTimes } from './arrival-times';
import { isTransientError, ReplyStats, type ServedReplyKind } from './reply-record';

/** Work is slower than before below these shares of its rate. The rate alone also depends on how busy the machine is. */
const SLOWDOWN_THRESHOLDS = { withFewerConnections: 0.65, otherwise: 0.2 };

/** How long it takes to measure a rate. */
const MIN_RATE_DURATION_MS = 1500;

/** When a topology could serve programs again after a fault. Times are in ms since 1970. */
export interface Recovery {
  /** Infinite until the recovery. */
  readonly at: number;
  /** When the topology first served this program's work on this shard again. */
  readonly servedAt: number;
}

/**
 * One command of a program, with one key pattern if the observer sees keys, on one shard: how it was served before a fault,
 * and how afterwards. Times are in ms since 1970.
 */
export class CommandTracker {
  arrivals = new ArrivalTimes();
  readonly replies = new ReplyStats();
  /** The command's rate and timing before the fault; undefined unless it was regular then. */
  baseline: Baseline | undefined;
  wasServedBeforeFault = false;
  node: string | undefined;
  /** Whether the command has met an error or a broken connection since it was last served. */
  isInTrouble = false;
  /**
   * Whether the command has had nothing to do, like the writes to a cache without misses. It is then not late either.
   */
  isIdle = false;
  #beforeFault = { gapMs: 0, perSecond: 0, at: 0 };
  #outage = { from: 0, ms: 0 };
  /** The highest rate since the recovery. Work that was back in full may slow down for reasons of its own. */
  #bestPerSecond = 0;

  constructor(
    public label: string,
    readonly kind: WorkKind,
    readonly shard: number | undefined,
  ) {}

  /** @param watchedSince when the program began to work */
  beginFault(at: number, watchedSince: number): void {
    const { medianGapMs: gapMs, sustainedPerSecond: perSecond, burstCount, oldestBurstAt } = this.arrivals;
    this.baseline = this.arrivals.baselineAt(at, watchedSince);
    this.wasServedBeforeFault = burstCount > 0;
    this.isInTrouble = false;
    this.replies.beginFault(oldestBurstAt);
    this.#beforeFault = { gapMs, perSecond, at };
    this.#outage = { from: at, ms: 0 };
    this.#bestPerSecond = 0;
  }

  noteServed(node: string, at: number, replyKind: ServedReplyKind, recovery: Recovery, count = 1): void {
    const { lastAt } = this.arrivals;
    this.node = node;
    this.isInTrouble = false;
    this.replies.answer(replyKind, count);
    if (!this.arrivals.add(at, count) || !this.baseline || at < recovery.at || this.kind !== 'command')
      return;
    const { perSecond, forMs } = this.arrivals.rateSince(recovery.at);
    if (forMs >= MIN_RATE_DURATION_MS) this.#bestPerSecond = Math.max(this.#bestPerSecond, perSecond);
    // The program's first work shows when its client was back. This command only adds an outage if it came clearly
    // later.
    const { gapMs } = this.#beforeFault;
    const isLate =
      !this.isIdle &&
      this.arrivals.burstsSince(recovery.at) <= 2 &&
      at - Math.max(lastAt, recovery.servedAt) > this.baseline.lateMs;
    const outageMs = at - lastAt - gapMs;
    if (isLate && outageMs > this.#outage.ms) this.#outage = { from: lastAt + gapMs, ms: outageMs };
  }

  /** Takes in an error, which counts as served if it is a usual one. */
  noteError(node: string, at: number, code: string, recovery: Recovery, count = 1): void {
    this.replies.noteError(code, node, at, count, at >= recovery.at);
    if (this.replies.isUsualError(code)) this.noteServed(node, at, 'error', recovery, count);
    else this.isInTrouble = true;
  }

  /**
   * The evidence from this command's own times and replies. The observer adds what the program's connections show,
   * such as `connectedTo`.
   */
  evidence(now: number, recoveredAt: number, hasFewerConnections: boolean): WorkEvidence {
    const { label, kind, shard, baseline, node, isInTrouble, arrivals } = this;
    const error = this.replies.newError(now);
    const burstsSinceRecovery = arrivals.burstsSince(recoveredAt);
    const dueAt = Math.max(this.#beforeFault.at, arrivals.lastAt + this.#beforeFault.gapMs);
    return {
      label,
      kind,
      shard,
      baseline,
      node,
      isInTrouble,
      error,
      isCertain: true,
      servedAgain: burstsSinceRecovery > 1 ? 'regularly' : arrivals.lastAt >= recoveredAt ? 'once' : 'never',
      quietMs: now - Math.max(recoveredAt, arrivals.lastAt),
      missedSince: Math.min(baseline ? dueAt : now, error?.since ?? now),
      change:
        this.replies.change ?? (this.#isSlower(recoveredAt, hasFewerConnections) ? 'slower' : undefined),
      hasClientMoved: error !== undefined && !isTransientError(error.code) && error.code !== 'READONLY',
      outage: this.#outage,
    };
  }

  /** Whether the command comes clearly less often than before, as when one of several tasks that send it has died. */
  #isSlower(recoveredAt: number, hasFewerConnections: boolean): boolean {
    if (!this.baseline?.isSteady || this.kind !== 'command') return false;
    if (hasFewerConnections)
      return this.#bestPerSecond < SLOWDOWN_THRESHOLDS.withFewerConnections * this.#beforeFault.perSecond;
    const { perSecond, forMs } = this.arrivals.rateSince(recoveredAt);
    return (
      forMs > 0 &&
      Math.max(perSecond, this.#bestPerSecond) < SLOWDOWN_THRESHOLDS.otherwise * this.#beforeFault.perSecond
    );
  }
}
