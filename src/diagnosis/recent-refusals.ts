import type { AclLogEntry } from '../core/model/observed/evidence/access';
import { type EvidenceLine, inferredEvidenceLine, quotedEvidenceLine } from '../core/model/rules/rule';
import type { NodeSnapshot } from '../core/model/snapshot';

// Servers keep their records after a fault has been corrected. So a record never raises an alarm by itself: it only
// explains a problem that is there now.

/** A sentinel whose login fails tries again after 15 s. */
const MAX_REFUSAL_AGE_SECONDS = 20;

export const recentAclRefusals = ({ evidence }: NodeSnapshot): AclLogEntry[] =>
  (evidence?.aclLog ?? []).filter(({ ageSeconds }) => ageSeconds <= MAX_REFUSAL_AGE_SECONDS);

export const aclRefusalEvidenceLine = (
  node: NodeSnapshot,
  { reason, object, user, host, count }: AclLogEntry,
): EvidenceLine =>
  quotedEvidenceLine(
    node,
    `ACL LOG: reason ${reason}, object ${object}, ${user ? `username ${user}, ` : ''}count ${count}, addr=${host}`,
  );

/** Evidence of all that a node has lately refused, to any client. */
export const recentRefusalEvidenceLines = (node: NodeSnapshot): EvidenceLine[] => [
  ...recentAclRefusals(node)
    .slice(0, 2)
    .map((entry) => aclRefusalEvidenceLine(node, entry)),
  ...Object.entries(node.evidence?.newErrorCounts ?? {}).map(([name, count]) =>
    inferredEvidenceLine(node, `${name} has just risen by ${count}`),
  ),
];
