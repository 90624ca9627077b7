import type { DataAnswer, NodeSnapshot, ReplicaSeen, TopologySnapshot } from '../snapshot';
import { lagBytes, masterOf, nodeAt, replicationOf, seenByMaster } from '../topology';

/** Replicas acknowledge once a second. One that takes this long is no longer in sync. */
export const FAR_BEHIND_MS = 5000;

/**
 * Measures how long a master's replicas take to acknowledge its writes. Bytes alone say little: a busy master is always
 * ahead, and a stuck replica of a quiet one is only a few bytes behind.
 */
export function withReplicaDelays(answer: DataAnswer, before: DataAnswer): DataAnswer {
  const now = answer.replication;
  const then = before.replication;
  if (now.role !== 'master' || then.role !== 'master' || now.replicationId !== then.replicationId)
    return answer;
  const replicas = now.replicas.map((replica): ReplicaSeen => {
    const earlier = then.replicas.find(({ ip, port }) => ip === replica.ip && port === replica.port);
    if (earlier?.state !== 'online' || replica.state !== 'online' || replica.offset >= then.offset)
      return replica;
    const { delay } = earlier;
    const isWaiting = delay !== undefined && replica.offset < delay.offset;
    const { offset, since } = isWaiting ? delay : { offset: then.offset, since: before.at };
    // The previous measurement stands until this one ends, or a constant delay would seem to come and go.
    const previousMs = isWaiting ? delay.ms : before.at - (delay?.since ?? before.at);
    return { ...replica, delay: { offset, since, ms: Math.max(answer.at - since, previousMs) } };
  });
  return replicas.some(({ delay }) => delay) ? { ...answer, replication: { ...now, replicas } } : answer;
}

/** How many bytes a connected replica lacks, if it has stayed behind its master for seconds; otherwise undefined. */
export function lastingLag(node: NodeSnapshot, snapshot: TopologySnapshot): number | undefined {
  const delayMs = seenByMaster(node, snapshot)?.delay?.ms ?? 0;
  return delayMs >= FAR_BEHIND_MS ? lagBytes(node, snapshot) || undefined : undefined;
}

/**
 * How far a replica's full synchronization has got. It reports `master_sync_in_progress:1` as soon as it has asked, so
 * one that its master keeps refusing reports that much of the time.
 * @returns `accepted` if data arrives or the master lists it; `unlisted` if the master answers and does not; `asked` if
 * the master cannot tell us; undefined if the replica reports none
 */
export function fullSyncOf(
  node: NodeSnapshot,
  snapshot: TopologySnapshot,
): 'accepted' | 'unlisted' | 'asked' | undefined {
  const facts = replicationOf(node);
  if (facts?.role !== 'replica' || !facts.syncInProgress) return undefined;
  if (facts.sync?.totalBytes !== 'preparing') return 'accepted';
  const master = masterOf(node, snapshot)?.answer;
  if (master?.kind !== 'data' || master.replication.role !== 'master') return 'asked';
  // Behind NAT, it is listed at an address that we do not know.
  const isListed = master.replication.replicas.some(({ ip, port, state }) => {
    const listed = nodeAt(snapshot, ip, port);
    return listed ? listed.id === node.id : state !== 'online';
  });
  return isListed ? 'accepted' : 'unlisted';
}
