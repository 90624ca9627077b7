import { type DrillDeadline, FINISH_MS, idleWaitEnd, latestHoldEnd } from '../../domain/drill/deadline';
import type { ClientImpact } from '../../domain/drill/drill-result';
import { disconnects, silences } from '../../domain/drill/faults';
import { MAX_HOLD_MS, USUAL_HOLD_MS } from '../../domain/drill/hold';
import type { DrillPlan } from '../../domain/drill/plan-drill';
import type { OperationContext } from '../../domain/operation-context';
import { LINGER_MS } from '../../domain/programs/dropped-writes';
import { mayBeSameProgram } from '../../domain/programs/mixed-versions';
import { type ProgramImpact, programName, wasObserved } from '../../domain/programs/program-impact';
import { type ProgramIdentity, programKey } from '../../domain/programs/program-log';
import type { ProgramPosition } from '../../domain/programs/program-positions';
import type { NodeSnapshot, TopologySnapshot } from '../../domain/snapshot';
import { joinTexts, type Text, text } from '../../domain/text';
import { observedRole } from '../../domain/topology';
import type { ServerAccess } from '../../monitor/roles';
import { ProgramObserver } from '../observe-programs';
import { rest } from '../wait';

/** If the wait for programs ends early, a program counts as back if it was observed for this long, and served in that time. ms */
const BACK_MS = 2000;

/** What a drill needs to know about the user's programs, however they are observed. */
export type ProgramWatch = Pick<DrillPrograms, keyof DrillPrograms>;

interface SamplingOptions {
  readonly deadline: DrillDeadline | undefined;
  /** Aborted when the program has exited, so that there is nothing to wait for. */
  readonly exited: AbortSignal | undefined;
  /** The names of the programs to judge; all if omitted. */
  readonly names?: ReadonlySet<string>;
}

/** The user's programs during a drill, as the nodes list them. */
export class DrillPrograms {
  readonly #observer: ProgramObserver;
  readonly #plan: DrillPlan;
  /** Those that the fault affects. */
  readonly #masters: readonly NodeSnapshot[];
  /** Whether programs have had their time to move. */
  #wereHeld = false;
  #faultAt: number | undefined;
  readonly #deadline: DrillDeadline | undefined;
  readonly #exited: AbortSignal | undefined;
  /** Those that had not moved when the deadline ended the hold. */
  #releasedEarly: readonly ProgramIdentity[] = [];

  constructor(
    monitor: ServerAccess,
    { id, nodes }: TopologySnapshot,
    plan: DrillPlan,
    { deadline, exited, names }: SamplingOptions,
  ) {
    this.#exited = exited;
    this.#deadline = deadline;
    this.#observer = new ProgramObserver(monitor, id, { throughContainers: !disconnects(plan.fault), names });
    this.#plan = plan;
    const affected = [plan.victim.id, ...plan.neighbors];
    this.#masters = nodes.filter((node) => affected.includes(node.id) && observedRole(node) === 'master');
  }

  start(): Promise<void> {
    return this.#observer.start();
  }

  /** Only a program that is seen working before the fault can be judged. @throws Cancelled */
  async seeWorking(signal: AbortSignal): Promise<void> {
    const end = idleWaitEnd(this.#deadline, this.#plan, Date.now());
    while (Date.now() < end && !this.#observer.since(Date.now()).every(wasObserved)) await rest(100, signal);
  }

  async beforeFault(): Promise<void> {
    const { rescue, fault } = this.#plan;
    if (rescue.kind === 'failover' && silences(fault)) await this.#observer.expectSilence(this.#masters);
    this.#faultAt = Date.now();
  }

  /**
   * @param at when the fault began, ms since 1970
   * @param heldMs how long ago a replica took over
   * @returns for whom the fault has to go on; undefined if it can end
   */
  awaited(at: number, heldMs: number): Text | undefined {
    if (this.#exited?.aborted) return undefined;
    const { holdMs, fault } = this.#plan;
    const strandedAt = (moment: number) =>
      this.#masters.flatMap(({ name }) => this.#observer.stranded(at, name, moment));
    const stranded = strandedAt(Date.now());
    this.#wereHeld = stranded.length === 0 || heldMs >= holdMs;
    if (Date.now() >= latestHoldEnd(this.#deadline, this.#plan, at)) {
      this.#releasedEarly = this.#wereHeld ? [] : stranded;
      return undefined;
    }
    // If the master continued now, nobody could tell whether those that have just left still get its replies.
    const leaving =
      silences(fault) && holdMs > 0 && heldMs < holdMs + LINGER_MS
        ? strandedAt(Date.now() - LINGER_MS).filter((program) => !stranded.includes(program))
        : [];
    const names = joinTexts([...new Set(this.#wereHeld ? leaving : stranded)].map(programName), ', ');
    return names ? text('Waiting for your programs to move to the new master: {0}', names) : undefined;
  }

  positions(): ProgramPosition[] {
    return this.#observer.positions(this.#faultAt);
  }

  beforeUndoing(): void {
    this.#observer.faultEnds(this.#wereHeld ? this.#masters.map(({ name }) => name) : []);
  }

  /**
   * Waits for the programs that are not back yet, unless the deadline comes first or the drill is canceled.
   * @returns what happened to them, given what the test clients found: if these lost writes, programs may have too
   */
  async settled(
    at: number,
    { signal, report }: Pick<OperationContext, 'signal'> & { report(line: Text): void },
  ): Promise<(felt: readonly ClientImpact[]) => ProgramImpact[]> {
    const { holdMs } = this.#plan;
    const begun = Date.now();
    const leftMs = (this.#deadline?.at ?? Number.POSITIVE_INFINITY) - FINISH_MS - begun;
    const limitMs = this.#wereHeld ? Math.min(holdMs, USUAL_HOLD_MS) : holdMs;
    const ended = AbortSignal.any([
      signal,
      AbortSignal.timeout(Math.max(0, Math.min(leftMs, 2 * MAX_HOLD_MS))),
    ]);
    await this.#observer.settled(at, ended, report, limitMs, this.#exited);
    const until = Date.now();
    // Right after the recovery, even a program that seems to work may be about to fail.
    const unsettled = ended.aborted
      ? this.#observer
          .since(at, BACK_MS)
          .filter(({ outcome }) => outcome === 'gone' || until - begun < BACK_MS)
      : [];
    this.stop();
    const isCutShort = (program: ProgramImpact, all: readonly ProgramImpact[]): boolean =>
      wasObserved(program) &&
      // One that had all its time to come back has failed, whatever a longer hold would have shown.
      [...unsettled, ...(program.outcome === 'gone' ? [] : this.#releasedEarly)].some((earlier) =>
        all.some((one) => programKey(one) === programKey(earlier))
          ? programKey(program) === programKey(earlier)
          : // It has since been seen on a node of another version.
            mayBeSameProgram(program, earlier),
      );
    return (felt) =>
      this.#observer
        .between(
          at,
          until,
          felt.filter(({ lost }) => lost !== 0).map(({ master }) => master),
        )
        .map((program, _, all) => (isCutShort(program, all) ? { ...program, cutShort: true } : program));
  }

  stop(): void {
    this.#observer.stop();
  }
}
