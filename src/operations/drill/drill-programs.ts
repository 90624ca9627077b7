import type { ClientImpact } from '../../domain/drill/drill-result';
import { disconnects, type Fault } from '../../domain/drill/faults';
import { USUAL_HOLD_MS } from '../../domain/drill/hold';
import type { DrillPlan } from '../../domain/drill/plan-drill';
import type { OperationContext } from '../../domain/operation-context';
import { LINGER_MS } from '../../domain/programs/dropped-writes';
import { type ProgramImpact, programName, wasObserved } from '../../domain/programs/program-impact';
import type { NodeSnapshot, TopologySnapshot } from '../../domain/snapshot';
import { joinTexts, type Text, text } from '../../domain/text';
import { observedRole } from '../../domain/topology';
import type { EngineMonitor } from '../../monitor/engine-monitor';
import { ProgramObserver } from '../observe-programs';
import { rest } from '../wait';

/** Faults after which a server continues with the commands that have been waiting for it. */
const SILENCING: readonly Fault[] = ['freeze', 'machine', 'cutOff', 'busy'];

/** How long a drill waits for a program that is connected but has sent nothing yet, ms. */
const IDLE_MS = 3000;

/** The user's programs during a drill. */
export class DrillPrograms {
  readonly #observer: ProgramObserver;
  readonly #plan: DrillPlan;
  /** Those that the fault affects. */
  readonly #masters: readonly NodeSnapshot[];
  /** Whether programs have had their time to move. */
  #wereHeld = false;

  constructor(monitor: EngineMonitor, { id, nodes }: TopologySnapshot, plan: DrillPlan) {
    this.#observer = new ProgramObserver(monitor, id, { throughContainers: !disconnects(plan.fault) });
    this.#plan = plan;
    const affected = [plan.victim.id, ...plan.neighbors];
    this.#masters = nodes.filter((node) => affected.includes(node.id) && observedRole(node) === 'master');
  }

  start(): Promise<void> {
    return this.#observer.start();
  }

  /** Only a program that is seen working before the fault can be judged. @throws Cancelled */
  async seeWorking(signal: AbortSignal): Promise<void> {
    const end = Date.now() + IDLE_MS;
    while (Date.now() < end && !this.#observer.since(Date.now()).every(wasObserved)) await rest(100, signal);
  }

  async beforeFault(): Promise<void> {
    const { rescue, fault } = this.#plan;
    if (rescue.kind === 'failover' && SILENCING.includes(fault))
      await this.#observer.expectSilence(this.#masters);
  }

  /**
   * @param at when the fault began, ms since 1970
   * @param heldMs how long ago a replica took over
   * @returns for whom the fault has to go on; undefined if it can end
   */
  awaited(at: number, heldMs: number): Text | undefined {
    const { holdMs, fault } = this.#plan;
    const strandedAt = (moment: number) =>
      this.#masters.flatMap(({ name }) => this.#observer.stranded(at, name, moment));
    const stranded = strandedAt(Date.now());
    this.#wereHeld = stranded.length === 0 || heldMs >= holdMs;
    // If the master continued now, nobody could tell whether those that have just left still get its replies.
    const leaving =
      SILENCING.includes(fault) && holdMs > 0 && heldMs < holdMs + LINGER_MS
        ? strandedAt(Date.now() - LINGER_MS).filter((program) => !stranded.includes(program))
        : [];
    const names = joinTexts([...new Set(this.#wereHeld ? leaving : stranded)].map(programName), ', ');
    return names ? text('Waiting for your programs to move to the new master: {0}', names) : undefined;
  }

  beforeUndoing(): void {
    this.#observer.faultEnds(this.#wereHeld ? this.#masters.map(({ name }) => name) : []);
  }

  /**
   * Waits for the programs that are not back yet.
   * @returns what happened to them, given what the test clients found: if these lost writes, programs may have too
   */
  async settled(
    at: number,
    { signal, report }: Pick<OperationContext, 'signal'> & { report(line: Text): void },
  ): Promise<(felt: readonly ClientImpact[]) => ProgramImpact[]> {
    const { holdMs } = this.#plan;
    await this.#observer.settled(
      at,
      signal,
      report,
      this.#wereHeld ? Math.min(holdMs, USUAL_HOLD_MS) : holdMs,
    );
    const until = Date.now();
    this.stop();
    return (felt) =>
      this.#observer.between(
        at,
        until,
        felt.filter(({ lost }) => lost !== 0).map(({ master }) => master),
      );
  }

  stop(): void {
    this.#observer.stop();
  }
}
