import { warnOf } from '../../core/model/failure';
import { NEVER } from '../../core/model/operation-context';
import type { TopologySnapshot } from '../../core/model/snapshot';
import type { EngineMonitor } from '../../core/monitor/engine-monitor';
import { readOwnWrites } from './read-own-writes';
import { replacedMasters } from './replaced-masters';

/**
 * Starts the live count of a replaced master's writes from its backlog. Polling alone cannot tell what it wrote before this
 * window was opened. Never rejects.
 */
export async function countFromBacklog(
  monitor: EngineMonitor,
  topology: TopologySnapshot,
  nodeId: string,
): Promise<void> {
  const { master, heir } = replacedMasters(topology).find((one) => one.master.id === nodeId) ?? {};
  if (!master || !heir) return;
  const task = { monitor, topology, operation: { signal: NEVER, step: () => {} } };
  const own = await readOwnWrites(task, master).catch(
    warnOf(monitor.log, `counting the writes of ${master.name}`),
  );
  const { offset, count } = own?.after.find(({ node }) => node === heir.id) ?? {};
  if (own && offset !== undefined && count !== undefined)
    monitor.store.countWrites(topology.id, { after: offset, end: own.end, count });
}
