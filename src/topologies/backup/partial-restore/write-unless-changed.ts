/** Restores a key only if the master still has the value that we saw there. No client gets between check and write. */

import { Failure } from '../../../core/model/failure';
import { text } from '../../../core/model/text';
import type { RedisServerAccess } from '../../../core/monitor/monitor-interfaces';
import { NodeConnection } from '../../../core/redis/connection';
import { ConnectionLostError, ServerError } from '../../../core/redis/reply';
import { compareKeyDigests } from '../../compare-data/compare-keys';
import { type DumpedKeyBatch, KEY_RECORD_FORMAT } from '../../compare-data/key-batch';
import {
  DIGEST_LUA_FUNCTIONS,
  DIGEST_PAGE_BYTES,
  type DigestLine,
  parseDigestLine,
} from '../../compare-data/key-digests';
import { encodeMsgpackStrings } from '../../compare-data/key-pages';
import {
  BULK_TIMEOUT_MS,
  type ConnectedServer,
  replyItems,
  runInDatabase,
  tryInDatabase,
} from '../../nodes/keyspace';
import { serverTargetOf } from '../../nodes/node-handle';
import type { OperationScope } from '../../nodes/operation-scope';
import type { BackupComparison } from '../diff/comparison';
import type { LoadedBackupServer } from '../restore/loaded-server';
import { encodeRestoreCommands } from '../restore/restore-keys';
import type { RestoreTargetMaster } from '../restore/restore-target';
import { ABSENT_KEY_DIGEST } from './find-keys-to-restore';

/** Before Redis 7.0, two readings of one expiry differ by the time between two commands. In ms. */
const EXPIRY_TOLERANCE_MS = 50;

const OUTCOME_WRITTEN = 'w';
const OUTCOME_CHANGED = 'c';
/** One of the two values is too large for one run of a script. */
const OUTCOME_TOO_LARGE = 'l';

/**
 * ARGV[2] has the records of the keys, and ARGV[3] their fingerprints. Returns a letter for each key until it has read a
 * page, and the error that stopped it, if any.
 */
const GUARDED_WRITE_SCRIPT = `${DIGEST_LUA_FUNCTIONS}
local function isUnchanged(line, expected)
  if line == expected or exact then return line == expected end
  local value, expires = line:match('(.*) (%d+)')
  local expectedValue, expectedExpiry = expected:match('(.*) (%d+)')
  return value == expectedValue and math.abs(expires - expectedExpiry) <= ${EXPIRY_TOLERANCE_MS}
end
local outcomes, at, total = {}, 1, 0
for i, expected in ipairs(cmsgpack.unpack(ARGV[3])) do
  local key, bytes, expires, dump
  key, bytes, expires, dump, at = struct.unpack(${KEY_RECORD_FORMAT}, ARGV[2], at)
  local exists = redis.pcall('EXISTS', key)
  if type(exists) == 'table' then return {table.concat(outcomes), exists.err} end
  read = 0
  local line = #dump == bytes and (exists == 0 and '${ABSENT_KEY_DIGEST}' or expected == '${ABSENT_KEY_DIGEST}' and 'other 0' or digestOf(key))
  outcomes[i], total = not line and '${OUTCOME_TOO_LARGE}' or '${OUTCOME_CHANGED}', total + read
  if line and isUnchanged(line, expected) then
    local reply = redis.pcall('RESTORE', key, format('%.0f', expires), dump, 'REPLACE', 'ABSTTL')
    outcomes[i] = not reply.err and '${OUTCOME_WRITTEN}' or nil
    if reply.err then return {table.concat(outcomes), reply.err} end
  end
  if total > ${DIGEST_PAGE_BYTES} then break end
end
return {table.concat(outcomes)}`;

export interface ConditionalKeyWrite {
  readonly source: LoadedBackupServer;
  readonly master: RestoreTargetMaster;
  readonly batch: DumpedKeyBatch;
  /** The digest that the master must have for each key, in the order of the batch. */
  readonly expectedDigests: readonly DigestLine[];
  /** Called with the position of each key that was written, also if a later one fails. */
  onWritten(index: number): void;
}

