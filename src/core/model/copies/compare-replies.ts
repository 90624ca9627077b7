/** Runs a proof on the last replies of two nodes, for plans and findings that have nothing else. */

import type { NodeSnapshot } from '../snapshot';
import { type Text, text } from '../text';
import { keyCountOf } from '../topology';
import { hasAllStreamWritesOf, provablyHasAllWrites } from './proofs';
import { dataCopyFromReply } from './running-copy';

function applyProofToReplies(
  proof: typeof provablyHasAllWrites,
  { pollResult }: NodeSnapshot,
  { pollResult: otherPollResult }: NodeSnapshot,
): boolean {
  if (pollResult.kind !== 'data' || otherPollResult.kind !== 'data') return false;
  const copy = dataCopyFromReply(pollResult.server, pollResult.replication);
  const otherCopy = dataCopyFromReply(otherPollResult.server, otherPollResult.replication);
  // A master normally counts as having its whole stream, since a replica that was asked later may show a higher offset.
  // Against another master, only the offset that it has reported counts.
  const reaches =
    otherPollResult.replication.role === 'master' ? [...copy.endsAt, ...copy.reaches.slice(1)] : copy.reaches;
  return proof({ ...copy, reaches }, otherCopy, [...copy.positionLinks, ...otherCopy.positionLinks]);
}

/** Whether replication ids and offsets prove that a node has every write of another one, deletions included. */
export const hasAllWritesOf = (node: NodeSnapshot, other: NodeSnapshot): boolean =>
  applyProofToReplies(provablyHasAllWrites, node, other);

/** Whether `other` certainly loses no key by copying `node`. If it has none, it may get back keys that it has deleted. */
export const hasAllKeysOf = (node: NodeSnapshot, other: NodeSnapshot): boolean =>
  hasAllWritesOf(node, other) ||
  (node.pollResult.kind === 'data' && other.pollResult.kind === 'data' && keyCountOf(other) === 0);

/** A hint: whether a replica still heard from their common master when the other had restarted, never to connect again. */
export function wasLinkedToMasterLaterThan(
  { pollResult }: NodeSnapshot,
  { pollResult: otherPollResult }: NodeSnapshot,
): boolean {
  if (pollResult.kind !== 'data' || otherPollResult.kind !== 'data') return false;
  const replication = pollResult.replication;
  const otherReplication = otherPollResult.replication;
  if (
    replication.role !== 'replica' ||
    otherReplication.role !== 'replica' ||
    otherReplication.linkDownSeconds !== NEVER_LINKED
  )
    return false;
  const secondsSinceMasterContact = replication.linkDownSeconds ?? replication.lastIoSeconds ?? NEVER_LINKED;
  const haveSameMaster =
    replication.masterHost === otherReplication.masterHost &&
    replication.masterPort === otherReplication.masterPort;
  const { uptimeSeconds } = otherPollResult.server;
  return (
    haveSameMaster &&
    secondsSinceMasterContact !== NEVER_LINKED &&
    uptimeSeconds !== undefined &&
    secondsSinceMasterContact < uptimeSeconds
  );
}

/** The `master_link_down_since_seconds` of a replica that has not been connected since it started. */
const NEVER_LINKED = -1;

/** Whether it is known which of two nodes is further along in their replication stream. */
export const haveComparableOffsets = (a: NodeSnapshot, b: NodeSnapshot): boolean =>
  applyProofToReplies(hasAllStreamWritesOf, a, b) || applyProofToReplies(hasAllStreamWritesOf, b, a);

/** Whether two nodes have ever been in the same replication stream, as far as they remember. */
export function shareReplicationHistory(
  a: Pick<NodeSnapshot, 'pollResult'>,
  b: Pick<NodeSnapshot, 'pollResult'>,
): boolean {
  const idsOf = ({ pollResult }: Pick<NodeSnapshot, 'pollResult'>): string[] =>
    pollResult.kind === 'data'
      ? [pollResult.replication.replicationId, pollResult.replication.formerHistory?.id ?? []].flat()
      : [];
  return idsOf(a).some((id) => idsOf(b).includes(id));
}

/** A node whose data will be replaced by that of another, which is not known to have all of it. Both by id. */
export interface PlannedOverwrite {
  readonly node: string;
  readonly sourceNodeId: string;
  /** Set if nothing shows which of the two is right, so that the user has to accept a difference. */
  readonly needsConsent: boolean;
}

/** The remark of a plan about the nodes that it overwrites. */
export const overwriteBackupRemarks = (names: readonly string[]): Text[] =>
  names.length > 0
    ? [text('The data of {0} is compared first, and backed up if any of it would be lost', names.join(', '))]
    : [];
