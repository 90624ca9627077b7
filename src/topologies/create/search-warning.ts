import { startLoopbackRelay } from '../../core/docker/networks/loopback-relay';
import { isLoopback } from '../../core/model/addresses/addresses';
import { claimedSlotsOf } from '../../core/model/cluster-facts';
import { searchVersionNeedsRelay } from '../../core/model/config/loopback-relay';
import { announcedClientLocation } from '../../core/model/connection-info';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { hostOf, requireContainer } from '../../core/model/topology';
import type { EngineMonitor } from '../../core/monitor/engine-monitor';
import { searchVersionIn } from '../../core/redis/queries/query-evidence';
import { SEARCH_MODULE_HANGS_ADVICE, SEARCH_MODULE_HANGS_MESSAGE } from './announced-search';

/**
 * Warns if search cannot work in a cluster that was just created, because its image cannot run the relay.
 * @throws Failure, Cancelled, NoRouteError, NoReplyError
 */
export async function findSearchModuleWarning(
  monitor: EngineMonitor,
  topology: TopologySnapshot,
  signal: AbortSignal,
): Promise<Text | undefined> {
  const [node] = topology.nodes.filter((one) => claimedSlotsOf(one).length > 0);
  if (!node || topology.nodes.length === 1 || announcedClientLocation(topology) !== 'host') return undefined;
  if (isLoopback(hostOf(node) ?? '')) return undefined;
  const [modules] = await (await monitor.connectionTo(node.id)).runAllSettled([['MODULE', 'LIST']]);
  if (!searchVersionNeedsRelay(searchVersionIn(modules) ?? 0)) return undefined;
  if (await startLoopbackRelay(await monitor.connect(), requireContainer(node).id, signal)) return undefined;
  return text('{0} {1}', SEARCH_MODULE_HANGS_MESSAGE, SEARCH_MODULE_HANGS_ADVICE);
}
