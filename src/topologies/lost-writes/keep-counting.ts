import { warnOf } from '../../core/model/failure';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { replicationOf } from '../../core/model/topology';
import type { EngineMonitor } from '../../core/monitor/engine-monitor';

/**
 * Reads the backlog of a partitioned master once, if polling has begun too late to count its writes. That pauses its clients for
 * a moment, so it is done only in a partition that the user has made, and while no operation or drill is running.
 * @param count is `countFromBacklog`, which activation does not load
 * @returns a function that ends it
 */
export function keepCounting(
  monitor: EngineMonitor,
  count: (monitor: EngineMonitor, topology: TopologySnapshot, nodeId: string) => Promise<void>,
): () => void {
  const { store, log } = monitor;
  const readStreams = new Set<string>();
  return store.subscribe((change) => {
    const topology = change.kind === 'topology' ? store.get(change.id) : undefined;
    if (!topology?.partition || topology.partition.isUnfinished || !monitor.isLookedAt(topology.id)) return;
    const isBusy =
      store.liveDrills.length > 0 || topology.activities?.some(({ endedAt }) => endedAt === undefined);
    if (isBusy || topology.nodes.some(({ answer }) => answer.kind === 'pending')) return;
    for (const node of topology.nodes) {
      const stream = replicationOf(node)?.replicationId;
      if (!stream || !node.soleWrites || node.soleWrites.most !== undefined || readStreams.has(stream))
        continue;
      readStreams.add(stream);
      count(monitor, topology, node.id).catch(warnOf(log, `counting the writes of ${node.name}`));
    }
  });
}