const keysRejectedFailure = ({ name }: ConnectedServer, why: string): Failure =>
  new Failure(text('{0} rejected the keys', name), { why, remedies: ['showLog'] });

/** @throws Failure, Cancelled, and connection errors */
export async function writeKeysUnlessChanged(
  scope: OperationScope<RedisServerAccess>,
  comparison: BackupComparison,
  write: ConditionalKeyWrite,
): Promise<void> {
  const { master, batch, expectedDigests: fingerprints, onWritten } = write;
  const { command } = await comparison.comparedServerOf(master);
  const indexesToWatch: number[] = command ? [] : [...fingerprints.keys()];
  for (let doneCount = indexesToWatch.length; doneCount < batch.count;) {
    const script = [
      'EVAL',
      GUARDED_WRITE_SCRIPT,
      '0',
      '0',
      batch.slice(doneCount).packRecords(),
      encodeMsgpackStrings(fingerprints.slice(doneCount)),
    ];
    const [reply] = await tryInDatabase(master, batch.db, [script]);
    if (reply instanceof ServerError) {
      // A login may be allowed to run only scripts that read.
      if (!/^NOPERM|unknown command/.test(reply.message)) throw keysRejectedFailure(master, reply.message);
      indexesToWatch.push(...fingerprints.keys().drop(doneCount));
      break;
    }
    const [outcomes = '', error] = replyItems(reply).map(String);
    for (const outcome of outcomes) {
      if (outcome === OUTCOME_WRITTEN) onWritten(doneCount);
      if (outcome === OUTCOME_TOO_LARGE) indexesToWatch.push(doneCount);
      doneCount++;
    }
    if (error !== undefined) throw keysRejectedFailure(master, error);
  }
  if (indexesToWatch.length > 0) await writeWithWatch(scope, comparison, write, indexesToWatch);
}

/** Uses WATCH, for large values and for servers without scripts. It takes several round trips for each key. */
async function writeWithWatch(
  { monitor }: OperationScope<RedisServerAccess>,
  comparison: BackupComparison,
  { source, master, batch, expectedDigests: fingerprints, onWritten }: ConditionalKeyWrite,
  indexes: readonly number[],
): Promise<void> {
  const { db } = batch;
  const target = serverTargetOf(monitor, master.node);
  let wasConnected = false;
  // A connection reopens by itself, and would then write without having watched the key.
  const login = async () => {
    if (wasConnected) throw new ConnectionLostError('connection lost');
    return target.readLogin?.();
  };
  using connection = new NodeConnection({ ...target, readLogin: login });
  await connection.connect(BULK_TIMEOUT_MS);
  wasConnected = true;
  const server = { name: master.name, connection };
  const toleranceMs = (await comparison.comparedServerOf(server)).hasExactExpiry ? 0 : EXPIRY_TOLERANCE_MS;
  for (const index of indexes) {
    const singleKeyBatch = batch.slice(index, index + 1);
    await runInDatabase(server, db, [['UNWATCH'], ['WATCH', ...singleKeyBatch.keys()]]);
    const keys = singleKeyBatch.keys().map((key) => key.toString('latin1'));
    const [currentDigest = ''] = await comparison.readKeyDigests(server, { db, keys });
    if (
      compareKeyDigests(
        parseDigestLine(fingerprints[index] ?? ''),
        parseDigestLine(currentDigest),
        toleranceMs,
      ) !== 'same'
    )
      continue;
    // If MULTI were refused within the pipe, RESTORE would run unguarded.
    await runInDatabase(server, db, [['MULTI']]);
    const [refusal] = await connection.pipeEncodedCommands(
      encodeRestoreCommands(source, singleKeyBatch),
      2,
      BULK_TIMEOUT_MS,
    );
    if (refusal) throw keysRejectedFailure(master, refusal.message);
    const [replies] = await connection.runAllSettledAsBytes([['EXEC']], BULK_TIMEOUT_MS);
    const error = [replies].flat().find((reply: unknown) => reply instanceof Error);
    if (error instanceof Error) throw keysRejectedFailure(master, error.message);
    if (replies) onWritten(index);
  }
}
