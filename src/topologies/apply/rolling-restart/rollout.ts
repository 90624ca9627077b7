import { Failure } from '../../../core/model/failure';
import { isRunningAndConnected } from '../../../core/model/node-presence';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import { userAction } from '../../../core/model/user-actions';
import type { NodeControl, TopologyReader } from '../../../core/monitor/roles';
import type { Task } from '../../nodes/task';
import { NotYet, waitUntil } from '../../nodes/wait';
import type { RestartChange } from '../../servers/node-change';
import { whyUnsettled } from './restart-plan';

/** A change on its way to the nodes of a topology. */
export interface Rollout<Monitor = NodeControl> extends Task<Monitor> {
  readonly change: RestartChange;
}

/** How long nodes may take to find each other while none of them transfers or loads data. ms */
export const SETTLE_TIMEOUT_MS = 60_000;

/** The limit that includes full synchronizations. ms */
const SYNC_TIMEOUT_MS = 1_800_000;

/** Whether waiting for a node is pointless. */
export const isAbsent = (node: NodeSnapshot): boolean => !isRunningAndConnected(node);

const isLoadingOrSyncing = ({ answer }: NodeSnapshot): boolean =>
  answer.kind === 'data'
    ? answer.server.loading || (answer.replication.role === 'replica' && answer.replication.syncInProgress)
    : answer.kind === 'unreachable' && answer.reason === 'loading';

/**
 * Waits until the topology can do without one of its nodes.
 * @param pendingIds ids of the nodes that have yet to restart
 * @throws Failure, Cancelled
 */
export function waitUntilSettled(
  monitor: TopologyReader,
  { id, name }: TopologySnapshot,
  pendingIds: ReadonlySet<string>,
  signal: AbortSignal,
): Promise<TopologySnapshot> {
  const what = text('{0} is not healthy enough for a rolling restart', name);
  const next = text('Use {0}, then apply the change again.', userAction('repair'));
  let busyAt = performance.now();
  const poll = async (): Promise<TopologySnapshot | NotYet> => {
    const topology = await monitor.query(id, { relist: true });
    const why = whyUnsettled(topology, pendingIds);
    if (why === undefined) return topology;
    if (topology.nodes.some(isLoadingOrSyncing)) busyAt = performance.now();
    if (topology.nodes.some(isAbsent) || performance.now() - busyAt > SETTLE_TIMEOUT_MS)
      throw new Failure(what, { why, next, remedies: ['openDashboard'] });
    return new NotYet(why);
  };
  return waitUntil(what, poll, { signal, timeoutMs: SYNC_TIMEOUT_MS, everyMs: 100, next });
}
