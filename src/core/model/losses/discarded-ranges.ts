/** Finds the parts of replication streams that nodes have discarded, from their replies, their logs and the backups. */

import type { Backup } from '../backup';
import { endOfStream, type StreamPosition } from '../copies/copy';
import type { TopologySnapshot } from '../snapshot';
import { dataNodes, findNodeAt, mastersOf, observedRole } from '../topology';
import { type DivergencePoint, lastSharedOffset, streamPositionOf } from './divergence-points';
import {
  divergencePointsInLogsAndInfo,
  type FailedResync,
  type LoggedPromotion,
  type ReplicationLogs,
} from './replication-log';

/** A part of a master's stream that the master which replaced it does not have. Nodes are given by id. */
export interface DiscardedStreamRange {
  /** The master that wrote it. */
  readonly node: string;
  readonly successor: string;
  /** The offset of the last byte before the range. */
  readonly afterOffset: number;
  readonly end: StreamPosition;
  /** False if only a replica discarded it, after the master had gone. */
  readonly wasDiscardedByMaster: boolean;
  /** When it was discarded, by the server's clock. Undefined if no log tells. */
  readonly discardedAt: number | undefined;
  /** The promotion at which the streams parted, if a log has it. */
  readonly promotion: Partial<LoggedPromotion> | undefined;
  readonly backup: Backup | undefined;
}

/** Both ends of a link that still works notice its end within this time. */
const LINK_LOSS_TOLERANCE_MS = 1000;

/**
 * Whether the successor heard from the master until their link ended. Otherwise, the range may have begun long before
 * that.
 */
export const wasLinkAliveUntilLost = (
  { node, promotion }: DiscardedStreamRange,
  logs: ReplicationLogs,
): boolean =>
  logs
    .get(node)
    ?.replicaLostTimes.some(
      (at) => Math.abs(at - (promotion?.linkLostAt ?? Number.NaN)) <= LINK_LOSS_TOLERANCE_MS,
    ) === true;

interface StreamDivergence {
  readonly successor: string;
  readonly afterOffset: number;
}

interface StreamHistory {
  readonly topology: TopologySnapshot;
  readonly logs: ReplicationLogs;
  readonly divergencePoints: readonly (DivergencePoint & Partial<LoggedPromotion>)[];
}

/** At most one for each stream. @param backups newest first */
export function findDiscardedRanges(
  topology: TopologySnapshot,
  logs: ReplicationLogs,
  backups: readonly Backup[],
): DiscardedStreamRange[] {
  const history = { topology, logs, divergencePoints: divergencePointsInLogsAndInfo(topology, logs) };
  const topologyBackups = backups.filter((backup) => backup.topology.id === topology.id);
  const ranges = [
    ...[...logs].flatMap(([node, { failedResyncs }]) =>
      failedResyncs.flatMap((one) => rangeInLog(history, node, one) ?? []),
    ),
    ...topologyBackups.flatMap((backup) => rangeInBackup(history, backup) ?? []),
  ].filter(
    ({ afterOffset: after, end }) =>
      after < end.offset && (divergenceFromClosestMaster(history, end)?.afterOffset ?? 0) < end.offset,
  );
  return [...Map.groupBy(ranges, ({ end }) => end.replicationId).values()].map(mergeRanges);
}

/** The master's own account comes before those of its replicas, which may have received less. */
function mergeRanges(ranges: readonly DiscardedStreamRange[]): DiscardedStreamRange {
  const best = ranges.reduce((a, b) =>
    (Number(b.wasDiscardedByMaster) - Number(a.wasDiscardedByMaster) || b.end.offset - a.end.offset) > 0
      ? b
      : a,
  );
  return { ...best, backup: ranges.find(({ backup }) => backup)?.backup };
}

