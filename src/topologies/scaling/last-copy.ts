import { claimedSlotsOf } from '../../core/model/cluster-facts';
import { formatCount } from '../../core/model/format';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { keyCountOf, observedRole, topologyStructure } from '../../core/model/topology';

/**
 * The loss if a node is removed that may have the last copy of some data; undefined if a responding node has it too. A
 * node that is down is no copy: it may come back empty, or not at all. A master's data moves before it is removed.
 */
export function describeLastCopyLoss(snapshot: TopologySnapshot, node: NodeSnapshot): Text | undefined {
  if (node.intendedRole === 'sentinel') return undefined;
  if (node.pollResult.kind !== 'data') {
    const shard = topologyStructure(snapshot).shards.find(({ replicas }) => replicas.includes(node));
    return shard?.master || shard?.replicas.some((other) => keyCountOf(other) > 0)
      ? undefined
      : text(
          '{0} may have the last copy of its shard’s data, because no responding node has that data. Removing {0} deletes that copy.',
          node.name,
        );
  }
  const isDataKeptElsewhere =
    observedRole(node) === 'master'
      ? snapshot.shape !== 'cluster' || claimedSlotsOf(node).length > 0
      : snapshot.nodes.some((other) => other !== node && hasDataOf(other, node));
  return isDataKeptElsewhere || keyCountOf(node) === 0
    ? undefined
    : text(
        '{0} may have the last copy of its {1} keys, because no responding node has all of its data. Removing {0} deletes that copy.',
        node.name,
        formatCount(keyCountOf(node)),
      );
}

/** Whether a node has the replication history of a replica. A master that restarted empty has another one. */
function hasDataOf({ pollResult }: NodeSnapshot, replica: NodeSnapshot): boolean {
  if (pollResult.kind !== 'data' || replica.pollResult.kind !== 'data') return false;
  const nodeReplication = pollResult.replication;
  const replicaReplication = replica.pollResult.replication;
  if (nodeReplication.replicationId === replicaReplication.replicationId)
    return nodeReplication.role === 'master' || nodeReplication.offset >= replicaReplication.offset;
  return (
    nodeReplication.formerHistory?.id === replicaReplication.replicationId &&
    nodeReplication.formerHistory.endOffset > replicaReplication.offset
  );
}
