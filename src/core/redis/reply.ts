import { maskKnownPasswords } from '../known-passwords';
import { maskSecrets } from '../model/mask';
import { startTimeout } from '../time-limits';

export type RedisReply = string | number | null | RedisReply[];

/** A reply with strings as bytes, since keys and values may not be valid text. */
export type BytesReply = Buffer | number | null | BytesReply[];

/** The server replied with an error. The message is the server's own, with any secrets masked. */
export class ServerError extends Error {
  override readonly name = 'ServerError';

  constructor(message: string) {
    // A server quotes what it was sent. The words before that say which error this is, so they stay as they are.
    super(maskSecrets(message.replace(/['"`].*/s, maskKnownPasswords)));
  }

  /** The first word of a Redis error: NOAUTH, WRONGPASS, LOADING, ERR … */
  get code(): string {
    return this.message.split(' ', 1)[0] ?? '';
  }
}

/** Whether a server refused a command because it is loading its data, from disk or from its master. */
export const isLoadingError = (error: unknown): boolean =>
  error instanceof ServerError && error.code === 'LOADING';

/** The server did not answer in time, although it was connected. */
export class NoReplyError extends Error {
  override readonly name = 'NoReply';
  /** The node's name, if known. Not part of the message, which is often shown beside that name. */
  node: string | undefined;
}

/** The connection broke before the answer arrived. */
export class ConnectionLostError extends NoReplyError {}

/** Whether a server has kept its connection open, but not answered. */
export const isReplyTimeout = (error: unknown): boolean =>
  error instanceof NoReplyError && !(error instanceof ConnectionLostError);

/** Whatever listens on the port does not speak the Redis protocol. */
export class NotRedisError extends Error {
  override readonly name = 'NotRedis';
}

export const isIoredisReplyError = (error: unknown): error is Error =>
  error instanceof Error && error.name === 'ReplyError';

/** Resolves with the reply, or rejects if there is none in time. @throws NoReplyError */
export function withReplyTimeout<T>(timeoutMs: number, reply: Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const giveUp = () => reject(new NoReplyError(`no reply within ${timeoutMs} ms`));
    reply.then(resolve, reject).finally(startTimeout(timeoutMs, giveUp));
  });
}

/** A command and its arguments, which may be binary. */
export type RedisCommand = readonly (string | Buffer)[];
