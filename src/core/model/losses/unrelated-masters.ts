/** A restart can give a master a stream with no known history. Offsets then cannot tell what another master lacks. */

import type { Backup } from '../backup';
import { endOfStream } from '../copies/copy';
import type { TopologySnapshot } from '../snapshot';
import { dataNodes, masterOf, observedRole } from '../topology';
import type { DataLoss } from './data-loss';
import { type DivergencePoint, lastSharedOffset, streamPositionOf } from './divergence-points';
import {
  divergencePointsInLogsAndInfo,
  type FailedResync,
  findRefusingStreamId,
  type ReplicationLogs,
  refusingStreamIds,
} from './replication-log';

/**
 * The losses of masters that have copied a master with no known history. Whether they had writes of their own is
 * unknown.
 * @param explainedStreams the replication ids of the streams whose ends offsets do explain
 * @param toLocalTime converts a time in a log to this machine's clock
 */
export function lossesToUnrelatedMasters(
  topology: TopologySnapshot,
  logs: ReplicationLogs,
  backups: readonly Backup[],
  explainedStreams: readonly string[],
  toLocalTime: (loggedAt: number) => number,
): DataLoss[] {
  const divergencePoints = divergencePointsInLogsAndInfo(topology, logs);
  const uncountedLoss = { kind: 'discarded', writes: { least: 0 } } as const;
  const hasDiscarded = (node: string, stream: string): boolean =>
    logs.get(node)?.failedResyncs.some(({ position }) => position.replicationId === stream) === true;
  // A paused master is backed up with its position.
  const backedUpLosses = backups.flatMap(({ ownWrites, shards, name, at, topology: { id } }) => {
    const node = dataNodes(topology).find((one) => one.name === shards[0]?.node);
    const successor = node && observedRole(node) === 'replica' ? masterOf(node, topology) : undefined;
    const position = successor && streamPositionOf(successor);
    if (id !== topology.id || !ownWrites || !node || !position) return [];
    const { end } = ownWrites;
    const isUnrelated = lastSharedOffset(end, position, divergencePoints) === undefined;
    if (!isUnrelated || !hasDiscarded(node.id, end.replicationId)) return [];
    return [
      { ...uncountedLoss, node: node.id, heir: successor.id, stream: end.replicationId, at, backup: name },
    ];
  });
  // In a cluster, a master that has handed over its slots copies the master of another shard.
  const loggedLosses = (topology.shape === 'cluster' ? [] : [...logs]).flatMap(([node, { failedResyncs }]) =>
    failedResyncs.flatMap((resync) => {
      const { at, position, promotion } = resync;
      const isAlreadyExplained = [
        ...explainedStreams,
        ...backedUpLosses.map(({ stream }) => stream),
      ].includes(position.replicationId);
      const copiedMaster = isAlreadyExplained
        ? undefined
        : (findCopiedOutdatedMaster(logs, resync) ?? findCopiedRivalMaster(logs, divergencePoints, resync));
      if (
        !promotion ||
        !copiedMaster ||
        lastSharedOffset(position, endOfStream(copiedMaster.stream), divergencePoints) !== undefined
      )
        return [];
      return [
        {
          ...uncountedLoss,
          node,
          heir: copiedMaster.node,
          stream: promotion.replicationId,
          at: toLocalTime(at),
        },
      ];
    }),
  );
  return [...backedUpLosses, ...loggedLosses].filter(({ stream }) => !explainedStreams.includes(stream));
}

/** The master that a promoted node has copied, if that master had synchronized with nobody since the promotion. */
function findCopiedOutdatedMaster(
  logs: ReplicationLogs,
  { at, position, promotion, wasMaster }: FailedResync,
): { readonly node: string; readonly stream: string } | undefined {
  if (!wasMaster || !promotion) return undefined;
  return [...logs].flatMap(([node, { psyncRefusals: refusals, syncTimes, beginsAt }]) =>
    beginsAt > promotion.at || syncTimes.some((time) => time >= promotion.at && time <= at)
      ? []
      : refusingStreamIds(refusals, position).map((stream) => ({ node, stream })),
  )[0];
}

/**
 * The master that a promoted node has copied, if that master descends from the same stream but has nothing of the
 * promoted node's own stream.
 */
function findCopiedRivalMaster(
  logs: ReplicationLogs,
  divergencePoints: readonly DivergencePoint[],
  { position, promotion, wasMaster }: FailedResync,
): { readonly node: string; readonly stream: string } | undefined {
  const stream = findRefusingStreamId(logs, position);
  const rival = divergencePoints.find(({ replicationId }) => replicationId === stream);
  if (!wasMaster || !promotion || !rival) return undefined;
  const sharedOffset = lastSharedOffset(
    endOfStream(promotion.replicationId),
    endOfStream(rival.replicationId),
    divergencePoints,
  );
  return sharedOffset !== undefined && sharedOffset <= promotion.parentStreamPosition.offset
    ? { node: rival.node, stream: rival.replicationId }
    : undefined;
}
