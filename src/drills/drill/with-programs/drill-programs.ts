import { setTimeout as sleep } from 'node:timers/promises';
import type { DrillClientImpact } from '../../../core/model/observed/drill-report';
import type { ClientProgramImpact } from '../../../core/model/observed/program-impact';
import type { OperationContext } from '../../../core/model/operation-context';
import { joinTexts, type Text, text } from '../../../core/model/text';
import { cancelableDelay } from '../../../core/wait';
import { DEFAULT_HOLD_LIMIT_MS } from '../../faults/fault-options';
import { clientStackTitleOf } from '../../programs/advice/catalog';
import type { ProgramEvidence } from '../../programs/evidence';
import type { ProgramNodeUsage } from '../../programs/forwarded/program-node-usage';
import { excuseWorkloadsTakenOver } from '../../programs/handovers';
import { hasUnrecoveredWorkload, hasWorkloadTooEarlyToJudge, judgeProgram } from '../../programs/judge';
import { mayBeSameProgram, programIdentityKey } from '../../programs/program-identity';
import {
  compareImpactsWorstFirst,
  programDisplayName,
  wasProgramActive,
} from '../../programs/program-impact';
import { BASELINE_DURATION_MS, MAX_OVERDUE_DURATION_MS } from '../../programs/workloads/arrival-times';
import { READ_AFTER_CLOSE_DURATION_MS } from '../../programs/workloads/dropped-writes';
import {
  DRILL_CLEANUP_DURATION_MS,
  type DrillDeadline,
  latestFaultEndTime,
  steadyWorkloadDeadline,
} from '../deadline';
import { PRE_FAULT_DURATION_MS } from '../drill-phases';
import type { DrillPlan } from '../plan-drill';

/** The recovery itself may close connections, so programs get this long afterwards even without a hold. */
const RETURN_GRACE_MS = 4000;
/** How long a drill waits for a program that is connected but not yet seen to work. */
const IDLE_TIMEOUT_MS = 3000;

const WATCHING_STATUS = text('Watching for slow jobs');

/** The parts of a plan that the observers need. A planned failover has no fault. */
export type ObservedFaultPlan = Pick<DrillPlan, 'victim' | 'holdMs'> &
  Partial<Pick<DrillPlan, 'fault' | 'expectedRecovery'>>;

/** One way to see what programs do during a drill. */
export interface DrillProgramObserver {
  /** How long programs must seem to work before the observer can be sure, ms. */
  readonly recoveryConfirmationMs: number;
  /** Whether it has seen a replica take over. */
  readonly hasFailedOver: boolean;
  start(): Promise<void>;
  /** Whether a program is connected, but is not seen to work. */
  hasIdlePrograms(): boolean;
  /** Whether it is too early to tell which work is regular. */
  needsLongerBaseline(): boolean;
  beforeFault(): Promise<void>;
  /** @param hadTimeToReconnect whether programs have had their time to move */
  beforeUndoingFault(hadTimeToReconnect: boolean): void;
  /** Asks the servers for what the traffic does not show. */
  beforeJudging?(): Promise<void>;
  /**
   * @param treatsShortPauseAsOutage whether a short pause should count as a break, because there is time to wait for its end
   */
  evidence(treatsShortPauseAsOutage: boolean): ProgramEvidence[];
  nodeUsage(): ProgramNodeUsage[];
  stop(): void;
}

/** How much time a drill has, and how much it has to take. */
export interface DrillTimeOptions {
  /** When the drill will be canceled. Waits for programs are shortened to end before that. */
  readonly deadline?: DrillDeadline | undefined;
  /** How long programs are watched after a failover even if they seem to have moved, so that slow jobs run again. ms */
  readonly watchAfterFailoverMs?: number | undefined;
}

interface ProgramWatchOptions extends DrillTimeOptions {
  /** Aborted when the program has exited, so that there is nothing to wait for. */
  readonly exitSignal?: AbortSignal | undefined;
  /** Looks for programs that the first observer cannot see, right before the fault. */
  readonly findOtherObserver?: () => Promise<DrillProgramObserver | undefined>;
}

type ProgressReporter = Pick<OperationContext, 'signal'> & { report(line: Text): void };

const programNamesOf = (programs: readonly ProgramEvidence[]): Text | undefined =>
  joinTexts(
    programs.map(({ facts }) => programDisplayName(facts)),
    ', ',
  );

/** Decides how long a drill waits for the user's programs, however they are observed, and has them judged. */
export class DrillProgramWatcher {
  readonly #observers: DrillProgramObserver[];
  readonly #plan: ObservedFaultPlan;
  readonly #options: ProgramWatchOptions;
  #hasHoldBegun = false;
  /** Whether programs have had their time to move. */
  #hadTimeToReconnect = false;
  /** The programs that had not moved when the fault had to be undone early. Their return proves nothing. */
  #programsNotMovedAtUndo: readonly ProgramEvidence[] = [];

