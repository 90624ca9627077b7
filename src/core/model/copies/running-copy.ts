/** Describes the data in a server's memory by its reply to INFO. */

import { parseCommandCounts } from '../parse/client-list';
import { hasStatsSinceStart, type InfoFields, parseReplicationFacts, parseServerFacts } from '../parse/info';
import { hasFunctionsOrIndexes, hasUnknownModule } from '../parse/non-key-data';
import type { MasterFacts, ReplicaFacts, ServerFacts } from '../snapshot';
import {
  type DataCopy,
  endOfStream,
  positionLinksFrom,
  type StreamBounds,
  type StreamPosition,
  UNKNOWN_DATA_COPY,
} from './copy';

type Replication = MasterFacts | ReplicaFacts;

/** The position at which a server's current stream took over from the one before. */
export const divergencePositionOf = ({ formerHistory: former }: Replication): StreamPosition[] =>
  former && !former.mayBeDropped ? [{ replicationId: former.id, offset: former.endOffset - 1 }] : [];

/** A replica that has no position reports the offset 1. */
const hasPosition = (replication: Replication): boolean =>
  replication.role === 'master' || replication.offset !== 1 || replication.linkStatus === 'up';

export function dataCopyFromReply(
  { keyCount: keys, isLoading: loading }: ServerFacts,
  replication: Replication,
): DataCopy {
  if (loading) return UNKNOWN_DATA_COPY;
  const { replicationId, offset } = replication;
  const current = hasPosition(replication) ? [{ replicationId, offset }] : [];
  const divergencePositions = divergencePositionOf(replication);
  const isAtDivergence =
    divergencePositions[0]?.offset === offset && !replication.formerHistory?.hasUncountedWrites;
  return {
    kind: 'whole',
    content: keys > 0 ? 'data' : 'empty',
    keyCount: keys,
    // Say a master reports offset 100, and its replica, asked a moment later, 120.
    // The replica is not ahead, so a master counts as having its whole stream.
    reaches: [
      ...(replication.role === 'master' ? [endOfStream(replicationId)] : current),
      ...divergencePositions,
    ],
    endsAt: [...current, ...(isAtDivergence ? divergencePositions : [])],
    positionLinks: divergencePositions.map((to) => ({ from: { replicationId, offset: to.offset }, to })),
    hasFormerStream: replication.formerHistory !== undefined,
    isWritableReplica: replication.role === 'replica' && !replication.readOnly,
  };
}

/** @param info the reply to INFO ALL, whose counters tell more than {@link dataCopyFromReply} knows */
export function dataCopyFromInfo(info: InfoFields): DataCopy {
  const replication = parseReplicationFacts(info);
  if (!replication) return UNKNOWN_DATA_COPY;
  const basicCopy = dataCopyFromReply(parseServerFacts(info), replication);
  if (basicCopy === UNKNOWN_DATA_COPY) return basicCopy;
  const copy = basicCopy.content === 'empty' ? { ...basicCopy, content: nonKeyContentOf(info) } : basicCopy;
  if (!isDataUnchangedSinceStart(info)) return copy;
  const divergencePositions = divergencePositionOf(replication);
  const isInStream =
    replication.role === 'master'
      ? copy.hasFormerStream
      : replication.offset > 1 || replication.linkStatus === 'up';
  // A rewritten append-only file leaves no trace of keys that were deleted.
  const hasNoEarlierData = !isInStream && info.get('aof_enabled') !== '1';
  return {
    ...copy,
    content: copy.content === 'empty' && hasNoEarlierData ? 'blank' : copy.content,
    endsAt: [...copy.endsAt, ...divergencePositions],
    // Say it was promoted at offset 100 and is at 128 without any write. The rest is pings, so a node at 100 lacks nothing.
    positionLinks: [
      ...copy.positionLinks,
      ...divergencePositions.flatMap((from) => positionLinksFrom(from, copy.endsAt)),
    ],
  };
}

function nonKeyContentOf(info: InfoFields): DataCopy['content'] {
  if (hasFunctionsOrIndexes(info)) return 'data';
  return hasUnknownModule(info) ? 'unknown' : 'empty';
}

