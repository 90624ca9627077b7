import type { WorkKind } from '../../../core/model/observed/program-impact';
import type { ForwardedCommand } from '../../forwarder/exchange';
import { ArrivalTimes } from './arrival-times';
import { SUBSCRIBE_KIND } from './work-kinds';

/** Overdue work may only have been held up by a busy machine. This much later, it counts as finished. */
const FINISHED_WORK_GRACE_MS = 3000;

/** A consumer whose wait has ended this recently is about to wait again. */
const CONSUMER_GAP_TOLERANCE_MS = 1000;

/**
 * One kind of work that a program does, on whichever connection: its reads, its writes, its scripts, its subscriptions, or
 * one blocking command; in a cluster, on one shard. It times interruptions from the commands that waited. Times are in ms since 1970.
 */
export class Workload {
  lastCommand: Pick<ForwardedCommand, 'name' | 'key' | 'blockMs'> = { name: '', key: undefined };
  readonly lastKeyByCommand = new Map<string, string | undefined>();
  /** Whether the workload waits for data, so that a late reply is no trouble. */
  readonly waitsForData: boolean;
  /** Which node last served it, and when. */
  node: string | undefined;
  servedAt = Number.NEGATIVE_INFINITY;
  /** Since when it has been waiting or failing. */
  troubleSince: number | undefined;
  /** The error that it has been getting since it was last served. */
  refusal:
    | { readonly node: string; readonly code: string; readonly times: number; readonly at: number }
    | undefined;
  /** Whether the workload was going on when the fault began, and so has to go on afterwards. */
  isExpected = false;
  /** The longest usual time between its commands before the fault, ms. */
  usualGapMs = 0;
  /** A longer silence cannot be chance. */
  overdueMs = 0;
  /** Its commands per second before the fault. */
  usualRate = 0;
  /** How many connections were blocked or subscribed when the fault began, and the most at a time since the recovery. */
  waitersBeforeFault = 0;
  waitersAfterRecovery = 0;
  /** How many of the connections that were open when the fault began had ever waited in this workload. */
  connectionsBeforeFault = 0;
  longestOutage = { from: 0, ms: 0 };
  /** How many more of its commands may only have been resent. */
  #possibleResends = 0;
  #faultAt = 0;
  /** The median time between its commands before the fault. One long pause must not shorten an outage. */
  #dueAfterMs = 0;
  readonly #arrivals = new ArrivalTimes();
  /** Whether the time until its next success is an interruption. Work that comes at random may simply not be due. */
  #measuresOutages = true;
  /** The state before `presumeServed`, which `undoPresumeServed` restores. */
  #stateBeforePresumed: Pick<Workload, 'node' | 'servedAt' | 'troubleSince' | 'refusal'> | undefined;

  constructor(
    readonly kind: string,
    readonly shard: number | undefined,
    blocks: boolean,
  ) {
    this.waitsForData = blocks || kind === SUBSCRIBE_KIND;
  }

  /**
   * Notes what is expected of each workload of a program after a fault.
   * @param since when the program began to work
   */
  static beginFault(
    workloads: readonly Workload[],
    at: number,
    since: number,
    countWaiters: (one: Workload) => number,
  ): void {
    for (const workload of workloads) {
      const baseline = workload.#arrivals.baselineAt(at, since);
      // A program that has nothing more regular is judged by what it has.
      const hasMoreRegularWorkload = workloads.some(
        (other) =>
          !other.waitsForData &&
          other.shard === workload.shard &&
          other.#arrivals.baselineAt(at, since) !== undefined &&
          (!baseline || other.#arrivals.longestGapMs < workload.#arrivals.longestGapMs),
      );
      const isLeading = workload.waitsForData || !hasMoreRegularWorkload;
      workload.#beginFault(
        at,
        countWaiters(workload),
        workload.isRegular(at) && (isLeading || baseline !== undefined),
      );
      workload.#measuresOutages = isLeading || baseline?.isSteady === true;
      workload.overdueMs = baseline?.overdueMs ?? 2 * workload.usualGapMs;
    }
  }