  constructor(observer: DrillProgramObserver, plan: ObservedFaultPlan, options: ProgramWatchOptions = {}) {
    this.#observers = [observer];
    this.#plan = plan;
    this.#options = options;
  }

  async start(): Promise<void> {
    await Promise.all(this.#observers.map((observer) => observer.start()));
  }

  /** Only work that is seen before the fault can be judged. @throws Cancelled */
  async waitUntilWorking(signal: AbortSignal): Promise<void> {
    const { deadline, findOtherObserver } = this.#options;
    const otherObserver = await findOtherObserver?.();
    if (otherObserver) {
      this.#observers.push(otherObserver);
      await otherObserver.start();
      await cancelableDelay(PRE_FAULT_DURATION_MS, signal);
    }
    const startedAt = Date.now();
    const idleEnd = Math.min(
      startedAt + IDLE_TIMEOUT_MS,
      latestFaultEndTime(deadline, this.#plan, startedAt),
    );
    const baselineEnd = Math.max(
      idleEnd,
      Math.min(startedAt + BASELINE_DURATION_MS.mixed, steadyWorkloadDeadline(deadline, startedAt)),
    );
    const needsMoreTime = (observer: DrillProgramObserver): boolean =>
      (Date.now() < idleEnd && observer.hasIdlePrograms()) ||
      (Date.now() < baselineEnd && observer.needsLongerBaseline());
    while (this.#observers.some(needsMoreTime)) await cancelableDelay(100, signal);
  }

  /** The first observer comes last, because the others may take a while, and it takes this moment for that of the fault. */
  async beforeFault(): Promise<void> {
    for (const observer of this.#observers.toReversed()) await observer.beforeFault();
  }

  /**
   * @param faultAt when the fault began, ms since 1970
   * @param heldMs how long ago a replica took over
   * @returns a status that says for which programs the fault has to go on; undefined if it can end
   */
  describePendingPrograms(faultAt: number, heldMs: number): Text | undefined {
    const { deadline, exitSignal: exited, watchAfterFailoverMs: watchMs = 0 } = this.#options;
    const { holdMs } = this.#plan;
    this.#hasHoldBegun = true;
    if (exited?.aborted) return undefined;
    const allEvidence = this.#collectEvidence();
    const movingPrograms =
      heldMs >= holdMs
        ? []
        : allEvidence.filter((one) => one.mayBeReconnecting || hasUnrecoveredWorkload(one));
    this.#hadTimeToReconnect = movingPrograms.length === 0;
    if (Date.now() >= latestFaultEndTime(deadline, this.#plan, faultAt)) {
      this.#programsNotMovedAtUndo = movingPrograms;
      return undefined;
    }
    // If the master continued now, nobody could tell whether those that have just left still get its replies.
    const mayReadAfterClose = holdMs > 0 && heldMs < holdMs + READ_AFTER_CLOSE_DURATION_MS;
    const names = programNamesOf(
      allEvidence.filter(
        (one) => movingPrograms.includes(one) || (mayReadAfterClose && one.mayReadOldConnection),
      ),
    );
    if (names) return text('Waiting for your programs to move to the new master: {0}', names);
    return heldMs < watchMs ? WATCHING_STATUS : undefined;
  }

  nodeUsage(): ProgramNodeUsage[] {
    return this.#observers.flatMap((observer) => observer.nodeUsage());
  }

  beforeUndoingFault(): void {
    // On a busy machine, the fault can run out of time after the takeover, before the test clients write calmly again.
    const isHoldMissed =
      this.#plan.expectedRecovery?.kind === 'failover' &&
      !this.#hasHoldBegun &&
      this.#observers.some((one) => one.hasFailedOver);
    if (isHoldMissed) this.#programsNotMovedAtUndo = this.#collectEvidence().filter(hasUnrecoveredWorkload);
    for (const observer of this.#observers) observer.beforeUndoingFault(this.#hadTimeToReconnect);
  }

  /**
   * Waits for the programs that are not back yet, unless the deadline comes first or the drill is canceled.
   * @returns what happened to them, given what the test clients found: if these lost writes, programs may have too
   */
  async waitForProgramsAndJudge(
    faultAt: number,
    progress: ProgressReporter,
  ): Promise<
    (testClientImpacts: readonly Pick<DrillClientImpact, 'master' | 'lost'>[]) => ClientProgramImpact[]
  > {
    const programsCutShort = await this.#waitForReturn(progress);
    for (const observer of this.#observers) await observer.beforeJudging?.();
    const allEvidence = this.#collectEvidence();
    const until = Date.now();
    this.stop();
    return (clientImpacts) => {
      const mastersWithLoss = clientImpacts.filter(({ lost }) => lost !== 0).map(({ master }) => master);
      return allEvidence
        .map((program) => {
          const impact = withFrameworkTitle(
            judgeProgram(program, { faultAt, until, mastersWithPossibleLoss: mastersWithLoss }),
          );
          // A program that had all its time to come back has failed, whatever a longer hold would have shown.
          const isCutShort =
            isProgramAmong(programsCutShort, program, allEvidence) ||
            (isProgramAmong(this.#programsNotMovedAtUndo, program, allEvidence) && impact.outcome !== 'gone');
          return isCutShort && wasProgramActive(impact) ? { ...impact, cutShort: true } : impact;
        })
        .sort(compareImpactsWorstFirst);
    };
  }

  stop(): void {
    for (const observer of this.#observers) observer.stop();
  }

  #collectEvidence(treatsShortPauseAsOutage = false): ProgramEvidence[] {
    return excuseWorkloadsTakenOver(
      this.#observers.flatMap((observer) => observer.evidence(treatsShortPauseAsOutage)),
    );
  }

  /** @returns the programs for which the wait ended too early */
  async #waitForReturn({ signal, report }: ProgressReporter): Promise<ProgramEvidence[]> {
    const { deadline, exitSignal: exited, watchAfterFailoverMs: watchMs = 0 } = this.#options;
    const { holdMs } = this.#plan;
    const startedAt = Date.now();
    const watchEnd = this.#hasHoldBegun ? startedAt : startedAt + watchMs;
    const limitMs = Math.max(
      RETURN_GRACE_MS,
      this.#hadTimeToReconnect ? Math.min(holdMs, DEFAULT_HOLD_LIMIT_MS) : holdMs,
    );
    const lastMoment = (deadline?.at ?? Number.POSITIVE_INFINITY) - DRILL_CLEANUP_DURATION_MS;
    const stableMs = Math.max(...this.#observers.map((observer) => observer.recoveryConfirmationMs));
    for (let stableSince = startedAt; ; await sleep(100)) {
      const allEvidence = this.#collectEvidence(true);
      const now = Date.now();
      // A program may also stop after it has come back, for example when the old master returns.
      const laggingPrograms = allEvidence.filter(
        (one) => hasUnrecoveredWorkload(one) || one.mainCommandIfIdle !== undefined,
      );
      const programsTooEarlyToJudge = allEvidence.filter(hasWorkloadTooEarlyToJudge);
      const names = programNamesOf([...new Set([...laggingPrograms, ...programsTooEarlyToJudge])]);
      if (names) stableSince = now;
      else if (now < watchEnd && !exited?.aborted) report(WATCHING_STATUS);
      else if (
        now - stableSince >= stableMs ||
        !allEvidence.some(({ workloadEvidence }) => workloadEvidence.length > 0)
      )
        return [];
      // Irregular work gets the time that it takes to tell its absence from chance.
      const allowedMs = exited?.aborted
        ? Math.max(2 * stableMs, programsTooEarlyToJudge.length > 0 ? RETURN_GRACE_MS : 0)
        : Math.max(limitMs, programsTooEarlyToJudge.length > 0 ? MAX_OVERDUE_DURATION_MS : 0);
      if (now - startedAt >= allowedMs) return [];
      // Right after the recovery, even a program that seems to work may be about to fail.
      if (signal.aborted || now >= lastMoment)
        return now - startedAt < stableMs ? allEvidence : laggingPrograms;
      if (names) report(text('Waiting for your programs to come back: {0}', names));
    }
  }
}

function withFrameworkTitle(impact: ClientProgramImpact): ClientProgramImpact {
  const title = impact.command ? clientStackTitleOf(impact) : undefined;
  return title ? { ...impact, builtWith: title } : impact;
}

/** Whether a program is one of those that were noted earlier. It may since have been seen on a node of another version. */
function isProgramAmong(
  earlierEvidence: readonly ProgramEvidence[],
  { facts }: ProgramEvidence,
  allEvidence: readonly ProgramEvidence[],
): boolean {
  return earlierEvidence.some(({ facts: earlierFacts }) => {
    const isStillListed = allEvidence.some(
      (one) => programIdentityKey(one.facts) === programIdentityKey(earlierFacts),
    );
    return (
      earlierFacts.via === facts.via &&
      (isStillListed
        ? programIdentityKey(facts) === programIdentityKey(earlierFacts)
        : mayBeSameProgram(facts, earlierFacts))
    );
  });
}
