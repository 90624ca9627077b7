import { Failure, throwIfCancelled } from '../../core/model/failure';
import { parseInfo } from '../../core/model/parse/info';
import { text } from '../../core/model/text';
import type { NodeConnection } from '../../core/redis/connection';
import { type BytesReply, type RedisCommand, type RedisReply, ServerError } from '../../core/redis/reply';
import { timeLimits } from '../../core/time-limits';

/** A server, over a connection that is not shared, because SELECT is used on it. */
export interface ConnectedServer {
  readonly name: string;
  readonly connection: NodeConnection;
}

/** From 7.0 on, EVAL_RO also runs while writes are paused. */
export type EvalCommandName = 'EVAL' | 'EVAL_RO';

export interface ScriptingServer extends ConnectedServer {
  /** Undefined if it runs no script. */
  readonly command: EvalCommandName | undefined;
}

/** Enough to copy a value of several hundred megabytes, or to free several gigabytes. In ms. */
export const BULK_TIMEOUT_MS = 120_000;

/** The highest index that an array can have (Redis 8.8). */
export const MAX_REDIS_ARRAY_INDEX = 2n ** 64n - 2n;

/** Later times, some 285,000 years from now, cannot be exact in Lua. In ms since 1970. */
export const MAX_EXPIRY_TIMESTAMP = 9e15;

export const SCAN_COUNT = '1000';

/**
 * Selects the database with every batch: a connection stays in the last one selected, and reconnects to database 0.
 * A command that the server rejects yields a ServerError in its place.
 */
export async function tryInDatabase(
  { connection }: ConnectedServer,
  db: number,
  commands: readonly RedisCommand[],
  timeoutMs = BULK_TIMEOUT_MS,
): Promise<(BytesReply | ServerError)[]> {
  const [selectReply, ...replies] = await connection.runAllSettledAsBytes(
    [['SELECT', String(db)], ...commands],
    timeoutMs,
  );
  if (selectReply instanceof ServerError) throw selectReply;
  return replies;
}

/**
 * Like {@link tryInDatabase}.
 * @throws Failure naming the server if it rejects a command
 */
export async function runInDatabase(
  server: ConnectedServer,
  db: number,
  commands: readonly RedisCommand[],
  timeoutMs = BULK_TIMEOUT_MS,
): Promise<BytesReply[]> {
  return (await tryInDatabase(server, db, commands, timeoutMs)).map((reply, i) => {
    if (!(reply instanceof ServerError)) return reply;
    throw new Failure(text('{0} rejected {1}', server.name, String(commands[i]?.[0])), {
      why: reply.message,
      remedies: ['showLog'],
    });
  });
}

/** Like {@link runInDatabase}, with one command for each key. */
export function runOnEachKey(
  server: ConnectedServer,
  db: number,
  command: string,
  keys: readonly (string | Buffer)[],
): Promise<BytesReply[]> {
  const commands = keys.map((key) => [command, key]);
  return runInDatabase(server, db, commands);
}

/** Runs a command that not every server has. @returns null if this one lacks it. @throws ServerError */
export async function runIfSupported(server: ConnectedServer, command: RedisCommand): Promise<BytesReply> {
  const [reply = null] = await tryInDatabase(server, 0, [command]);
  if (!(reply instanceof ServerError)) return reply;
  if (/unknown command/i.test(reply.message)) return null;
  throw reply;
}

/** Sends commands that must all succeed, to a server that may stall. @throws the first ServerError; NoRouteError, NoReplyError */
export const sendAllOrThrow = (
  { connection }: ConnectedServer,
  commands: readonly (readonly string[])[],
): Promise<RedisReply[]> => connection.runAllOrThrow(commands, timeLimits.stalledReply);

export const replyItems = (reply: BytesReply | ServerError | undefined): BytesReply[] =>
  Array.isArray(reply) ? reply : [];

/** A value in a reply that alternates between names and values. */
export function replyField(reply: BytesReply | undefined, name: string): BytesReply | undefined {
  const fields = replyItems(reply);
  return fields.find((_, i) => i % 2 === 1 && String(fields[i - 1]) === name);
}

export const queryInfo = async (
  { connection }: ConnectedServer,
  section = 'default',
): Promise<ReadonlyMap<string, string>> =>
  parseInfo(String(await connection.run(['INFO', section], BULK_TIMEOUT_MS)));

/** Undefined if the server does not tell. */
export async function queryConfigValue(
  { connection }: ConnectedServer,
  name: string,
): Promise<string | undefined> {
  const [reply] = await connection.runAllSettled([['CONFIG', 'GET', name]], timeLimits.slowReply);
  return Array.isArray(reply) && typeof reply[1] === 'string' ? reply[1] : undefined;
}

/** The number of keys by database, from lines such as `db0:keys=3,expires=1`. */
export function keyCountsByDatabase(info: ReadonlyMap<string, string>): Map<number, number> {
  const counts = new Map<number, number>();
  for (const [field, value] of info)
    if (/^db\d+$/.test(field)) counts.set(Number(field.slice(2)), Number(/keys=(\d+)/.exec(value)?.[1] ?? 0));
  return counts;
}

export const sum = (numbers: Iterable<number>): number => [...numbers].reduce((a, b) => a + b, 0);

/** All keys of a server, a page at a time. @throws Failure, Cancelled */
export async function* scanKeys(
  server: ConnectedServer,
  signal: AbortSignal,
  scanOptions: readonly string[] = [],
): AsyncGenerator<{ readonly db: number; readonly keys: Buffer[] }> {
  for (const db of keyCountsByDatabase(await queryInfo(server, 'keyspace')).keys()) {
    let cursor = '0';
    do {
      throwIfCancelled(signal);
      const [page] = await runInDatabase(server, db, [['SCAN', cursor, 'COUNT', SCAN_COUNT, ...scanOptions]]);
      const [nextCursor, keys] = replyItems(page);
      cursor = String(nextCursor);
      yield { db, keys: replyItems(keys).filter(Buffer.isBuffer) };
    } while (cursor !== '0');
  }
}

/** Deletes all keys, but unlike FLUSHALL not what modules keep outside of keys. @throws Failure, Cancelled */
export async function deleteAllKeys(
  server: ConnectedServer,
  signal: AbortSignal,
  beforeEachPage?: () => Promise<void>,
): Promise<void> {
  for await (const { db, keys } of scanKeys(server, signal)) {
    await beforeEachPage?.();
    await runOnEachKey(server, db, 'UNLINK', keys);
  }
}

/**
 * Handles batches, and reads the next one meanwhile. Nothing continues after an error.
 * @param concurrency how many may be handled at the same time
 */
export async function forEachWithReadAhead<T>(
  batches: AsyncIterable<T>,
  handle: (batch: T) => Promise<unknown>,
  concurrency = 1,
): Promise<void> {
  const pendingHandlers: Promise<unknown>[] = [];
  try {
    for await (const batch of batches) {
      if (pendingHandlers.length === concurrency) await pendingHandlers.shift();
      const handlerPromise = handle(batch);
      // It is awaited in a later iteration; this prevents an unhandled rejection until then.
      handlerPromise.catch(() => {});
      pendingHandlers.push(handlerPromise);
    }
  } finally {
    await Promise.allSettled(pendingHandlers);
    await Promise.all(pendingHandlers);
  }
}
