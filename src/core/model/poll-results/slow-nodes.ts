import { isNodeAtAddress } from '../addresses/addresses';
import type { NodeSnapshot, TopologySnapshot } from '../snapshot';
import { allPeerReports, bestPeerReport } from './peer-reports';

/** Plain replication has no such timeout, so it gets the one that we give sentinels and clusters by default. */
const REPLICATION_DOWN_TIMEOUT_MS = 5000;

/** The servers' defaults, for servers that we have not configured and cannot ask. */
const DEFAULT_NODE_TIMEOUT_MS = 15_000;
const DEFAULT_DOWN_AFTER_TIMEOUT_MS = 30_000;

/** For how long one of our operations may be the reason that a node does not answer. */
const BUSY_GRACE_MS = 60_000;

/** How long the servers themselves wait before they consider one of them down. */
function failureDetectionTimeoutMs({ shape, spec, nodes }: TopologySnapshot): number {
  if (shape === 'replication') return REPLICATION_DOWN_TIMEOUT_MS;
  if (shape === 'cluster') return spec?.shape === 'cluster' ? spec.nodeTimeoutMs : DEFAULT_NODE_TIMEOUT_MS;
  const [view] = nodes.flatMap(({ pollResult }) =>
    pollResult.kind === 'sentinel' ? pollResult.masterViews : [],
  );
  return view?.downAfterMs ?? (spec?.shape === 'sentinel' ? spec.downAfterMs : DEFAULT_DOWN_AFTER_TIMEOUT_MS);
}

function isDownToPeers(node: NodeSnapshot, { nodes }: TopologySnapshot): boolean {
  const reports = allPeerReports(nodes).filter(({ ip, port }) => isNodeAtAddress(node, ip, port));
  // Sentinels and cluster nodes, which know ids, notice a silence long before a replica's link breaks.
  const reportsWithId = reports.filter(({ id }) => id !== undefined);
  return bestPeerReport(reportsWithId.length > 0 ? reportsWithId : reports)?.isUp === false;
}

/**
 * Whether the only sign of trouble is that our own query is unanswered. That does not prove that the node is down, or
 * that it is up. So the result may decide what to show and whether to wait, but never whether an action is allowed.
 */
export function isNodeSlow(node: NodeSnapshot, snapshot: TopologySnapshot): boolean {
  const { pollResult } = node;
  if (pollResult.kind !== 'unreachable' || !pollResult.unanswered) return false;
  const { forMs, last } = pollResult.unanswered;
  // An address that has never led to a server is not known to have one.
  if (pollResult.reason === 'route' && !last) return false;
  const isOperationRunning = snapshot.runningOperations?.some(({ endedAt }) => endedAt === undefined);
  return (
    forMs < Math.max(failureDetectionTimeoutMs(snapshot), isOperationRunning ? BUSY_GRACE_MS : 0) &&
    !isDownToPeers(node, snapshot)
  );
}

export const hasSlowNodes = (snapshot: TopologySnapshot): boolean =>
  snapshot.nodes.some((node) => isNodeSlow(node, snapshot));
