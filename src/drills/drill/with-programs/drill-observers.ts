import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { observedRole } from '../../../core/model/topology';
import type { ServerAccess } from '../../../core/monitor/roles';
import { disconnects, silences } from '../../faults/faults';
import { directClientNames } from '../../programs/connected-programs';
import type { ProgramEvidence } from '../../programs/evidence';
import { forwardedEvidence, releasePrograms } from '../../programs/forwarded/forwarded-evidence';
import { forwardedPositions, type ProgramPosition } from '../../programs/forwarded/program-positions';
import type { TrafficLog } from '../../programs/forwarded/traffic-log';
import { readKeyState } from '../../programs/forwarding';
import type { KeyPlace, KeyState } from '../../programs/locks/watched-lock';
import type { MasterEndpoint } from '../../programs/master-endpoint';
import { AWAY_MS, CALM_MS, ProgramObserver } from '../../programs/observe-programs';
import type { OldConnections } from '../../programs/old-connections';
import { wasObserved } from '../../programs/program-impact';
import type { DrillPlan } from '../plan-drill';
import { type DrillObserver, DrillPrograms, type DrillTimes, type WatchedFault } from './drill-programs';

/** The programs whose connections pass through us during a drill. */
export class ForwardedPrograms implements DrillObserver {
  readonly calmMs = 0;

  constructor(
    private readonly traffic: TrafficLog,
    private readonly via: 'endpoint' | 'forwarder',
    protected readonly plan: WatchedFault,
    private readonly readKey: (place: KeyPlace) => Promise<KeyState | undefined>,
  ) {}

  get hasTakenOver(): boolean {
    return this.traffic.recoveredAt <= Date.now();
  }

  /** Forwarders have seen their programs since they were opened. */
  async start(): Promise<void> {}

  /** A test may begin its drill right after it has connected. */
  hasIdlePrograms(): boolean {
    const { traffic } = this;
    const now = Date.now();
    return (
      traffic.hasLateWork(now) ||
      traffic.programs.some((one) => one.connections.size > 0 && !traffic.isSteady(now, [one]))
    );
  }

  needsWatching(): boolean {
    const { traffic } = this;
    const now = Date.now();
    return traffic.programs.some((one) => traffic.isSteady(now, [one]) && one.trackers.needsWatching(now));
  }

  async beforeFault(): Promise<void> {
    this.traffic.beginFault(this.plan.victim.name, Date.now(), this.plan.fault);
  }

  beforeUndoing(wereHeld: boolean): void {
    releasePrograms(this.traffic, Date.now(), wereHeld);
  }

  async beforeJudging(): Promise<void> {
    const overdue = this.traffic.locks.watched.filter((lock) => lock.isOverdue(Date.now()));
    await Promise.all(
      overdue.map(async (lock) => {
        lock.observed = await this.readKey(lock.place);
      }),
    );
  }

  evidence(): ProgramEvidence[] {
    return forwardedEvidence(this.traffic, this.via, Date.now());
  }

  positions(): ProgramPosition[] {
    return forwardedPositions(this.traffic.programs, Date.now());
  }

  stop(): void {}
}

/** An endpoint whose programs a drill is to judge. */
export interface DrilledEndpoint {
  readonly endpoint: MasterEndpoint;
  /** For this drill only. */
  readonly oldConnections?: OldConnections;
  /** Aborted when the program has exited, so that there is nothing to wait for. */
  readonly exited?: AbortSignal;
}

/** The programs that use an endpoint during a drill, which decides what happens to their old connections. */
export class EndpointPrograms extends ForwardedPrograms {
  readonly #endpoint: MasterEndpoint;
  readonly #oldConnections: { readonly usual: OldConnections; readonly drilled: OldConnections };

  constructor({ endpoint, oldConnections = endpoint.oldConnections }: DrilledEndpoint, plan: WatchedFault) {
    super(endpoint.traffic, 'endpoint', plan, (place) => endpoint.readKey(place));
    this.#endpoint = endpoint;
    this.#oldConnections = { usual: endpoint.oldConnections, drilled: oldConnections };
  }

  override beforeFault(): Promise<void> {
    this.#endpoint.oldConnections = this.#oldConnections.drilled;
    this.#endpoint.victim = this.plan.victim.name;
    return super.beforeFault();
  }

  override stop(): void {
    this.#endpoint.oldConnections = this.#oldConnections.usual;
    this.#endpoint.victim = undefined;
  }
}

/** The user's programs during a drill, as the nodes list them. */
class SampledPrograms extends ProgramObserver implements DrillObserver {
  readonly calmMs = CALM_MS;
  /** Those that the fault affects. */
  readonly #masters: readonly NodeSnapshot[];
  #faultAt: number | undefined;

  /** @param names those of the programs to judge; all if omitted */
  constructor(
    monitor: ServerAccess,
    { id, nodes }: TopologySnapshot,
    private readonly plan: DrillPlan,
    names?: ReadonlySet<string>,
  ) {
    super(monitor, id, { isDisconnecting: disconnects(plan.fault), followsCommands: true, names });
    const affected = [plan.victim.id, ...plan.neighbors];
    this.#masters = nodes.filter((node) => affected.includes(node.id) && observedRole(node) === 'master');
  }

  hasIdlePrograms(): boolean {
    return !this.since(Date.now()).every(wasObserved);
  }

  async beforeFault(): Promise<void> {
    const { rescue, fault } = this.plan;
    if (rescue.kind === 'failover' && silences(fault)) await this.expectSilence(this.#masters);
    this.#faultAt = Date.now();
    this.faultBegins(this.#masters.map(({ name }) => name));
  }

  beforeUndoing(wereHeld: boolean): void {
    this.faultEnds(this.#faultAt ?? Date.now(), wereHeld);
  }

  evidence(isWary: boolean): ProgramEvidence[] {
    const all = this.evidenceSince(this.#faultAt ?? Date.now(), isWary ? AWAY_MS : undefined);
    // Only a master that continues can still answer.
    return silences(this.plan.fault) ? all : all.map((one) => ({ ...one, isLingering: false }));
  }

  positions(): ProgramPosition[] {
    return this.positionsSince(this.#faultAt);
  }
}

/** What a drill is told about the user's programs, beyond what the nodes say. */
export type DrilledPrograms =
  | DrilledEndpoint
  | {
      /** What passes the forwarders of the nodes, if there are any. */
      readonly traffic?: TrafficLog | undefined;
      /** Aborted when the program has exited, so that there is nothing to wait for. */
      readonly exited?: AbortSignal;
    };

/** Judges programs by their traffic if it passes through us, and samples all others. */
export function watchDrilledPrograms(
  monitor: ServerAccess,
  topology: TopologySnapshot,
  plan: DrillPlan,
  through: DrilledPrograms = {},
  { deadline, watchMs }: DrillTimes = {},
): DrillPrograms {
  const options = { deadline, watchMs, exited: through.exited };
  const traffic = 'endpoint' in through ? through.endpoint.traffic : through.traffic;
  if (!traffic) return new DrillPrograms(new SampledPrograms(monitor, topology, plan), plan, options);
  const forwarded =
    'endpoint' in through
      ? new EndpointPrograms(through, plan)
      : new ForwardedPrograms(traffic, 'forwarder', plan, (place) =>
          readKeyState(monitor, topology.id, place),
        );
  const findOthers = async (): Promise<SampledPrograms | undefined> => {
    const names = await directClientNames(monitor, topology, traffic);
    return names.size > 0 ? new SampledPrograms(monitor, topology, plan, names) : undefined;
  };
  return new DrillPrograms(forwarded, plan, { ...options, findOthers });
}
