import type { Application } from '../core/application';
import { isLoadingData } from '../core/model/answers/node-answers';
import type { Activity } from '../core/model/conditions';
import type { OperationContext } from '../core/model/operation-context';
import type { TopologySnapshot } from '../core/model/snapshot';
import { findNodeByName } from '../core/model/topology';
import { awaitLoading, loadingNodesFor } from './nodes/await-loading';

/**
 * Waits for the nodes that are loading their data, if an activity needs them.
 * @param except the name of a node that is to be removed. All others are then waited for
 * @throws Failure, Cancelled
 */
export async function loadedTopology(
  app: Application,
  topology: TopologySnapshot,
  activity: Activity,
  operation: OperationContext,
  except?: string,
): Promise<TopologySnapshot> {
  if (!topology.nodes.some(isLoadingData)) return topology;
  const loading =
    except === undefined
      ? loadingNodesFor(topology, activity)
      : topology.nodes.filter((node) => isLoadingData(node) && node !== findNodeByName(topology, except));
  return awaitLoading(app.at(topology.id).monitor, topology, loading, operation);
}
