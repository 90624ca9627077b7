import { setTimeout as sleep } from 'node:timers/promises';
import type { NodeConnection } from '../../core/redis/connection';
import {
  type BytesReply,
  ConnectionLostError,
  NoReplyError,
  type RedisCommand,
  type ServerError,
} from '../../core/redis/reply';
import { retryableFailure } from '../nodes/server-errors';
import { MAX_RESENDS, type MigrationNode } from './migration-node';
import type { MigrateKeyCountTuner, MigrationPace } from './plans/migration-method';
import { describeInterruption } from './unresponsive-node';

type Replies = readonly (BytesReply | ServerError)[];

interface MigrateCall {
  /** Sent in one batch. */
  readonly commands: readonly RedisCommand[];
  readonly keyCount: number;
  /** How long to wait for the replies. */
  readonly timeoutMs: number;
  /** Is called when the call's turn comes. */
  readonly shouldSkip: () => boolean;
}

interface WaitingCall extends MigrateCall {
  resolve(replies: Replies | undefined): void;
  reject(error: unknown): void;
}

/**
 * The connections that tell a source to move keys. Each one sends a single call at a time, so that the source can serve
 * other clients in between: if the target stalls, every call that was sent blocks the source until it times out. There
 * are several so that the source need not wait for us.
 */
export class MigrateCommandPool {
  readonly #idleConnections: NodeConnection[];
  readonly #queue: WaitingCall[] = [];
  #lastReplyAt = 0;
  #longestBlockedMs = 0;

  constructor(
    private readonly source: MigrationNode,
    private readonly callSizer: MigrateKeyCountTuner,
    private readonly pace: MigrationPace,
  ) {
    this.#idleConnections = source.migrateConnections.slice(0, pace.connectionCount);
  }

  /** The longest time that a call blocked the source, in ms by its own clock: our delays are not its fault. */
  get longestBlockedMs(): number {
    return this.#longestBlockedMs;
  }

  /**
   * Makes a call as soon as a connection is free.
   * @returns the replies; undefined when the call was skipped
   * @throws Failure when the source does not respond
   */
  call(call: MigrateCall): Promise<Replies | undefined> {
    return new Promise((resolve, reject) => {
      this.#queue.push({ ...call, resolve, reject });
      const connection = this.#idleConnections.pop();
      if (connection) void this.#processQueue(connection);
    });
  }

  /** Makes calls on a connection while any are waiting. */
  async #processQueue(connection: NodeConnection): Promise<void> {
    for (let call = this.#queue.shift(); call; call = this.#queue.shift()) {
      if (call.shouldSkip()) {
        call.resolve(undefined);
        continue;
      }
      const busyMs = await this.#execute(connection, call);
      if (this.pace.pauseToCallRatio > 0) await sleep(busyMs * this.pace.pauseToCallRatio);
    }
    this.#idleConnections.push(connection);
  }

  /** @returns how long the source was busy, in ms */
  async #execute(connection: NodeConnection, call: WaitingCall): Promise<number> {
    try {
      const sentAt = performance.now();
      const [startTime, ...replies] = await this.#send(connection, call);
      const waitedMs = this.#recordWait(call.keyCount, sentAt);
      const serverMs = parseTimeMs(replies.pop()) - parseTimeMs(startTime);
      // If the ACL forbids TIME, all we know is that it took no longer than we waited.
      const busyMs = Number.isNaN(serverMs) ? waitedMs : Math.max(0, serverMs);
      this.#longestBlockedMs = Math.max(this.#longestBlockedMs, busyMs);
      call.resolve(replies);
      return busyMs;
    } catch (error) {
      if (error instanceof NoReplyError) error.node ??= this.source.name;
      call.reject(retryableFailure(describeInterruption(error), error));
      return 0;
    }
  }

  /** A MIGRATE can be sent again: it skips keys that have left, and overwrites none unless it has REPLACE. */
  async #send(
    connection: NodeConnection,
    { commands, timeoutMs }: MigrateCall,
  ): Promise<(BytesReply | ServerError)[]> {
    for (let resendCount = 0; ; resendCount++) {
      try {
        return await connection.runAllSettledAsBytes([['TIME'], ...commands, ['TIME']], timeoutMs);
      } catch (error) {
        const hasReplaceOption = commands.some((command) => command.includes('REPLACE'));
        if (!(error instanceof ConnectionLostError) || hasReplaceOption || resendCount === MAX_RESENDS)
          throw error;
        await connection.connect(timeoutMs);
        await this.source.assertLockHeld();
      }
    }
  }

  /**
   * Records how long we waited for the source. Servers execute one command at a time, so a call cannot have begun before the
   * previous reply.
   */
  #recordWait(keyCount: number, sentAt: number): number {
    const now = performance.now();
    const busyMs = now - Math.max(sentAt, this.#lastReplyAt);
    this.#lastReplyAt = now;
    this.callSizer.recordCall(keyCount, busyMs);
    return busyMs;
  }
}

/** From a reply to TIME, in ms; NaN for an error. */
const parseTimeMs = (reply: BytesReply | ServerError | undefined): number =>
  Array.isArray(reply) ? Number(String(reply[0])) * 1000 + Number(String(reply[1])) / 1000 : Number.NaN;
