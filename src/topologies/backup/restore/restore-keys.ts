import { Failure, throwIfCancelled } from '../../../core/model/failure';
import { type Text, text } from '../../../core/model/text';
import type { RedisCommand } from '../../../core/redis/reply';
import { DumpedKeyBatch, KEY_RECORD_FORMAT } from '../../compare-data/key-batch';
import {
  BULK_TIMEOUT_MS,
  type ConnectedServer,
  forEachWithReadAhead,
  keyCountsByDatabase,
  MAX_EXPIRY_TIMESTAMP,
  queryInfo,
  replyItems,
  runInDatabase,
  SCAN_COUNT,
  sum,
  tryInDatabase,
} from '../../nodes/keyspace';
import { awaitAllThenThrow } from '../../nodes/wait';
import {
  copyKeepingEvictionProtection,
  hasEvictionProtectedKeys,
  lostEvictionProtectionRemark,
  type SendBatch,
} from './eviction-protection';
import { BACKUP_SERVER_DATABASE_COUNT, type LoadedBackupServer } from './loaded-server';
import type { RestoreScope } from './restore-target';

/** A batch ends with the value that reaches this size, and a larger value is read in pieces. That bounds our memory. */
const BATCH_BYTES = 1024 * 1024;

interface KeyCopyResult {
  /** How many were sent. */
  readonly sentKeyCount: number;
  readonly hasModuleValues: boolean;
  /** How many were rejected for lack of memory. */
  readonly rejectedKeyCount: number;
  /** A remark if keys have lost their protection from eviction. */
  readonly evictionProtectionRemark: Text | undefined;
}

/**
 * Copies every key of a server to the master that owns it, with its database, expiry and protection from eviction.
 * Existing keys are replaced.
 * @param onCopied called with the number of keys in each batch
 * @throws Failure naming the server that failed to return or accept them; LockLostFailure and Cancelled between two batches
 */
export async function copyKeysToMasters(
  { target, operation: { signal, assertLockHeld } }: RestoreScope,
  source: LoadedBackupServer,
  onCopied: (keys: number) => void,
): Promise<KeyCopyResult> {
  let keys = 0;
  let hasModuleValues = false;
  let rejected = 0;
  let protectionRemark: Text | undefined;
  const needsProtection = await hasEvictionProtectedKeys(source.connection);
  /** @returns the number of commands that were rejected for lack of memory */
  const write = async ({ name, connection }: ConnectedServer, batch: DumpedKeyBatch): Promise<number> => {
    const errors = await connection.pipeEncodedCommands(
      encodeRestoreCommands(source, batch),
      batch.count + 1,
      BULK_TIMEOUT_MS,
    );
    const otherError = errors.find(({ code }) => code !== 'OOM');
    if (!otherError) return errors.length;
    throw new Failure(text('{0} rejected the keys', name), {
      why: otherError.message,
      remedies: ['showLog'],
    });
  };
  const copy = (master: ConnectedServer, batch: DumpedKeyBatch): Promise<number> => {
    if (!needsProtection) return write(master, batch);
    const sendToSource: SendBatch = (commands) => tryInDatabase(source, batch.db, commands);
    // Other sources may be piping keys through the same connection.
    const sendToTarget: SendBatch = (commands) =>
      master.connection.pipeEncodedCommands(
        [encodeCommands([['SELECT', String(batch.db)], ...commands])],
        commands.length + 1,
        BULK_TIMEOUT_MS,
      );
    return copyKeepingEvictionProtection(
      batch.keys(),
      { source: sendToSource, target: sendToTarget },
      () => write(master, batch),
      (why) => {
        protectionRemark ??= lostEvictionProtectionRemark(master.name, why);
      },
    );
  };
  await forEachWithReadAhead(readAllBatches(source, signal), async (batch) => {
    await assertLockHeld?.();
    rejected += sum(
      await awaitAllThenThrow(
        batch.groupBy(target.masterOfKey).map(([master, ownedKeys]) => copy(master, ownedKeys)),
      ),
    );
    keys += batch.count;
    hasModuleValues ||= batch.hasModuleValues();
    onCopied(batch.count);
  });
  return {
    sentKeyCount: keys,
    hasModuleValues,
    rejectedKeyCount: rejected,
    evictionProtectionRemark: protectionRemark,
  };
}

/** Reads the first batch, to know that reading works before anything is deleted. @throws Failure, Cancelled */
export async function assertKeysReadable(source: LoadedBackupServer, signal: AbortSignal): Promise<void> {
  await readAllBatches(source, signal).next();
  const scratchDb = scratchDatabaseOf(source);
  if (scratchDb === undefined) return;
  // FLUSHDB would also drop the search indexes.
  const [scratchKey] = await runInDatabase(source, scratchDb, [['RANDOMKEY']]);
  if (Buffer.isBuffer(scratchKey)) await runInDatabase(source, scratchDb, [['UNLINK', scratchKey]]);
}

