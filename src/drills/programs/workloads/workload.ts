import type { ProgramCommandKind } from '../../../core/model/observed/program-impact';
import type { ForwardedCommand } from '../../forwarder/exchange';
import { ArrivalTimes } from './arrival-times';
import { SUBSCRIBE_COMMAND_KIND } from './command-kinds';

/** Overdue work may only have been held up by a busy machine. This much later, it counts as finished. */
const FINISHED_WORKLOAD_GRACE_MS = 3000;

/** A consumer whose wait has ended this recently is about to wait again. */
const CONSUMER_GAP_TOLERANCE_MS = 1000;

/**
 * One kind of work that a program does, on whichever connection: its reads, its writes, its scripts, its subscriptions, or
 * one blocking command; in a cluster, on one shard. It times interruptions from the commands that waited. Times are in ms since 1970.
 */
export class Workload {
  lastCommand: Pick<ForwardedCommand, 'name' | 'key' | 'blockMs'> = { name: '', key: undefined };
  readonly lastKeyByCommand = new Map<string, string | undefined>();
  /** Whether the workload waits for data, so that a late reply is normal. */
  readonly blocksOrSubscribes: boolean;
  /** Which node last served it, and when. */
  node: string | undefined;
  lastServedAt = Number.NEGATIVE_INFINITY;
  /** Since when it has been waiting or failing. */
  interruptedSince: number | undefined;
  /** The error that it has been getting since it was last served. */
  currentRefusal:
    | { readonly node: string; readonly code: string; readonly times: number; readonly at: number }
    | undefined;
  /** Whether the workload was going on when the fault began, and so has to go on afterwards. */
  mustResumeAfterFault = false;
  /** The longest usual time between its commands before the fault, ms. */
  usualGapMs = 0;
  /** A longer silence cannot be chance. */
  overdueAfterSilenceMs = 0;
  /** Its commands per second before the fault. */
  perSecondBeforeFault = 0;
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
  #medianGapBeforeFaultMs = 0;
  readonly #arrivals = new ArrivalTimes();
  /** Whether the time until its next success is an interruption. Work that comes at random may simply not be due. */
  #countsSilenceAsOutage = true;
  /** The state before `presumeServed`, which `undoPresumeServed` restores. */
  #stateBeforePresumed:
    | Pick<Workload, 'node' | 'lastServedAt' | 'interruptedSince' | 'currentRefusal'>
    | undefined;

  constructor(
    readonly kind: string,
    readonly shard: number | undefined,
    blocks: boolean,
  ) {
    this.blocksOrSubscribes = blocks || kind === SUBSCRIBE_COMMAND_KIND;
  }

  /**
   * Notes what is expected of each workload of a program after a fault.
   * @param programStartedAt when the program began to work
   */
  static beginFault(
    workloads: readonly Workload[],
    at: number,
    programStartedAt: number,
    countWaiters: (one: Workload) => number,
  ): void {
    for (const workload of workloads) {
      const baseline = workload.#arrivals.baselineAt(at, programStartedAt);
      // A program that has nothing more regular is judged by what it has.
      const hasMoreRegularWorkload = workloads.some(
        (other) =>
          !other.blocksOrSubscribes &&
          other.shard === workload.shard &&
          other.#arrivals.baselineAt(at, programStartedAt) !== undefined &&
          (!baseline || other.#arrivals.longestGapMs < workload.#arrivals.longestGapMs),
      );
      const isMostRegular = workload.blocksOrSubscribes || !hasMoreRegularWorkload;
      workload.#beginFault(
        at,
        countWaiters(workload),
        workload.isRegular(at) && (isMostRegular || baseline !== undefined),
      );
      workload.#countsSilenceAsOutage = isMostRegular || baseline?.isSteady === true;
      workload.overdueAfterSilenceMs = baseline?.stoppedAfterMs ?? 2 * workload.usualGapMs;
    }
  }

  get commandKind(): ProgramCommandKind {
    if (this.kind === SUBSCRIBE_COMMAND_KIND) return 'subscription';
    return this.blocksOrSubscribes ? 'blocking' : 'command';
  }

