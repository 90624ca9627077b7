import { plainClientName } from '../../../core/model/parse/client-list';
import { printableKey } from '../../../core/model/slots/key-names';
import { getOrCreate } from '../../../core/model/util/collections';
import {
  type ConnectionListener,
  type ForwardedCommand,
  type ForwardedReply,
  LATE_REPLY_TOLERANCE_MS,
  type NewConnection,
} from '../../forwarder/exchange';
import { CLIENT_LINGER_DURATION_MS } from '../work/dropped-writes';
import { isServerStateError } from '../work/reply-record';
import { SUBSCRIBE_KIND } from '../work/work-kinds';
import { ConnectionLosses } from './forwarded-losses';
import { connectionLibraryOf, type ProgramWorkload, TrafficConnection } from './program-traffic';
import type { TrafficLog } from './traffic-log';

/** A client that closes a connection sooner than this has not run into a timeout. */
const MIN_CLIENT_TIMEOUT_MS = 200;

/** Command patterns remembered for one connection. Random keys would add new ones without end. */
const MAX_TRACKERS = 1000;
/** Pairs of a node and an error code that are counted. Scripts can make up any number of codes. */
const MAX_REFUSALS = 50;

/** Counts the commands and replies of one connection toward the work of its program. */
export class ConnectionLog implements ConnectionListener {
  readonly #traffic: TrafficLog;
  readonly #connection: TrafficConnection;

