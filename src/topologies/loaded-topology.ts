import type { Application } from '../core/application';
import type { GuardedTopologyAction } from '../core/model/conditions';
import type { OperationContext } from '../core/model/operation-context';
import { isLoadingData } from '../core/model/poll-results/poll-results';
import type { TopologySnapshot } from '../core/model/snapshot';
import { findNodeByName } from '../core/model/topology';
import { loadingNodesBlocking, waitForNodesToLoad } from './nodes/await-loading';

/**
 * Waits for the nodes that are loading their data, if an action needs them.
 * @param exceptNodeName the name of a node that is to be removed. All others are then waited for
 * @throws Failure, Cancelled
 */
export async function waitForLoadedTopology(
  app: Application,
  topology: TopologySnapshot,
  action: GuardedTopologyAction,
  operation: OperationContext,
  exceptNodeName?: string,
): Promise<TopologySnapshot> {
  if (!topology.nodes.some(isLoadingData)) return topology;
  const loadingNodes =
    exceptNodeName === undefined
      ? loadingNodesBlocking(topology, action)
      : topology.nodes.filter(
          (node) => isLoadingData(node) && node !== findNodeByName(topology, exceptNodeName),
        );
  return waitForNodesToLoad(
    { monitor: app.contextForEngineOf(topology.id).monitor, topology, operation },
    loadingNodes,
  );
}
