import type { NodeSnapshot, TopologySnapshot } from '../snapshot';
import { masterOf, nodeAt, replicationOf } from '../topology';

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
