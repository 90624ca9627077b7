import { isLoadingData } from '../../core/model/answers/node-answers';
import type { TopologyAction } from '../../core/model/conditions';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { waitForLoadedTopology } from '../../topologies/loaded-topology';
import type { CommandContext } from '../core/command-context';
import { withNotificationProgress } from '../core/dialogs/progress';

/** Queries a topology, and waits for the loading nodes that an operation needs. @throws Failure, Cancelled */
export async function queryLoaded(
  context: CommandContext,
  topologyId: string,
  operationKind: TopologyAction,
  exceptNode?: string,
): Promise<TopologySnapshot> {
  const topology = await context.monitor.query(topologyId);
  if (!topology.nodes.some(isLoadingData)) return topology;
  return withNotificationProgress(context.log, topology.name, true, (operation) =>
    waitForLoadedTopology(context, topology, operationKind, operation, exceptNode),
  );
}