  /** Whether the workload has yet to show that it works after the fault. */
  isUnrecovered(recoveredAt: number): boolean {
    if (this.interruptedSince !== undefined) return true;
    return (
      this.mustResumeAfterFault &&
      (this.lastServedAt < recoveredAt || this.waitersAfterRecovery < this.waitersBeforeFault)
    );
  }

  /** Whether the work has come several times, and is not overdue. */
  isRegular(now: number): boolean {
    return this.#arrivals.isOngoing(now);
  }

  /** Whether it is overdue, but not yet for long enough to count as finished. */
  isRecentlyOverdue(now: number): boolean {
    return !this.isRegular(now) && this.isRegular(now - FINISHED_WORKLOAD_GRACE_MS);
  }

  #beginFault(at: number, waiters: number, isRegular: boolean): void {
    this.#faultAt = at;
    this.#medianGapBeforeFaultMs = this.#arrivals.medianGapMs;
    const isBetweenWaits =
      this.commandKind === 'blocking' && at - this.lastServedAt < CONSUMER_GAP_TOLERANCE_MS;
    this.mustResumeAfterFault = waiters > 0 || isRegular || isBetweenWaits;
    this.usualGapMs = this.mustResumeAfterFault && !this.blocksOrSubscribes ? this.#arrivals.longestGapMs : 0;
    this.perSecondBeforeFault = this.mustResumeAfterFault ? this.#arrivals.perSecond : 0;
    this.waitersBeforeFault = waiters;
    this.waitersAfterRecovery = 0;
    this.#possibleResends = waiters;
    this.interruptedSince = undefined;
    this.currentRefusal = undefined;
    this.#stateBeforePresumed = undefined;
    this.longestOutage = { from: at, ms: 0 };
  }

  noteSent(command: ForwardedCommand): void {
    this.lastCommand = command;
    this.lastKeyByCommand.set(command.name, command.key);
  }

  /** The first wait on a new connection has ended. Its client may have resent it for a consumer that has died. */
  onFirstBlockingReply(): void {
    if (this.#possibleResends-- > 0 && this.waitersAfterRecovery > 1) this.waitersAfterRecovery--;
  }

  noteFailure(since: number): void {
    this.interruptedSince = Math.min(this.interruptedSince ?? since, since);
  }

  noteRefusal(since: number, node: string, code: string, at: number): void {
    this.noteFailure(since);
    this.currentRefusal = { node, code, at, times: (this.currentRefusal?.times ?? 0) + 1 };
  }

  /** A client without a connection holds its commands back, so it counts as waiting from when the next one is due. */
  noteDisconnect(): void {
    if (this.mustResumeAfterFault && !this.blocksOrSubscribes)
      this.noteFailure(Math.max(this.#faultAt, this.lastServedAt + this.#medianGapBeforeFaultMs));
  }

  /** A command that waits has reached a node, which may still refuse it. */
  presumeServed(node: string, at: number): void {
    const previousState = {
      node: this.node,
      lastServedAt: this.lastServedAt,
      interruptedSince: this.interruptedSince,
      currentRefusal: this.currentRefusal,
    };
    this.noteServed(node, at, at, 0);
    this.#stateBeforePresumed = previousState;
  }

  /** Undoes `presumeServed`, because the node has refused the command. */
  undoPresumeServed(node: string): void {
    if (this.node === node) Object.assign(this, this.#stateBeforePresumed);
    this.#stateBeforePresumed = undefined;
  }

  /** The workload has had nothing to send, so its interruption lasted only until it could have been served. */
  endInterruption(at: number): void {
    if (this.#countsSilenceAsOutage && this.interruptedSince !== undefined)
      this.#noteOutage(this.interruptedSince, at);
    this.interruptedSince = undefined;
  }

  #noteOutage(from: number, to: number): void {
    if (to - from > this.longestOutage.ms) this.longestOutage = { from, ms: to - from };
  }

  noteServed(node: string, sentAt: number, at: number, commands = 1): void {
    this.#noteOutage(
      this.#countsSilenceAsOutage ? Math.min(sentAt, this.interruptedSince ?? sentAt) : sentAt,
      at,
    );
    this.interruptedSince = undefined;
    this.currentRefusal = undefined;
    this.#stateBeforePresumed = undefined;
    this.node = node;
    this.lastServedAt = at;
    this.#arrivals.add(at, commands);
  }
}
