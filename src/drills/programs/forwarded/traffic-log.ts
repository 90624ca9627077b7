import type { Fault } from '../../../core/model/observed/drill-report';
import { KNOWN_BLOCKING_COMMANDS } from '../../../core/model/parse/command-flags';
import { getOrCreate } from '../../../core/model/util/collections';
import { faultSilencesNode } from '../../faults/faults';
import type { ForwardedCommand } from '../../forwarder/exchange';
import { ClientBehaviorTracker } from '../client-behavior';
import { RedisLockDetector } from '../locks/lock-log';
import { CommandClassifier, SUBSCRIBE_COMMAND_KIND } from '../workloads/command-kinds';
import type { KeyPatternTracker } from '../workloads/pattern-trackers';
import { Workload } from '../workloads/workload';
import {
  type ProgramNaming,
  ProgramRegistry,
  type ProgramTraffic,
  type ProgramWorkload,
  type TrafficConnection,
} from './program-traffic';

/** A connection that sent a command this recently counts among the connections that carry the command. */
const MAX_SENDER_IDLE_AGE_MS = 2000;

/** A program that connects for each request has opened a connection this recently. */
const MAX_RECONNECT_INTERVAL_MS = 3000;

interface TrafficFault {
  readonly at: number;
  readonly node: string;
  /** Undefined for a planned failover. */
  readonly kind: Fault | undefined;
  isOver: boolean;
}

/**
 * Sums up the traffic that passes our forwarders. It keeps nothing of a command once that is answered. Traffic is grouped
 * by command and shard, because connections change with pools and reconnects.
 */
export class TrafficLog {
  /** The connections that their clients have not closed. */
  readonly connections = new Set<TrafficConnection>();
  readonly commandClassifier: CommandClassifier;
  readonly behaviorTracker = new ClientBehaviorTracker();
  readonly lockDetector = new RedisLockDetector();
  /** How many connections were ended without their client asking for it. */
  serverCloseCount = 0;
  readonly programRegistry: ProgramRegistry;
  #master: string;
  /** Masters that were replaced, each with whether clients should no longer use it. */
  readonly #isStaleByReplacedMaster = new Map<string, boolean>();
  #fault: TrafficFault | undefined;
  #recoveredAt = Number.POSITIVE_INFINITY;

  /**
   * `writeCommands` and `blockingCommands` are the names of the commands that write, and of those that can wait for
   * data.
   */
  constructor(
    master: string,
    writeCommands: ReadonlySet<string>,
    naming: ProgramNaming = {},
    blockingCommands: ReadonlySet<string> = KNOWN_BLOCKING_COMMANDS,
  ) {
    this.#master = master;
    this.commandClassifier = new CommandClassifier(writeCommands, blockingCommands);
    this.programRegistry = new ProgramRegistry(naming);
  }

  /** The current master; in a cluster, the master that took over last. */
  get master(): string {
    return this.#master;
  }

  /** When a replica took over, or else when the fault ended, ms since 1970. Only work after that proves a recovery. */
  get recoveredAt(): number {
    return this.#recoveredAt;
  }

  /** When the last fault began, ms since 1970. */
  get faultAt(): number {
    return this.#fault?.at ?? 0;
  }

  get programs(): ProgramTraffic[] {
    return this.programRegistry.all;
  }

  /** Whether one of these programs waits for data or works regularly, so that a fault would show. */
  hasSteadyProgram(now: number, programs = this.programs): boolean {
    return this.#steadyWorkloads(now, programs).length > 0;
  }

  /** Whether work that was regular has just stopped coming. A fault that began now would not expect it back. */
  hasOverdueWorkload(now: number): boolean {
    return this.programs.some(({ workloads }) =>
      [...workloads.values()].some(
        (workload) => workload.isRecentlyOverdue(now) && this.countWaitingConnections(workload) === 0,
      ),
    );
  }

  /** The nodes on which a fault would show, the one with the most kinds of work first. */
  nodesInUse(now: number): string[] {
    const nodes = this.#steadyWorkloads(now, this.programs).flatMap(({ node }) => node ?? []);
    const workloadCountOn = (node: string): number => nodes.filter((one) => one === node).length;
    return [...new Set(nodes)].sort((a, b) => workloadCountOn(b) - workloadCountOn(a));
  }

  /** Forgets the programs without a connection, so that one which is started again is learned anew. */
  forgetEndedPrograms(now: number): void {
    // A program that connects for each request, as PHP does, may have no connection right now.
    // It is kept, or its next request would be taken for the program that is about to start.
    this.programRegistry.removeWhere(
      (one) =>
        one.connections.size === 0 &&
        !(one.lastNewWorkloadAt > now - MAX_RECONNECT_INTERVAL_MS && this.hasSteadyProgram(now, [one])),
    );
  }

