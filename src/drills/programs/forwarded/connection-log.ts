import { withoutIoredisClusterPrefix } from '../../../core/model/parse/client-list';
import { printableKey } from '../../../core/model/slots/key-names';
import { getOrCreate } from '../../../core/model/util/collections';
import {
  type ForwardedCommand,
  type ForwardedConnectionInfo,
  type ForwardedConnectionListener,
  type ForwardedReply,
  LATE_REPLY_TOLERANCE_MS,
} from '../../forwarder/exchange';
import { SUBSCRIBE_COMMAND_KIND } from '../workloads/command-kinds';
import { READ_AFTER_CLOSE_DURATION_MS } from '../workloads/dropped-writes';
import { isServerStateError } from '../workloads/reply-stats';
import { ConnectionLostWrites } from './forwarded-losses';
import { connectionLibraryOf, type ProgramWorkload, TrafficConnection } from './program-traffic';
import type { TrafficLog } from './traffic-log';

/** A client that closes a connection sooner than this has not run into a timeout. */
const MIN_CLIENT_TIMEOUT_MS = 200;

/** Command patterns remembered for one connection. Random keys would add new ones without end. */
const MAX_TRACKERS_PER_CONNECTION = 1000;
/** Pairs of a node and an error code that are counted. Scripts can make up any number of codes. */
const MAX_REFUSAL_KINDS = 50;

/** Counts the commands and replies of one connection toward the work of its program. */
export class ConnectionTrafficRecorder implements ForwardedConnectionListener {
  readonly #trafficLog: TrafficLog;
  readonly #connection: TrafficConnection;

