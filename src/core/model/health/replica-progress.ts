import type { ConnectedReplica, DataAnswer, NodeSnapshot, TopologySnapshot } from '../snapshot';
import { findNodeAt, lagBytes, masterOf, replicaEntryOnMaster, replicationOf } from '../topology';

/** Replicas acknowledge once a second. One that takes this long is no longer in sync. */
export const REPLICA_LAG_TOLERANCE_MS = 5000;

/**
 * Measures how long a master's replicas take to acknowledge its writes. Bytes alone say little: a busy master is always
 * ahead, and a stuck replica of a quiet one is only a few bytes behind.
 */
export function withReplicaDelays(answer: DataAnswer, previousAnswer: DataAnswer): DataAnswer {
  const current = answer.replication;
  const previous = previousAnswer.replication;
  if (
    current.role !== 'master' ||
    previous.role !== 'master' ||
    current.replicationId !== previous.replicationId
  )
    return answer;
  const replicas = current.replicas.map((replica): ConnectedReplica => {
    const previousEntry = previous.replicas.find(
      ({ ip, port }) => ip === replica.ip && port === replica.port,
    );
    if (previousEntry?.state !== 'online' || replica.state !== 'online' || replica.offset >= previous.offset)
      return replica;
    const { delay } = previousEntry;
    const isWaiting = delay !== undefined && replica.offset < delay.offset;
    const { offset, since } = isWaiting ? delay : { offset: previous.offset, since: previousAnswer.at };
    // The previous measurement stands until this one ends, or a constant delay would seem to come and go.
    const previousMs = isWaiting ? delay.ms : previousAnswer.at - (delay?.since ?? previousAnswer.at);
    return { ...replica, delay: { offset, since, ms: Math.max(answer.at - since, previousMs) } };
  });
  return replicas.some(({ delay }) => delay) ? { ...answer, replication: { ...current, replicas } } : answer;
}

/** How many bytes a connected replica lacks, if it has stayed behind its master for seconds; otherwise undefined. */
export function sustainedLagBytes(node: NodeSnapshot, snapshot: TopologySnapshot): number | undefined {
  const delayMs = replicaEntryOnMaster(node, snapshot)?.delay?.ms ?? 0;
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
  if (facts.sync?.totalBytes !== 'preparing') return 'accepted';
  const masterAnswer = masterOf(node, snapshot)?.answer;
  if (masterAnswer?.kind !== 'data' || masterAnswer.replication.role !== 'master') return 'asked';
  // Behind NAT, it is listed at an address that we do not know.
  const isListed = masterAnswer.replication.replicas.some(({ ip, port, state }) => {
    const listedNode = findNodeAt(snapshot, ip, port);
    return listedNode ? listedNode.id === node.id : state !== 'online';
  });
  return isListed ? 'accepted' : 'unlisted';
}