/** All keys of a server, except those that have expired in the meantime. */
async function* readAllBatches(
  source: LoadedBackupServer,
  signal: AbortSignal,
): AsyncGenerator<DumpedKeyBatch> {
  for (const db of keyCountsByDatabase(await queryInfo(source, 'keyspace')).keys())
    yield* readKeyBatches(source, db, Buffer.alloc(0), signal);
}

/**
 * @param packedKeys packed names of keys; empty for all keys of the database
 * @throws Failure, Cancelled
 */
export async function* readKeyBatches(
  source: LoadedBackupServer,
  db: number,
  packedKeys: Buffer,
  signal: AbortSignal,
): AsyncGenerator<DumpedKeyBatch> {
  const script = readKeysScript(scratchDatabaseOf(source));
  let cursor = '0';
  let unreadKeys = packedKeys;
  do {
    throwIfCancelled(signal);
    const command = ['EVAL', script, '0', cursor, SCAN_COUNT, unreadKeys, String(BATCH_BYTES)];
    const [reply] = await runInDatabase(source, db, [command]);
    const [nextCursor, records, remainingKeys] = replyItems(reply).filter(Buffer.isBuffer);
    if (!records || !remainingKeys) throw new Error('the script returned no keys');
    cursor = String(nextCursor);
    unreadKeys = remainingKeys;
    yield DumpedKeyBatch.of(db, records);
  } while (cursor !== '0' || unreadKeys.length > 0);
}

/** Encodes the commands that restore a batch. Reading them deletes its parked DUMPs. */
export const encodeRestoreCommands = (
  source: LoadedBackupServer,
  batch: DumpedKeyBatch,
): AsyncGenerator<Buffer> =>
  batch.restoreCommands((scratchKey, bytes) =>
    readDumpFromScratchKey(source, scratchDatabaseOf(source) ?? 0, scratchKey, bytes),
  );

/** A database without keys, in which large DUMPs are parked to be read in pieces. */
const scratchDatabaseOf = ({ keyCountByDatabase: keys }: LoadedBackupServer): number | undefined =>
  Array.from({ length: BACKUP_SERVER_DATABASE_COUNT }, (_, db) => db).find((db) => !keys.has(db));

/** Reads a parked DUMP, and deletes it. */
async function* readDumpFromScratchKey(
  source: ConnectedServer,
  db: number,
  name: Buffer,
  bytes: number,
): AsyncGenerator<Buffer> {
  for (let offset = 0; offset < bytes; offset += BATCH_BYTES) {
    const end = Math.min(bytes, offset + BATCH_BYTES);
    const [piece] = await runInDatabase(source, db, [
      ['GETRANGE', name, String(offset), String(end - 1)],
      ...(end === bytes ? [['UNLINK', name]] : []),
    ]);
    if (!Buffer.isBuffer(piece) || piece.length !== end - offset)
      throw new Error('a parked value is incomplete');
    yield piece;
  }
}

function encodeCommands(commands: readonly RedisCommand[]): Buffer {
  const bulk = (word: string | Buffer) => [`$${Buffer.byteLength(word)}\r\n`, word, '\r\n'];
  const parts = commands.flatMap((args) => [`*${args.length}\r\n`, ...args.flatMap(bulk)]);
  return Buffer.concat(parts.map((part) => Buffer.from(part)));
}

/**
 * `expiry` gives a key's time of expiry in ms since 1970, or 0. Servers before 7.0 only report the time that is left,
 * and the clock moves on between two commands, so their results are not exact.
 */
const EXPIRY_FUNCTION = `
local call, exact = redis.call, redis.REDIS_VERSION_NUM ~= nil
local function expiry(key)
  local value = call(exact and 'PEXPIRETIME' or 'PTTL', key)
  if value < 0 then return 0 end
  if exact then return math.min(value, ${MAX_EXPIRY_TIMESTAMP}) end
  local now = call('TIME')
  return now[1] * 1000 + math.floor(now[2] / 1000) + value
end`;

/**
 * Reads keys with their DUMPs until ARGV[4] bytes are reached. Takes cursor and count of a SCAN, and the keys that the
 * last call left unread. Returns the next cursor, the records in one string, and the keys left unread, if any.
 * @param scratchDb an empty database, in which a larger DUMP is left to be read in pieces. The batch ends with that key
 */
const readKeysScript = (scratchDb: number | undefined): string => `${EXPIRY_FUNCTION}
local parking, most = ${scratchDb ?? 'nil'}, tonumber(ARGV[4])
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
    found[#found + 1] = pack(${KEY_RECORD_FORMAT}, #key, key, bytes, expires, #value, '')
    found[#found + 1] = value
    left = left - bytes
  end
end
return {page[1], table.concat(found), #keys > 0 and cmsgpack.pack(keys) or ''}`;
