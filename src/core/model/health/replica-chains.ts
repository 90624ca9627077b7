import { awaitsManualSetup } from '../manual-mode';
import type { NodeSnapshot, TopologySnapshot } from '../snapshot';
import {
  masterOf,
  observedRole,
  rootMaster,
  type Shard,
  type TopologyStructure,
  topologyStructure,
} from '../topology';

/** A replica with the replicas that copy from it instead of from the master. */
interface ReplicaChain {
  readonly node: NodeSnapshot;
  readonly subReplicas: readonly ReplicaChain[];
}

/** Whether going from master to master leads back to this node. */
export function isInReplicationLoop(node: NodeSnapshot, topology: TopologySnapshot): boolean {
  let current: NodeSnapshot | undefined = node;
  return topology.nodes.some(() => {
    current = current && masterOf(current, topology);
    return current === node;
  });
}

/** A shard's replicas, each beneath the one that it replicates. Those in a loop stay at the top. */
function replicaChains({ master, replicas }: Shard, snapshot: TopologySnapshot): ReplicaChain[] {
  const sources = new Map<NodeSnapshot, NodeSnapshot>();
  for (const node of replicas) {
    const source = masterOf(node, snapshot);
    // In a shard without a master, a silent source is probably that master.
    if (
      source &&
      replicas.includes(source) &&
      (master || observedRole(source)) &&
      !isInReplicationLoop(node, snapshot)
    )
      sources.set(node, source);
  }
  const chainsUnder = (source: NodeSnapshot | undefined): ReplicaChain[] =>
    replicas
      .filter((node) => sources.get(node) === source)
      .map((node) => ({ node, subReplicas: chainsUnder(node) }));
  return chainsUnder(undefined);
}

/** A shard's nodes from top to bottom, each with the number of replicas between it and the master. */
export function replicaChainDepths(shard: Shard, snapshot: TopologySnapshot): Map<NodeSnapshot, number> {
  const depths = new Map<NodeSnapshot, number>(shard.master ? [[shard.master, 0]] : []);
  const visit = (chains: readonly ReplicaChain[], depth: number): void => {
    for (const { node, subReplicas } of chains) {
      depths.set(node, depth);
      visit(subReplicas, depth + 1);
    }
  };
  visit(replicaChains(shard, snapshot), 0);
  return depths;
}

/** Whether a mistake has left a replica without any master, as when it or its source replicates itself. */
export function isOrphanedReplica(node: NodeSnapshot, snapshot: TopologySnapshot): boolean {
  if (snapshot.shape === 'cluster' || observedRole(node) !== 'replica' || rootMaster(node, snapshot))
    return false;
  const topmostNode = snapshot.nodes.reduce((at) => masterOf(at, snapshot) ?? at, node);
  // Once the nodes are wired, replies from the middle of a failover can look like a loop.
  return (
    masterOf(topmostNode, snapshot) === topmostNode ||
    (awaitsManualSetup(snapshot) && observedRole(topmostNode) !== undefined)
  );
}

/** The key of the shard in which orphaned replicas are drawn. */
const orphanShardKey = ({ id }: TopologySnapshot): string => `${id}/astray`;

/**
 * The structure for the diagram. Replicas that a mistake has left without any master stand apart, instead of
 * with the master of the shard that they were created for.
 */
export function structureToDisplay(snapshot: TopologySnapshot): TopologyStructure {
  const structure = topologyStructure(snapshot);
  const orphans = structure.shards.flatMap(({ master, replicas }) =>
    master ? replicas.filter((node) => isOrphanedReplica(node, snapshot)) : [],
  );
  if (orphans.length === 0) return structure;
  const shards = structure.shards.map((shard) => ({
    ...shard,
    replicas: shard.replicas.filter((node) => !orphans.includes(node)),
  }));
  return {
    ...structure,
    shards: [...shards, { key: orphanShardKey(snapshot), master: undefined, replicas: orphans }],
  };
}
