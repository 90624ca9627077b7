/**
 * What proves that one copy of the data has every write of another. A proof cannot be wrong, and nothing else lets a copy be
 * dropped without a backup. There are three kinds; the functions named here are in Redis' replication.c and rdb.c.
 *
 * 1. **A replication id and offset.** A stream has one author, because a server takes a new random id whenever it starts as
 *    master or is promoted (`changeReplicationId`, `shiftReplicationId`), and replicas only pass its bytes on
 *    (`replicationFeedSlaves`). So whoever has reached an offset has all writes before it. Redis relies on just that to
 *    skip a full synchronization (`masterTryPartialResynchronization`). The position comes from INFO (running-copy.ts),
 *    from a snapshot (file-contents.ts), or from our record of a stop (stop-record.ts). Redis also demands a backlog, because a
 *    replica that has emptied itself for a failed synchronization keeps its ids. So do we, unless it has copied nobody.
 * 2. **No writes of its own.** A node that has not been writable since it copied a master has nothing beyond the end of that
 *    master's stream. The master itself has all of that stream only as long as it has lost no data, so the replica may
 *    still be the newer one. Each side is shown by the order of the lines in its own log (data-history.ts).
 * 3. **Equal contents** (topologies/compare-data/compare-contents.ts). Dropping one of two equal copies changes nothing.
 */

import { type DataCopy, END_OF_STREAM_OFFSET, type StreamPosition, type StreamPositionLink } from './copy';

const isAtOrAfter = (reached: StreamPosition, position: StreamPosition): boolean =>
  reached.replicationId === position.replicationId && reached.offset >= position.offset;

function positionsReachedBy({ reaches }: DataCopy, links: readonly StreamPositionLink[]): StreamPosition[] {
  // Iterating a Set also visits entries added during the loop, so this follows chains of links: A to B, then B to C.
  const reached = new Set(reaches);
  for (const at of reached) for (const { from, to } of links) if (isAtOrAfter(at, from)) reached.add(to);
  return [...reached];
}

/** Whether a copy has every write up to a position. @param links those of all nodes that are known */
export const hasReachedPosition = (
  copy: DataCopy,
  position: StreamPosition,
  links: readonly StreamPositionLink[],
): boolean => positionsReachedBy(copy, links).some((at) => isAtOrAfter(at, position));

/**
 * Whether `other` is at a later offset than the snapshot of the first copy. If so, and the first copy's log says that
 * it has all writes, its snapshot was replaced.
 */
const isOtherPastRdbPosition = (
  { rdbPosition: savedAt }: DataCopy,
  other: DataCopy,
  links: readonly StreamPositionLink[],
): boolean =>
  savedAt !== undefined &&
  positionsReachedBy(other, links).some(
    (at) => isAtOrAfter(at, savedAt) && at.offset > savedAt.offset && at.offset < END_OF_STREAM_OFFSET,
  );

/** Whether `copy` has all that `other` has received or written as part of a replication stream. */
export const hasAllStreamWritesOf = (
  copy: DataCopy,
  other: DataCopy,
  links: readonly StreamPositionLink[],
): boolean =>
  other.content === 'blank' ||
  (other.endsAt.some((end) => hasReachedPosition(copy, end, links)) &&
    !isOtherPastRdbPosition(copy, other, links));

/**
 * Whether the first two kinds of proof show that `copy` has every write of `other`. False can also mean that there is
 * no proof either way.
 */
export const provablyHasAllWrites = (
  copy: DataCopy,
  other: DataCopy,
  links: readonly StreamPositionLink[],
): boolean =>
  other.content === 'blank' || (!other.isWritableReplica && hasAllStreamWritesOf(copy, other, links));

/**
 * The one hint that overrules a proof, as a net for mistakes in them: a former master's copy is backed up if the copy that
 * stays has fewer than half as many keys.
 */
export const hasLostMostKeys = (keptKeyCount: number, masterKeyCount: number): boolean =>
  keptKeyCount < masterKeyCount / 2;
