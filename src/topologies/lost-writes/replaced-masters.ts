import { promotionPointsInInfo } from '../../core/model/losses/divergence-points';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { mastersOf, replicationOf } from '../../core/model/topology';
import { findReplacingMaster } from '../partition/plan-heal';

/** A master that is still running although another node has replaced it. */
export interface ReplacedMaster {
  readonly master: NodeSnapshot;
  readonly successor: NodeSnapshot;
}

export const findReplacedMasters = (topology: TopologySnapshot): ReplacedMaster[] =>
  mastersOf(topology).flatMap((master) => {
    const successor =
      topology.shape === 'replication'
        ? promotedReplicaOf(master, topology)
        : findReplacingMaster(master, topology);
    return successor ? [{ master, successor }] : [];
  });

/** Without sentinels or a cluster, nothing says which master is right. Whoever promoted a replica has meant that one. */
function promotedReplicaOf(master: NodeSnapshot, topology: TopologySnapshot): NodeSnapshot | undefined {
  const replicationId = replicationOf(master)?.replicationId;
  const divergencePoint = promotionPointsInInfo(topology).find(
    ({ parentStreamPosition: parent }) => parent.replicationId === replicationId,
  );
  return topology.nodes.find(({ id }) => id === divergencePoint?.node);
}
