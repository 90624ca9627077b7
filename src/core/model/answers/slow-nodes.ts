import { isAt } from '../addresses/addresses';
import type { NodeSnapshot, TopologySnapshot } from '../snapshot';
import { allPeerReports, bestOf } from './peer-reports';

/** Plain replication has no such timeout, so it gets the one that we give sentinels and clusters by default. ms */
const REPLICATION_MS = 5000;

/** The servers' defaults, for those that we have not configured and cannot ask. ms */
const NODE_TIMEOUT_MS = 15_000;
const DOWN_AFTER_MS = 30_000;

/** For how long an operation of ours may be what keeps a node from answering. ms */
const BUSY_MS = 60_000;

/** How long the servers themselves wait before they consider one of them down. ms */
function ownTimeoutMs({ shape, spec, nodes }: TopologySnapshot): number {
  if (shape === 'replication') return REPLICATION_MS;
  if (shape === 'cluster') return spec?.shape === 'cluster' ? spec.nodeTimeoutMs : NODE_TIMEOUT_MS;
  const [view] = nodes.flatMap(({ answer }) => (answer.kind === 'sentinel' ? answer.views : []));
  return view?.downAfterMs ?? (spec?.shape === 'sentinel' ? spec.downAfterMs : DOWN_AFTER_MS);
}

function isDownToPeers(node: NodeSnapshot, { nodes }: TopologySnapshot): boolean {
  const said = allPeerReports(nodes).filter(({ ip, port }) => isAt(node, ip, port));
  // Sentinels and cluster nodes, which know ids, notice a silence long before a replica's link breaks.
  const judged = said.filter(({ id }) => id !== undefined);
  return bestOf(judged.length > 0 ? judged : said)?.isUp === false;
}

/**
 * Whether all that speaks against a node is that our own query is unanswered. That proves nothing, not that it is up
 * either: it decides what is said and whether to wait, never what may be done.
 */
export function isSlow(node: NodeSnapshot, snapshot: TopologySnapshot): boolean {
  const { answer } = node;
  if (answer.kind !== 'unreachable' || !answer.unanswered) return false;
  const { forMs, last } = answer.unanswered;
  // An address that has never led to a server is not known to have one.
  if (answer.reason === 'route' && !last) return false;
  const isBusy = snapshot.activities?.some(({ endedAt }) => endedAt === undefined);
  return forMs < Math.max(ownTimeoutMs(snapshot), isBusy ? BUSY_MS : 0) && !isDownToPeers(node, snapshot);
}

export const hasSlowNodes = (snapshot: TopologySnapshot): boolean =>
  snapshot.nodes.some((node) => isSlow(node, snapshot));