  /** Forgets what earlier faults did. */
  beginFault(node: string, at: number, kind?: Fault): void {
    this.lockDetector.beginFault(at, Number.isFinite(this.#recoveredAt) ? this.#recoveredAt : 0);
    this.#fault = { at, node, kind, isOver: false };
    this.#recoveredAt = Number.POSITIVE_INFINITY;
    for (const [oldMaster, isStale] of this.#isStaleByReplacedMaster)
      if (!isStale) this.#isStaleByReplacedMaster.delete(oldMaster);
    for (const program of this.programs) {
      program.refusals.clear();
      program.lostWritesByConnection.clear();
      program.abandonedConnections = [];
      program.behavior = {};
      program.libraryUsage.beginFault();
      program.stateAtFaultEnd = undefined;
      program.hasUnparsableConnection = this.connectionsOf(program).some((one) => one.isUnparsable);
      this.#recordBaseline(program, at);
    }
  }

  endFault(at: number): void {
    const fault = this.#fault;
    if (fault?.kind && faultSilencesNode(fault.kind) && !this.isStaleMaster(fault.node))
      this.#failWaitingWorkloads(fault.node, at);
    if (fault) fault.isOver = true;
    this.#recoveredAt = Math.min(this.#recoveredAt, at);
    this.#resumeWaitingWorkloads(at);
  }

  changeMaster(newMaster: string, at: number, oldMaster = this.#master): void {
    this.#failWaitingWorkloads(oldMaster, at);
    // A client does not even dial a master that the sentinels call down.
    if (!this.#isInPlannedFailover(oldMaster)) this.#disconnectWorkloads(oldMaster);
    for (const { patternTrackers: trackers } of this.programs)
      for (const tracker of trackers.all) tracker.hasFailedSinceLastServed ||= tracker.node === oldMaster;
    this.#isStaleByReplacedMaster.set(oldMaster, true).delete(newMaster);
    this.#master = newMaster;
    this.#recoveredAt = at;
    // Clients may have learned of the new master first.
    this.#resumeWaitingWorkloads(at);
  }

  /**
   * Notes that a node knows its role. If it was replaced, it acknowledges no more writes, and is as good as any
   * replica.
   */
  noteBecameReplica(node: string, at: number): void {
    if (!this.isStaleMaster(node)) return;
    this.#isStaleByReplacedMaster.set(node, false);
    this.#resumeWaitingWorkloads(at);
  }

  /** Notes that a client, of an unknown program, did not get as far as its first command. @param node any if omitted */
  noteConnectFailure(node?: string): void {
    for (const { pace } of this.programs) pace.noteConnectFailure();
    this.#disconnectWorkloads(node);
  }

  /** A program's connections, including those that have its name but have done no work. */
  connectionsOf(program: ProgramTraffic): TrafficConnection[] {
    return [...this.connections].filter((one) =>
      one.workloadsByKey.size > 0 ? program.connections.has(one) : this.programRegistry.find(one) === program,
    );
  }

  /** Whether a connection leads to a node that clients should use. */
  isConnectedToUsableNode({ node, isServerGone }: TrafficConnection): boolean {
    return !isServerGone && !this.isStaleMaster(node);
  }

  /** Whether a drill keeps this node away from its network. */
  isCutOffByFault(node: string): boolean {
    return this.isUnderFault(node) && this.#fault?.kind === 'cutOff';
  }

  /** Undefined if the command is no work, or a subscription. */
  trackerOf(connection: TrafficConnection, command: ForwardedCommand): KeyPatternTracker | undefined {
    const programWorkload = this.programWorkloadOf(connection, command);
    if (!programWorkload || programWorkload.workload.kind === SUBSCRIBE_COMMAND_KIND) return undefined;
    return programWorkload.program.patternTrackers.trackerFor(
      command,
      programWorkload.workload,
      connection.database,
    );
  }

  wasReplaced(node: string): boolean {
    return this.#isStaleByReplacedMaster.has(node);
  }

  /** Whether a master was replaced, and does not know that yet. */
  isStaleMaster(node: string): boolean {
    return this.#isStaleByReplacedMaster.get(node) === true;
  }

  isUnderFault(node: string): boolean {
    return this.#fault?.node === node && !this.#fault.isOver && !this.#isInPlannedFailover(node);
  }

  /** Whether a master is handing over in a planned failover, in which it goes on serving reads and subscriptions. */
  #isInPlannedFailover(node: string): boolean {
    return this.#fault?.node === node && !this.#fault.isOver && this.#fault.kind === undefined;
  }

  /** Notes the work that a program does regularly, which it has to do again after the fault. */
  #recordBaseline(
    { workloads, patternTrackers: trackers, channels, connections, pace }: ProgramTraffic,
    at: number,
  ): void {
    const currentConnections = [...connections].filter((one) => this.isConnectedToUsableNode(one));
    for (const connection of currentConnections) connection.abandonment = undefined;
    const lastingConnections = currentConnections.filter(
      ({ subscriptions }) => !channels.areAllTransient(subscriptions),
    );
    Workload.beginFault([...workloads.values()], at, trackers.firstServedAt, (workload) => {
      const waiters = this.countWaitingConnections(workload);
      if (workload.kind !== SUBSCRIBE_COMMAND_KIND || waiters === 0) return waiters;
      // Clients that take turns on a channel, as for a lock, are subscribed at the same moment only by chance.
      return Math.max(
        1,
        lastingConnections.filter(({ waitingWorkloads }) => waitingWorkloads.has(workload)).length,
      );
    });
    for (const workload of workloads.values())
      workload.connectionsBeforeFault = currentConnections.filter(({ everWaitingWorkloads }) =>
        everWaitingWorkloads.has(workload),
      ).length;
    trackers.beginFault(at);
    channels.beginFault(
      at,
      currentConnections.map(({ subscriptions }) => subscriptions),
    );
    for (const tracker of trackers.all)
      tracker.connectionsBeforeFault = currentConnections.filter(
        (one) => at - (one.lastSentAtByTracker.get(tracker) ?? 0) < MAX_SENDER_IDLE_AGE_MS,
      ).length;
    pace.beginFault(at, workloads.values());
  }

  #disconnectWorkloads(node: string | undefined): void {
    for (const { workloads } of this.programs)
      for (const workload of workloads.values())
        if (node === undefined || workload.node === node) workload.noteDisconnect();
  }

  countWaitingConnections(workload: Workload): number {
    return [...this.connections].filter(
      (one) => one.waitingWorkloads.has(workload) && this.isConnectedToUsableNode(one),
    ).length;
  }

  #steadyWorkloads(now: number, programs: readonly ProgramTraffic[]): Workload[] {
    return programs
      .flatMap(({ workloads }) => [...workloads.values()])
      .filter((workload) => workload.isRegular(now) || this.countWaitingConnections(workload) > 0);
  }

