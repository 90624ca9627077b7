import { getOrCreate } from '../cache';
import { keyName, patternOf } from '../cluster-check/key-names';
import { type Fault, silences } from '../drill/faults';
import { plainClientName } from '../parse/client-list';
import { KNOWN_WAITING } from '../parse/command-flags';
import { LINGER_MS } from './dropped-writes';
import type { ConnectionListener, ForwardedCommand, ForwardedReply } from './exchange';
import {
  type Naming,
  type OpenedConnection,
  type ProgramTraffic,
  type TrafficConnection,
  TrafficPrograms,
  type Work,
} from './program-traffic';
import { SUBSCRIPTIONS, WorkKinds } from './work-kinds';
import { Workload } from './workload';

/** Errors that come from the state of a server. Others, such as WRONGTYPE, are answers like any other. */
const REFUSAL =
  /^(?:READONLY|NOSCRIPT|LOADING|MASTERDOWN|UNBLOCKED|BUSY|OOM|MISCONF|NOREPLICAS|NOAUTH|NOPERM|REDIRECT|MOVED|ASK|TRYAGAIN|CLUSTERDOWN)$/;

/** A client that has no reply after this long is waiting. ms */
export const LATE_REPLY_MS = 1000;

/** A later reply may not reach the program: GLIDE gives up after 250 ms by default, and keeps its connection. ms */
const PROMPT_REPLY_MS = 200;

/** Keys need not have a pattern. Further ones are counted by their command alone. */
const MAX_LOST_PATTERNS = 50;

