import { setTimeout as sleep } from 'node:timers/promises';
import type { ClientImpact } from '../../../core/model/observed/drill-report';
import type { ProgramImpact } from '../../../core/model/observed/program-impact';
import type { OperationContext } from '../../../core/model/operation-context';
import { joinTexts, type Text, text } from '../../../core/model/text';
import { cancelableDelay } from '../../../core/wait';
import { DEFAULT_HOLD_DURATION_MS } from '../../faults/fault-options';
import { stackTitleOf } from '../../programs/advice/catalog';
import type { ProgramEvidence } from '../../programs/evidence';
import type { ProgramPosition } from '../../programs/forwarded/program-positions';
import { excuseHandedOverWork } from '../../programs/handovers';
import { hasUnrecoveredWork, hasWorkDue, judgeProgram } from '../../programs/judge';
import { mayBeSameProgram, programKey } from '../../programs/program-identity';
import { compareImpactsWorstFirst, programName, wasObserved } from '../../programs/program-impact';
import { BASELINE_DURATION_MS, MAX_OVERDUE_DURATION_MS } from '../../programs/work/arrival-times';
import { CLIENT_LINGER_DURATION_MS } from '../../programs/work/dropped-writes';
import { DRILL_CLEANUP_DURATION_MS, type DrillDeadline, latestFaultEnd, steadyWaitEnd } from '../deadline';
import { PRE_FAULT_DURATION_MS } from '../drill-phases';
import type { DrillPlan } from '../plan-drill';

/** The recovery itself may close connections, so programs get this long afterwards even without a hold. */
const RETURN_GRACE_MS = 4000;
/** How long a drill waits for a program that is connected but not yet seen to work. */
const IDLE_TIMEOUT_MS = 3000;

const WATCHING_STATUS = text('Watching for slow jobs');

/** The parts of a plan that the observers need. A planned failover has no fault. */
export type WatchedFault = Pick<DrillPlan, 'victim' | 'holdMs'> &
  Partial<Pick<DrillPlan, 'fault' | 'rescue'>>;

/** One way to see what programs do during a drill. */
export interface DrillObserver {
  /** How long programs must seem to work before the observer can be sure, ms. */
  readonly stableMs: number;
  /** Whether it has seen a replica take over. */
  readonly hasFailedOver: boolean;
  start(): Promise<void>;
  /** Whether a program is connected, but is not seen to work. */
  hasIdlePrograms(): boolean;
  /** Whether it is too early to tell which work is regular. */
  needsLongerBaseline(): boolean;
  beforeFault(): Promise<void>;
  /** @param hadTimeToMove whether programs have had their time to move */
  beforeUndoing(hadTimeToMove: boolean): void;
  /** Asks the servers for what the traffic does not show. */
  beforeJudging?(): Promise<void>;
  /**
   * @param countsShortPauses whether a short pause should count as a break, because there is time to wait for its end
   */
  evidence(countsShortPauses: boolean): ProgramEvidence[];
  positions(): ProgramPosition[];
  stop(): void;
}

/** How much time a drill has, and how much it has to take. */
export interface DrillTimes {
  /** When the drill will be canceled. Waits for programs are shortened to end before that. */
  readonly deadline?: DrillDeadline | undefined;
  /** How long programs are watched after a failover even if they seem to have moved, so that slow jobs run again. ms */
  readonly watchMs?: number | undefined;
}

interface WatchOptions extends DrillTimes {
  /** Aborted when the program has exited, so that there is nothing to wait for. */
  readonly exited?: AbortSignal | undefined;
  /** Looks for programs that the first observer cannot see, right before the fault. */
  readonly findOthers?: () => Promise<DrillObserver | undefined>;
}

type ProgressReporter = Pick<OperationContext, 'signal'> & { report(line: Text): void };

const programNamesOf = (programs: readonly ProgramEvidence[]): Text | undefined =>
  joinTexts(
    programs.map(({ facts }) => programName(facts)),
    ', ',
  );

