import { plainClientName } from '../../../core/model/parse/client-list';
import { keyName } from '../../../core/model/slots/key-names';
import { getOrCreate } from '../../../core/model/util/collections';
import {
  type ConnectionListener,
  type ForwardedCommand,
  type ForwardedReply,
  LATE_REPLY_MS,
  type NewConnection,
} from '../exchange';
import { SUBSCRIPTIONS } from '../work/work-kinds';
import { LINGER_MS } from './dropped-writes';
import { ConnectionLosses } from './forwarded-losses';
import { libraryOf, TrafficConnection, type Work } from './program-traffic';
import { isRefusal } from './reply-record';
import type { TrafficLog } from './traffic-log';

/** A client that closes a connection sooner than this has not run into a timeout. ms */
const MIN_TIMEOUT_MS = 200;

/** Command patterns remembered for one connection. Random keys would add new ones without end. */
const MAX_TRACKERS = 1000;
/** Pairs of a node and an error code that are counted. Scripts can make up any number of codes. */
const MAX_REFUSALS = 50;

/** Counts what is said on one connection for the work of its program. */
export class ConnectionLog implements ConnectionListener {
  readonly #log: TrafficLog;
  readonly #connection: TrafficConnection;

  constructor(log: TrafficLog, { node, host, unanswered }: NewConnection) {
    this.#log = log;
    this.#connection = new TrafficConnection(node, host, unanswered);
    log.connections.add(this.#connection);
  }

  onCommand(command: ForwardedCommand): void {
    const log = this.#log;
    const connection = this.#connection;
    const { name, clientName, library, libraryVersion, sentAt } = command;
    const newName =
      clientName === undefined ? connection.name : plainClientName(clientName && keyName(clientName));
    // Lettuce repeats its name after it has subscribed again.
    if (newName !== connection.name) {
      connection.name = newName;
      connection.lastWork = undefined;
      log.roster.release(connection);
      // Its subscriptions go on, and their messages must still count for the program that made them.
      for (const [key, { program, workload }] of connection.work)
        if (workload.kind === SUBSCRIPTIONS) program.connections.add(connection);
        else connection.work.delete(key);
    }
    if (library) connection.library = keyName(library);
    if (libraryVersion) connection.libraryVersion = keyName(libraryVersion);
    if (name === 'quit') connection.hasQuit = true;
    if (name === 'exec')
      connection.transactions.set(command, log.kinds.shardOf(connection.lastKeyed ?? command));
    if (command.key !== undefined) connection.lastKeyed = command;
    log.options.add(connection.name, command);
    const work = log.workOf(connection, command);
    if (!work) return;
    const { workload, program } = work;
    connection.firstUsedAt ||= sentAt;
    connection.usedAt = sentAt;
    if (this.#seemsAbandoned) {
      connection.left?.noteWork(sentAt, log.isOutdated(connection.node));
      this.#countHang();
    }
    workload.send(command);
    if (workload.waits) program.clients.addWaiting(libraryOf(connection), command);
    else {
      program.pace.countSilence(sentAt);
      program.pace.noteActivity(sentAt);
    }
    // A worker with nothing to do gets no reply, so reaching the master is all that it can show.
    if (log.kinds.blocks(command)) log.wait(connection, workload, sentAt);
  }

  onReply(command: ForwardedCommand, reply: ForwardedReply): void {
    const log = this.#log;
    const connection = this.#connection;
    const { node, waitsIn, queued } = connection;
    const work = log.workOf(connection, command);
    for (const workload of waitsIn)
      if (workload.kind === SUBSCRIPTIONS ? !reply.isSubscribed : log.kinds.blocks(command))
        waitsIn.delete(workload);
    if (command.name === 'exec' || command.name === 'discard') {
      connection.queued = [];
      connection.transactions.delete(command);
    }
    if (reply.kind === 'value' && command.name.endsWith('subscribe'))
      (work?.program ?? log.roster.find(connection))?.channels.add(
        command,
        connection.subscriptions,
        reply.at,
      );
    if (!work) {
      this.#onOtherReply(command, reply);
      return;
    }
    if (reply.kind === 'queued' && log.kinds.mayWrite(command)) queued.push(command);
    if (log.isOutdated(node)) this.#lose(work, command, reply, queued);
    connection.left?.noteReply(reply.at);
    // Its wait was counted when the program left.
    const isUnheard =
      (connection.leftAt !== undefined && log.wasReplaced(node)) ||
      (this.#seemsAbandoned && (log.isOutdated(node) || reply.at - command.sentAt >= LATE_REPLY_MS));
    if (!isUnheard) this.#count(work, command, reply);
  }

  onMessage(channel: string, at: number): void {
    if (!this.#log.isCurrent(this.#connection)) return;
    for (const { program, workload } of this.#connection.work.values())
      if (workload.kind === SUBSCRIPTIONS) program.channels.receive(channel, at);
  }

  onUnknown(): void {
    this.#connection.isUnreadable = true;
    this.#log.roster.of(this.#connection).isUnreadable = true;
  }

  onPause(isPaused: boolean): void {
    this.#connection.isPaused = isPaused;
  }

  onServerEnd(at: number): void {
    const connection = this.#connection;
    if (!connection.hasQuit) {
      this.#log.serverCloses++;
      this.#interrupt(at);
    }
    connection.isCutOff = true;
    connection.cutOffAt = at;
  }

  onClientEnd(at: number): void {
    const log = this.#log;
    const connection = this.#connection;
    connection.leftAt = at;
    log.connections.delete(connection);
    log.roster.release(connection);
    if (this.#seemsAbandoned) {
      if (!connection.isCutOff || connection.hasQuit) connection.left?.noteClose(at);
      this.#countHang();
      return;
    }
    if (log.isCurrent(connection) && !log.isBroken(connection.node)) {
      // A consumer may also end after it has reached the new master.
      for (const workload of connection.waitsIn)
        if (workload.isExpected && log.waitersIn(workload) === 0) workload.fail(at);
      return;
    }
    const [oldest] = connection.unanswered();
    // Closing a connection that has nothing to wait for is what some programs do after each request.
    if (!oldest && connection.waitsIn.size === 0) return;
    const hasTimedOut =
      oldest &&
      connection.waitsIn.size === 0 &&
      at - Math.max(oldest.sentAt, connection.cutOffAt ?? 0) >= MIN_TIMEOUT_MS;
    for (const { program } of connection.work.values()) {
      if (!connection.isCutOff) program.lingersUntil = at + LINGER_MS;
      if (!hasTimedOut || program.atRelease) continue;
      program.behavior = { closesAfterMs: at - oldest.sentAt, ...program.behavior };
      program.clients.addTimeout(libraryOf(connection), at - oldest.sentAt);
    }
    this.#interrupt(at);
  }

  get #seemsAbandoned(): boolean {
    return this.#connection.left?.wasAwaited === false;
  }

  /** If a task turns out to have waited on this connection all the time, that was an interruption. */
  #countHang(): void {
    const { left, work } = this.#connection;
    const since = Math.max(this.#log.faultAt, left?.waits[0]?.since ?? 0);
    if (left?.wasAwaited) for (const { workload } of work.values()) workload.fail(since);
  }

  #onOtherReply(command: ForwardedCommand, { kind, replicas, at }: ForwardedReply): void {
    const connection = this.#connection;
    if (kind !== 'error')
      connection.database = command.name === 'reset' ? 0 : (command.database ?? connection.database);
    if (kind !== 'queued') this.#endWait(command, replicas);
    // Libraries keep commands to themselves until their handshake is answered.
    if (connection.work.size === 0 && at - command.sentAt >= LATE_REPLY_MS)
      this.#log.turnAway(connection.node);
  }

  /** @param replicas how many have confirmed the writes, if the command is WAIT */
  #endWait(command: ForwardedCommand, replicas?: number): void {
    if (command.replicas === undefined) return;
    for (const { program } of this.#connection.work.values())
      program.losses.get(this.#connection)?.endWait(command, replicas);
  }

  #count(work: Work, command: ForwardedCommand, reply: ForwardedReply): void {
    const log = this.#log;
    const connection = this.#connection;
    const { node } = connection;
    const { workload, program } = work;
    const { kind, code, at } = reply;
    if (!workload.waits) program.pace.noteActivity(at);
    // A blocked command had nothing to expect until now.
    const since = workload.waits ? at : command.sentAt;
    if (log.kinds.blocks(command) && command.sentAt === connection.firstUsedAt && at >= log.recoveredAt)
      workload.endFirstWait();
    const isRefused = code !== undefined && isRefusal(code);
    // A server refuses the commands of a transaction when it queues them, and EXECABORT only repeats that.
    if (!isRefused && (log.isOutdated(node) || code === 'EXECABORT')) {
      if (kind !== 'queued') workload.fail(since);
      return;
    }
    if (kind === 'none' && (connection.isCutOff || log.isBroken(node))) return;
    if (code === undefined) log.locks.add(command, reply, connection, program, log.recoveredAt);
    const isServed =
      workload.kind === SUBSCRIPTIONS ? code === undefined : this.#addToTrackers(work, command, reply);
    if (code !== undefined && !isServed) {
      if (log.kinds.blocks(command) && code !== 'UNBLOCKED') workload.retract(node);
      countRefusal(work, node, code);
      // Once other commands of this workload succeed, an error counts only against the command that got it.
      if (isRefused || (workload.isExpected && workload.servedAt < log.recoveredAt))
        workload.refuse(since, node, code, at);
    } else if (workload.kind === SUBSCRIPTIONS && reply.isSubscribed) log.wait(connection, workload, at);
    else workload.serve(node, since, at);
  }

  /** @returns whether the reply is one that such a command usually gets */
  #addToTrackers({ program, workload }: Work, command: ForwardedCommand, reply: ForwardedReply): boolean {
    const { trackers } = this.#connection;
    const { recoveredAt } = this.#log;
    const counted = program.trackers.add(command, reply, workload, this.#connection, recoveredAt);
    if (counted[0]?.isInTrouble) return false;
    if (counted[0]?.isIdle && recoveredAt < command.sentAt) workload.endTrouble(recoveredAt);
    if (trackers.size > MAX_TRACKERS) trackers.clear();
    for (const tracker of counted) {
      const lastAt = trackers.get(tracker);
      if (lastAt === undefined) program.clients.add(libraryOf(this.#connection), tracker.label);
      if (lastAt !== reply.at) trackers.set(tracker, reply.at);
      tracker.companions = trackers;
    }
    return true;
  }

  /** @param queued the writes of the transaction, if the command is EXEC */
  #lose(
    { program }: Work,
    command: ForwardedCommand,
    reply: ForwardedReply,
    queued: readonly ForwardedCommand[],
  ): void {
    const { kinds } = this.#log;
    const isExec = command.name === 'exec';
    if (reply.kind !== 'value' && (reply.kind !== 'null' || isExec)) return;
    for (const one of (isExec ? queued : [command]).filter((sent) => kinds.mayWrite(sent)))
      getOrCreate(program.losses, this.#connection, () => new ConnectionLosses()).add(
        one,
        reply,
        kinds.isWrite(one),
        this.#connection.leftAt,
      );
  }

  /** What was waiting on the connection will get no answer. */
  #interrupt(at: number): void {
    const log = this.#log;
    const connection = this.#connection;
    const { node, work, waitsIn, trackers } = connection;
    if (this.#seemsAbandoned) return;
    if (work.size === 0) log.turnAway(node);
    for (const command of connection.unanswered()) {
      this.#endWait(command);
      if (!log.kinds.blocks(command)) log.workOf(connection, command)?.workload.fail(command.sentAt);
    }
    for (const tracker of trackers.keys())
      tracker.isInTrouble ||= tracker.companions === trackers && tracker.arrivals.isGoingOn(at);
    const brokenAt = log.isBroken(node) ? log.faultAt : undefined;
    for (const { workload } of work.values()) {
      // A program may close its old connection after it has moved on.
      if (!log.isCurrent(connection) && workload.servedAt >= log.recoveredAt) continue;
      if (waitsIn.has(workload)) workload.fail(brokenAt ?? at);
      else if (workload.node === node) workload.disconnect();
    }
  }
}

function countRefusal({ program: { refusals } }: Work, node: string, code: string): void {
  const key = `${node} ${code}`;
  const times = (refusals.get(key)?.times ?? 0) + 1;
  refusals.delete(key);
  if (refusals.size < MAX_REFUSALS || isRefusal(code)) refusals.set(key, { node, code, times });
}
