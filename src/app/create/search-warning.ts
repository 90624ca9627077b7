import { startRelay } from '../../docker/networks/loopback-relay';
import { isLoopback } from '../../domain/model/addresses/addresses';
import { announcedFor } from '../../domain/model/connection-info';
import type { TopologySnapshot } from '../../domain/model/snapshot';
import { type Text, text } from '../../domain/model/text';
import { containerOf, hostOf, ownSlots } from '../../domain/model/topology';
import { SEARCH_ADVICE, SEARCH_HANGS } from '../../domain/topologies/create/announced-search';
import { isAnnouncedSearch } from '../../domain/topologies/create/loopback-relay';
import type { EngineMonitor } from '../../monitor/engine-monitor';
import { searchVersionIn } from '../../redis/query-evidence';

/**
 * Warns if search cannot work in a cluster that was just created, because its image cannot run the relay.
 * @throws Failure, Cancelled, NoRoute, NoReply
 */
export async function searchWarning(
  monitor: EngineMonitor,
  topology: TopologySnapshot,
  signal: AbortSignal,
): Promise<Text | undefined> {
  const [node] = topology.nodes.filter((one) => ownSlots(one).length > 0);
  if (!node || topology.nodes.length === 1 || announcedFor(topology) !== 'host') return undefined;
  if (isLoopback(hostOf(node) ?? '')) return undefined;
  const [modules] = await (await monitor.connectionTo(node.id)).batch([['MODULE', 'LIST']]);
  if (!isAnnouncedSearch(searchVersionIn(modules) ?? 0)) return undefined;
  if (await startRelay(await monitor.connect(), containerOf(node).id, signal)) return undefined;
  return text('{0} {1}', SEARCH_HANGS, SEARCH_ADVICE);
}
