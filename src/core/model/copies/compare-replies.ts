/** The proofs, for plans and findings that have only the nodes' last replies. */

import type { NodeSnapshot } from '../snapshot';
import { type Text, text } from '../text';
import { keysOf } from '../topology';
import { descendsFrom, isLevelWith } from './proofs';
import { copyInReply } from './running-copy';

function holds(
  proof: typeof descendsFrom,
  { answer: own }: NodeSnapshot,
  { answer: its }: NodeSnapshot,
): boolean {
  if (own.kind !== 'data' || its.kind !== 'data') return false;
  const a = copyInReply(own.server, own.replication);
  const b = copyInReply(its.server, its.replication);
  // A master normally counts as having its whole stream, since a replica that was asked later may show a higher offset.
  // Against another master, only the offset that it has reported counts.
  const reaches = its.replication.role === 'master' ? [...a.endsAt, ...a.reaches.slice(1)] : a.reaches;
  return proof({ ...a, reaches }, b, [...a.links, ...b.links]);
}

/** Whether replication ids and offsets prove that a node has every write of another one, deletions included. */
export const hasAllWritesOf = (node: NodeSnapshot, other: NodeSnapshot): boolean =>
  holds(descendsFrom, node, other);

/** Whether `other` certainly loses no key by copying `node`. If it has none, it may get back keys that it has deleted. */
export const hasAllKeysOf = (node: NodeSnapshot, other: NodeSnapshot): boolean =>
  hasAllWritesOf(node, other) ||
  (node.answer.kind === 'data' && other.answer.kind === 'data' && keysOf(other) === 0);

/** A hint: whether a replica still heard from their common master when the other had restarted, never to connect again. */
export function wasLinkedLater({ answer: own }: NodeSnapshot, { answer: its }: NodeSnapshot): boolean {
  if (own.kind !== 'data' || its.kind !== 'data') return false;
  const a = own.replication;
  const b = its.replication;
  if (a.role !== 'replica' || b.role !== 'replica' || b.linkDownSeconds !== NEVER_LINKED) return false;
  const silence = a.linkDownSeconds ?? a.lastIoSeconds ?? NEVER_LINKED;
  const haveOneMaster = a.masterHost === b.masterHost && a.masterPort === b.masterPort;
  const { uptimeSeconds } = its.server;
  return haveOneMaster && silence !== NEVER_LINKED && uptimeSeconds !== undefined && silence < uptimeSeconds;
}

/** The `master_link_down_since_seconds` of a replica that has not been connected since it started. */
const NEVER_LINKED = -1;

/** Whether it is known which of two nodes is further along in their replication stream. */
export const areComparable = (a: NodeSnapshot, b: NodeSnapshot): boolean =>
  holds(isLevelWith, a, b) || holds(isLevelWith, b, a);

/** Whether two nodes have ever been in the same replication stream, as far as they remember. */
export function shareHistory(a: Pick<NodeSnapshot, 'answer'>, b: Pick<NodeSnapshot, 'answer'>): boolean {
  const idsOf = ({ answer }: Pick<NodeSnapshot, 'answer'>): string[] =>
    answer.kind === 'data'
      ? [answer.replication.replicationId, answer.replication.former?.id ?? []].flat()
      : [];
  return idsOf(a).some((id) => idsOf(b).includes(id));
}

/** A node whose data will be replaced by that of another, which is not known to have all of it. Both by id. */
export interface Overwrite {
  readonly node: string;
  readonly by: string;
  /** Set if nothing shows which of the two is right, so that the user has to accept a difference. */
  readonly needsConsent: boolean;
}

/** What a plan says about the nodes that it overwrites. */
export const backupNotice = (names: readonly string[]): Text[] =>
  names.length > 0
    ? [text('The data of {0} is compared first, and backed up if any of it would be lost', names.join(', '))]
    : [];
