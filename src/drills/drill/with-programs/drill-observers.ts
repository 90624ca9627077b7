import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { observedRole } from '../../../core/model/topology';
import type { RedisServerAccess } from '../../../core/monitor/monitor-interfaces';
import { faultDisconnectsNode, faultSilencesNode } from '../../faults/faults';
import { findNamesOfClientsBypassingForwarders } from '../../programs/connected-programs';
import type { ProgramEvidence } from '../../programs/evidence';
import {
  endFaultForPrograms,
  evidenceFromForwardedTraffic,
} from '../../programs/forwarded/forwarded-evidence';
import {
  nodeUsageFromForwardedTraffic,
  type ProgramNodeUsage,
} from '../../programs/forwarded/program-node-usage';
import type { TrafficLog } from '../../programs/forwarded/traffic-log';
import { readKeyState } from '../../programs/forwarding';
import type { KeyLocation, KeyTypeAndTtl } from '../../programs/locks/watched-lock';
import type { MasterEndpoint } from '../../programs/master-endpoint';
import {
  PROGRAM_SILENCE_TOLERANCE_MS,
  ProgramObserver,
  RECOVERY_STABLE_DURATION_MS,
} from '../../programs/observe-programs';
import type { OldConnectionsMode } from '../../programs/old-connections';
import { wasProgramActive } from '../../programs/program-impact';
import type { DrillPlan } from '../plan-drill';
import {
  type DrillProgramObserver,
  DrillProgramWatcher,
  type DrillTimeOptions,
  type ObservedFaultPlan,
} from './drill-programs';

/** The programs whose connections pass through us during a drill. */
export class ForwardedProgramsObserver implements DrillProgramObserver {
  readonly recoveryConfirmationMs = 0;

  constructor(
    private readonly traffic: TrafficLog,
    private readonly via: 'endpoint' | 'forwarder',
    protected readonly plan: ObservedFaultPlan,
    private readonly readKey: (location: KeyLocation) => Promise<KeyTypeAndTtl | undefined>,
  ) {}

  get hasFailedOver(): boolean {
    return this.traffic.recoveredAt <= Date.now();
  }

  /** Forwarders have seen their programs since they were opened. */
  async start(): Promise<void> {}

  /** A test may begin its drill right after it has connected. */
  hasIdlePrograms(): boolean {
    const { traffic } = this;
    const now = Date.now();
    return (
      traffic.hasOverdueWorkload(now) ||
      traffic.programs.some((one) => one.connections.size > 0 && !traffic.hasSteadyProgram(now, [one]))
    );
  }

  needsLongerBaseline(): boolean {
    const { traffic } = this;
    const now = Date.now();
    return traffic.programs.some(
      (one) => traffic.hasSteadyProgram(now, [one]) && one.patternTrackers.needsLongerBaseline(now),
    );
  }

  async beforeFault(): Promise<void> {
    this.traffic.beginFault(this.plan.victim.name, Date.now(), this.plan.fault);
  }

  beforeUndoingFault(hadTimeToReconnect: boolean): void {
    endFaultForPrograms(this.traffic, Date.now(), hadTimeToReconnect);
  }

  async beforeJudging(): Promise<void> {
    const overdueLocks = this.traffic.lockDetector.watchedLocks.filter((lock) => lock.isOverdue(Date.now()));
    await Promise.all(
      overdueLocks.map(async (lock) => {
        lock.keyState = await this.readKey(lock.location);
      }),
    );
  }

  evidence(): ProgramEvidence[] {
    return evidenceFromForwardedTraffic(this.traffic, this.via, Date.now());
  }

  nodeUsage(): ProgramNodeUsage[] {
    return nodeUsageFromForwardedTraffic(this.traffic.programs, Date.now());
  }

  stop(): void {}
}

/** An endpoint whose programs a drill is to judge. */
export interface EndpointUnderDrill {
  readonly endpoint: MasterEndpoint;
  /** The handling of old connections, for this drill only. */
  readonly oldConnectionsMode?: OldConnectionsMode;
  /** Aborted when the program has exited, so that there is nothing to wait for. */
  readonly exitSignal?: AbortSignal;
}

