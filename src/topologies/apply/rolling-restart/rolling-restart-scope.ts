import { Failure } from '../../../core/model/failure';
import { isRunningAndConnected } from '../../../core/model/node-presence';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import { userActionTitle } from '../../../core/model/user-actions';
import type { ServerAndContainerAccess, TopologyReader } from '../../../core/monitor/monitor-interfaces';
import type { TopologyOperationScope } from '../../nodes/operation-scope';
import { ConditionNotMet, waitUntil } from '../../nodes/wait';
import type { RollingRestartChange } from '../../servers/node-change';
import { whyRestartIsUnsafe } from './restart-plan';

/** A change on its way to the nodes of a topology. */
export interface RollingRestartScope<Monitor = ServerAndContainerAccess>
  extends TopologyOperationScope<Monitor> {
  readonly change: RollingRestartChange;
}

/** How long nodes may take to find each other while none of them transfers or loads data. ms */
export const STABILIZATION_TIMEOUT_MS = 60_000;

/** The limit that includes full synchronizations. ms */
const SYNC_TIMEOUT_MS = 1_800_000;

/** Whether waiting for a node is pointless. */
export const isStoppedOrDisconnected = (node: NodeSnapshot): boolean => !isRunningAndConnected(node);

const isLoadingOrSyncing = ({ pollResult }: NodeSnapshot): boolean =>
  pollResult.kind === 'data'
    ? pollResult.server.isLoading ||
      (pollResult.replication.role === 'replica' && pollResult.replication.syncInProgress)
    : pollResult.kind === 'unreachable' && pollResult.reason === 'loading';

/**
 * Waits until the topology can do without one of its nodes.
 * @param pendingIds ids of the nodes that have yet to restart
 * @throws Failure, Cancelled
 */
export function waitUntilSafeToRestart(
  monitor: TopologyReader,
  { id, name }: TopologySnapshot,
  pendingIds: ReadonlySet<string>,
  signal: AbortSignal,
): Promise<TopologySnapshot> {
  const what = text('{0} is not healthy enough for a rolling restart', name);
  const next = text('Use {0}, then apply the change again.', userActionTitle('repair'));
  let lastSyncingAt = performance.now();
  const poll = async (): Promise<TopologySnapshot | ConditionNotMet> => {
    const topology = await monitor.queryNodesOrThrow(id, { relist: true });
    const why = whyRestartIsUnsafe(topology, pendingIds);
    if (why === undefined) return topology;
    if (topology.nodes.some(isLoadingOrSyncing)) lastSyncingAt = performance.now();
    if (
      topology.nodes.some(isStoppedOrDisconnected) ||
      performance.now() - lastSyncingAt > STABILIZATION_TIMEOUT_MS
    )
      throw new Failure(what, { why, next, remedies: ['openDashboard'] });
    return new ConditionNotMet(why);
  };
  return waitUntil(what, poll, {
    signal,
    timeoutMs: SYNC_TIMEOUT_MS,
    pollIntervalMs: 100,
    timeoutAdvice: next,
  });
}
