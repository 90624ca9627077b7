import { readReplicationLogs } from '../../core/activity/replication-logs';
import type { StreamPosition } from '../../core/model/copies/copy';
import { throwIfCancelled, warnOnError } from '../../core/model/failure';
import {
  type DivergencePoint,
  lastSharedOffset,
  promotionPointsInInfo,
  streamPositionOf,
} from '../../core/model/losses/divergence-points';
import { divergencePointsInLogsAndInfo } from '../../core/model/losses/replication-log';
import type { ReplicatedWrite, UnreplicatedWrites } from '../../core/model/losses/unreplicated-writes';
import { hasNeverReplicated, type InfoFields } from '../../core/model/parse/info';
import { parseKeyPositions } from '../../core/model/slots/key-positions';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { dataNodes, observedRole } from '../../core/model/topology';
import { asArray } from '../../core/model/util/json';
import type { RedisServerAccess, TopologyReader } from '../../core/monitor/monitor-interfaces';
import type { NodeConnection } from '../../core/redis/connection';
import { BacklogReader } from '../../core/redis/replication-stream';
import { NoReplyError } from '../../core/redis/reply';
import { ProtocolError } from '../../core/redis/tokenizer';
import { timeLimits } from '../../core/time-limits';
import { keyCountsByDatabase } from '../nodes/keyspace';
import { openDedicatedConnection, serverTargetOf } from '../nodes/node-handle';
import type { TopologyOperationScope } from '../nodes/operation-scope';
import { isServerRequestError } from '../nodes/server-errors';
import { ReplicatedWriteCollector } from './write-list';

/**
 * Writes are paused while the backlog is read. Otherwise, they could push its beginning out, and the reader would satisfy
 * `min-replicas-to-write`. A longer pause is tried if this process has been too slow for the one before.
 */
const PAUSE_DURATIONS_MS = [300, 2000] as const;

/** The list is kept in memory, so this much of a very large backlog is read at most. */
const MAX_READ_BYTES = 64 * 1024 * 1024;

/** Another node, and the last offset that it has in common with the master. */
interface NodeWithSharedHistory {
  readonly node: NodeSnapshot;
  readonly lastSharedOffset: number;
}

/**
 * Reads from a master's replication backlog which of its writes each other node lacks. That starts no synchronization,
 * and no sentinel learns of a new replica.
 * @param options `isPaused` if the caller has paused the master's writes
 * @returns undefined if the node is not a responding master, or refuses the read, which is logged
 * @throws Failure, Cancelled
 */
export async function readUnreplicatedWrites(
  scope: TopologyOperationScope<RedisServerAccess>,
  master: NodeSnapshot,
  { isPaused = false }: { readonly isPaused?: boolean } = {},
): Promise<UnreplicatedWrites | undefined> {
  if (observedRole(master) !== 'master') return undefined;
  const isExpected = (error: unknown): boolean =>
    isServerRequestError(error) || error instanceof ProtocolError;
  return readBacklog(scope, master, isPaused ? [0] : PAUSE_DURATIONS_MS).catch(
    warnOnError(scope.monitor.log, `reading the backlog of ${master.name}`, isExpected),
  );
}

async function readBacklog(
  scope: TopologyOperationScope<RedisServerAccess>,
  master: NodeSnapshot,
  pausesMs: readonly number[],
): Promise<UnreplicatedWrites | undefined> {
  const { monitor, operation } = scope;
  using connection = openDedicatedConnection(monitor, master);
  const [commandTable, divergencePoints] = await Promise.all([
    connection.run(['COMMAND'], timeLimits.slowReply),
    findDivergencePoints(scope, master),
  ]);
  using reader = await BacklogReader.open(serverTargetOf(monitor, master));
  throwIfCancelled(operation.signal);
  const info = await readPausedInfo(reader, pausesMs);
  if (info.get('role') !== 'master') return undefined;
  const endPosition = {
    replicationId: info.get('master_replid') ?? '',
    offset: Number(info.get('master_repl_offset')),
  };
  // A stream that begins with what was loaded from disk may have writes that no offset counts.
  const trustedDivergencePoints = divergencePoints.filter(
    ({ node }) => node !== master.id || !hasNeverReplicated(info),
  );
  const relatedNodes = findNodesWithSharedHistory(scope, master, endPosition, trustedDivergencePoints);
  const isReadable = ({ lastSharedOffset: offset }: NodeWithSharedHistory): boolean =>
    info.get('repl_backlog_active') === '1' &&
    offset + 1 >= Number(info.get('repl_backlog_first_byte_offset')) &&
    endPosition.offset - offset <= MAX_READ_BYTES;
  const furthestBehind = relatedNodes.find(isReadable);
  const writeCollector = new ReplicatedWriteCollector(
    parseKeyPositions(commandTable),
    Number(info.get('expired_keys')) > 0,
    serverTime(info),
    onlyDatabase(info),
  );
  if (furthestBehind && furthestBehind.lastSharedOffset < endPosition.offset)
    await reader.read(
      endPosition.replicationId,
      furthestBehind.lastSharedOffset,
      endPosition.offset,
      (command, offset) => writeCollector.add(command, offset),
    );
  await resolveKeys(connection, writeCollector);
  const expiries = furthestBehind
    ? await findDeletionsMissingOn(scope, furthestBehind.node, writeCollector.possibleExpiries)
    : new Set();
  const writes = writeCollector.writes.filter((write) => !expiries.has(write));
  const missingWritesByNode = relatedNodes.map((related) => ({
    node: related.node.id,
    offset: related.lastSharedOffset,
    count: isReadable(related)
      ? writes.filter(({ offset }) => offset > related.lastSharedOffset).length
      : undefined,
  }));
  const backlogSize = Math.min(MAX_READ_BYTES, Number(info.get('repl_backlog_size')));
  const hasOverflowed = relatedNodes.some(
    (one) => !isReadable(one) && endPosition.offset - one.lastSharedOffset > backlogSize,
  );
  return {
    end: endPosition,
    after: missingWritesByNode,
    writes,
    ...(hasOverflowed && { overflowedBacklog: backlogSize }),
  };
}

