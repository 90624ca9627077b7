import { Failure } from '../../../core/model/failure';
import type { OperationContext } from '../../../core/model/operation-context';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import { userAction } from '../../../core/model/user-actions';
import type { NodeControl, TopologyReader } from '../../../core/monitor/roles';
import { NotYet, waitUntil } from '../../nodes/wait';
import { type NodeChange, unsettled } from './restart-plan';

/** A change on its way to the nodes of a topology. */
export interface Rollout<Monitor = NodeControl> {
  readonly monitor: Monitor;
  readonly topology: TopologySnapshot;
  readonly change: NodeChange;
  readonly operation: OperationContext;
}

/** How long nodes may take to find each other while none of them transfers or loads data. ms */
export const SETTLED_MS = 60_000;

/** The limit that includes full synchronizations. ms */
const SYNCED_MS = 1_800_000;

/** Whether waiting for a node is pointless. */
export const staysAway = ({ container }: NodeSnapshot): boolean =>
  container?.state !== 'running' || container?.cutOffFrom !== undefined;

const isBusy = ({ answer }: NodeSnapshot): boolean =>
  answer.kind === 'data'
    ? answer.server.loading || (answer.replication.role === 'replica' && answer.replication.syncInProgress)
    : answer.kind === 'unreachable' && answer.reason === 'loading';

/**
 * Waits until the topology can do without one of its nodes.
 * @param pending ids of the nodes that have yet to restart
 * @throws Failure, Cancelled
 */
export function settledTopology(
  monitor: TopologyReader,
  { id, name }: TopologySnapshot,
  pending: ReadonlySet<string>,
  signal: AbortSignal,
): Promise<TopologySnapshot> {
  const what = text('{0} is not healthy enough for a rolling restart', name);
  const next = text('Use {0}, then apply the change again.', userAction('repair'));
  let busyAt = performance.now();
  const look = async (): Promise<TopologySnapshot | NotYet> => {
    const topology = await monitor.query(id, { relist: true });
    const why = unsettled(topology, pending);
    if (why === undefined) return topology;
    if (topology.nodes.some(isBusy)) busyAt = performance.now();
    if (topology.nodes.some(staysAway) || performance.now() - busyAt > SETTLED_MS)
      throw new Failure(what, { why, next, remedies: ['openDashboard'] });
    return new NotYet(why);
  };
  return waitUntil(what, look, { signal, timeoutMs: SYNCED_MS, everyMs: 100, next });
}
