import type { Application } from '../core/application';
import { isLoadingData } from '../core/model/answers/node-answers';
import type { TopologyAction } from '../core/model/conditions';
import type { OperationContext } from '../core/model/operation-context';
import type { TopologySnapshot } from '../core/model/snapshot';
import { findNodeByName } from '../core/model/topology';
import { loadingNodesFor, waitForLoading } from './nodes/await-loading';

/**
 * Waits for the nodes that are loading their data, if an action needs them.
 * @param except the name of a node that is to be removed. All others are then waited for
 * @throws Failure, Cancelled
 */
export async function waitForLoadedTopology(
  app: Application,
  topology: TopologySnapshot,
  action: TopologyAction,
  operation: OperationContext,
  except?: string,
): Promise<TopologySnapshot> {
  if (!topology.nodes.some(isLoadingData)) return topology;
  const loading =
    except === undefined
      ? loadingNodesFor(topology, action)
      : topology.nodes.filter((node) => isLoadingData(node) && node !== findNodeByName(topology, except));
  return waitForLoading({ monitor: app.forId(topology.id).monitor, topology, operation }, loading);
}