  constructor(trafficLog: TrafficLog, { node, host, getUnansweredCommands }: ForwardedConnectionInfo) {
    this.#trafficLog = trafficLog;
    this.#connection = new TrafficConnection(node, host, getUnansweredCommands);
    trafficLog.connections.add(this.#connection);
  }

  onCommand(command: ForwardedCommand): void {
    const trafficLog = this.#trafficLog;
    const connection = this.#connection;
    const { name, clientName, library, libraryVersion, sentAt } = command;
    const newName =
      clientName === undefined
        ? connection.name
        : withoutIoredisClusterPrefix(clientName && printableKey(clientName));
    // Lettuce repeats its name after it has subscribed again.
    if (newName !== connection.name) {
      connection.name = newName;
      connection.lastWorkloadLookup = undefined;
      trafficLog.programRegistry.release(connection);
      // Its subscriptions go on, and their messages must still count for the program that made them.
      for (const [key, { program, workload }] of connection.workloadsByKey)
        if (workload.kind === SUBSCRIBE_COMMAND_KIND) program.connections.add(connection);
        else connection.workloadsByKey.delete(key);
    }
    if (library) connection.library = printableKey(library);
    if (libraryVersion) connection.libraryVersion = printableKey(libraryVersion);
    if (name === 'quit') connection.hasQuit = true;
    if (name === 'exec')
      connection.shardByPendingExec.set(
        command,
        trafficLog.commandClassifier.shardOf(connection.lastKeyedCommand ?? command),
      );
    if (command.key !== undefined) connection.lastKeyedCommand = command;
    trafficLog.behaviorTracker.add(connection.name, command);
    const programWorkload = trafficLog.programWorkloadOf(connection, command);
    if (!programWorkload) return;
    const { workload, program } = programWorkload;
    connection.firstUsedAt ||= sentAt;
    connection.lastUsedAt = sentAt;
    if (this.#seemsAbandoned) {
      connection.abandonment?.noteNewCommand(sentAt, trafficLog.isStaleMaster(connection.node));
      this.#recordHangIfAwaited();
    }
    workload.noteSent(command);
    if (workload.blocksOrSubscribes)
      program.libraryUsage.addBlockingCommand(connectionLibraryOf(connection), command);
    else {
      program.pace.countSilence(sentAt);
      program.pace.noteActivity(sentAt);
    }
    // A worker with nothing to do gets no reply, so reaching the master is all that it can show.
    if (trafficLog.commandClassifier.isBlockingCommand(command))
      trafficLog.noteWaiting(connection, workload, sentAt);
  }

  onReply(command: ForwardedCommand, reply: ForwardedReply): void {
    const trafficLog = this.#trafficLog;
    const connection = this.#connection;
    const { node, waitingWorkloads, queuedWrites } = connection;
    const programWorkload = trafficLog.programWorkloadOf(connection, command);
    for (const workload of waitingWorkloads)
      if (
        workload.kind === SUBSCRIBE_COMMAND_KIND
          ? !reply.isSubscribed
          : trafficLog.commandClassifier.isBlockingCommand(command)
      )
        waitingWorkloads.delete(workload);
    if (command.name === 'exec' || command.name === 'discard') {
      connection.queuedWrites = [];
      connection.shardByPendingExec.delete(command);
    }
    if (reply.kind === 'value' && command.name.endsWith('subscribe'))
      (programWorkload?.program ?? trafficLog.programRegistry.find(connection))?.channels.add(
        command,
        connection.subscriptions,
        reply.receivedAt,
      );
    if (!programWorkload) {
      this.#onHousekeepingReply(command, reply);
      return;
    }
    if (reply.kind === 'queued' && trafficLog.commandClassifier.mayWrite(command)) queuedWrites.push(command);
    if (trafficLog.isStaleMaster(node)) this.#recordLostWrites(programWorkload, command, reply, queuedWrites);
    connection.abandonment?.noteReply(reply.receivedAt);
    // The command's wait was counted when the program left the connection.
    const isIgnoredByClient =
      (connection.clientClosedAt !== undefined && trafficLog.wasReplaced(node)) ||
      (this.#seemsAbandoned &&
        (trafficLog.isStaleMaster(node) || reply.receivedAt - command.sentAt >= LATE_REPLY_TOLERANCE_MS));
    if (!isIgnoredByClient) this.#recordReply(programWorkload, command, reply);
  }

  onMessage(channel: string, at: number): void {
    if (!this.#trafficLog.isConnectedToUsableNode(this.#connection)) return;
    for (const { program, workload } of this.#connection.workloadsByKey.values())
      if (workload.kind === SUBSCRIBE_COMMAND_KIND) program.channels.noteMessage(channel, at);
  }

  onUnparsableStream(): void {
    this.#connection.isUnparsable = true;
    this.#trafficLog.programRegistry.getOrAdd(this.#connection).hasUnparsableConnection = true;
  }

  onBackpressure(isPaused: boolean): void {
    this.#connection.isReadingPaused = isPaused;
  }

  onServerEnd(at: number): void {
    const connection = this.#connection;
    if (!connection.hasQuit) {
      this.#trafficLog.serverCloseCount++;
      this.#failPendingWorkloads(at);
    }
    connection.isServerGone = true;
    connection.serverGoneAt = at;
  }

  onClientEnd(at: number): void {
    const trafficLog = this.#trafficLog;
    const connection = this.#connection;
    connection.clientClosedAt = at;
    trafficLog.connections.delete(connection);
    trafficLog.programRegistry.release(connection);
    if (this.#seemsAbandoned) {
      if (!connection.isServerGone || connection.hasQuit) connection.abandonment?.noteClose(at);
      this.#recordHangIfAwaited();
      return;
    }
    if (trafficLog.isConnectedToUsableNode(connection) && !trafficLog.isUnderFault(connection.node)) {
      // A consumer may also end after it has reached the new master.
      for (const workload of connection.waitingWorkloads)
        if (workload.mustResumeAfterFault && trafficLog.countWaitingConnections(workload) === 0)
          workload.noteFailure(at);
      return;
    }
    const [oldestUnanswered] = connection.getUnansweredCommands();
    // Closing a connection that has nothing to wait for is what some programs do after each request.
    if (!oldestUnanswered && connection.waitingWorkloads.size === 0) return;
    const hasTimedOut =
      oldestUnanswered &&
      connection.waitingWorkloads.size === 0 &&
      at - Math.max(oldestUnanswered.sentAt, connection.serverGoneAt ?? 0) >= MIN_CLIENT_TIMEOUT_MS;
    for (const { program } of connection.workloadsByKey.values()) {
      if (!connection.isServerGone) program.mayReadRepliesUntil = at + READ_AFTER_CLOSE_DURATION_MS;
      if (!hasTimedOut || program.stateAtFaultEnd) continue;
      program.behavior = { closesAfterMs: at - oldestUnanswered.sentAt, ...program.behavior };
      program.libraryUsage.addObservedTimeout(connectionLibraryOf(connection), at - oldestUnanswered.sentAt);
    }
    this.#failPendingWorkloads(at);
  }

  get #seemsAbandoned(): boolean {
    return this.#connection.abandonment?.wasProgramWaiting === false;
  }

  /** If a task turns out to have waited on this connection all the time, that was an interruption. */
  #recordHangIfAwaited(): void {
    const { abandonment, workloadsByKey } = this.#connection;
    const hungSince = Math.max(this.#trafficLog.faultAt, abandonment?.waits[0]?.since ?? 0);
    if (abandonment?.wasProgramWaiting)
      for (const { workload } of workloadsByKey.values()) workload.noteFailure(hungSince);
  }

  #onHousekeepingReply(
    command: ForwardedCommand,
    { kind, ackedReplicaCount: replicas, receivedAt: at }: ForwardedReply,
  ): void {
    const connection = this.#connection;
    if (kind !== 'error')
      connection.database = command.name === 'reset' ? 0 : (command.database ?? connection.database);
    if (kind !== 'queued') this.#onWaitCommandEnd(command, replicas);
    // Libraries hold commands back until their handshake is answered.
    if (connection.workloadsByKey.size === 0 && at - command.sentAt >= LATE_REPLY_TOLERANCE_MS)
      this.#trafficLog.noteConnectFailure(connection.node);
  }

  /** @param replicas how many have confirmed the writes, if the command is WAIT */
  #onWaitCommandEnd(command: ForwardedCommand, replicas?: number): void {
    if (command.requestedReplicaCount === undefined) return;
    for (const { program } of this.#connection.workloadsByKey.values())
      program.lostWritesByConnection.get(this.#connection)?.onWaitCommandEnd(command, replicas);
  }

  #recordReply(programWorkload: ProgramWorkload, command: ForwardedCommand, reply: ForwardedReply): void {
    const trafficLog = this.#trafficLog;
    const connection = this.#connection;
    const { node } = connection;
    const { workload, program } = programWorkload;
    const { kind, errorCode: code, receivedAt: at } = reply;
    if (!workload.blocksOrSubscribes) program.pace.noteActivity(at);
    // A blocked command had nothing to expect until now.
    const waitingSince = workload.blocksOrSubscribes ? at : command.sentAt;
    if (
      trafficLog.commandClassifier.isBlockingCommand(command) &&
      command.sentAt === connection.firstUsedAt &&
      at >= trafficLog.recoveredAt
    )
      workload.onFirstBlockingReply();
    const isRefusedByServerState = code !== undefined && isServerStateError(code);
    // A server refuses the commands of a transaction when it queues them, and EXECABORT only repeats that.
    if (!isRefusedByServerState && (trafficLog.isStaleMaster(node) || code === 'EXECABORT')) {
      if (kind !== 'queued') workload.noteFailure(waitingSince);
      return;
    }
    if (kind === 'none' && (connection.isServerGone || trafficLog.isUnderFault(node))) return;
    if (code === undefined)
      trafficLog.lockDetector.add(command, reply, connection, program, trafficLog.recoveredAt);
    const isUsualReply =
      workload.kind === SUBSCRIBE_COMMAND_KIND
        ? code === undefined
        : this.#addToTrackers(programWorkload, command, reply);
    if (code !== undefined && !isUsualReply) {
      if (trafficLog.commandClassifier.isBlockingCommand(command) && code !== 'UNBLOCKED')
        workload.undoPresumeServed(node);
      countRefusal(programWorkload, node, code);
      // Once other commands of this workload succeed, an error counts only against the command that got it.
      if (
        isRefusedByServerState ||
        (workload.mustResumeAfterFault && workload.lastServedAt < trafficLog.recoveredAt)
      )
        workload.noteRefusal(waitingSince, node, code, at);
    } else if (workload.kind === SUBSCRIBE_COMMAND_KIND && reply.isSubscribed)
      trafficLog.noteWaiting(connection, workload, at);
    else workload.noteServed(node, waitingSince, at);
  }

  /** @returns whether the reply is one that such a command usually gets */
  #addToTrackers(
    { program, workload }: ProgramWorkload,
    command: ForwardedCommand,
    reply: ForwardedReply,
  ): boolean {
    const { lastSentAtByTracker } = this.#connection;
    const { recoveredAt } = this.#trafficLog;
    const countingTrackers = program.patternTrackers.add(
      command,
      reply,
      workload,
      this.#connection,
      recoveredAt,
    );
    if (countingTrackers[0]?.hasFailedSinceLastServed) return false;
    if (countingTrackers[0]?.hasNothingToDo && recoveredAt < command.sentAt)
      workload.endInterruption(recoveredAt);
    if (lastSentAtByTracker.size > MAX_TRACKERS_PER_CONNECTION) lastSentAtByTracker.clear();
    for (const tracker of countingTrackers) {
      const lastAt = lastSentAtByTracker.get(tracker);
      if (lastAt === undefined)
        program.libraryUsage.add(connectionLibraryOf(this.#connection), tracker.label);
      if (lastAt !== reply.receivedAt) lastSentAtByTracker.set(tracker, reply.receivedAt);
      tracker.trackersOnSameConnection = lastSentAtByTracker;
    }
    return true;
  }

  /** @param queuedWrites the writes of the transaction, if the command is EXEC */
  #recordLostWrites(
    { program }: ProgramWorkload,
    command: ForwardedCommand,
    reply: ForwardedReply,
    queuedWrites: readonly ForwardedCommand[],
  ): void {
    const { commandClassifier } = this.#trafficLog;
    const isExec = command.name === 'exec';
    if (reply.kind !== 'value' && (reply.kind !== 'null' || isExec)) return;
    for (const write of (isExec ? queuedWrites : [command]).filter((candidate) =>
      commandClassifier.mayWrite(candidate),
    ))
      getOrCreate(program.lostWritesByConnection, this.#connection, () => new ConnectionLostWrites()).add(
        write,
        reply,
        commandClassifier.isWrite(write),
        this.#connection.clientClosedAt,
      );
  }

  /** Fails the work that was waiting on the connection, which will get no answer. */
  #failPendingWorkloads(at: number): void {
    const trafficLog = this.#trafficLog;
    const connection = this.#connection;
    const { node, workloadsByKey, waitingWorkloads, lastSentAtByTracker } = connection;
    if (this.#seemsAbandoned) return;
    if (workloadsByKey.size === 0) trafficLog.noteConnectFailure(node);
    for (const command of connection.getUnansweredCommands()) {
      this.#onWaitCommandEnd(command);
      if (!trafficLog.commandClassifier.isBlockingCommand(command))
        trafficLog.programWorkloadOf(connection, command)?.workload.noteFailure(command.sentAt);
    }
    for (const tracker of lastSentAtByTracker.keys())
      tracker.hasFailedSinceLastServed ||=
        tracker.trackersOnSameConnection === lastSentAtByTracker && tracker.arrivalTimes.isOngoing(at);
    const nodeFaultAt = trafficLog.isUnderFault(node) ? trafficLog.faultAt : undefined;
    for (const { workload } of workloadsByKey.values()) {
      // A program may close its old connection after it has moved on.
      if (!trafficLog.isConnectedToUsableNode(connection) && workload.lastServedAt >= trafficLog.recoveredAt)
        continue;
      if (waitingWorkloads.has(workload)) workload.noteFailure(nodeFaultAt ?? at);
      else if (workload.node === node) workload.noteDisconnect();
    }
  }
}

function countRefusal({ program: { refusals } }: ProgramWorkload, node: string, code: string): void {
  const key = `${node} ${code}`;
  const times = (refusals.get(key)?.times ?? 0) + 1;
  refusals.delete(key);
  if (refusals.size < MAX_REFUSAL_KINDS || isServerStateError(code)) refusals.set(key, { node, code, times });
}
