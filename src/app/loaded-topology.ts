import { isLoadingData } from '../domain/model/answers/node-answers';
import type { Activity } from '../domain/model/conditions';
import type { OperationContext } from '../domain/model/operation-context';
import type { TopologySnapshot } from '../domain/model/snapshot';
import { findNodeByName } from '../domain/model/topology';
import { awaitLoading, loadingNodesFor } from '../operations/nodes/await-loading';
import type { Application } from './application';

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
