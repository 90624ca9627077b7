import { Failure, throwIfCancelled } from '../../../core/model/failure';
import { type Text, text } from '../../../core/model/text';
import type { Command } from '../../../core/redis/reply';
import { KeyBatch, RECORD } from '../../compare-data/key-batch';
import {
  BULK_MS,
  infoOf,
  keyCounts,
  LATEST_EXPIRY,
  listOf,
  readingAhead,
  runIn,
  SCAN_COUNT,
  type Server,
  sum,
  tryIn,
} from '../../compare-data/keyspace';
import { settleAll } from '../../nodes/wait';
import { copyWithProtection, hasProtectedKeys, lostProtection, type Send } from './eviction-protection';
import { DATABASES, type LoadedServer } from './loaded-server';
import type { Restore } from './restore-target';

/** A batch ends with the value that reaches this size, and a larger value is read in pieces. That bounds our memory. */
const BATCH_BYTES = 1024 * 1024;

interface CopiedKeys {
  /** How many were sent. */
  readonly keys: number;
  readonly hasModuleValues: boolean;
  /** How many were rejected for lack of memory. */
  readonly rejected: number;
  /** A remark if keys have lost their protection from eviction. */
  readonly unprotected: Text | undefined;
}

/**
 * Copies every key of a server to the master that owns it, with its database, expiry and protection from eviction. Existing
 * keys are replaced.
 * @param copied called with the number of keys in each batch
 * @throws Failure naming the server that failed to return or accept them; LockLost and Cancelled between two batches
 */
export async function restoreKeys(
  { to, operation: { signal, proveLock } }: Restore,
  from: LoadedServer,
  copied: (keys: number) => void,
): Promise<CopiedKeys> {
  let keys = 0;
  let hasModuleValues = false;
  let rejected = 0;
  let unprotected: Text | undefined;
  const protects = await hasProtectedKeys(from.connection);
  /** @returns the number of commands that were rejected for lack of memory */
  const write = async ({ name, connection }: Server, batch: KeyBatch): Promise<number> => {
    const errors = await connection.pipe(restoreCommands(from, batch), batch.count + 1, BULK_MS);
    const other = errors.find(({ code }) => code !== 'OOM');
    if (!other) return errors.length;
    throw new Failure(text('{0} rejected the keys', name), { why: other.message, remedies: ['showLog'] });
  };
  const copy = (master: Server, batch: KeyBatch): Promise<number> => {
    if (!protects) return write(master, batch);
    const source: Send = (commands) => tryIn(from, batch.db, commands);
    // Other sources may be piping keys through the same connection.
    const target: Send = (commands) =>
      master.connection.pipe(
        [encode([['SELECT', String(batch.db)], ...commands])],
        commands.length + 1,
        BULK_MS,
      );
    return copyWithProtection(
      batch.keys(),
      { source, target },
      () => write(master, batch),
      (why) => {
        unprotected ??= lostProtection(master.name, why);
      },
    );
  };
  await readingAhead(batches(from, signal), async (batch) => {
    await proveLock?.();
    rejected += sum(await settleAll(batch.groupBy(to.ownerOf).map(([master, own]) => copy(master, own))));
    keys += batch.count;
    hasModuleValues ||= batch.hasModuleValues();
    copied(batch.count);
  });
  return { keys, hasModuleValues, rejected, unprotected };
}

/** Reads the first batch, to know that reading works before anything is deleted. @throws Failure, Cancelled */
export async function proveReadable(from: LoadedServer, signal: AbortSignal): Promise<void> {
  await batches(from, signal).next();
  const parking = parkingOf(from);
  if (parking === undefined) return;
  // FLUSHDB would also drop the search indexes.
  const [parked] = await runIn(from, parking, [['RANDOMKEY']]);
  if (Buffer.isBuffer(parked)) await runIn(from, parking, [['UNLINK', parked]]);
}

/** All keys of a server, except those that have expired in the meantime. */
async function* batches(from: LoadedServer, signal: AbortSignal): AsyncGenerator<KeyBatch> {
  for (const db of keyCounts(await infoOf(from, 'keyspace')).keys())
    yield* batchesIn(from, db, Buffer.alloc(0), signal);
}

