import { observedPartitionOf, successorAcrossPartition } from '../../src/core/model/health/sides';
import { awaitsManualSetup } from '../../src/core/model/manual-mode';
import type { NodeSnapshot, TopologySnapshot } from '../../src/core/model/snapshot';
import {
  authoritativeMaster,
  hasContainer,
  observedRole,
  shardNodesOf,
  type TopologyStructure,
  topologyStructure,
} from '../../src/core/model/topology';
import type { ViewState } from '../state/view-state';
import type { ConsoleModel } from './model';

/** Whether a node runs during a partition, and has not said that it is a replica. One late reply must not move the console. */
const mayStillBeMaster = (node: NodeSnapshot, { partition }: TopologySnapshot): boolean =>
  partition !== undefined && node.container?.state === 'running' && observedRole(node) !== 'replica';

/**
 * The node of an open console: the one that the user has picked, or else the master. In a split brain, that is the old one,
 * as for any client that has not heard of the failover.
 */
export function consoleNodeOf(
  { consoleNode, isConsoleNodePicked }: ViewState,
  snapshot: TopologySnapshot,
  { shards, sentinels }: TopologyStructure,
  model: ConsoleModel,
): NodeSnapshot | undefined {
  const candidateNodes = [...shards.flatMap(shardNodesOf), ...sentinels].filter(hasContainer);
  const currentNode = candidateNodes.find(({ id }) => id === consoleNode);
  const shard = shards.find((one) => (currentNode ? shardNodesOf(one).includes(currentNode) : one.master));
  const currentMaster = snapshot.shape === 'cluster' ? shard?.master : authoritativeMaster(snapshot);
  const master = candidateNodes.find((node) => node === currentMaster);
  if (!currentNode)
    return (
      candidateNodes.find((node) => successorAcrossPartition(node, observedPartitionOf(snapshot))) ??
      master ??
      candidateNodes[0]
    );
  if (mayStillBeMaster(currentNode, snapshot)) return currentNode;
  // A learner who has just made this node a replica wants to look at it next.
  if (!master || isConsoleNodePicked || awaitsManualSetup(snapshot)) return currentNode;
  return model.canSwitchNode(currentNode, master) ? master : currentNode;
}

/**
 * Whether a node is a current master. A user who opens the console on such a node wants the master, whichever node that
 * will be.
 */
export function isCurrentMaster(id: string, snapshot: TopologySnapshot): boolean {
  if (awaitsManualSetup(snapshot)) return false;
  return snapshot.shape === 'cluster'
    ? topologyStructure(snapshot).shards.some(({ master }) => master?.id === id)
    : authoritativeMaster(snapshot)?.id === id;
}
