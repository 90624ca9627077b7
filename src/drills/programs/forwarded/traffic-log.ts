import type { Fault } from '../../../core/model/observed/drill-report';
import { KNOWN_WAITING } from '../../../core/model/parse/command-flags';
import { getOrCreate } from '../../../core/model/util/collections';
import { silences } from '../../faults/faults';
import { ClientOptions } from '../client-options';
import type { ForwardedCommand } from '../exchange';
import { LockLog } from '../locks/lock-log';
import { SUBSCRIPTIONS, WorkKinds } from '../work/work-kinds';
import { Workload } from '../work/workload';
import type { PatternTracker } from './pattern-trackers';
import {
  type Naming,
  type ProgramTraffic,
  type TrafficConnection,
  TrafficPrograms,
  type Work,
} from './program-traffic';

/** A connection that sent a command this recently counts among those that the command needs. ms */
const CARRIED_MS = 2000;

/** A program that connects for each request has opened a connection this recently. ms */
const REOPENED_MS = 3000;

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
  readonly kinds: WorkKinds;
  readonly options = new ClientOptions();
  readonly locks = new LockLog();
  /** How many connections were ended without their client asking for it. */
  serverCloses = 0;
  readonly roster: TrafficPrograms;
  #master: string;
  /** Masters that were replaced, each with whether clients should no longer use it. */
  readonly #replaced = new Map<string, boolean>();
  #fault: TrafficFault | undefined;
  #recoveredAt = Number.POSITIVE_INFINITY;

  /** `writing` and `waiting` are the names of the commands that write, and of those that can wait for data. */
  constructor(
    master: string,
    writing: ReadonlySet<string>,
    naming: Naming = {},
    waiting: ReadonlySet<string> = KNOWN_WAITING,
  ) {
    this.#master = master;
    this.kinds = new WorkKinds(writing, waiting);
    this.roster = new TrafficPrograms(naming);
  }

  /** In a cluster, the one that took over last. */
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
    return this.roster.all;
  }

  /** Whether one of these programs waits for data or works regularly, so that a fault would show. */
  isSteady(now: number, programs = this.programs): boolean {
    return this.#steadyWorkloads(now, programs).length > 0;
  }

  /** Whether work that was regular has just stopped coming. A fault that began now would not expect it back. */
  hasLateWork(now: number): boolean {
    return this.programs.some(({ workloads }) =>
      [...workloads.values()].some((workload) => workload.isLate(now) && this.waitersIn(workload) === 0),
    );
  }

  /** The nodes on which a fault would show, the one with the most kinds of work first. */
  nodesInUse(now: number): string[] {
    const nodes = this.#steadyWorkloads(now, this.programs).flatMap(({ node }) => node ?? []);
    const count = (node: string): number => nodes.filter((one) => one === node).length;
    return [...new Set(nodes)].sort((a, b) => count(b) - count(a));
  }

  /** Forgets the programs without a connection, so that one which is started again is learned anew. */
  forgetEnded(now: number): void {
    // A program that connects for each request, as PHP does, may have no connection right now.
    // It is kept, or its next request would be taken for the program that is about to start.
    this.roster.forget(
      (one) => one.connections.size === 0 && !(one.openedAt > now - REOPENED_MS && this.isSteady(now, [one])),
    );
  }

  /** Forgets what earlier faults did. */
  beginFault(node: string, at: number, kind?: Fault): void {
    this.locks.beginFault(at, Number.isFinite(this.#recoveredAt) ? this.#recoveredAt : 0);
    this.#fault = { at, node, kind, isOver: false };
    this.#recoveredAt = Number.POSITIVE_INFINITY;
    for (const [old, isOutdated] of this.#replaced) if (!isOutdated) this.#replaced.delete(old);
    for (const program of this.programs) {
      program.refusals.clear();
      program.losses.clear();
      program.left = [];
      program.behavior = {};
      program.clients.beginFault();
      program.atRelease = undefined;
      program.isUnreadable = this.connectionsOf(program).some((one) => one.isUnreadable);
      this.#learn(program, at);
    }
  }

  endFault(at: number): void {
    const fault = this.#fault;
    if (fault?.kind && silences(fault.kind) && !this.isOutdated(fault.node)) this.#failWaits(fault.node, at);
    if (fault) fault.isOver = true;
    this.#recoveredAt = Math.min(this.#recoveredAt, at);
    this.#resumeWaits(at);
  }

  changeMaster(heir: string, at: number, old = this.#master): void {
    this.#failWaits(old, at);
    // A client does not even dial a master that the sentinels call down.
    if (!this.#isPlanned(old)) this.#disconnect(old);
    for (const { trackers } of this.programs)
      for (const tracker of trackers.all) tracker.isInTrouble ||= tracker.node === old;
    this.#replaced.set(old, true).delete(heir);
    this.#master = heir;
    this.#recoveredAt = at;
    // Clients may have learned of it first.
    this.#resumeWaits(at);
  }

  /** A node knows its role. If it was replaced, it acknowledges no more writes, and is as good as any replica. */
  reinstate(node: string, at: number): void {
    if (!this.isOutdated(node)) return;
    this.#replaced.set(node, false);
    this.#resumeWaits(at);
  }

  /** A client did not get as far as its first command. Whose it was is unknown. @param node any if omitted */
  turnAway(node?: string): void {
    for (const { pace } of this.programs) pace.noteTurnedAway();
    this.#disconnect(node);
  }

  /** A program's connections, including those that have its name but have done no work. */
  connectionsOf(program: ProgramTraffic): TrafficConnection[] {
    return [...this.connections].filter((one) =>
      one.work.size > 0 ? program.connections.has(one) : this.roster.find(one) === program,
    );
  }

  /** Whether a connection leads to a node that clients should use. */
  isCurrent({ node, isCutOff }: TrafficConnection): boolean {
    return !isCutOff && !this.isOutdated(node);
  }

  /** Whether a drill keeps this node away from its network. */
  isDisconnected(node: string): boolean {
    return this.isBroken(node) && this.#fault?.kind === 'cutOff';
  }

  /** Undefined if the command is no work, or a subscription. */
  trackerOf(connection: TrafficConnection, command: ForwardedCommand): PatternTracker | undefined {
    const work = this.workOf(connection, command);
    if (!work || work.workload.kind === SUBSCRIPTIONS) return undefined;
    return work.program.trackers.of(command, work.workload, connection.database);
  }

  wasReplaced(node: string): boolean {
    return this.#replaced.has(node);
  }

  /** Whether a master was replaced, and does not know that yet. */
  isOutdated(node: string): boolean {
    return this.#replaced.get(node) === true;
  }

  isBroken(node: string): boolean {
    return this.#fault?.node === node && !this.#fault.isOver && !this.#isPlanned(node);
  }

  /** Whether a master is handing over in a planned failover, in which it goes on serving reads and subscriptions. */
  #isPlanned(node: string): boolean {
    return this.#fault?.node === node && !this.#fault.isOver && this.#fault.kind === undefined;
  }

  /** Notes what a program does regularly, which it has to do again. */
  #learn({ workloads, trackers, channels, connections, pace }: ProgramTraffic, at: number): void {
    const current = [...connections].filter((one) => this.isCurrent(one));
    for (const connection of current) connection.left = undefined;
    const staying = current.filter(({ subscriptions }) => !channels.comeAndGo(subscriptions));
    Workload.beginFault([...workloads.values()], at, trackers.since, (workload) => {
      const waiters = this.waitersIn(workload);
      if (workload.kind !== SUBSCRIPTIONS || waiters === 0) return waiters;
      // Clients that take turns on a channel, as for a lock, are subscribed at the same moment only by chance.
      return Math.max(1, staying.filter(({ waitsIn }) => waitsIn.has(workload)).length);
    });
    for (const workload of workloads.values())
      workload.connectionsBefore = current.filter(({ waitedIn }) => waitedIn.has(workload)).length;
    trackers.beginFault(at);
    channels.beginFault(
      at,
      current.map(({ subscriptions }) => subscriptions),
    );
    for (const tracker of trackers.all)
      tracker.connectionsBefore = current.filter(
        (one) => at - (one.trackers.get(tracker) ?? 0) < CARRIED_MS,
      ).length;
    pace.beginFault(at, workloads.values());
  }

  #disconnect(node: string | undefined): void {
    for (const { workloads } of this.programs)
      for (const workload of workloads.values())
        if (node === undefined || workload.node === node) workload.disconnect();
  }

  waitersIn(workload: Workload): number {
    return [...this.connections].filter((one) => one.waitsIn.has(workload) && this.isCurrent(one)).length;
  }

  #steadyWorkloads(now: number, programs: readonly ProgramTraffic[]): Workload[] {
    return programs
      .flatMap(({ workloads }) => [...workloads.values()])
      .filter((workload) => workload.isRegular(now) || this.waitersIn(workload) > 0);
  }

  #failWaits(node: string, at: number): void {
    const since = this.#isPlanned(node) ? at : (this.#fault?.at ?? at);
    for (const connection of this.connections)
      if (connection.node === node) for (const workload of connection.waitsIn) workload.fail(since);
  }

  #resumeWaits(at: number): void {
    for (const connection of this.connections)
      for (const workload of connection.waitsIn) this.wait(connection, workload, at);
  }

  /** Undefined if the command is no work. */
  workOf(connection: TrafficConnection, command: ForwardedCommand): Work | undefined {
    const { name, blocks } = command;
    const shard = name === 'exec' ? connection.transactions.get(command) : this.kinds.shardOf(command);
    const last = connection.lastWork;
    if (last?.name === name && last.blocks === blocks && last.work.workload.shard === shard) return last.work;
    const kind = this.kinds.kindOf(command);
    if (kind === undefined) return undefined;
    const key = shard === undefined ? kind : `${kind} ${shard}`;
    const work = getOrCreate(connection.work, key, () =>
      this.roster.assign(
        connection,
        key,
        command,
        () => new Workload(kind, shard, this.kinds.blocks(command)),
      ),
    );
    connection.lastWork = { name, blocks, work };
    return work;
  }

  /** A connection is blocked or subscribed. */
  wait(connection: TrafficConnection, workload: Workload, at: number): void {
    connection.waitsIn.add(workload);
    connection.waitedIn.add(workload);
    if (!this.isCurrent(connection) || this.isBroken(connection.node)) return;
    // A replica is about to refuse a command such as BLPOP.
    if (this.#replaced.has(connection.node) && this.kinds.isWrite(workload.example)) return;
    workload.presumeServed(connection.node, at);
    if (at >= this.#recoveredAt && workload.waitersAfter < workload.waitersBefore)
      workload.waitersAfter = Math.max(workload.waitersAfter, this.waitersIn(workload));
  }
}