  #failWaitingWorkloads(node: string, at: number): void {
    const since = this.#isInPlannedFailover(node) ? at : (this.#fault?.at ?? at);
    for (const connection of this.connections)
      if (connection.node === node)
        for (const workload of connection.waitingWorkloads) workload.noteFailure(since);
  }

  #resumeWaitingWorkloads(at: number): void {
    for (const connection of this.connections)
      for (const workload of connection.waitingWorkloads) this.noteWaiting(connection, workload, at);
  }

  /** Undefined if the command is no work. */
  programWorkloadOf(connection: TrafficConnection, command: ForwardedCommand): ProgramWorkload | undefined {
    const { name, isBlocking: blocks } = command;
    const shard =
      name === 'exec' ? connection.shardByPendingExec.get(command) : this.commandClassifier.shardOf(command);
    const lastLookup = connection.lastWorkloadLookup;
    if (
      lastLookup?.name === name &&
      lastLookup.isBlocking === blocks &&
      lastLookup.workloadsByKey.workload.shard === shard
    )
      return lastLookup.workloadsByKey;
    const kind = this.commandClassifier.kindOf(command);
    if (kind === undefined) return undefined;
    const key = shard === undefined ? kind : `${kind} ${shard}`;
    const programWorkload = getOrCreate(connection.workloadsByKey, key, () =>
      this.programRegistry.assignWorkload(
        connection,
        key,
        command,
        () => new Workload(kind, shard, this.commandClassifier.isBlockingCommand(command)),
      ),
    );
    connection.lastWorkloadLookup = { name, isBlocking: blocks, workloadsByKey: programWorkload };
    return programWorkload;
  }

  /** Notes that a connection is blocked or subscribed. */
  noteWaiting(connection: TrafficConnection, workload: Workload, at: number): void {
    connection.waitingWorkloads.add(workload);
    connection.everWaitingWorkloads.add(workload);
    if (!this.isConnectedToUsableNode(connection) || this.isUnderFault(connection.node)) return;
    // A replica is about to refuse a command such as BLPOP.
    if (
      this.#isStaleByReplacedMaster.has(connection.node) &&
      this.commandClassifier.isWrite(workload.lastCommand)
    )
      return;
    workload.presumeServed(connection.node, at);
    if (at >= this.#recoveredAt && workload.waitersAfterRecovery < workload.waitersBeforeFault)
      workload.waitersAfterRecovery = Math.max(
        workload.waitersAfterRecovery,
        this.countWaitingConnections(workload),
      );
  }
}
