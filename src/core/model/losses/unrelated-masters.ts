/** A restart can give a master a stream with no known history. Offsets then cannot tell what another master lacks. */

import type { Backup } from '../backup';
import { endOf } from '../copies/copy';
import type { TopologySnapshot } from '../snapshot';
import { dataNodes, masterOf, observedRole } from '../topology';
import type { DataLoss } from './data-loss';
import {
  type FailedResync,
  knownForks,
  type ReplicationLogs,
  refusingStream,
  streamsRefusing,
} from './replication-log';
import { type Fork, lastSharedOffset, positionOf } from './stream-forks';

/**
 * The losses of masters that have copied such another one. Whether they had writes of their own is unknown.
 * @param explained the replication ids of the streams whose ends offsets do explain
 * @param ourTime converts a time in a log
 */
export function lossesToUnrelatedMasters(
  topology: TopologySnapshot,
  logs: ReplicationLogs,
  backups: readonly Backup[],
  explained: readonly string[],
  ourTime: (loggedAt: number) => number,
): DataLoss[] {
  const forks = knownForks(topology, logs);
  const unknown = { kind: 'discarded', writes: { least: 0 } } as const;
  const hasDiscarded = (node: string, stream: string): boolean =>
    logs.get(node)?.failedResyncs.some(({ position }) => position.replicationId === stream) === true;
  // A paused master is backed up with its position.
  const backedUp = backups.flatMap(({ ownWrites, shards, name, at, topology: { id } }) => {
    const node = dataNodes(topology).find((one) => one.name === shards[0]?.node);
    const heir = node && observedRole(node) === 'replica' ? masterOf(node, topology) : undefined;
    const position = heir && positionOf(heir);
    if (id !== topology.id || !ownWrites || !node || !position) return [];
    const { end } = ownWrites;
    const isUnrelated = lastSharedOffset(end, position, forks) === undefined;
    if (!isUnrelated || !hasDiscarded(node.id, end.replicationId)) return [];
    return [{ ...unknown, node: node.id, heir: heir.id, stream: end.replicationId, at, backup: name }];
  });
  // In a cluster, a master that has handed over its slots copies the master of another shard.
  const logged = (topology.shape === 'cluster' ? [] : [...logs]).flatMap(([node, { failedResyncs }]) =>
    failedResyncs.flatMap((resync) => {
      const { at, position, promotion } = resync;
      const isKnown = [...explained, ...backedUp.map(({ stream }) => stream)].includes(
        position.replicationId,
      );
      const outdated = isKnown
        ? undefined
        : (outdatedMaster(logs, resync) ?? rivalMaster(logs, forks, resync));
      if (!promotion || !outdated || lastSharedOffset(position, endOf(outdated.stream), forks) !== undefined)
        return [];
      return [{ ...unknown, node, heir: outdated.node, stream: promotion.replicationId, at: ourTime(at) }];
    }),
  );
  return [...backedUp, ...logged].filter(({ stream }) => !explained.includes(stream));
}

/** The master that a promoted node has copied, if that had synchronized with nobody since the promotion. */
function outdatedMaster(
  logs: ReplicationLogs,
  { at, position, promotion, wasMaster }: FailedResync,
): { readonly node: string; readonly stream: string } | undefined {
  if (!wasMaster || !promotion) return undefined;
  return [...logs].flatMap(([node, { refusals, linkTimes, beginsAt }]) =>
    beginsAt > promotion.at || linkTimes.some((time) => time >= promotion.at && time <= at)
      ? []
      : streamsRefusing(refusals, position).map((stream) => ({ node, stream })),
  )[0];
}

/** The master that a promoted node has copied, if that descends from the same stream without any of the promoted node's. */
function rivalMaster(
  logs: ReplicationLogs,
  forks: readonly Fork[],
  { position, promotion, wasMaster }: FailedResync,
): { readonly node: string; readonly stream: string } | undefined {
  const stream = refusingStream(logs, position);
  const rival = forks.find(({ replicationId }) => replicationId === stream);
  if (!wasMaster || !promotion || !rival) return undefined;
  const shared = lastSharedOffset(endOf(promotion.replicationId), endOf(rival.replicationId), forks);
  return shared !== undefined && shared <= promotion.parent.offset
    ? { node: rival.node, stream: rival.replicationId }
    : undefined;
}
