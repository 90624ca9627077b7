import { warnOnError } from '../../core/model/failure';
import { NEVER_ABORTED } from '../../core/model/operation-context';
import type { TopologySnapshot } from '../../core/model/snapshot';
import type { EngineMonitor } from '../../core/monitor/engine-monitor';
import { readUnreplicatedWrites } from '../backlog/read-unreplicated-writes';
import { findReplacedMasters } from './replaced-masters';

/**
 * Starts the live count of a replaced master's writes from its backlog. Polling alone cannot tell what it wrote before this
 * window was opened. Never rejects.
 */
export async function countUnreplicatedWritesFromBacklog(
  monitor: EngineMonitor,
  topology: TopologySnapshot,
  nodeId: string,
): Promise<void> {
  const { master, successor } = findReplacedMasters(topology).find((one) => one.master.id === nodeId) ?? {};
  if (!master || !successor) return;
  const scope = { monitor, topology, operation: { signal: NEVER_ABORTED, reportStep: () => {} } };
  const backlogWrites = await readUnreplicatedWrites(scope, master).catch(
    warnOnError(monitor.log, `counting the writes of ${master.name}`),
  );
  const { offset, count } = backlogWrites?.after.find(({ node }) => node === successor.id) ?? {};
  if (backlogWrites && offset !== undefined && count !== undefined)
    monitor.store.setBacklogWriteCount(topology.id, { afterOffset: offset, end: backlogWrites.end, count });
}