/** The programs that use an endpoint during a drill, which decides what happens to their old connections. */
export class EndpointProgramsObserver extends ForwardedProgramsObserver {
  readonly #endpoint: MasterEndpoint;
  readonly #oldConnectionsModes: {
    readonly original: OldConnectionsMode;
    readonly duringDrill: OldConnectionsMode;
  };

  constructor(
    { endpoint, oldConnectionsMode: oldConnections = endpoint.oldConnectionsMode }: EndpointUnderDrill,
    plan: ObservedFaultPlan,
  ) {
    super(endpoint.traffic, 'endpoint', plan, (location) => endpoint.readKeyTypeAndTtl(location));
    this.#endpoint = endpoint;
    this.#oldConnectionsModes = { original: endpoint.oldConnectionsMode, duringDrill: oldConnections };
  }

  override beforeFault(): Promise<void> {
    this.#endpoint.oldConnectionsMode = this.#oldConnectionsModes.duringDrill;
    this.#endpoint.faultedNode = this.plan.victim.name;
    return super.beforeFault();
  }

  override stop(): void {
    this.#endpoint.oldConnectionsMode = this.#oldConnectionsModes.original;
    this.#endpoint.faultedNode = undefined;
  }
}

/** The user's programs during a drill, as the nodes list them. */
class SampledProgramsObserver extends ProgramObserver implements DrillProgramObserver {
  readonly recoveryConfirmationMs = RECOVERY_STABLE_DURATION_MS;
  /** The masters that the fault affects. */
  readonly #affectedMasters: readonly NodeSnapshot[];
  #faultAt: number | undefined;

  /** @param names the names of the programs to judge; all if omitted */
  constructor(
    monitor: RedisServerAccess,
    { id, nodes }: TopologySnapshot,
    private readonly plan: DrillPlan,
    names?: ReadonlySet<string>,
  ) {
    super(monitor, id, {
      faultDisconnectsNode: faultDisconnectsNode(plan.fault),
      recordsCommands: true,
      reportedProgramNames: names,
    });
    const affectedIds = [plan.victim.id, ...plan.otherAffectedNodeIds];
    this.#affectedMasters = nodes.filter(
      (node) => affectedIds.includes(node.id) && observedRole(node) === 'master',
    );
  }

  hasIdlePrograms(): boolean {
    return !this.impactsSince(Date.now()).every(wasProgramActive);
  }

  async beforeFault(): Promise<void> {
    const { expectedRecovery: rescue, fault } = this.plan;
    if (rescue.kind === 'failover' && faultSilencesNode(fault))
      await this.startMonitoringWrites(this.#affectedMasters);
    this.#faultAt = Date.now();
    this.beginFault(this.#affectedMasters.map(({ name }) => name));
  }

  beforeUndoingFault(hadTimeToReconnect: boolean): void {
    this.endFault(this.#faultAt ?? Date.now(), hadTimeToReconnect);
  }

  evidence(treatsShortPauseAsOutage: boolean): ProgramEvidence[] {
    const allEvidence = this.evidenceSince(
      this.#faultAt ?? Date.now(),
      treatsShortPauseAsOutage ? PROGRAM_SILENCE_TOLERANCE_MS : undefined,
    );
    // Only a master that continues can still answer.
    return faultSilencesNode(this.plan.fault)
      ? allEvidence
      : allEvidence.map((one) => ({ ...one, mayReadOldConnection: false }));
  }

  nodeUsage(): ProgramNodeUsage[] {
    return this.nodeUsageSince(this.#faultAt);
  }
}

/** The sources of facts about the user's programs that a drill has besides the nodes. */
export type DrillProgramSources =
  | EndpointUnderDrill
  | {
      /** The traffic that passes the forwarders of the nodes, if there are any. */
      readonly traffic?: TrafficLog | undefined;
      /** Aborted when the program has exited, so that there is nothing to wait for. */
      readonly exitSignal?: AbortSignal;
    };

/** Judges programs by their traffic if it passes through us, and samples all others. */
export function createDrillProgramWatcher(
  monitor: RedisServerAccess,
  topology: TopologySnapshot,
  plan: DrillPlan,
  sources: DrillProgramSources = {},
  { deadline, watchAfterFailoverMs: watchMs }: DrillTimeOptions = {},
): DrillProgramWatcher {
  const options = { deadline, watchAfterFailoverMs: watchMs, exitSignal: sources.exitSignal };
  const traffic = 'endpoint' in sources ? sources.endpoint.traffic : sources.traffic;
  if (!traffic)
    return new DrillProgramWatcher(new SampledProgramsObserver(monitor, topology, plan), plan, options);
  const forwardedPrograms =
    'endpoint' in sources
      ? new EndpointProgramsObserver(sources, plan)
      : new ForwardedProgramsObserver(traffic, 'forwarder', plan, (location) =>
          readKeyState(monitor, topology.id, location),
        );
  const findDirectPrograms = async (): Promise<SampledProgramsObserver | undefined> => {
    const names = await findNamesOfClientsBypassingForwarders(monitor, topology, traffic);
    return names.size > 0 ? new SampledProgramsObserver(monitor, topology, plan, names) : undefined;
  };
  return new DrillProgramWatcher(forwardedPrograms, plan, {
    ...options,
    findOtherObserver: findDirectPrograms,
  });
}
