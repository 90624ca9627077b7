import { warnOnError } from '../../core/model/failure';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { replicationOf } from '../../core/model/topology';
import type { EngineMonitor } from '../../core/monitor/engine-monitor';

/**
 * Reads the backlog of a partitioned master once, if polling has begun too late to count its writes. That pauses its
 * clients for a moment, so it is done only in a partition that the user has made, and while no operation or drill is
 * running.
 * @param countWrites is `countUnreplicatedWritesFromBacklog`, which activation does not load
 * @returns a function that stops watching
 */
export function watchPartitionedWrites(
  monitor: EngineMonitor,
  countWrites: (monitor: EngineMonitor, topology: TopologySnapshot, nodeId: string) => Promise<void>,
): () => void {
  const { store, log } = monitor;
  const countedReplicationIds = new Set<string>();
  return store.subscribe((change) => {
    const topology = change.kind === 'topology' ? store.get(change.id) : undefined;
    if (!topology?.partition || topology.partition.isUnfinished || !monitor.isViewed(topology.id)) return;
    const isBusy =
      store.runningDrills.length > 0 ||
      topology.runningOperations?.some(({ endedAt }) => endedAt === undefined);
    if (isBusy || topology.nodes.some(({ pollResult }) => pollResult.kind === 'pending')) return;
    for (const node of topology.nodes) {
      const replicationId = replicationOf(node)?.replicationId;
      if (
        !replicationId ||
        !node.unreplicatedWrites ||
        node.unreplicatedWrites.most !== undefined ||
        countedReplicationIds.has(replicationId)
      )
        continue;
      countedReplicationIds.add(replicationId);
      countWrites(monitor, topology, node.id).catch(warnOnError(log, `counting the writes of ${node.name}`));
    }
  });
}
