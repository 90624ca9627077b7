import { joinNames } from '../../core/model/node-names';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { requireContainer } from '../../core/model/topology';
import { firstOfEach } from '../../core/model/util/collections';
import type { EngineMonitor } from '../../core/monitor/engine-monitor';
import { findLossesOfRestart, findLossesOfStop } from '../start-stop/before-stop';
import { describeAutoRemovedContainers, type StopNodesOptions } from '../start-stop/lifecycle';
import type { NodeActionName } from './node-actions';

/** The effects of an action on nodes that the user may not expect. */
export interface NodeActionConsequences extends StopNodesOptions {
  readonly warnings: readonly Text[];
}

const SHARED_CONTAINER_WARNINGS: Partial<Record<NodeActionName, SharedContainerDescriber>> = {
  stop: (...names) => text('Stopping {0} stops all servers in it: {1}', ...names),
  restart: (...names) => text('Restarting {0} restarts all servers in it: {1}', ...names),
  kill: (...names) => text('Killing {0} kills all servers in it: {1}', ...names),
  pause: (...names) => text('Pausing {0} pauses all servers in it: {1}', ...names),
};

/** Finds out whether an action would delete data, or affect servers that were not chosen. @throws Failure */
export async function findNodeActionConsequences(
  monitor: EngineMonitor,
  action: NodeActionName,
  nodes: readonly NodeSnapshot[],
): Promise<NodeActionConsequences> {
  const describeSharedEffect = SHARED_CONTAINER_WARNINGS[action];
  const sharedWarnings = describeSharedEffect
    ? sharedContainerWarnings(monitor, nodes, describeSharedEffect)
    : [];
  const deletionWarnings =
    action === 'stop' || action === 'kill' ? await describeAutoRemovedContainers(monitor, nodes) : [];
  // Losing a killed node's memory is what the user wants.
  if (action !== 'stop' && action !== 'restart')
    return { warnings: [...deletionWarnings, ...sharedWarnings] };
  const { warnings, nodeIds } = await (action === 'stop' ? findLossesOfStop : findLossesOfRestart)(
    monitor,
    nodes,
  );
  return { warnings: [...deletionWarnings, ...warnings, ...sharedWarnings], lossAcceptedNodeIds: nodeIds };
}

/** Describes the effect on all servers of a container, which are listed. */
type SharedContainerDescriber = (container: string, servers: string) => Text;

/**
 * One warning for each container of these nodes that also holds other servers. A sentinel that monitors two topologies
 * appears in both, so servers are compared by container and port.
 */
export function sharedContainerWarnings(
  { store }: EngineMonitor,
  selectedNodes: readonly NodeSnapshot[],
  describeSharedEffect: SharedContainerDescriber,
): Text[] {
  const allNodes = store.topologies.flatMap((topology) => topology.nodes);
  return [...new Set(selectedNodes.flatMap(({ container }) => container?.id ?? []))].flatMap((id) => {
    const isInContainer = ({ container }: NodeSnapshot): boolean => container?.id === id;
    const servers = firstOfEach(allNodes.filter(isInContainer), ({ port }) => port);
    const unselectedServer = servers.find(
      ({ port }) => !selectedNodes.some((node) => isInContainer(node) && node.port === port),
    );
    return unselectedServer
      ? describeSharedEffect(requireContainer(unselectedServer).name, joinNames(servers))
      : [];
  });
}