/** Adds what is known of the data that a server has loaded at its start, and has not replaced since. */
export function withLoadedBounds(
  copy: DataCopy,
  info: InfoFields,
  { reaches, endsAt }: StreamBounds,
): DataCopy {
  const replication = parseReplicationFacts(info);
  if (!replication) return copy;
  const { replicationId, offset, role } = replication;
  // What a master has loaded from disk is there before its stream begins, so even a replica that is far behind has it.
  const from = {
    replicationId,
    offset: role === 'master' ? (divergencePositionOf(replication)[0]?.offset ?? 0) : offset,
  };
  return {
    ...copy,
    reaches: [...copy.reaches, ...reaches],
    endsAt: [...copy.endsAt, ...endsAt],
    positionLinks: [
      ...copy.positionLinks,
      ...(hasPosition(replication) ? positionLinksFrom(from, reaches) : []),
    ],
  };
}

/**
 * The commands that peers, monitoring and common reads send. The commands of a script are counted by their own names
 * too.
 */
const NON_WRITING_COMMANDS = new Set(
  `acl auth bgrewriteaof bgsave client cluster command config dbsize dump eval eval_ro exec exists get getrange hello hget hgetall
  ft._list info keys lastsave latency lrange memory mget module multi pexpiretime ping psync pttl publish readonly replconf replicaof role save
  scan select slaveof slowlog smembers strlen subscribe ttl type wait zrange hscan sscan xrange xinfo xpending hpexpiretime time`.split(
    /\s+/,
  ),
);

const executedCommands = (info: InfoFields): string[] =>
  [...info].flatMap(([name, line]) =>
    line.startsWith('calls=0,') || name === 'cmdstat_function|list'
      ? []
      : (/^cmdstat_([^|]+)/.exec(name)?.[1]?.toLowerCase() ?? []),
  );

/** Whether no client and no master has sent a write since the server started. */
export const hasRunNoWrite = (info: InfoFields): boolean =>
  hasStatsSinceStart(info) && executedCommands(info).every((name) => NON_WRITING_COMMANDS.has(name));

/** Whether a replica was sent only keys that were deleted again, as when we check it. A DEL without effect is not sent. */
export function hasReceivedNoKey(info: InfoFields): boolean {
  const calls = (command: string): number => parseCommandCounts(info).get(command)?.executed ?? 0;
  const writes = executedCommands(info).filter((name) => !NON_WRITING_COMMANDS.has(name));
  return (
    hasStatsSinceStart(info) &&
    writes.every((name) => name === 'set' || name === 'del') &&
    calls('set') <= calls('del')
  );
}

/**
 * A value that is equal for two replies of a server only if it has run no write in between. Unlike the count of
 * changes, it outlasts a save. Undefined if the counts were reset, or if a module may write by itself.
 */
export function writeFingerprint(info: InfoFields): string | undefined {
  if (!hasStatsSinceStart(info) || hasUnknownModule(info)) return undefined;
  const writes = [...info].filter((entry) =>
    executedCommands(new Map([entry])).some((name) => !NON_WRITING_COMMANDS.has(name)),
  );
  return [info.get('run_id'), info.get('master_replid'), ...writes.sort()].join();
}

/** Whether a server has applied no write since it started. Saving and flushing reset its count of changes. */
export function isDataUnchangedSinceStart(info: InfoFields): boolean {
  const wasReset =
    info.get('rdb_last_bgsave_time_sec') !== '-1' ||
    !hasStatsSinceStart(info) ||
    executedCommands(info).some((name) => /^(save|flush)/.test(name));
  return info.get('rdb_changes_since_last_save') === '0' && (!wasReset || hasRunNoWrite(info));
}

/** Whether its append-only file is up to date with its memory. After a full synchronization, it is not until a rewrite ends. */
export const isAofCurrent = (info: InfoFields): boolean =>
  info.get('aof_enabled') === '1' &&
  info.get('aof_last_write_status') === 'ok' &&
  info.get('aof_rewrite_in_progress') === '0' &&
  info.get('aof_rewrite_scheduled') === '0' &&
  info.get('aof_last_bgrewrite_status') === 'ok';

/** Differs between two replies of a server if its data has changed in between. */
export const dataFingerprint = (info: InfoFields): string =>
  [
    'run_id',
    'master_replid',
    'slave_repl_offset',
    'rdb_changes_since_last_save',
    'rdb_last_save_time',
    'rdb_saves',
    'cmdstat_save',
    'cmdstat_flushall',
    'evicted_keys',
  ]
    .map((field) => info.get(field))
    .join();