  get workKind(): WorkKind {
    if (this.kind === SUBSCRIBE_KIND) return 'subscription';
    return this.waitsForData ? 'blocking' : 'command';
  }

  /** Whether the workload has yet to show that it works after the fault. */
  isUnrecovered(recoveredAt: number): boolean {
    if (this.troubleSince !== undefined) return true;
    return (
      this.isExpected && (this.servedAt < recoveredAt || this.waitersAfterRecovery < this.waitersBeforeFault)
    );
  }

  /** Whether the work has come several times, and is not overdue. */
  isRegular(now: number): boolean {
    return this.#arrivals.isOngoing(now);
  }

  /** Whether it is overdue, but not yet for long enough to count as finished. */
  isLate(now: number): boolean {
    return !this.isRegular(now) && this.isRegular(now - FINISHED_WORK_GRACE_MS);
  }

  #beginFault(at: number, waiters: number, isRegular: boolean): void {
    this.#faultAt = at;
    this.#dueAfterMs = this.#arrivals.medianGapMs;
    const isBetweenWaits = this.workKind === 'blocking' && at - this.servedAt < CONSUMER_GAP_TOLERANCE_MS;
    this.isExpected = waiters > 0 || isRegular || isBetweenWaits;
    this.usualGapMs = this.isExpected && !this.waitsForData ? this.#arrivals.longestGapMs : 0;
    this.usualRate = this.isExpected ? this.#arrivals.perSecond : 0;
    this.waitersBeforeFault = waiters;
    this.waitersAfterRecovery = 0;
    this.#possibleResends = waiters;
    this.troubleSince = undefined;
    this.refusal = undefined;
    this.#stateBeforePresumed = undefined;
    this.longestOutage = { from: at, ms: 0 };
  }

  noteSent(command: ForwardedCommand): void {
    this.lastCommand = command;
    this.lastKeyByCommand.set(command.name, command.key);
  }

  /** The first wait on a new connection has ended. Its client may have resent it for a consumer that has died. */
  endFirstWait(): void {
    if (this.#possibleResends-- > 0 && this.waitersAfterRecovery > 1) this.waitersAfterRecovery--;
  }

  noteFailure(since: number): void {
    this.troubleSince = Math.min(this.troubleSince ?? since, since);
  }

  noteRefusal(since: number, node: string, code: string, at: number): void {
    this.noteFailure(since);
    this.refusal = { node, code, at, times: (this.refusal?.times ?? 0) + 1 };
  }

  /** A client without a connection holds its commands back, so it counts as waiting from when the next one is due. */
  noteDisconnect(): void {
    if (this.isExpected && !this.waitsForData)
      this.noteFailure(Math.max(this.#faultAt, this.servedAt + this.#dueAfterMs));
  }

  /** A command that waits has reached a node, which may still refuse it. */
  presumeServed(node: string, at: number): void {
    const previousState = {
      node: this.node,
      servedAt: this.servedAt,
      troubleSince: this.troubleSince,
      refusal: this.refusal,
    };
    this.noteServed(node, at, at, 0);
    this.#stateBeforePresumed = previousState;
  }

  /** Undoes `presumeServed`, because the node has refused the command. */
  undoPresumeServed(node: string): void {
    if (this.node === node) Object.assign(this, this.#stateBeforePresumed);
    this.#stateBeforePresumed = undefined;
  }

  /** The workload has had nothing to send, so its trouble lasted only until it could have been served. */
  endTrouble(at: number): void {
    if (this.#measuresOutages && this.troubleSince !== undefined) this.#noteOutage(this.troubleSince, at);
    this.troubleSince = undefined;
  }

  #noteOutage(from: number, to: number): void {
    if (to - from > this.longestOutage.ms) this.longestOutage = { from, ms: to - from };
  }

  noteServed(node: string, sentAt: number, at: number, commands = 1): void {
    this.#noteOutage(this.#measuresOutages ? Math.min(sentAt, this.troubleSince ?? sentAt) : sentAt, at);
    this.troubleSince = undefined;
    this.refusal = undefined;
    this.#stateBeforePresumed = undefined;
    this.node = node;
    this.servedAt = at;
    this.#arrivals.add(at, commands);
  }
}
