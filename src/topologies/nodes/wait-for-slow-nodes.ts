import { setTimeout as sleep } from 'node:timers/promises';
import { throwIfCancelled } from '../../core/model/failure';
import { hasSlowNodes } from '../../core/model/poll-results/slow-nodes';
import type { TopologySnapshot } from '../../core/model/snapshot';
import type { TopologyReader } from '../../core/monitor/monitor-interfaces';

/** Queries a topology until each of its nodes has answered, or counts as down. @throws Failure, Cancelled */
export async function waitForSlowNodes(
  monitor: TopologyReader,
  topologyId: string,
  signal?: AbortSignal,
): Promise<TopologySnapshot> {
  for (; ; await sleep(100)) {
    const topology = await monitor.queryNodesOrThrow(topologyId, { retry: true });
    if (!hasSlowNodes(topology)) return topology;
    throwIfCancelled(signal);
  }
}
