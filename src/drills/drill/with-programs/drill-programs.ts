import { setTimeout as sleep } from 'node:timers/promises';
import type { ClientImpact } from '../../../core/model/observed/drill-report';
import type { ProgramImpact } from '../../../core/model/observed/program-impact';
import type { OperationContext } from '../../../core/model/operation-context';
import { joinTexts, type Text, text } from '../../../core/model/text';
import { rest } from '../../../core/wait';
import { USUAL_FAULT_MS } from '../../faults/fault-options';
import { builtWith } from '../../programs/advice/catalog';
import type { ProgramEvidence } from '../../programs/evidence';
import { LINGER_MS } from '../../programs/forwarded/dropped-writes';
import type { ProgramPosition } from '../../programs/forwarded/program-positions';
import { withHandovers } from '../../programs/handovers';
import { hasWorkDue, isBehind, judge } from '../../programs/judge';
import { mayBeSameProgram, programKey } from '../../programs/program-identity';
import { programName, wasObserved, worstFirst } from '../../programs/program-impact';
import { LEARNING_MS, MAX_OVERDUE_MS } from '../../programs/work/arrival-times';
import { type DrillDeadline, FINISH_MS, latestFaultEnd, steadyWaitEnd } from '../deadline';
import { BEFORE_FAULT_MS } from '../drill-result';
import type { DrillPlan } from '../plan-drill';

/** The recovery itself may close connections, so programs get this long afterwards even without a hold. ms */
const MIN_RETURN_MS = 4000;
/** How long a drill waits for a program that is connected but not yet seen to work, ms. */
const IDLE_MS = 3000;

const WATCHING = text('Watching for slow jobs');

/** A planned failover has no fault. */
export type WatchedFault = Pick<DrillPlan, 'victim' | 'holdMs'> &
  Partial<Pick<DrillPlan, 'fault' | 'rescue'>>;