function rangeInLog(
  history: StreamHistory,
  node: string,
  resync: FailedResync,
): DiscardedStreamRange | undefined {
  const { position: end, wasMaster, at } = resync;
  const divergence = findDivergence(history, end);
  if (!divergence) return undefined;
  const promotion = promotionAt(history, end, divergence);
  // Without a promotion, the master has restarted, and an append-only file may have had more than its offset tells.
  const writerId = wasMaster
    ? node
    : promotion?.master && findNodeAt(history.topology, ...promotion.master)?.id;
  if (writerId === undefined || writerId === divergence.successor) return undefined;
  return {
    node: writerId,
    ...divergence,
    end,
    wasDiscardedByMaster: wasMaster,
    discardedAt: at,
    promotion,
    backup: undefined,
  };
}

/** A paused master was backed up with its position, and has become a replica since. */
function rangeInBackup(history: StreamHistory, backup: Backup): DiscardedStreamRange | undefined {
  const end = backup.ownWrites?.end;
  const node = dataNodes(history.topology).find(({ name }) => name === backup.shards[0]?.node);
  const divergence =
    end && node && observedRole(node) === 'replica' ? findDivergence(history, end) : undefined;
  if (!end || !node || !divergence) return undefined;
  const promotion = promotionAt(history, end, divergence);
  return {
    node: node.id,
    ...divergence,
    end,
    wasDiscardedByMaster: true,
    discardedAt: undefined,
    promotion,
    backup,
  };
}

const promotionAt = (
  { divergencePoints }: StreamHistory,
  end: StreamPosition,
  { afterOffset: after }: StreamDivergence,
): StreamHistory['divergencePoints'][number] | undefined =>
  divergencePoints.find(
    ({ parentStreamPosition: parent }) =>
      parent.offset === after && lastSharedOffset(end, parent, divergencePoints) === after,
  );

/** Where the master that refused to continue from a position had left that stream; without such a refusal, today's master. */
function findDivergence(history: StreamHistory, position: StreamPosition): StreamDivergence | undefined {
  const { logs, divergencePoints } = history;
  const divergences = [...logs].flatMap(([refusingNode, { psyncRefusals: refusals }]) =>
    refusals.flatMap((refusal): Partial<StreamDivergence>[] => {
      if (refusal.kind === 'otherId') {
        if (refusal.requestedId !== position.replicationId) return [];
        // A replica refuses its own replicas too, so the successor is the node that began the stream.
        const successor =
          divergencePoints.find(({ replicationId }) => replicationId === refusal.masterId)?.node ??
          refusingNode;
        const after = lastSharedOffset(position, endOfStream(refusal.masterId), divergencePoints);
        return [after === undefined ? {} : { successor, afterOffset: after }];
      }
      const { requestedOffset, lastOffset } = refusal;
      const isDivergenceOfRefusingNode = ({ node, parentStreamPosition: parent }: DivergencePoint): boolean =>
        node === refusingNode &&
        parent.replicationId === position.replicationId &&
        parent.offset === lastOffset;
      return requestedOffset === position.offset && divergencePoints.some(isDivergenceOfRefusingNode)
        ? [{ successor: refusingNode, afterOffset: lastOffset }]
        : [];
    }),
  );
  // A refusal by a master of unknown descent proves nothing: it may have restarted with all of the data.
  return divergences.length > 0
    ? divergences.find((one): one is StreamDivergence => one.successor !== undefined)
    : divergenceFromClosestMaster(history, position);
}

/** The responding master that has the largest part of the stream that leads up to a position. */
function divergenceFromClosestMaster(
  { topology, divergencePoints }: StreamHistory,
  position: StreamPosition,
): StreamDivergence | undefined {
  return mastersOf(topology)
    .flatMap((master) => {
      // Its reply may be older than the position, so it counts as having all of its own stream.
      const after = lastSharedOffset(
        position,
        endOfStream(streamPositionOf(master)?.replicationId ?? ''),
        divergencePoints,
      );
      return after === undefined ? [] : [{ successor: master.id, afterOffset: after }];
    })
    .sort((a, b) => b.afterOffset - a.afterOffset)[0];
}
