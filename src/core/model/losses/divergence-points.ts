/** Each promotion starts a replication stream with a new id, which continues the old one from some offset. */

import type { StreamPosition } from '../copies/copy';
import { divergencePositionOf } from '../copies/running-copy';
import type { NodeSnapshot, TopologySnapshot } from '../snapshot';
import { mastersOf, replicationOf } from '../topology';

export interface DivergencePoint {
  /** The id of the node that started the stream. */
  readonly node: string;
  readonly replicationId: string;
  /** The last byte that it has of the earlier stream. */
  readonly parentStreamPosition: StreamPosition;
}

/** A replica's second id only tells how far that replica had come, so masters alone are asked. */
export const promotionPointsInInfo = (topology: TopologySnapshot): DivergencePoint[] =>
  mastersOf(topology).flatMap((node) => {
    const replication = replicationOf(node);
    if (!replication) return [];
    const { replicationId } = replication;
    return divergencePositionOf(replication).map((parent) => ({
      node: node.id,
      replicationId,
      parentStreamPosition: parent,
    }));
  });

/** The stream position of a responding data node. A replica that has never synchronized has no meaningful position. */
export function streamPositionOf(node: NodeSnapshot): StreamPosition | undefined {
  const replication = replicationOf(node);
  return replication && { replicationId: replication.replicationId, offset: replication.offset };
}

/** A position, followed by the points at which its stream and each earlier one began. */
function streamAncestryOf(
  position: StreamPosition,
  divergencePoints: readonly DivergencePoint[],
): StreamPosition[] {
  const path = [position];
  for (let current = position; ;) {
    const parent = divergencePoints.find(
      ({ replicationId }) => replicationId === current.replicationId,
    )?.parentStreamPosition;
    if (!parent || path.some(({ replicationId }) => replicationId === parent.replicationId)) return path;
    current = { ...parent, offset: Math.min(parent.offset, current.offset) };
    path.push(current);
  }
}

/** The offset of the last byte that two copies have in common; undefined if they have no known history in common. */
export function lastSharedOffset(
  a: StreamPosition,
  b: StreamPosition,
  divergencePoints: readonly DivergencePoint[],
): number | undefined {
  const pathOfB = streamAncestryOf(b, divergencePoints);
  for (const { replicationId, offset } of streamAncestryOf(a, divergencePoints)) {
    const other = pathOfB.find((one) => one.replicationId === replicationId);
    if (other) return Math.min(offset, other.offset);
  }
  return undefined;
}
