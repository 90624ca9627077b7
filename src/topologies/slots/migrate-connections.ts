import { setTimeout as sleep } from 'node:timers/promises';
import { text } from '../../core/model/text';
import type { NodeConnection } from '../../core/redis/connection';
import { type BytesReply, type Command, ConnectionLost, type ServerError } from '../../core/redis/reply';
import { retryable } from '../nodes/node-handle';
import { MAX_REPEATS, type MigrationNode } from './migration-node';
import type { CallSize, Pace } from './plans/migration-method';

type Replies = readonly (BytesReply | ServerError)[];

interface Call {
  /** Sent in one batch. */
  readonly commands: readonly Command[];
  /** Number of keys they move. */
  readonly keys: number;
  /** How long to wait for the replies, in ms. */
  readonly withinMs: number;
  /** Called when its turn comes: whether to skip the call. */
  readonly isHeld: () => boolean;
}

interface WaitingCall extends Call {
  resolve(replies: Replies | undefined): void;
  reject(error: unknown): void;
}

/**
 * The connections that tell a source to move keys. Each one sends a single call at a time, so that the source can serve
 * other clients in between: if the target stalls, every call that was sent blocks the source until it times out. There
 * are several so that the source need not wait for us.
 */
export class MigrateConnections {
  readonly #free: NodeConnection[];
  readonly #waiting: WaitingCall[] = [];
  #answeredAt = 0;
  #longestMs = 0;

  constructor(
    private readonly source: MigrationNode,
    private readonly size: CallSize,
    private readonly pace: Pace,
  ) {
    this.#free = source.lanes.slice(0, pace.lanes);
  }

  /** The longest time that a call blocked the source, in ms by its own clock: our delays are not its fault. */
  get longestMs(): number {
    return this.#longestMs;
  }

  /**
   * Makes a call as soon as a connection is free.
   * @returns the replies; undefined when the call was skipped
   * @throws Failure when the source does not respond
   */
  call(call: Call): Promise<Replies | undefined> {
    return new Promise((resolve, reject) => {
      this.#waiting.push({ ...call, resolve, reject });
      const lane = this.#free.pop();
      if (lane) void this.#drive(lane);
    });
  }

  /** Makes calls on a connection while any are waiting. */
  async #drive(lane: NodeConnection): Promise<void> {
    for (let call = this.#waiting.shift(); call; call = this.#waiting.shift()) {
      if (call.isHeld()) {
        call.resolve(undefined);
        continue;
      }
      const busyMs = await this.#make(lane, call);
      if (this.pace.rest > 0) await sleep(busyMs * this.pace.rest);
    }
    this.#free.push(lane);
  }

  /** @returns how long the source was busy, in ms */
  async #make(lane: NodeConnection, call: WaitingCall): Promise<number> {
    try {
      const sentAt = performance.now();
      const [before, ...replies] = await this.#send(lane, call);
      const waitedMs = this.#note(call.keys, sentAt);
      const ownMs = timeIn(replies.pop()) - timeIn(before);
      // If the ACL forbids TIME, all we know is that it took no longer than we waited.
      const busyMs = Number.isNaN(ownMs) ? waitedMs : Math.max(0, ownMs);
      this.#longestMs = Math.max(this.#longestMs, busyMs);
      call.resolve(replies);
      return busyMs;
    } catch (error) {
      call.reject(
        retryable(text('{0} stopped responding while its keys were migrated', this.source.name), error),
      );
      return 0;
    }
  }

  /** A MIGRATE can be sent again: it skips keys that have left, and overwrites none unless it has REPLACE. */
  async #send(lane: NodeConnection, { commands, withinMs }: Call): Promise<(BytesReply | ServerError)[]> {
    for (let repeats = 0; ; repeats++) {
      try {
        return await lane.batchBytes([['TIME'], ...commands, ['TIME']], withinMs);
      } catch (error) {
        const replaces = commands.some((command) => command.includes('REPLACE'));
        if (!(error instanceof ConnectionLost) || replaces || repeats === MAX_REPEATS) throw error;
        await lane.connect(withinMs);
        await this.source.proveLock();
      }
    }
  }

  /**
   * Records how long we waited for the source. Servers execute one command at a time, so a call cannot have begun before the
   * previous reply.
   */
  #note(keys: number, sentAt: number): number {
    const now = performance.now();
    const busyMs = now - Math.max(sentAt, this.#answeredAt);
    this.#answeredAt = now;
    this.size.took(keys, busyMs);
    return busyMs;
  }
}

/** From a reply to TIME, in ms; NaN for an error. */
const timeIn = (reply: BytesReply | ServerError | undefined): number =>
  Array.isArray(reply) ? Number(String(reply[0])) * 1000 + Number(String(reply[1])) / 1000 : Number.NaN;
