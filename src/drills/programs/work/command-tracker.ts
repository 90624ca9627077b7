import type { WorkKind } from '../../../core/model/observed/program-impact';
import type { WorkEvidence } from '../evidence';
import { type Answer, isPassing, ReplyRecord } from '../forwarded/reply-record';
import { ArrivalTimes, type Baseline } from './arrival-times';

/** Work is slower than before below these shares of its rate. The rate alone also depends on how busy the machine is. */
const SLOWER = { withFewerConnections: 0.65, otherwise: 0.2 };

/** How long it takes to measure a rate, ms. */
const MEASURED_MS = 1500;

/** When a topology could serve programs again after a fault. Times are in ms since 1970. */
export interface Recovery {
  /** Infinite until then. */
  readonly at: number;
  /** When it first served this program's work on this shard again. */
  readonly servedAt: number;
}

/**
 * One command of a program, with one key pattern if the observer sees keys, on one shard: how it was served before a fault,
 * and how afterwards. Times are in ms since 1970.
 */
export class CommandTracker {
  arrivals = new ArrivalTimes();
  readonly replies = new ReplyRecord();
  /** The command's rate and timing before the fault; undefined unless it was regular then. */
  baseline: Baseline | undefined;
  /** Whether the command had been served at all before the fault. */
  isKnown = false;
  node: string | undefined;
  /** Whether it has met an error or a broken connection since it was last served. */
  isInTrouble = false;
  /** Whether it has had nothing to do, like the writes to a cache without misses. It is then not late either. */
  isIdle = false;
  #before = { gapMs: 0, perSecond: 0, at: 0 };
  #outage = { from: 0, ms: 0 };
  /** Its highest rate since the recovery. Work that was back in full may get less for reasons of its own. */
  #bestPerSecond = 0;

  constructor(
    public label: string,
    readonly kind: WorkKind,
    readonly shard: number | undefined,
  ) {}

  /** @param watchedSince when the program began to work */
  beginFault(at: number, watchedSince: number): void {
    const { medianGapMs: gapMs, sustainedPerSecond: perSecond, times, keptSince } = this.arrivals;
    this.baseline = this.arrivals.baselineAt(at, watchedSince);
    this.isKnown = times > 0;
    this.isInTrouble = false;
    this.replies.beginFault(keptSince);
    this.#before = { gapMs, perSecond, at };
    this.#outage = { from: at, ms: 0 };
    this.#bestPerSecond = 0;
  }

  serve(node: string, at: number, answer: Answer, recovery: Recovery, count = 1): void {
    const { lastAt } = this.arrivals;
    this.node = node;
    this.isInTrouble = false;
    this.replies.answer(answer, count);
    if (!this.arrivals.add(at, count) || !this.baseline || at < recovery.at || this.kind !== 'command')
      return;
    const { perSecond, forMs } = this.arrivals.rateSince(recovery.at);
    if (forMs >= MEASURED_MS) this.#bestPerSecond = Math.max(this.#bestPerSecond, perSecond);
    // The program's first work shows when its client was back. This only adds to that if it came clearly later.
    const { gapMs } = this.#before;
    const isLate =
      !this.isIdle &&
      this.arrivals.timesSince(recovery.at) <= 2 &&
      at - Math.max(lastAt, recovery.servedAt) > this.baseline.lateMs;
    const ms = at - lastAt - gapMs;
    if (isLate && ms > this.#outage.ms) this.#outage = { from: lastAt + gapMs, ms };
  }

  /** Takes in an error, which is an answer like any other if it is usual. */
  fail(node: string, at: number, code: string, recovery: Recovery, count = 1): void {
    this.replies.noteError(code, node, at, count, at >= recovery.at);
    if (this.replies.isUsual(code)) this.serve(node, at, 'error', recovery, count);
    else this.isInTrouble = true;
  }

  /**
   * The evidence from this command's own times and replies. The observer adds what the program's connections show,
   * such as `connectedTo`.
   */
  evidence(now: number, recoveredAt: number, hasFewerConnections: boolean): WorkEvidence {
    const { label, kind, shard, baseline, node, isInTrouble, arrivals } = this;
    const error = this.replies.newError(now);
    const times = arrivals.timesSince(recoveredAt);
    const dueAt = Math.max(this.#before.at, arrivals.lastAt + this.#before.gapMs);
    return {
      label,
      kind,
      shard,
      baseline,
      node,
      isInTrouble,
      error,
      isCertain: true,
      servedAgain: times > 1 ? 'regularly' : arrivals.lastAt >= recoveredAt ? 'once' : 'never',
      quietMs: now - Math.max(recoveredAt, arrivals.lastAt),
      missedSince: Math.min(baseline ? dueAt : now, error?.since ?? now),
      change:
        this.replies.change ?? (this.#isSlower(recoveredAt, hasFewerConnections) ? 'slower' : undefined),
      hasClientMoved: error !== undefined && !isPassing(error.code) && error.code !== 'READONLY',
      outage: this.#outage,
    };
  }

  /** Whether the command comes clearly less often than before, as when one of several tasks that send it has died. */
  #isSlower(recoveredAt: number, hasFewerConnections: boolean): boolean {
    if (!this.baseline?.isSteady || this.kind !== 'command') return false;
    if (hasFewerConnections)
      return this.#bestPerSecond < SLOWER.withFewerConnections * this.#before.perSecond;
    const { perSecond, forMs } = this.arrivals.rateSince(recoveredAt);
    return forMs > 0 && Math.max(perSecond, this.#bestPerSecond) < SLOWER.otherwise * this.#before.perSecond;
  }
}