/** @throws NoReplyError if even the longest pause may lapse before the backlog is asked for */
async function readPausedInfo(reader: BacklogReader, pausesMs: readonly number[]): Promise<InfoFields> {
  for (const pauseMs of pausesMs) {
    const sentAt = performance.now();
    const info = await reader.readInfo(pauseMs);
    if (pauseMs === 0 || performance.now() - sentAt < pauseMs / 3) return info;
  }
  throw new NoReplyError('it replies too slowly');
}

/** INFO reports only each master's last promotion. The logs are read if that does not lead to another master. */
async function findDivergencePoints(
  scope: TopologyOperationScope<TopologyReader>,
  master: NodeSnapshot,
): Promise<DivergencePoint[]> {
  const { monitor, topology } = scope;
  const divergencePoints = promotionPointsInInfo(topology);
  const position = streamPositionOf(master);
  const relatedNodes = position ? findNodesWithSharedHistory(scope, master, position, divergencePoints) : [];
  if (relatedNodes.some(({ node }) => observedRole(node) === 'master')) return divergencePoints;
  return divergencePointsInLogsAndInfo(topology, await readReplicationLogs(monitor, topology));
}

/** The nodes that share history with the master. The node that lacks the most comes first. */
function findNodesWithSharedHistory(
  { topology }: TopologyOperationScope<TopologyReader>,
  master: NodeSnapshot,
  endPosition: StreamPosition,
  divergencePoints: readonly DivergencePoint[],
): NodeWithSharedHistory[] {
  return dataNodes(topology)
    .flatMap((node) => {
      const position = node.id === master.id ? undefined : streamPositionOf(node);
      const offset = position && lastSharedOffset(endPosition, position, divergencePoints);
      return offset === undefined ? [] : [{ node, lastSharedOffset: offset }];
    })
    .sort((a, b) => a.lastSharedOffset - b.lastSharedOffset);
}

const serverTime = (info: InfoFields): number => Number(info.get('server_time_usec')) / 1000;

function onlyDatabase(info: InfoFields): number | undefined {
  const [first = 0, ...others] = keyCountsByDatabase(info).keys();
  return others.length === 0 ? first : undefined;
}

async function resolveKeys(
  connection: NodeConnection,
  { writesWithUnknownKeys }: ReplicatedWriteCollector,
): Promise<void> {
  const commands = writesWithUnknownKeys.map(({ args }) => ['COMMAND', 'GETKEYS', ...args.map(bytesOf)]);
  const replies = await connection.runAllSettledAsBytes(commands, timeLimits.slowReply);
  // A command without keys gets an error.
  for (const [i, { write }] of writesWithUnknownKeys.entries())
    write.keys = asArray(replies[i]).flatMap((key) => (Buffer.isBuffer(key) ? key.toString('latin1') : []));
}

/** The deletions of keys that the other node lacks too. Nothing is lost with them, whether they are expiries or not. */
async function findDeletionsMissingOn(
  { monitor }: TopologyOperationScope<RedisServerAccess>,
  otherNode: NodeSnapshot,
  deletions: readonly ReplicatedWrite[],
): Promise<Set<ReplicatedWrite>> {
  const expiries = new Set<ReplicatedWrite>();
  using connection = openDedicatedConnection(monitor, otherNode);
  for (const [database, deletionsInDatabase] of Map.groupBy(deletions, (write) => write.database)) {
    if (database === undefined) continue;
    const commands = deletionsInDatabase.map(({ keys }) => ['EXISTS', ...keys.map(bytesOf)]);
    // Only a cluster knows READONLY. Its error elsewhere does no harm.
    const replies = await connection.runAllSettledAsBytes(
      [['READONLY'], ['SELECT', String(database)], ...commands],
      timeLimits.slowReply,
    );
    for (const [i, write] of deletionsInDatabase.entries()) if (replies[i + 2] === 0) expiries.add(write);
  }
  return expiries;
}

const bytesOf = (value: string): Buffer => Buffer.from(value, 'latin1');
