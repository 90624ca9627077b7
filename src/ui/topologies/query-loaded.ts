import type { GuardedTopologyAction } from '../../core/model/conditions';
import { isLoadingData } from '../../core/model/poll-results/poll-results';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { waitForLoadedTopology } from '../../topologies/loaded-topology';
import type { CommandContext } from '../core/command-context';
import { withNotificationProgress } from '../core/dialogs/progress';

/** Queries a topology, and waits for the loading nodes that an operation needs. @throws Failure, Cancelled */
export async function queryAndWaitForDataLoading(
  context: CommandContext,
  topologyId: string,
  topologyAction: GuardedTopologyAction,
  exceptNode?: string,
): Promise<TopologySnapshot> {
  const topology = await context.monitor.queryNodesOrThrow(topologyId);
  if (!topology.nodes.some(isLoadingData)) return topology;
  return withNotificationProgress(context.log, topology.name, true, (operation) =>
    waitForLoadedTopology(context, topology, topologyAction, operation, exceptNode),
  );
}