/** One way to see what programs do during a drill. */
export interface DrillObserver {
  /** How long programs must seem to work before it can be sure, ms. */
  readonly calmMs: number;
  /** Whether it has seen a replica take over. */
  readonly hasTakenOver: boolean;
  start(): Promise<void>;
  /** Whether a program is connected, but is not seen to work. */
  hasIdlePrograms(): boolean;
  /** Whether it is too early to tell which work is regular. */
  needsWatching(): boolean;
  beforeFault(): Promise<void>;
  /** @param wereHeld whether programs have had their time to move */
  beforeUndoing(wereHeld: boolean): void;
  /** Asks the servers for what the traffic does not show. */
  beforeJudging?(): Promise<void>;
  /** @param isWary whether a short pause should count as a break, because there is time to wait for its end */
  evidence(isWary: boolean): ProgramEvidence[];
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

type Progress = Pick<OperationContext, 'signal'> & { report(line: Text): void };

const namesOf = (programs: readonly ProgramEvidence[]): Text | undefined =>
  joinTexts(
    programs.map(({ facts }) => programName(facts)),
    ', ',
  );

/** Decides how long a drill waits for the user's programs, however they are observed, and has them judged. */
export class DrillPrograms {
  readonly #observers: DrillObserver[];
  readonly #plan: WatchedFault;
  readonly #options: WatchOptions;
  #hasHoldBegun = false;
  /** Whether programs have had their time to move. */
  #wereHeld = false;
  /** Those that had not moved when the fault had to be undone early. Their return proves nothing. */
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
  async seeWorking(signal: AbortSignal): Promise<void> {
    const { deadline, findOthers } = this.#options;
    const other = await findOthers?.();
    if (other) {
      this.#observers.push(other);
      await other.start();
      await rest(BEFORE_FAULT_MS, signal);
    }
    const begun = Date.now();
    const idleEnd = Math.min(begun + IDLE_MS, latestFaultEnd(deadline, this.#plan, begun));
    const learningEnd = Math.max(
      idleEnd,
      Math.min(begun + LEARNING_MS.mixed, steadyWaitEnd(deadline, begun)),
    );
    const isEarly = (observer: DrillObserver): boolean =>
      (Date.now() < idleEnd && observer.hasIdlePrograms()) ||
      (Date.now() < learningEnd && observer.needsWatching());
    while (this.#observers.some(isEarly)) await rest(100, signal);
  }

  /** The first observer comes last, because the others may take a while, and it takes this moment for that of the fault. */
  async beforeFault(): Promise<void> {
    for (const observer of this.#observers.toReversed()) await observer.beforeFault();
  }

  /**
   * @param at when the fault began, ms since 1970
   * @param heldMs how long ago a replica took over
   * @returns for whom the fault has to go on; undefined if it can end
   */
  awaited(at: number, heldMs: number): Text | undefined {
    const { deadline, exited, watchMs = 0 } = this.#options;
    const { holdMs } = this.#plan;
    this.#hasHoldBegun = true;
    if (exited?.aborted) return undefined;
    const all = this.#evidence();
    const moving = heldMs >= holdMs ? [] : all.filter((one) => one.isMoving || isBehind(one));
    this.#wereHeld = moving.length === 0;
    if (Date.now() >= latestFaultEnd(deadline, this.#plan, at)) {
      this.#releasedEarly = moving;
      return undefined;
    }
    // If the master continued now, nobody could tell whether those that have just left still get its replies.
    const mayLinger = holdMs > 0 && heldMs < holdMs + LINGER_MS;
    const names = namesOf(all.filter((one) => moving.includes(one) || (mayLinger && one.isLingering)));
    if (names) return text('Waiting for your programs to move to the new master: {0}', names);
    return heldMs < watchMs ? WATCHING : undefined;
  }

  positions(): ProgramPosition[] {
    return this.#observers.flatMap((observer) => observer.positions());
  }

  beforeUndoing(): void {
    // On a busy machine, the fault can run out of time after the takeover, before the test clients write calmly again.
    const isHoldMissed =
      this.#plan.rescue?.kind === 'failover' &&
      !this.#hasHoldBegun &&
      this.#observers.some((one) => one.hasTakenOver);
    if (isHoldMissed) this.#releasedEarly = this.#evidence().filter(isBehind);
    for (const observer of this.#observers) observer.beforeUndoing(this.#wereHeld);
  }

  /**
   * Waits for the programs that are not back yet, unless the deadline comes first or the drill is canceled.
   * @returns what happened to them, given what the test clients found: if these lost writes, programs may have too
   */
  async settled(
    at: number,
    progress: Progress,
  ): Promise<(felt: readonly Pick<ClientImpact, 'master' | 'lost'>[]) => ProgramImpact[]> {
    const unsettled = await this.#awaitReturn(progress);
    for (const observer of this.#observers) await observer.beforeJudging?.();
    const all = this.#evidence();
    const until = Date.now();
    this.stop();
    return (felt) => {
      const lossy = felt.filter(({ lost }) => lost !== 0).map(({ master }) => master);
      return all
        .map((program) => {
          const impact = named(judge(program, { at, until, lossy }));
          // One that had all its time to come back has failed, whatever a longer hold would have shown.
          const isCutShort =
            isAmong(unsettled, program, all) ||
            (isAmong(this.#releasedEarly, program, all) && impact.outcome !== 'gone');
          return isCutShort && wasObserved(impact) ? { ...impact, cutShort: true } : impact;
        })
        .sort(worstFirst);
    };
  }

  stop(): void {
    for (const observer of this.#observers) observer.stop();
  }

  #evidence(isWary = false): ProgramEvidence[] {
    return withHandovers(this.#observers.flatMap((observer) => observer.evidence(isWary)));
  }

  /** @returns the programs for which the wait ended too early */
  async #awaitReturn({ signal, report }: Progress): Promise<ProgramEvidence[]> {
    const { deadline, exited, watchMs = 0 } = this.#options;
    const { holdMs } = this.#plan;
    const begun = Date.now();
    const watchEnd = this.#hasHoldBegun ? begun : begun + watchMs;
    const limitMs = Math.max(MIN_RETURN_MS, this.#wereHeld ? Math.min(holdMs, USUAL_FAULT_MS) : holdMs);
    const lastMoment = (deadline?.at ?? Number.POSITIVE_INFINITY) - FINISH_MS;
    const calmMs = Math.max(...this.#observers.map((observer) => observer.calmMs));
    for (let calmSince = begun; ; await sleep(100)) {
      const all = this.#evidence(true);
      const now = Date.now();
      // A program may also stop after it has come back, for example when the old master returns.
      const behind = all.filter((one) => isBehind(one) || one.silentWork !== undefined);
      const due = all.filter(hasWorkDue);
      const names = namesOf([...new Set([...behind, ...due])]);
      if (names) calmSince = now;
      else if (now < watchEnd && !exited?.aborted) report(WATCHING);
      else if (now - calmSince >= calmMs || !all.some(({ work }) => work.length > 0)) return [];
      // Irregular work gets the time that it takes to tell its absence from chance.
      const allowedMs = exited?.aborted
        ? Math.max(2 * calmMs, due.length > 0 ? MIN_RETURN_MS : 0)
        : Math.max(limitMs, due.length > 0 ? MAX_OVERDUE_MS : 0);
      if (now - begun >= allowedMs) return [];
      // Right after the recovery, even a program that seems to work may be about to fail.
      if (signal.aborted || now >= lastMoment) return now - begun < calmMs ? all : behind;
      if (names) report(text('Waiting for your programs to come back: {0}', names));
    }
  }
}

function named(impact: ProgramImpact): ProgramImpact {
  const title = impact.command ? builtWith(impact) : undefined;
  return title ? { ...impact, builtWith: title } : impact;
}

/** Whether a program is one of those that were noted earlier. It may since have been seen on a node of another version. */
function isAmong(
  earlier: readonly ProgramEvidence[],
  { facts }: ProgramEvidence,
  all: readonly ProgramEvidence[],
): boolean {
  return earlier.some(({ facts: then }) => {
    const isStillListed = all.some((one) => programKey(one.facts) === programKey(then));
    return (
      then.via === facts.via &&
      (isStillListed ? programKey(facts) === programKey(then) : mayBeSameProgram(facts, then))
    );
  });
}
