import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { observedRole } from '../../../core/model/topology';
import type { ServerAccess } from '../../../core/monitor/roles';
import { disconnects, silences } from '../../faults/faults';
import type { ProgramEvidence } from '../../programs/evidence';
import type { ProgramPosition } from '../../programs/forwarded/program-positions';
import { AWAY_MS, CALM_MS, ProgramObserver } from '../../programs/observe-programs';
import { wasObserved } from '../../programs/program-impact';
import type { DrillPlan } from '../plan-drill';
import type { DrillObserver } from './drill-programs';

/** The user's programs during a drill, as the nodes list them. */
export class SampledPrograms implements DrillObserver {
  readonly calmMs = CALM_MS;
  readonly #observer: ProgramObserver;
  readonly #plan: DrillPlan;
  /** Those that the fault affects. */
  readonly #masters: readonly NodeSnapshot[];
  #faultAt: number | undefined;

  /** @param names those of the programs to judge; all if omitted */
  constructor(
    monitor: ServerAccess,
    { id, nodes }: TopologySnapshot,
    plan: DrillPlan,
    names?: ReadonlySet<string>,
  ) {
    this.#observer = new ProgramObserver(monitor, id, {
      throughContainers: !disconnects(plan.fault),
      followsCommands: true,
      names,
    });
    this.#plan = plan;
    const affected = [plan.victim.id, ...plan.neighbors];
    this.#masters = nodes.filter((node) => affected.includes(node.id) && observedRole(node) === 'master');
  }

  get hasTakenOver(): boolean {
    return this.#observer.hasTakenOver;
  }

  start(): Promise<void> {
    return this.#observer.start();
  }

  hasIdlePrograms(): boolean {
    return !this.#observer.since(Date.now()).every(wasObserved);
  }

  needsWatching(): boolean {
    return this.#observer.needsWatching();
  }

  async beforeFault(): Promise<void> {
    const { rescue, fault } = this.#plan;
    if (rescue.kind === 'failover' && silences(fault)) await this.#observer.expectSilence(this.#masters);
    this.#faultAt = Date.now();
    this.#observer.faultBegins(this.#masters.map(({ name }) => name));
  }

  beforeUndoing(wereHeld: boolean): void {
    this.#observer.faultEnds(this.#faultAt ?? Date.now(), wereHeld);
  }

  evidence(isWary: boolean): ProgramEvidence[] {
    const all = this.#observer.evidence(this.#faultAt ?? Date.now(), isWary ? AWAY_MS : undefined);
    // Only a master that continues can still answer.
    return silences(this.#plan.fault) ? all : all.map((one) => ({ ...one, isLingering: false }));
  }

  positions(): ProgramPosition[] {
    return this.#observer.positions(this.#faultAt);
  }

  stop(): void {
    this.#observer.stop();
  }
}