/** Decides how long a drill waits for the user's programs, however they are observed, and has them judged. */
export class DrillProgramWatcher {
  readonly #observers: DrillObserver[];
  readonly #plan: WatchedFault;
  readonly #options: WatchOptions;
  #hasHoldBegun = false;
  /** Whether programs have had their time to move. */
  #hadTimeToMove = false;
  /** The programs that had not moved when the fault had to be undone early. Their return proves nothing. */
  #releasedEarly: readonly ProgramEvidence[] = [];

  constructor(observer: DrillObserver, plan: WatchedFault, options: WatchOptions = {}) {
    this.#observers = [observer];
    this.#plan = plan;
    this.#options = options;
  }

  async start(): Promise<void> {
    await Promise.all(this.#observers.map((observer) => observer.start()));
  }

  /** Only work that is seen before the fault can be judged. @throws Cancelled */
  async waitUntilWorking(signal: AbortSignal): Promise<void> {
    const { deadline, findOthers } = this.#options;
    const otherObserver = await findOthers?.();
    if (otherObserver) {
      this.#observers.push(otherObserver);
      await otherObserver.start();
      await cancelableDelay(PRE_FAULT_DURATION_MS, signal);
    }
    const startedAt = Date.now();
    const idleEnd = Math.min(startedAt + IDLE_TIMEOUT_MS, latestFaultEnd(deadline, this.#plan, startedAt));
    const learningEnd = Math.max(
      idleEnd,
      Math.min(startedAt + BASELINE_DURATION_MS.mixed, steadyWaitEnd(deadline, startedAt)),
    );
    const needsMoreTime = (observer: DrillObserver): boolean =>
      (Date.now() < idleEnd && observer.hasIdlePrograms()) ||
      (Date.now() < learningEnd && observer.needsLongerBaseline());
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
  describePending(faultAt: number, heldMs: number): Text | undefined {
    const { deadline, exited, watchMs = 0 } = this.#options;
    const { holdMs } = this.#plan;
    this.#hasHoldBegun = true;
    if (exited?.aborted) return undefined;
    const allEvidence = this.#evidence();
    const moving =
      heldMs >= holdMs ? [] : allEvidence.filter((one) => one.isMoving || hasUnrecoveredWork(one));
    this.#hadTimeToMove = moving.length === 0;
    if (Date.now() >= latestFaultEnd(deadline, this.#plan, faultAt)) {
      this.#releasedEarly = moving;
      return undefined;
    }
    // If the master continued now, nobody could tell whether those that have just left still get its replies.
    const mayLinger = holdMs > 0 && heldMs < holdMs + CLIENT_LINGER_DURATION_MS;
    const names = programNamesOf(
      allEvidence.filter((one) => moving.includes(one) || (mayLinger && one.isLingering)),
    );
    if (names) return text('Waiting for your programs to move to the new master: {0}', names);
    return heldMs < watchMs ? WATCHING_STATUS : undefined;
  }

  positions(): ProgramPosition[] {
    return this.#observers.flatMap((observer) => observer.positions());
  }

  beforeUndoing(): void {
    // On a busy machine, the fault can run out of time after the takeover, before the test clients write calmly again.
    const isHoldMissed =
      this.#plan.rescue?.kind === 'failover' &&
      !this.#hasHoldBegun &&
      this.#observers.some((one) => one.hasFailedOver);
    if (isHoldMissed) this.#releasedEarly = this.#evidence().filter(hasUnrecoveredWork);
    for (const observer of this.#observers) observer.beforeUndoing(this.#hadTimeToMove);
  }

  /**
   * Waits for the programs that are not back yet, unless the deadline comes first or the drill is canceled.
   * @returns what happened to them, given what the test clients found: if these lost writes, programs may have too
   */
  async waitUntilSettled(
    faultAt: number,
    progress: ProgressReporter,
  ): Promise<(felt: readonly Pick<ClientImpact, 'master' | 'lost'>[]) => ProgramImpact[]> {
    const unsettled = await this.#waitForReturn(progress);
    for (const observer of this.#observers) await observer.beforeJudging?.();
    const allEvidence = this.#evidence();
    const until = Date.now();
    this.stop();
    return (clientImpacts) => {
      const mastersWithLoss = clientImpacts.filter(({ lost }) => lost !== 0).map(({ master }) => master);
      return allEvidence
        .map((program) => {
          const impact = withFrameworkTitle(
            judgeProgram(program, { at: faultAt, until, lossy: mastersWithLoss }),
          );
          // A program that had all its time to come back has failed, whatever a longer hold would have shown.
          const isCutShort =
            isAmong(unsettled, program, allEvidence) ||
            (isAmong(this.#releasedEarly, program, allEvidence) && impact.outcome !== 'gone');
          return isCutShort && wasObserved(impact) ? { ...impact, cutShort: true } : impact;
        })
        .sort(compareImpactsWorstFirst);
    };
  }

  stop(): void {
    for (const observer of this.#observers) observer.stop();
  }

  #evidence(countsShortPauses = false): ProgramEvidence[] {
    return excuseHandedOverWork(this.#observers.flatMap((observer) => observer.evidence(countsShortPauses)));
  }

  /** @returns the programs for which the wait ended too early */
  async #waitForReturn({ signal, report }: ProgressReporter): Promise<ProgramEvidence[]> {
    const { deadline, exited, watchMs = 0 } = this.#options;
    const { holdMs } = this.#plan;
    const startedAt = Date.now();
    const watchEnd = this.#hasHoldBegun ? startedAt : startedAt + watchMs;
    const limitMs = Math.max(
      RETURN_GRACE_MS,
      this.#hadTimeToMove ? Math.min(holdMs, DEFAULT_HOLD_DURATION_MS) : holdMs,
    );
    const lastMoment = (deadline?.at ?? Number.POSITIVE_INFINITY) - DRILL_CLEANUP_DURATION_MS;
    const stableMs = Math.max(...this.#observers.map((observer) => observer.stableMs));
    for (let stableSince = startedAt; ; await sleep(100)) {
      const allEvidence = this.#evidence(true);
      const now = Date.now();
      // A program may also stop after it has come back, for example when the old master returns.
      const laggingPrograms = allEvidence.filter(
        (one) => hasUnrecoveredWork(one) || one.silentWork !== undefined,
      );
      const programsWithWorkDue = allEvidence.filter(hasWorkDue);
      const names = programNamesOf([...new Set([...laggingPrograms, ...programsWithWorkDue])]);
      if (names) stableSince = now;
      else if (now < watchEnd && !exited?.aborted) report(WATCHING_STATUS);
      else if (now - stableSince >= stableMs || !allEvidence.some(({ work }) => work.length > 0)) return [];
      // Irregular work gets the time that it takes to tell its absence from chance.
      const allowedMs = exited?.aborted
        ? Math.max(2 * stableMs, programsWithWorkDue.length > 0 ? RETURN_GRACE_MS : 0)
        : Math.max(limitMs, programsWithWorkDue.length > 0 ? MAX_OVERDUE_DURATION_MS : 0);
      if (now - startedAt >= allowedMs) return [];
      // Right after the recovery, even a program that seems to work may be about to fail.
      if (signal.aborted || now >= lastMoment)
        return now - startedAt < stableMs ? allEvidence : laggingPrograms;
      if (names) report(text('Waiting for your programs to come back: {0}', names));
    }
  }
}

function withFrameworkTitle(impact: ProgramImpact): ProgramImpact {
  const title = impact.command ? stackTitleOf(impact) : undefined;
  return title ? { ...impact, builtWith: title } : impact;
}

/** Whether a program is one of those that were noted earlier. It may since have been seen on a node of another version. */
function isAmong(
  earlier: readonly ProgramEvidence[],
  { facts }: ProgramEvidence,
  allEvidence: readonly ProgramEvidence[],
): boolean {
  return earlier.some(({ facts: earlierFacts }) => {
    const isStillListed = allEvidence.some((one) => programKey(one.facts) === programKey(earlierFacts));
    return (
      earlierFacts.via === facts.via &&
      (isStillListed ? programKey(facts) === programKey(earlierFacts) : mayBeSameProgram(facts, earlierFacts))
    );
  });
}
