import { overdueAfterMs } from '../workloads/arrival-times';
import type { Workload } from '../workloads/workload';

/**
 * Notices when a program that works regularly sends nothing at all. A cluster client may stall for one node, and then
 * holds back the commands for the healthy ones too. Times are in ms since 1970.
 */
export class ProgramSilenceTracker {
  /** The longest time since the fault in which the program sent no work for no known reason. */
  longestPauseMs = 0;
  /** The most frequent work that was going on when the fault began. Waiting for data has no pace. */
  #fastestWorkload: Workload | undefined;
  #lastActiveAt = Number.NEGATIVE_INFINITY;
  /** Whether any client has failed to reach a node since `#lastActiveAt`. */
  #hasConnectFailed = false;

  beginFault(at: number, workloads: Iterable<Workload>): void {
    [this.#fastestWorkload] = [...workloads]
      .filter(({ mustResumeAfterFault, blocksOrSubscribes }) => mustResumeAfterFault && !blocksOrSubscribes)
      .sort((a, b) => a.usualGapMs - b.usualGapMs);
    this.#lastActiveAt = at;
    this.#hasConnectFailed = false;
    this.longestPauseMs = 0;
  }

  /** The work that should have come long ago, if the program is silent. */
  overdueWorkload(now: number): Workload | undefined {
    const workload = this.#fastestWorkload;
    return workload && now - this.#lastActiveAt > overdueAfterMs(workload.usualGapMs) ? workload : undefined;
  }

  /** A client has failed to reach a node. It may be this program's. */
  noteConnectFailure(): void {
    this.#hasConnectFailed = true;
  }

  /**
   * A silence is an interruption if a client failed to connect meanwhile. Otherwise, the program may just have been
   * idle.
   */
  countSilence(now: number): void {
    const workload = this.overdueWorkload(now);
    if (!workload) return;
    if (this.#hasConnectFailed) workload.noteDisconnect();
    else this.longestPauseMs = Math.max(this.longestPauseMs, now - this.#lastActiveAt - workload.usualGapMs);
  }

  /** Notes that the program has sent a command, or got a reply. */
  noteActivity(at: number): void {
    this.#lastActiveAt = at;
    this.#hasConnectFailed = false;
  }
}
