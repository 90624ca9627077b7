import { overdueAfterMs } from '../work/arrival-times';
import type { Workload } from '../work/workload';

/**
 * Notices when a program that works regularly sends nothing at all. A cluster client may stall for one node, and then keeps
 * the commands for the healthy ones to itself too. Times are in ms since 1970.
 */
export class ProgramPace {
  /** The longest time since the fault in which its work stayed away for no known reason, ms. */
  longestPauseMs = 0;
  /** The most frequent work that was going on when the fault began. Waiting for data has no pace. */
  #fastest: Workload | undefined;
  #activeAt = Number.NEGATIVE_INFINITY;
  /** Whether any client has failed to reach a node since then. */
  #wasTurnedAway = false;

  beginFault(at: number, workloads: Iterable<Workload>): void {
    [this.#fastest] = [...workloads]
      .filter(({ isExpected, waits }) => isExpected && !waits)
      .sort((a, b) => a.usualGapMs - b.usualGapMs);
    this.#activeAt = at;
    this.#wasTurnedAway = false;
    this.longestPauseMs = 0;
  }

  /** The work that should have come long ago, if the program is silent. */
  overdue(now: number): Workload | undefined {
    const workload = this.#fastest;
    return workload && now - this.#activeAt > overdueAfterMs(workload.usualGapMs) ? workload : undefined;
  }

  /** A client has failed to reach a node. It may be this program's. */
  noteTurnedAway(): void {
    this.#wasTurnedAway = true;
  }

  /** A silence is an interruption if a client was turned away meanwhile. Otherwise, the program may just have rested. */
  countSilence(now: number): void {
    const workload = this.overdue(now);
    if (!workload) return;
    if (this.#wasTurnedAway) workload.disconnect();
    else this.longestPauseMs = Math.max(this.longestPauseMs, now - this.#activeAt - workload.usualGapMs);
  }

  /** It has sent a command, or got a reply. */
  noteActivity(at: number): void {
    this.#activeAt = at;
    this.#wasTurnedAway = false;
  }
}
