// What the owner of a topology has asked for, as far as its containers show.
import type { ContainerRow } from '../../core/docker/containers/container-row';
import type { NodeEvidence } from '../../core/model/observed/evidence';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { masterOf, observedRole, ownSlots, selfPeer } from '../../core/model/topology';
import { areNeighbors } from '../discovery/grouping/compose';
import { createsOnlyMasters } from '../repair/plans/create-cluster';

/** Whether a replica has a setting about which a finding asks who made it. Reading that for every replica would be slow. */
export function mayBeByChoice(
  node: NodeSnapshot,
  evidence: Partial<NodeEvidence> | undefined,
  topology: TopologySnapshot,
): boolean {
  const facts = node.answer.kind === 'data' ? node.answer.replication : undefined;
  if (topology.origin !== 'discovered' || facts?.role !== 'replica') return false;
  const above = masterOf(node, topology);
  return (
    !facts.readOnly ||
    evidence?.settings?.['cluster-replica-no-failover'] === 'yes' ||
    (above !== undefined && observedRole(above) === 'replica')
  );
}

/** Whether a container beside a cluster node without slots creates the cluster without replicas. */
export function isMeantAsMaster(
  node: NodeSnapshot,
  topology: TopologySnapshot,
  rows: readonly ContainerRow[],
): boolean | undefined {
  if (topology.origin !== 'discovered' || !selfPeer(node) || ownSlots(node).length > 0) return undefined;
  const own = rows.find(({ facts }) => facts.id === node.container?.id);
  return rows.some(
    (row) =>
      own !== undefined &&
      (row === own || areNeighbors(own, row)) &&
      createsOnlyMasters(row.command, topology.nodes.length),
  );
}