  constructor(traffic: TrafficLog, { node, host, unanswered }: NewConnection) {
    this.#traffic = traffic;
    this.#connection = new TrafficConnection(node, host, unanswered);
    traffic.connections.add(this.#connection);
  }

  onCommand(command: ForwardedCommand): void {
    const traffic = this.#traffic;
    const connection = this.#connection;
    const { name, clientName, library, libraryVersion, sentAt } = command;
    const newName =
      clientName === undefined ? connection.name : plainClientName(clientName && printableKey(clientName));
    // Lettuce repeats its name after it has subscribed again.
    if (newName !== connection.name) {
      connection.name = newName;
      connection.lastWork = undefined;
      traffic.roster.release(connection);
      // Its subscriptions go on, and their messages must still count for the program that made them.
      for (const [key, { program, workload }] of connection.work)
        if (workload.kind === SUBSCRIBE_KIND) program.connections.add(connection);
        else connection.work.delete(key);
    }
    if (library) connection.library = printableKey(library);
    if (libraryVersion) connection.libraryVersion = printableKey(libraryVersion);
    if (name === 'quit') connection.hasQuit = true;
    if (name === 'exec')
      connection.transactions.set(command, traffic.workKinds.shardOf(connection.lastKeyedCommand ?? command));
    if (command.key !== undefined) connection.lastKeyedCommand = command;
    traffic.clientOptions.add(connection.name, command);
    const work = traffic.workOf(connection, command);
    if (!work) return;
    const { workload, program } = work;
    connection.firstUsedAt ||= sentAt;
    connection.usedAt = sentAt;
    if (this.#seemsAbandoned) {
      connection.abandoned?.noteWork(sentAt, traffic.isStaleMaster(connection.node));
      this.#recordHang();
    }
    workload.noteSent(command);
    if (workload.waitsForData) program.clients.addWaiting(connectionLibraryOf(connection), command);
    else {
      program.pace.countSilence(sentAt);
      program.pace.noteActivity(sentAt);
    }
    // A worker with nothing to do gets no reply, so reaching the master is all that it can show.
    if (traffic.workKinds.blocks(command)) traffic.noteWaiting(connection, workload, sentAt);
  }

  onReply(command: ForwardedCommand, reply: ForwardedReply): void {
    const traffic = this.#traffic;
    const connection = this.#connection;
    const { node, waitingWorkloads, queuedWrites } = connection;
    const work = traffic.workOf(connection, command);
    for (const workload of waitingWorkloads)
      if (workload.kind === SUBSCRIBE_KIND ? !reply.isSubscribed : traffic.workKinds.blocks(command))
        waitingWorkloads.delete(workload);
    if (command.name === 'exec' || command.name === 'discard') {
      connection.queuedWrites = [];
      connection.transactions.delete(command);
    }
    if (reply.kind === 'value' && command.name.endsWith('subscribe'))
      (work?.program ?? traffic.roster.find(connection))?.channels.add(
        command,
        connection.subscriptions,
        reply.at,
      );
    if (!work) {
      this.#onNonWorkReply(command, reply);
      return;
    }
    if (reply.kind === 'queued' && traffic.workKinds.mayWrite(command)) queuedWrites.push(command);
    if (traffic.isStaleMaster(node)) this.#recordLostWrites(work, command, reply, queuedWrites);
    connection.abandoned?.noteReply(reply.at);
    // The command's wait was counted when the program left the connection.
    const isIgnoredByClient =
      (connection.clientClosedAt !== undefined && traffic.wasReplaced(node)) ||
      (this.#seemsAbandoned &&
        (traffic.isStaleMaster(node) || reply.at - command.sentAt >= LATE_REPLY_TOLERANCE_MS));
    if (!isIgnoredByClient) this.#recordReply(work, command, reply);
  }

  onMessage(channel: string, at: number): void {
    if (!this.#traffic.leadsToValidNode(this.#connection)) return;
    for (const { program, workload } of this.#connection.work.values())
      if (workload.kind === SUBSCRIBE_KIND) program.channels.receive(channel, at);
  }

  onUnknown(): void {
    this.#connection.isUnreadable = true;
    this.#traffic.roster.getOrAdd(this.#connection).isUnreadable = true;
  }

  onPause(isPaused: boolean): void {
    this.#connection.isPaused = isPaused;
  }

  onServerEnd(at: number): void {
    const connection = this.#connection;
    if (!connection.hasQuit) {
      this.#traffic.serverCloseCount++;
      this.#failPendingWork(at);
    }
    connection.isCutOff = true;
    connection.cutOffAt = at;
  }

  onClientEnd(at: number): void {
    const traffic = this.#traffic;
    const connection = this.#connection;
    connection.clientClosedAt = at;
    traffic.connections.delete(connection);
    traffic.roster.release(connection);
    if (this.#seemsAbandoned) {
      if (!connection.isCutOff || connection.hasQuit) connection.abandoned?.noteClose(at);
      this.#recordHang();
      return;
    }
    if (traffic.leadsToValidNode(connection) && !traffic.isUnderFault(connection.node)) {
      // A consumer may also end after it has reached the new master.
      for (const workload of connection.waitingWorkloads)
        if (workload.isExpected && traffic.countWaiters(workload) === 0) workload.noteFailure(at);
      return;
    }
    const [oldest] = connection.unanswered();
    // Closing a connection that has nothing to wait for is what some programs do after each request.
    if (!oldest && connection.waitingWorkloads.size === 0) return;
    const hasTimedOut =
      oldest &&
      connection.waitingWorkloads.size === 0 &&
      at - Math.max(oldest.sentAt, connection.cutOffAt ?? 0) >= MIN_CLIENT_TIMEOUT_MS;
    for (const { program } of connection.work.values()) {
      if (!connection.isCutOff) program.lingersUntil = at + CLIENT_LINGER_DURATION_MS;
      if (!hasTimedOut || program.atRelease) continue;
      program.behavior = { closesAfterMs: at - oldest.sentAt, ...program.behavior };
      program.clients.addTimeout(connectionLibraryOf(connection), at - oldest.sentAt);
    }
    this.#failPendingWork(at);
  }

  get #seemsAbandoned(): boolean {
    return this.#connection.abandoned?.wasAwaited === false;
  }

  /** If a task turns out to have waited on this connection all the time, that was an interruption. */
  #recordHang(): void {
    const { abandoned, work } = this.#connection;
    const since = Math.max(this.#traffic.faultAt, abandoned?.waits[0]?.since ?? 0);
    if (abandoned?.wasAwaited) for (const { workload } of work.values()) workload.noteFailure(since);
  }

  #onNonWorkReply(command: ForwardedCommand, { kind, replicas, at }: ForwardedReply): void {
    const connection = this.#connection;
    if (kind !== 'error')
      connection.database = command.name === 'reset' ? 0 : (command.database ?? connection.database);
    if (kind !== 'queued') this.#onWaitCommandEnd(command, replicas);
    // Libraries hold commands back until their handshake is answered.
    if (connection.work.size === 0 && at - command.sentAt >= LATE_REPLY_TOLERANCE_MS)
      this.#traffic.noteConnectFailure(connection.node);
  }

  /** @param replicas how many have confirmed the writes, if the command is WAIT */
  #onWaitCommandEnd(command: ForwardedCommand, replicas?: number): void {
    if (command.replicas === undefined) return;
    for (const { program } of this.#connection.work.values())
      program.losses.get(this.#connection)?.endWait(command, replicas);
  }

  #recordReply(work: ProgramWorkload, command: ForwardedCommand, reply: ForwardedReply): void {
    const traffic = this.#traffic;
    const connection = this.#connection;
    const { node } = connection;
    const { workload, program } = work;
    const { kind, code, at } = reply;
    if (!workload.waitsForData) program.pace.noteActivity(at);
    // A blocked command had nothing to expect until now.
    const since = workload.waitsForData ? at : command.sentAt;
    if (
      traffic.workKinds.blocks(command) &&
      command.sentAt === connection.firstUsedAt &&
      at >= traffic.recoveredAt
    )
      workload.endFirstWait();
    const isRefused = code !== undefined && isServerStateError(code);
    // A server refuses the commands of a transaction when it queues them, and EXECABORT only repeats that.
    if (!isRefused && (traffic.isStaleMaster(node) || code === 'EXECABORT')) {
      if (kind !== 'queued') workload.noteFailure(since);
      return;
    }
    if (kind === 'none' && (connection.isCutOff || traffic.isUnderFault(node))) return;
    if (code === undefined) traffic.locks.add(command, reply, connection, program, traffic.recoveredAt);
    const isServed =
      workload.kind === SUBSCRIBE_KIND ? code === undefined : this.#addToTrackers(work, command, reply);
    if (code !== undefined && !isServed) {
      if (traffic.workKinds.blocks(command) && code !== 'UNBLOCKED') workload.undoPresumeServed(node);
      countRefusal(work, node, code);
      // Once other commands of this workload succeed, an error counts only against the command that got it.
      if (isRefused || (workload.isExpected && workload.servedAt < traffic.recoveredAt))
        workload.noteRefusal(since, node, code, at);
    } else if (workload.kind === SUBSCRIBE_KIND && reply.isSubscribed)
      traffic.noteWaiting(connection, workload, at);
    else workload.noteServed(node, since, at);
  }

  /** @returns whether the reply is one that such a command usually gets */
  #addToTrackers(
    { program, workload }: ProgramWorkload,
    command: ForwardedCommand,
    reply: ForwardedReply,
  ): boolean {
    const { trackers } = this.#connection;
    const { recoveredAt } = this.#traffic;
    const countingTrackers = program.trackers.add(command, reply, workload, this.#connection, recoveredAt);
    if (countingTrackers[0]?.isInTrouble) return false;
    if (countingTrackers[0]?.isIdle && recoveredAt < command.sentAt) workload.endTrouble(recoveredAt);
    if (trackers.size > MAX_TRACKERS) trackers.clear();
    for (const tracker of countingTrackers) {
      const lastAt = trackers.get(tracker);
      if (lastAt === undefined) program.clients.add(connectionLibraryOf(this.#connection), tracker.label);
      if (lastAt !== reply.at) trackers.set(tracker, reply.at);
      tracker.companions = trackers;
    }
    return true;
  }

  /** @param queued the writes of the transaction, if the command is EXEC */
  #recordLostWrites(
    { program }: ProgramWorkload,
    command: ForwardedCommand,
    reply: ForwardedReply,
    queued: readonly ForwardedCommand[],
  ): void {
    const { workKinds } = this.#traffic;
    const isExec = command.name === 'exec';
    if (reply.kind !== 'value' && (reply.kind !== 'null' || isExec)) return;
    for (const write of (isExec ? queued : [command]).filter((candidate) => workKinds.mayWrite(candidate)))
      getOrCreate(program.losses, this.#connection, () => new ConnectionLosses()).add(
        write,
        reply,
        workKinds.isWrite(write),
        this.#connection.clientClosedAt,
      );
  }

  /** Fails the work that was waiting on the connection, which will get no answer. */
  #failPendingWork(at: number): void {
    const traffic = this.#traffic;
    const connection = this.#connection;
    const { node, work, waitingWorkloads, trackers } = connection;
    if (this.#seemsAbandoned) return;
    if (work.size === 0) traffic.noteConnectFailure(node);
    for (const command of connection.unanswered()) {
      this.#onWaitCommandEnd(command);
      if (!traffic.workKinds.blocks(command))
        traffic.workOf(connection, command)?.workload.noteFailure(command.sentAt);
    }
    for (const tracker of trackers.keys())
      tracker.isInTrouble ||= tracker.companions === trackers && tracker.arrivals.isOngoing(at);
    const brokenAt = traffic.isUnderFault(node) ? traffic.faultAt : undefined;
    for (const { workload } of work.values()) {
      // A program may close its old connection after it has moved on.
      if (!traffic.leadsToValidNode(connection) && workload.servedAt >= traffic.recoveredAt) continue;
      if (waitingWorkloads.has(workload)) workload.noteFailure(brokenAt ?? at);
      else if (workload.node === node) workload.noteDisconnect();
    }
  }
}

function countRefusal({ program: { refusals } }: ProgramWorkload, node: string, code: string): void {
  const key = `${node} ${code}`;
  const times = (refusals.get(key)?.times ?? 0) + 1;
  refusals.delete(key);
  if (refusals.size < MAX_REFUSALS || isServerStateError(code)) refusals.set(key, { node, code, times });
}