/** Such as `RPUSH jobs:*`. */
export const commandPattern = ({ name, key }: Pick<ForwardedCommand, 'name' | 'key'>): string =>
  [keyName(name).toUpperCase(), ...(key === undefined ? [] : [patternOf(keyName(key))])].join(' ');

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
  /** Those that their clients have not closed. */
  readonly connections = new Set<TrafficConnection>();
  readonly kinds: WorkKinds;
  /** How many connections were ended without their client asking for it. */
  serverCloses = 0;
  readonly #programs: TrafficPrograms;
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
    this.#programs = new TrafficPrograms(naming);
  }

  /** In a cluster, the one that took over last. */
  get master(): string {
    return this.#master;
  }

  /** When a replica took over, or else when the fault ended, ms since 1970. Only work after that proves a recovery. */
  get recoveredAt(): number {
    return this.#recoveredAt;
  }

  get programs(): ProgramTraffic[] {
    return this.#programs.all;
  }

  /** Whether one of these programs waits for data or works regularly, so that a fault would show. */
  isSteady(now: number, programs = this.programs): boolean {
    return this.#steadyWorkloads(now, programs).length > 0;
  }

  /** Whether work that was regular has just stopped coming. A fault that began now would not expect it back. */
  hasLateWork(now: number): boolean {
    return this.programs.some(({ workloads }) =>
      [...workloads.values()].some((workload) => workload.isLate(now) && this.#waitersIn(workload) === 0),
    );
  }

  /** The nodes on which a fault would show, the one with the most kinds of work first. */
  nodesInUse(now: number): string[] {
    const nodes = this.#steadyWorkloads(now, this.programs).flatMap(({ node }) => node ?? []);
    const count = (node: string): number => nodes.filter((one) => one === node).length;
    return [...new Set(nodes)].sort((a, b) => count(b) - count(a));
  }

  /** Forgets what earlier faults did. */
  beginFault(node: string, at: number, kind?: Fault): void {
    this.#fault = { at, node, kind, isOver: false };
    this.#recoveredAt = Number.POSITIVE_INFINITY;
    for (const [old, isOutdated] of this.#replaced) if (!isOutdated) this.#replaced.delete(old);
    for (const program of this.programs) {
      program.refusals.clear();
      program.lost.clear();
      program.isUnreadable = this.connectionsOf(program).some((one) => one.isUnreadable);
      for (const workload of program.workloads.values()) workload.beginFault(at, this.#waitersIn(workload));
      program.pace.beginFault(at, program.workloads.values());
    }
  }

  endFault(at: number): void {
    const fault = this.#fault;
    if (fault?.kind && silences(fault.kind) && !this.#isOutdated(fault.node)) this.#failWaits(fault.node, at);
    if (fault) fault.isOver = true;
    this.#recoveredAt = Math.min(this.#recoveredAt, at);
    this.#resumeWaits(at);
  }

  changeMaster(heir: string, at: number, old = this.#master): void {
    this.#failWaits(old, at);
    // A client does not even dial a master that the sentinels call down.
    if (!this.#isPlanned(old)) this.#disconnect(old);
    this.#replaced.set(old, true).delete(heir);
    this.#master = heir;
    this.#recoveredAt = at;
    // Clients may have learned of it first.
    this.#resumeWaits(at);
  }

  /** A node knows its role. If it was replaced, it acknowledges no more writes, and is as good as any replica. */
  reinstate(node: string, at: number): void {
    if (!this.#isOutdated(node)) return;
    this.#replaced.set(node, false);
    this.#resumeWaits(at);
  }

  /** A client did not get as far as its first command. Whose it was is unknown. @param node any if omitted */
  turnAway(node?: string): void {
    for (const { pace } of this.programs) pace.noteTurnedAway();
    this.#disconnect(node);
  }

  /** Including those that have its name, but have done no work. */
  connectionsOf(program: ProgramTraffic): TrafficConnection[] {
    return [...this.connections].filter((one) =>
      one.work.size > 0 ? program.connections.has(one) : this.#programs.find(one) === program,
    );
  }

  /** Whether a connection leads to a node that clients should use. */
  isCurrent({ node, isCutOff }: TrafficConnection): boolean {
    return !isCutOff && !this.#isOutdated(node);
  }

  /** Whether a drill keeps this node away from its network. */
  isDisconnected(node: string): boolean {
    return this.#isBroken(node) && this.#fault?.kind === 'cutOff';
  }

  open(opened: OpenedConnection): ConnectionListener {
    const connection: TrafficConnection = {
      ...opened,
      ...{ name: '', library: '', libraryVersion: '' },
      ...{ work: new Map(), waitsIn: new Set(), queued: [], transactions: new Map() },
    };
    this.connections.add(connection);
    return {
      onCommand: (command) => this.#onCommand(connection, command),
      onReply: (command, reply) => this.#onReply(connection, command, reply),
      onUnknown: () => {
        connection.isUnreadable = true;
        this.#programs.of(connection).isUnreadable = true;
      },
      onServerEnd: (at) => {
        if (!connection.hasQuit) {
          this.serverCloses++;
          this.#interrupt(connection, at);
        }
        connection.isCutOff = true;
      },
      onClientEnd: (at) => this.#onClientEnd(connection, at),
      onClose: () => {},
    };
  }

  #isOutdated(node: string): boolean {
    return this.#replaced.get(node) === true;
  }

  #isBroken(node: string): boolean {
    return this.#fault?.node === node && !this.#fault.isOver && !this.#isPlanned(node);
  }

  /** Whether it is handing over in a planned failover, in which it goes on serving reads and subscriptions. */
  #isPlanned(node: string): boolean {
    return this.#fault?.node === node && !this.#fault.isOver && this.#fault.kind === undefined;
  }

  #disconnect(node: string | undefined): void {
    for (const { workloads } of this.programs)
      for (const workload of workloads.values())
        if (node === undefined || workload.node === node) workload.disconnect();
  }

  #waitersIn(workload: Workload): number {
    return [...this.connections].filter((one) => one.waitsIn.has(workload) && this.isCurrent(one)).length;
  }

  #steadyWorkloads(now: number, programs: readonly ProgramTraffic[]): Workload[] {
    return programs
      .flatMap(({ workloads }) => [...workloads.values()])
      .filter((workload) => workload.isRegular(now) || this.#waitersIn(workload) > 0);
  }

  #failWaits(node: string, at: number): void {
    const since = this.#isPlanned(node) ? at : (this.#fault?.at ?? at);
    for (const connection of this.connections)
      if (connection.node === node) for (const workload of connection.waitsIn) workload.fail(since);
  }

  #resumeWaits(at: number): void {
    for (const connection of this.connections)
      for (const workload of connection.waitsIn) this.#wait(connection, workload, at);
  }

  /** Undefined if the command is no work. */
  #workOf(connection: TrafficConnection, command: ForwardedCommand): Work | undefined {
    const kind = this.kinds.kindOf(command);
    if (kind === undefined) return undefined;
    const shard =
      command.name === 'exec' ? connection.transactions.get(command) : this.kinds.shardOf(command);
    const key = shard === undefined ? kind : `${kind} ${shard}`;
    return getOrCreate(connection.work, key, () =>
      this.#programs.assign(
        connection,
        key,
        command,
        () => new Workload(kind, shard, this.kinds.blocks(command)),
      ),
    );
  }

  #onCommand(connection: TrafficConnection, command: ForwardedCommand): void {
    const { name, clientName, library, libraryVersion } = command;
    if (clientName !== undefined) {
      connection.name = plainClientName(clientName && keyName(clientName));
      this.#programs.release(connection);
      connection.work.clear();
    }
    if (library) connection.library = keyName(library);
    if (libraryVersion) connection.libraryVersion = keyName(libraryVersion);
    if (name === 'quit') connection.hasQuit = true;
    if (name === 'exec')
      connection.transactions.set(command, this.kinds.shardOf(connection.lastKeyed ?? command));
    if (command.key !== undefined) connection.lastKeyed = command;
    const work = this.#workOf(connection, command);
    if (!work) return;
    const { workload, program } = work;
    workload.send(command);
    if (!workload.waits) {
      program.pace.countSilence(command.sentAt);
      program.pace.noteActivity(command.sentAt);
    }
    // A worker with nothing to do gets no reply, so reaching the master is all that it can show.
    if (this.kinds.blocks(command)) this.#wait(connection, workload, command.sentAt);
  }

  #wait(connection: TrafficConnection, workload: Workload, at: number): void {
    connection.waitsIn.add(workload);
    if (!this.isCurrent(connection) || this.#isBroken(connection.node)) return;
    // A replica is about to refuse a command such as BLPOP.
    if (this.#replaced.has(connection.node) && this.kinds.isWrite(workload.example)) return;
    workload.presumeServed(connection.node, at);
    if (at >= this.#recoveredAt && workload.waitersAfter < workload.waitersBefore)
      workload.waitersAfter = Math.max(workload.waitersAfter, this.#waitersIn(workload));
  }

  #onReply(connection: TrafficConnection, command: ForwardedCommand, reply: ForwardedReply): void {
    const { node, waitsIn, queued } = connection;
    const { kind, code, at } = reply;
    const work = this.#workOf(connection, command);
    for (const workload of waitsIn)
      if (workload.kind === SUBSCRIPTIONS ? !reply.isSubscribed : this.kinds.blocks(command))
        waitsIn.delete(workload);
    if (command.name === 'exec' || command.name === 'discard') {
      connection.queued = [];
      connection.transactions.delete(command);
    }
    if (!work) {
      // Libraries keep commands to themselves until their handshake is answered.
      if (connection.work.size === 0 && at - command.sentAt >= LATE_REPLY_MS) this.turnAway(node);
      return;
    }
    const { workload } = work;
    if (!workload.waits) work.program.pace.noteActivity(at);
    // A blocked command had nothing to expect until now.
    const since = workload.waits ? at : command.sentAt;
    const isOutdated = this.#isOutdated(node);
    // Its wait was counted when it left.
    const isAbandoned = connection.leftAt !== undefined && this.#replaced.has(node);
    if (isAbandoned && (kind === 'error' || !isOutdated)) return;
    if (code !== undefined && REFUSAL.test(code)) {
      if (this.kinds.blocks(command) && code !== 'UNBLOCKED') workload.retract(node);
      refuse(work, since, node, code);
    } else if (kind === 'queued') {
      if (this.kinds.mayWrite(command)) queued.push(command);
      // This is where a server refuses the commands of a transaction.
      if (!isOutdated) workload.serve(node, since, at);
    } else if (code === 'EXECABORT') workload.fail(since);
    else if (isOutdated) {
      if (!isAbandoned) workload.fail(since);
      if (kind === 'value' || (kind === 'null' && command.name !== 'exec'))
        for (const one of command.name === 'exec' ? queued : [command])
          this.#lose(work.program, connection, one, reply);
    } else if (workload.kind === SUBSCRIPTIONS && reply.isSubscribed) this.#wait(connection, workload, at);
    else if (kind !== 'none' || !(connection.isCutOff || this.#isBroken(node)))
      workload.serve(node, since, at);
  }

  #lose(
    { lost }: ProgramTraffic,
    { leftAt }: TrafficConnection,
    command: ForwardedCommand,
    { at, kind }: ForwardedReply,
  ): void {
    if (!this.kinds.mayWrite(command) || (leftAt !== undefined && at - leftAt > LINGER_MS)) return;
    const pattern = commandPattern(command);
    const hasRoom = lost.has(pattern) || lost.size < MAX_LOST_PATTERNS;
    const label = hasRoom ? pattern : commandPattern({ name: command.name, key: undefined });
    const count = getOrCreate(lost, label, () => ({ certain: 0, possible: 0 }));
    // A script, or a write that returns nothing, may have changed nothing.
    const isWrite = this.kinds.isWrite(command) && kind === 'value';
    if (isWrite && leftAt === undefined && at - command.sentAt < PROMPT_REPLY_MS) count.certain++;
    else count.possible++;
  }

  #onClientEnd(connection: TrafficConnection, at: number): void {
    connection.leftAt = at;
    this.connections.delete(connection);
    this.#programs.release(connection);
    if (this.isCurrent(connection) && !this.#isBroken(connection.node)) {
      // A consumer may also end after it has reached the new master.
      for (const workload of connection.waitsIn)
        if (workload.isExpected && this.#waitersIn(workload) === 0) workload.fail(at);
      return;
    }
    // Closing a connection that has nothing to wait for is what some programs do after each request.
    if (connection.unanswered().length === 0 && connection.waitsIn.size === 0) return;
    if (!connection.isCutOff)
      for (const { program } of connection.work.values()) program.lingersUntil = at + LINGER_MS;
    this.#interrupt(connection, at);
  }

  /** What was waiting on a connection will get no answer. */
  #interrupt(connection: TrafficConnection, at: number): void {
    const { node, work, waitsIn } = connection;
    if (work.size === 0) this.turnAway(node);
    for (const command of connection.unanswered()) {
      if (!this.kinds.blocks(command)) this.#workOf(connection, command)?.workload.fail(command.sentAt);
    }
    const brokenAt = this.#isBroken(node) ? this.#fault?.at : undefined;
    for (const { workload } of work.values()) {
      // A program may close its old connection after it has moved on.
      if (!this.isCurrent(connection) && workload.servedAt >= this.#recoveredAt) continue;
      if (waitsIn.has(workload)) workload.fail(brokenAt ?? at);
      else if (workload.node === node) workload.disconnect();
    }
  }
}

function refuse({ program: { refusals }, workload }: Work, since: number, node: string, code: string): void {
  const key = `${node} ${code}`;
  const times = (refusals.get(key)?.times ?? 0) + 1;
  refusals.delete(key);
  refusals.set(key, { node, code, times });
  workload.refuse(since, node, code);
}
