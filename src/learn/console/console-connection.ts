import type { Duplex } from 'node:stream';
import { Cancelled, Failure, throwIfCancelled } from '../../core/model/failure';
import { TOPOLOGY_LAB_CLIENT_NAME } from '../../core/model/parse/client-list';
import { text } from '../../core/model/text';
import type { ServerTarget } from '../../core/redis/dial';
import { openRedisClient } from '../../core/redis/open-client';
import {
  ConnectionLostError,
  isIoredisReplyError,
  ServerError,
  withReplyTimeout,
} from '../../core/redis/reply';
import { timeLimits } from '../../core/time-limits';
import { type ParsedReply, TruncatingReplyReader } from './reply-reader';
import { decodeUtf8, hasCommandOption, matchesCommandName, type RespReply } from './typed-command';

/** A connection for a user's own commands, which may take any time and may change the connection's state. */
export class ConsoleConnection {
  #stream: Duplex | undefined;
  #database = 0;
  /** The commands since MULTI. */
  #queuedCommands: (readonly string[])[] | undefined;
  #isWatching = false;
  /** The user's own AUTH or HELLO. */
  #loginCommand: readonly string[] | undefined;

  get database(): number {
    return this.#database;
  }

  /** The suffix that redis-cli adds to its prompt. */
  get promptSuffix(): string {
    return `${this.#database === 0 ? '' : `[${this.#database}]`}${this.#queuedCommands ? '(TX)' : ''}`;
  }

  /** The prompt suffix, and whatever else sets this connection apart from a new one. */
  get sessionState(): string {
    return `${this.promptSuffix}${this.#isWatching && !this.#queuedCommands ? '(WATCH)' : ''}${this.#loginCommand ? '(AUTH)' : ''}`;
  }

  /** The commands that take effect if this command is sent: in a transaction, none until EXEC, and then all. */
  commandsExecutedBy(args: readonly string[]): readonly (readonly string[])[] {
    if (!this.#queuedCommands) return [args];
    return matchesCommandName(args, 'EXEC') ? this.#queuedCommands : [];
  }

  /** Whether a MULTI or WATCH ties the next command to this connection. */
  get isInTransaction(): boolean {
    return this.#queuedCommands !== undefined || this.#isWatching;
  }

  get #isOpen(): boolean {
    return this.#stream?.writable === true && this.#stream.readable;
  }

  /**
   * Connects unless it is connected, and selects the same database as before.
   * @throws Failure, once, if more than that was lost with the last connection; otherwise as `openRedisClient`
   */
  async open(target: ServerTarget): Promise<void> {
    if (this.#isOpen) return;
    this.close();
    if (this.isInTransaction || this.#loginCommand) {
      this.#reset();
      throw new Failure(
        text(
          'The connection to {0} was closed, so your MULTI, WATCH or AUTH is no longer in effect',
          target.name,
        ),
      );
    }
    const namedTarget = { ...target, clientName: `${TOPOLOGY_LAB_CLIENT_NAME}:console` };
    const { redis, stream } = await openRedisClient(namedTarget, timeLimits.reply).catch((error: unknown) => {
      // The user may know the password that we do not.
      if (!(error instanceof ServerError && error.code === 'WRONGPASS')) throw error;
      return openRedisClient({ ...namedTarget, readLogin: async () => undefined }, timeLimits.reply);
    });
    try {
      // After this reply, none is outstanding. A server that refuses PING will tell the user why.
      await withReplyTimeout(
        timeLimits.reply,
        this.#database === 0 ? redis.ping() : redis.select(this.#database),
      );
    } catch (error) {
      if (!isIoredisReplyError(error) || this.#database !== 0) {
        if (isIoredisReplyError(error)) this.#database = 0;
        stream.destroy();
        throw error;
      }
    }
    stream.removeAllListeners('data');
    // It keeps flowing between commands, so that its end is noticed.
    this.#stream = stream.on('data', () => {}).resume();
  }

  /**
   * Opens this connection with the database and the login of another, as redis-cli does when it is redirected.
   * @returns whether the server accepted the login
   * @throws as `open` and `send`
   */
  async openWithSessionOf(
    other: ConsoleConnection,
    target: ServerTarget,
    signal: AbortSignal,
  ): Promise<boolean> {
    const login = other.#loginCommand;
    if (this.#isOpen && this.#loginCommand === login && this.#database === other.#database) return true;
    this.close();
    this.#reset();
    this.#database = other.#database;
    await this.open(target);
    if (!login) return true;
    const { reply } = await this.send(
      login.map((word) => Buffer.from(word)),
      signal,
    );
    if (reply.kind === 'error') return false;
    this.#loginCommand = login;
    return true;
  }

  /**
   * Sends a command, and passes on its replies until `onReply` returns true. The connection is closed afterwards.
   * @throws ConnectionLostError, NotRedisError, Cancelled
   */
  async sendAndStreamReplies(
    command: readonly Uint8Array[],
    signal: AbortSignal,
    onReply: (result: ParsedReply) => boolean,
  ): Promise<void> {
    try {
      throwIfCancelled(signal);
      if (!this.#stream?.writable) throw new ConnectionLostError('connection lost');
      await sendAndRead(this.#stream, command, signal, onReply);
    } finally {
      this.close();
    }
  }

  /**
   * Sends a command exactly once. Canceling closes the connection, which ends a blocking command on the server.
   * @throws ConnectionLostError, NotRedisError, Cancelled
   */
  async send(command: readonly Uint8Array[], signal: AbortSignal): Promise<ParsedReply> {
    throwIfCancelled(signal);
    const stream = this.#stream;
    if (!stream?.writable) throw new ConnectionLostError('connection lost');
    try {
      const result = await sendAndRead(stream, command, signal, () => true);
      this.#updateState(command.map(decodeUtf8), result.reply);
      return result;
    } catch (error) {
      this.close();
      throw error;
    }
  }

  close(): void {
    this.#stream?.destroy();
    this.#stream = undefined;
  }

  #reset(): void {
    this.#queuedCommands = undefined;
    this.#isWatching = false;
    this.#loginCommand = undefined;
  }

  #updateState(args: readonly string[], reply: RespReply | undefined): void {
    const isOneOf = (...names: string[]): boolean => matchesCommandName(args, ...names);
    const queuedCommands = this.#queuedCommands;
    if (queuedCommands && (isOneOf('EXEC') || (isOneOf('DISCARD') && reply?.kind !== 'error'))) {
      this.#queuedCommands = undefined;
      this.#isWatching = false;
      if (reply?.kind === 'array')
        for (const [i, command] of queuedCommands.entries()) this.#updateState(command, reply.items[i]);
    } else if (reply?.kind === 'error') return;
    else if (isOneOf('RESET', 'QUIT')) {
      this.#reset();
      this.#database = 0;
      // RESET also takes away our login and the connection's name.
      this.close();
    } else if (queuedCommands) queuedCommands.push(args);
    else if (isOneOf('MULTI')) this.#queuedCommands = [];
    else if (isOneOf('SELECT')) this.#database = Number(args[1]);
    else if (isOneOf('WATCH', 'UNWATCH')) this.#isWatching = isOneOf('WATCH');
    else if (isOneOf('AUTH') || (isOneOf('HELLO') && hasCommandOption(args, 'AUTH')))
      this.#loginCommand = args;
  }
}

function sendAndRead(
  stream: Duplex,
  command: readonly Uint8Array[],
  signal: AbortSignal,
  isLastReply: (result: ParsedReply) => boolean,
): Promise<ParsedReply> {
  let stopListening = (): void => {};
  return new Promise<ParsedReply>((resolve, reject) => {
    let reader = new TruncatingReplyReader();
    const onData = (chunk: Buffer): void => {
      try {
        for (let rest = chunk, result = reader.read(rest); result; result = reader.read(rest)) {
          if (isLastReply(result)) {
            stopListening();
            resolve(result);
            return;
          }
          reader = new TruncatingReplyReader();
          rest = rest.subarray(result.endOffsetInChunk);
        }
      } catch (error) {
        reject(error);
      }
    };
    const onEnd = (): void => reject(new ConnectionLostError('connection lost'));
    const onAbort = (): void => reject(new Cancelled());
    stream.on('data', onData).on('end', onEnd).on('close', onEnd);
    signal.addEventListener('abort', onAbort);
    stopListening = () => {
      stream.off('data', onData).off('end', onEnd).off('close', onEnd);
      signal.removeEventListener('abort', onAbort);
    };
    const bulkStrings = command.flatMap((word) => [
      Buffer.from(`$${word.length}\r\n`),
      word,
      Buffer.from('\r\n'),
    ]);
    stream.write(Buffer.concat([Buffer.from(`*${command.length}\r\n`), ...bulkStrings]));
  }).finally(() => stopListening());
}
