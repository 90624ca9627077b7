import type { AclLogEntry } from '../observed/evidence';
import type { NodeSnapshot } from '../snapshot';
import { type EvidenceLine, evidenceLine, observation } from './rule';

// Servers keep their records after a fault has been corrected. So a record never raises an alarm by itself: it only
// explains a problem that is there now.

/** A sentinel whose login fails tries again after 15 s. */
const RECENT_SECONDS = 20;

export const recentRefusals = ({ evidence }: NodeSnapshot): AclLogEntry[] =>
  (evidence?.aclLog ?? []).filter(({ ageSeconds }) => ageSeconds <= RECENT_SECONDS);

export const refusalLine = (
  node: NodeSnapshot,
  { reason, object, user, host, count }: AclLogEntry,
): EvidenceLine =>
  evidenceLine(
    node,
    `ACL LOG: reason ${reason}, object ${object}, ${user ? `username ${user}, ` : ''}count ${count}, addr=${host}`,
  );

/** What a node has lately refused, whomever that concerns. */
export const recordLines = (node: NodeSnapshot): EvidenceLine[] => [
  ...recentRefusals(node)
    .slice(0, 2)
    .map((entry) => refusalLine(node, entry)),
  ...Object.entries(node.evidence?.newErrors ?? {}).map(([name, count]) =>
    observation(node, `${name} has just risen by ${count}`),
  ),
];
