/** Restores a key only if the master still has the value that we saw there. No client gets between check and write. */

import { Failure } from '../../../core/model/failure';
import { text } from '../../../core/model/text';
import { NodeConnection } from '../../../core/redis/connection';
import { ConnectionLost, ServerError } from '../../../core/redis/reply';
import { compareDigests } from '../../compare-data/compare-keys';
import { type KeyBatch, RECORD } from '../../compare-data/key-batch';
import { DIGEST_FUNCTIONS, type DigestLine, PAGE_BYTES, parseDigest } from '../../compare-data/key-digests';
import { packStrings } from '../../compare-data/key-pages';
import { BULK_MS, listOf, runIn, type Server, tryIn } from '../../compare-data/keyspace';
import { targetOf, type Work } from '../../nodes/node-handle';
import type { Comparison } from '../diff/comparison';
import type { LoadedServer } from '../restore/loaded-server';
import { restoreCommands } from '../restore/restore-keys';
import type { Master } from '../restore/restore-target';
import { ABSENT } from './choose-keys';

/** Before Redis 7.0, two readings of one expiry differ by the time between two commands. In ms. */
const JITTER_MS = 50;

const WRITTEN = 'w';
const CHANGED = 'c';
/** One of the two values is too large for one run of a script. */
const TOO_LARGE = 'l';

/**
 * ARGV[2] has the records of the keys, and ARGV[3] their fingerprints. Returns a letter for each key until it has read a
 * page, and the error that stopped it, if any.
 */
const WRITE = `${DIGEST_FUNCTIONS}
local function isUnchanged(line, expected)
  if line == expected or exact then return line == expected end
  local value, expires = line:match('(.*) (%d+)')
  local expectedValue, expectedExpiry = expected:match('(.*) (%d+)')
  return value == expectedValue and math.abs(expires - expectedExpiry) <= ${JITTER_MS}
end
local outcomes, at, total = {}, 1, 0
for i, expected in ipairs(cmsgpack.unpack(ARGV[3])) do
  local key, bytes, expires, dump
  key, bytes, expires, dump, at = struct.unpack(${RECORD}, ARGV[2], at)
  local exists = redis.pcall('EXISTS', key)
  if type(exists) == 'table' then return {table.concat(outcomes), exists.err} end
  read = 0
  local line = #dump == bytes and (exists == 0 and '${ABSENT}' or expected == '${ABSENT}' and 'other 0' or digestOf(key))
  outcomes[i], total = not line and '${TOO_LARGE}' or '${CHANGED}', total + read
  if line and isUnchanged(line, expected) then
    local reply = redis.pcall('RESTORE', key, format('%.0f', expires), dump, 'REPLACE', 'ABSTTL')
    outcomes[i] = not reply.err and '${WRITTEN}' or nil
    if reply.err then return {table.concat(outcomes), reply.err} end
  end
  if total > ${PAGE_BYTES} then break end
end
return {table.concat(outcomes)}`;

export interface GuardedWrite {
  readonly source: LoadedServer;
  readonly master: Master;
  readonly batch: KeyBatch;
  /** What the master must have under each name, in the order of the batch. */
  readonly fingerprints: readonly DigestLine[];
  /** Called with the position of each key that was written, also if a later one fails. */
  onWritten(index: number): void;
}

const rejected = ({ name }: Server, why: string): Failure =>
  new Failure(text('{0} rejected the keys', name), { why, remedies: ['showLog'] });

/** @throws Failure, Cancelled, and connection errors */
export async function writeUnlessChanged(
  work: Work,
  comparison: Comparison,
  write: GuardedWrite,
): Promise<void> {
  const { master, batch, fingerprints, onWritten } = write;
  const { command } = await comparison.sideOf(master);
  const watched: number[] = command ? [] : [...fingerprints.keys()];
  for (let done = watched.length; done < batch.count;) {
    const script = [
      'EVAL',
      WRITE,
      '0',
      '0',
      batch.slice(done).packed(),
      packStrings(fingerprints.slice(done)),
    ];
    const [reply] = await tryIn(master, batch.db, [script]);
    if (reply instanceof ServerError) {
      // A login may be allowed to run only scripts that read.
      if (!/^NOPERM|unknown command/.test(reply.message)) throw rejected(master, reply.message);
      watched.push(...fingerprints.keys().drop(done));
      break;
    }
    const [outcomes = '', error] = listOf(reply).map(String);
    for (const outcome of outcomes) {
      if (outcome === WRITTEN) onWritten(done);
      if (outcome === TOO_LARGE) watched.push(done);
      done++;
    }
    if (error !== undefined) throw rejected(master, error);
  }
  if (watched.length > 0) await writeWatched(work, comparison, write, watched);
}

/** Uses WATCH, for large values and for servers without scripts. It takes several round trips for each key. */
async function writeWatched(
  { monitor }: Work,
  comparison: Comparison,
  { source, master, batch, fingerprints, onWritten }: GuardedWrite,
  indexes: readonly number[],
): Promise<void> {
  const { db } = batch;
  const target = targetOf(monitor, master.node);
  let wasConnected = false;
  // A connection reopens by itself, and would then write without having watched the key.
  const login = async () => {
    if (wasConnected) throw new ConnectionLost('connection lost');
    return target.login?.();
  };
  using connection = new NodeConnection({ ...target, login });
  await connection.connect(BULK_MS);
  wasConnected = true;
  const server = { name: master.name, connection };
  const toleranceMs = (await comparison.sideOf(server)).isExact ? 0 : JITTER_MS;
  for (const index of indexes) {
    const one = batch.slice(index, index + 1);
    await runIn(server, db, [['UNWATCH'], ['WATCH', ...one.keys()]]);
    const keys = one.keys().map((key) => key.toString('latin1'));
    const [now = ''] = await comparison.fingerprints(server, { db, keys });
    if (compareDigests(parseDigest(fingerprints[index] ?? ''), parseDigest(now), toleranceMs) !== 'same')
      continue;
    // If MULTI were refused within the pipe, RESTORE would run unguarded.
    await runIn(server, db, [['MULTI']]);
    const [refusal] = await connection.pipe(restoreCommands(source, one), 2, BULK_MS);
    if (refusal) throw rejected(master, refusal.message);
    const [replies] = await connection.batchBytes([['EXEC']], BULK_MS);
    const error = [replies].flat().find((reply: unknown) => reply instanceof Error);
    if (error instanceof Error) throw rejected(master, error.message);
    if (replies) onWritten(index);
  }
}
