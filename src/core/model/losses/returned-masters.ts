/**
 * A master that Docker restarts comes back as a master, even if it has been replaced, and with a stream of no known history.
 * Offsets do not count the writes that it accepts until it is demoted, but its command statistics do.
 */

import { endOfStream, type StreamPosition } from '../copies/copy';
import { parseCommandCounts } from '../parse/client-list';
import type { InfoFields } from '../parse/info';
import type { TopologySnapshot } from '../snapshot';
import { findNodeAt } from '../topology';
import type { WriteCount } from '../write-count';
import { lastSharedOffset } from './divergence-points';
import { divergencePointsInLogsAndInfo, findRefusingStreamId, type ReplicationLogs } from './replication-log';
import type { RestartRollback } from './restarted-masters';

/**
 * A master that ran beside its successor after a restart, and then copied it. Nodes are given by id, and times are the
 * server's.
 */
export interface ReturnedMaster {
  readonly node: string;
  readonly successor: string;
  /** The replication id that it had in between. */
  readonly interimReplicationId: string;
  /** How much the successor has of the stream from before the restart. */
  readonly positionKeptBySuccessor: StreamPosition;
  readonly startedAt: number;
  readonly demotedAt: number;
  /** Whether it has neither been promoted nor copied a master again since. */
  readonly hasSameDataSinceDemotion: boolean;
}

/** A cluster has none: a master rejects writes after its start, until it has heard of its replacement. */
export function findReturnedMasters(topology: TopologySnapshot, logs: ReplicationLogs): ReturnedMaster[] {
  if (topology.shape === 'cluster') return [];
  const divergencePoints = divergencePointsInLogsAndInfo(topology, logs);
  return [...logs].flatMap(([node, { failedResyncs, promotions, syncTimes }]) =>
    failedResyncs.flatMap(({ at, position, masterSince, promotion }) => {
      if (masterSince === undefined) return [];
      const lastLinkedAt = syncTimes.findLast((time) => time <= masterSince) ?? Number.NEGATIVE_INFINITY;
      const replicaPromotion = divergencePoints.findLast(
        (divergencePoint) =>
          divergencePoint.master !== undefined &&
          findNodeAt(topology, ...divergencePoint.master)?.id === node &&
          divergencePoint.at !== undefined &&
          divergencePoint.at > lastLinkedAt &&
          divergencePoint.at <= at,
      );
      // Sentinels can also replace a promoted node by one that has never followed it.
      const successorStream = promotion && findRefusingStreamId(logs, position);
      const replacement =
        replicaPromotion ?? divergencePoints.find(({ replicationId }) => replicationId === successorStream);
      // If a node has continued its new stream, offsets tell what was discarded.
      if (
        !replacement ||
        lastSharedOffset(position, endOfStream(replacement.replicationId), divergencePoints) !== undefined
      )
        return [];
      const hasSameCopy = [...failedResyncs, ...promotions].every((event) => event.at <= at);
      const stream = position.replicationId;
      return [
        {
          node,
          successor: replacement.node,
          interimReplicationId: stream,
          positionKeptBySuccessor: replacement.parentStreamPosition,
          startedAt: masterSince,
          demotedAt: at,
          hasSameDataSinceDemotion: hasSameCopy,
        },
      ];
    }),
  );
}

/**
 * Whether a replica has copied a returned master for a while, but the successor has kept all that the replica
 * discarded.
 */
export const isRollbackUndoneBySuccessor = (
  returned: ReturnedMaster,
  { loss, offset }: RestartRollback,
): boolean =>
  returned.node === loss.node &&
  returned.positionKeptBySuccessor.replicationId === loss.stream &&
  returned.positionKeptBySuccessor.offset >= offset;

/** Unlike DEL or LPOP, these hardly ever succeed without changing data. */
const DATA_CHANGING_COMMANDS: ReadonlySet<string> = new Set(
  `append decr decrby getset hincrby hincrbyfloat hmset hset incr incrby incrbyfloat lpush mset psetex restore rpush set setex
  xadd zincrby`.split(/\s+/),
);

/**
 * How many writes clients have sent to a server that is a replica now.
 * @param info its reply to INFO ALL
 * @param writeCommands the names of the commands that write
 * @param replicatedCallCounts by name, how many commands it had received from its master at the time of that reply
 */
export function countClientWrites(
  info: InfoFields,
  writeCommands: ReadonlySet<string>,
  replicatedCallCounts: ReadonlyMap<string, number>,
): WriteCount {
  const calls = new Map<string, number>();
  for (const [fullName, { executed: done }] of parseCommandCounts(info)) {
    const [name = ''] = fullName.split('|');
    if (writeCommands.has(fullName)) calls.set(name, (calls.get(name) ?? 0) + done);
  }
  const clientCalls = [...calls]
    .map(([name, count]) => ({ name, count: count - (replicatedCallCounts.get(name) ?? 0) }))
    .filter(({ count }) => count > 0);
  if (clientCalls.length === 0) return { least: 0, most: 0 };
  const dataChangingCalls = clientCalls.filter(({ name }) => DATA_CHANGING_COMMANDS.has(name));
  return { least: dataChangingCalls.reduce((sum, { count }) => sum + count, 0) };
}
