import type { Duplex } from 'node:stream';
import { BACKLOG_READER_PORT, type InfoFields, parseInfo } from '../model/parse/info';
import type { CommandArgs } from '../model/slots/key-positions';
import { timeLimits } from '../time-limits';
import type { ServerTarget } from './dial';
import { openRedisClient, type RedisClient } from './open-client';
import { ConnectionLostError, isIoredisReplyError, ServerError, withReplyTimeout } from './reply';
import { ProtocolError, parseRespInteger, RespTokenizer } from './tokenizer';

/** @param offset the replication offset of the command's last byte */
export type ReplicatedCommandListener = (command: CommandArgs, offset: number) => void;

/** Values are not needed, so longer arguments are truncated. Keys are hardly ever this long. */
const MAX_ARG_BYTES = 4096;

const READ_TIMEOUT_MS = 120_000;

const [ASTERISK, DOLLAR] = Buffer.from('*$');

/** Parses the reply to PSYNC, and then the commands between two replication offsets. */
export class ReplicationStreamParser extends RespTokenizer {
  #hasPsyncReply = false;
  /** The replication offset of the byte before the current chunk. */
  #chunkOffset = 0;
  #args: string[] = [];
  #argCount = 0;
  #isDone = false;

  constructor(
    private readonly afterOffset: number,
    private readonly untilOffset: number,
    private readonly onCommand: ReplicatedCommandListener,
  ) {
    super();
  }

  /** @returns whether the last command has arrived @throws ServerError if the server does not continue; ProtocolError */
  read(chunk: Buffer): boolean {
    this.push(chunk);
    this.#chunkOffset += chunk.length;
    return this.#isDone;
  }

  protected onLine(bytes: Buffer, start: number, end: number): void {
    if (!this.#hasPsyncReply) {
      const reply = bytes.toString('utf8', start + 1, end);
      if (!reply.startsWith('CONTINUE')) throw new ServerError(reply);
      this.#hasPsyncReply = true;
      this.#chunkOffset = this.afterOffset - this.position;
    } else if (bytes[start] === ASTERISK) this.#argCount = parseRespInteger(bytes, start + 1, end);
    else if (bytes[start] === DOLLAR && this.#argCount > 0)
      this.expectBulk(parseRespInteger(bytes, start + 1, end), true, MAX_ARG_BYTES);
    else throw new ProtocolError('the replication stream does not continue with a command');
  }

  protected onBulk(arg = ''): void {
    const args = this.#args;
    if (args.push(arg) < this.#argCount) return;
    this.#args = [];
    this.#argCount = 0;
    const offset = this.#chunkOffset + this.position;
    const name = (args[0] ?? '').toUpperCase();
    this.onCommand({ name, argCount: args.length, argAt: (index) => args[index] ?? '' }, offset);
    this.#isDone = offset >= this.untilOffset;
    if (this.#isDone) this.stop();
  }
}

/** A connection that reads a server's replication backlog once, as a replica would after a break. */
export class BacklogReader {
  private constructor(private readonly client: RedisClient) {}

  /** @throws NoRouteError, NoReplyError, ServerError */
  static async open(target: ServerTarget): Promise<BacklogReader> {
    const reader = new BacklogReader(await openRedisClient(target, timeLimits.slowReply));
    try {
      await reader.#call('REPLCONF', 'listening-port', String(BACKLOG_READER_PORT));
      return reader;
    } catch (error) {
      reader[Symbol.dispose]();
      throw error;
    }
  }

  /**
   * Reads INFO ALL, during a pause in which no write can push anything out of the backlog.
   * @param pauseMs for how long to pause writes first; 0 for no pause
   * @throws NoReplyError, ServerError
   */
  async readInfo(pauseMs: number): Promise<InfoFields> {
    // The pause is left to lapse, because CLIENT UNPAUSE would also end that of a heal.
    if (pauseMs > 0) await this.#call('CLIENT', 'PAUSE', String(pauseMs), 'WRITE');
    return parseInfo(String(await this.#call('INFO', 'all')));
  }

  /**
   * The caller has seen that the backlog reaches back this far. Otherwise, the server would start a full synchronization.
   * @throws NoReplyError, ServerError, ProtocolError
   */
  read(
    replicationId: string,
    afterOffset: number,
    untilOffset: number,
    onCommand: ReplicatedCommandListener,
  ): Promise<void> {
    const { stream } = this.client;
    const parser = new ReplicationStreamParser(afterOffset, untilOffset, onCommand);
    const done = parseStream(stream, parser);
    stream.write(`PSYNC ${replicationId} ${afterOffset + 1}\r\n`);
    // The server counts this connection as a replica, so it is closed at once.
    return withReplyTimeout(READ_TIMEOUT_MS, done).finally(() => stream.destroy());
  }

  [Symbol.dispose](): void {
    this.client.stream.destroy();
  }

  #call(name: string, ...args: string[]): Promise<unknown> {
    return withReplyTimeout(timeLimits.slowReply, this.client.redis.call(name, ...args)).catch(
      (error: unknown) => {
        if (isIoredisReplyError(error)) throw new ServerError(error.message);
        throw this.client.stream.destroyed
          ? new ConnectionLostError('connection lost', { cause: error })
          : error;
      },
    );
  }
}

/** Takes the stream away from the client library, which would take the commands for replies. */
function parseStream(stream: Duplex, parser: ReplicationStreamParser): Promise<void> {
  return new Promise((resolve, reject) => {
    const clientListeners = stream.listeners('data') as ((chunk: Buffer) => void)[];
    stream.on('data', (chunk: Buffer) => {
      try {
        if (parser.read(chunk)) resolve();
      } catch (error) {
        parser.stop();
        reject(error);
      }
    });
    for (const listener of clientListeners) stream.off('data', listener);
    stream.once('close', () => reject(new ConnectionLostError('connection lost')));
  });
}