/** @param chosen packed names of keys; empty for all keys of the database. @throws Failure, Cancelled */
export async function* batchesIn(
  from: LoadedServer,
  db: number,
  chosen: Buffer,
  signal: AbortSignal,
): AsyncGenerator<KeyBatch> {
  const script = readKeys(parkingOf(from));
  let cursor = '0';
  let unread = chosen;
  do {
    throwIfCancelled(signal);
    const command = ['EVAL', script, '0', cursor, SCAN_COUNT, unread, String(BATCH_BYTES)];
    const [reply] = await runIn(from, db, [command]);
    const [next, records, left] = listOf(reply).filter(Buffer.isBuffer);
    if (!records || !left) throw new Error('the script returned no keys');
    cursor = String(next);
    unread = left;
    yield KeyBatch.of(db, records);
  } while (cursor !== '0' || unread.length > 0);
}

/** Encodes the commands that restore a batch. Reading them deletes its parked DUMPs. */
export const restoreCommands = (from: LoadedServer, batch: KeyBatch): AsyncGenerator<Buffer> =>
  batch.restoreCommands((parked, bytes) => unpark(from, parkingOf(from) ?? 0, parked, bytes));

/** A database without keys. */
const parkingOf = ({ keys }: LoadedServer): number | undefined =>
  Array.from({ length: DATABASES }, (_, db) => db).find((db) => !keys.has(db));

/** Reads a parked DUMP, and deletes it. */
async function* unpark(from: Server, db: number, name: Buffer, bytes: number): AsyncGenerator<Buffer> {
  for (let at = 0; at < bytes; at += BATCH_BYTES) {
    const end = Math.min(bytes, at + BATCH_BYTES);
    const [piece] = await runIn(from, db, [
      ['GETRANGE', name, String(at), String(end - 1)],
      ...(end === bytes ? [['UNLINK', name]] : []),
    ]);
    if (!Buffer.isBuffer(piece) || piece.length !== end - at) throw new Error('a parked value is incomplete');
    yield piece;
  }
}

function encode(commands: readonly Command[]): Buffer {
  const bulk = (word: string | Buffer) => [`$${Buffer.byteLength(word)}\r\n`, word, '\r\n'];
  const parts = commands.flatMap((words) => [`*${words.length}\r\n`, ...words.flatMap(bulk)]);
  return Buffer.concat(parts.map((part) => Buffer.from(part)));
}

/**
 * `expiry` gives a key's time of expiry in ms since 1970, or 0. Servers before 7.0 only report the time that is left,
 * and the clock moves on between two commands, so their results are not exact.
 */
const EXPIRY = `
local call, exact = redis.call, redis.REDIS_VERSION_NUM ~= nil
local function expiry(key)
  local value = call(exact and 'PEXPIRETIME' or 'PTTL', key)
  if value < 0 then return 0 end
  if exact then return math.min(value, ${LATEST_EXPIRY}) end
  local now = call('TIME')
  return now[1] * 1000 + math.floor(now[2] / 1000) + value
end`;

/**
 * Reads keys with their DUMPs until ARGV[4] bytes are reached. Takes cursor and count of a SCAN, and the keys that the
 * last call left unread. Returns the next cursor, the records in one string, and the keys left unread, if any.
 * @param parking an empty database, in which a larger DUMP is left to be read in pieces. The batch ends with that key
 */
const readKeys = (parking: number | undefined): string => `${EXPIRY}
local parking, most = ${parking ?? 'nil'}, tonumber(ARGV[4])
local page = ARGV[3] == '' and call('SCAN', ARGV[1], 'COUNT', ARGV[2]) or {ARGV[1], cmsgpack.unpack(ARGV[3])}
local keys, found, left, pack = page[2], {}, most, struct.pack
while left > 0 and #keys > 0 do
  local key = table.remove(keys)
  local expires, value = expiry(key), call('DUMP', key)
  if value then
    local bytes = #value
    if parking and bytes > most then
      local name = table.concat(call('TIME'), '.')
      call('SELECT', parking)
      call('SET', name, value)
      value = value:sub(1, 1) .. name
    end
    -- Not through pack, which copies byte by byte.
    found[#found + 1] = pack(${RECORD}, #key, key, bytes, expires, #value, '')
    found[#found + 1] = value
    left = left - bytes
  end
end
return {page[1], table.concat(found), #keys > 0 and cmsgpack.pack(keys) or ''}`;
