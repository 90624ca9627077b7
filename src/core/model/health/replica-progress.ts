import type { ConnectedReplica, DataPollResult, NodeSnapshot, TopologySnapshot } from '../snapshot';
import { findNodeAt, lagBytes, masterOf, replicaEntryOnMaster, replicationOf } from '../topology';

/** Replicas acknowledge once a second. One that takes this long is no longer in sync. */
export const REPLICA_LAG_TOLERANCE_MS = 5000;

/**
 * Measures how long a master's replicas take to acknowledge its writes. Bytes alone say little: a busy master is always
 * ahead, and a stuck replica of a quiet one is only a few bytes behind.
 */
export function withReplicaDelays(
  pollResult: DataPollResult,
  previousPollResult: DataPollResult,
): DataPollResult {
  const current = pollResult.replication;
  const previous = previousPollResult.replication;
  if (
    current.role !== 'master' ||
    previous.role !== 'master' ||
    current.replicationId !== previous.replicationId
  )
    return pollResult;
  const replicas = current.replicas.map((replica): ConnectedReplica => {
    const previousEntry = previous.replicas.find(
      ({ ip, port }) => ip === replica.ip && port === replica.port,
    );
    if (previousEntry?.state !== 'online' || replica.state !== 'online' || replica.offset >= previous.offset)
      return replica;
    const { ackDelay: delay } = previousEntry;
    const isWaiting = delay !== undefined && replica.offset < delay.offset;
    const { offset, since } = isWaiting ? delay : { offset: previous.offset, since: previousPollResult.at };
    // The previous measurement stands until this one ends, or a constant delay would seem to come and go.
    const previousMs = isWaiting ? delay.ms : previousPollResult.at - (delay?.since ?? previousPollResult.at);
    return { ...replica, ackDelay: { offset, since, ms: Math.max(pollResult.at - since, previousMs) } };
  });
  return replicas.some(({ ackDelay: delay }) => delay)
    ? { ...pollResult, replication: { ...current, replicas } }
    : pollResult;
}

/** How many bytes a connected replica lacks, if it has stayed behind its master for seconds; otherwise undefined. */
export function sustainedLagBytes(node: NodeSnapshot, snapshot: TopologySnapshot): number | undefined {
  const delayMs = replicaEntryOnMaster(node, snapshot)?.ackDelay?.ms ?? 0;
  return delayMs >= REPLICA_LAG_TOLERANCE_MS ? lagBytes(node, snapshot) || undefined : undefined;
}

/**
 * How far a replica's full synchronization has got. It reports `master_sync_in_progress:1` as soon as it has asked, so
 * one that its master keeps refusing reports that much of the time.
 * @returns `accepted` if data arrives or the master lists it; `unlisted` if the master answers and does not; `asked` if
 * the master cannot tell us; undefined if the replica reports none
 */
export function fullSyncState(
  node: NodeSnapshot,
  snapshot: TopologySnapshot,
): 'accepted' | 'unlisted' | 'asked' | undefined {
  const facts = replicationOf(node);
  if (facts?.role !== 'replica' || !facts.syncInProgress) return undefined;
  if (facts.fullSyncProgress?.totalBytes !== 'preparing') return 'accepted';
  const masterPollResult = masterOf(node, snapshot)?.pollResult;
  if (masterPollResult?.kind !== 'data' || masterPollResult.replication.role !== 'master') return 'asked';
  // Behind NAT, it is listed at an address that we do not know.
  const isListed = masterPollResult.replication.replicas.some(({ ip, port, state }) => {
    const listedNode = findNodeAt(snapshot, ip, port);
    return listedNode ? listedNode.id === node.id : state !== 'online';
  });
  return isListed ? 'accepted' : 'unlisted';
}
