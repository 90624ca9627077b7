import { namesOf } from '../../core/model/node-names';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { containerOf } from '../../core/model/topology';
import { firstOfEach } from '../../core/model/util/collections';
import type { EngineMonitor } from '../../core/monitor/engine-monitor';
import { deletedByStopping, type StopOptions } from './lifecycle';
import { lossByRestarting, lossByStopping } from './newest-copy/before-stop';
import type { NodeActionName } from './node-actions';

/** What an action on nodes does that the user may not expect. */
export interface Consequences extends StopOptions {
  readonly warnings: readonly Text[];
}

const ON_SHARED_CONTAINER: Partial<Record<NodeActionName, DescribeShared>> = {
  stop: (...names) => text('Stopping {0} stops all servers in it: {1}', ...names),
  restart: (...names) => text('Restarting {0} restarts all servers in it: {1}', ...names),
  kill: (...names) => text('Killing {0} kills all servers in it: {1}', ...names),
  pause: (...names) => text('Pausing {0} pauses all servers in it: {1}', ...names),
};

/** Finds out whether an action would delete data, or affect servers that were not chosen. @throws Failure */
export async function consequencesOf(
  monitor: EngineMonitor,
  action: NodeActionName,
  nodes: readonly NodeSnapshot[],
): Promise<Consequences> {
  const describe = ON_SHARED_CONTAINER[action];
  const others = describe ? sharedContainerWarnings(monitor, nodes, describe) : [];
  const deleted = action === 'stop' || action === 'kill' ? await deletedByStopping(monitor, nodes) : [];
  // That a killed node's memory is lost is what the user wants.
  if (action !== 'stop' && action !== 'restart') return { warnings: [...deleted, ...others] };
  const { warnings, nodeIds } = await (action === 'stop' ? lossByStopping : lossByRestarting)(monitor, nodes);
  return { warnings: [...deleted, ...warnings, ...others], mayLoseData: nodeIds };
}

/** Describes the effect on all servers of a container, which are listed. */
type DescribeShared = (container: string, servers: string) => Text;

/**
 * One warning for each container of these nodes that also holds other servers. A sentinel that monitors two topologies
 * appears in both, so servers are compared by container and port.
 */
export function sharedContainerWarnings(
  { store }: EngineMonitor,
  chosen: readonly NodeSnapshot[],
  describe: DescribeShared,
): Text[] {
  const all = store.topologies.flatMap((topology) => topology.nodes);
  return [...new Set(chosen.flatMap(({ container }) => container?.id ?? []))].flatMap((id) => {
    const isIn = ({ container }: NodeSnapshot): boolean => container?.id === id;
    const servers = firstOfEach(all.filter(isIn), ({ port }) => port);
    const other = servers.find(({ port }) => !chosen.some((node) => isIn(node) && node.port === port));
    return other ? describe(containerOf(other).name, namesOf(servers)) : [];
  });
}
