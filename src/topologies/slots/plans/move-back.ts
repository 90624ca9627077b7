import { claimedSlotsOf } from '../../../core/model/cluster-facts';
import { Failure } from '../../../core/model/failure';
import { countSlots, intersectSlots } from '../../../core/model/slot-ranges';
import type { SlotMove } from '../../../core/model/slots/migration-progress';
import type { TopologySnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { type Shard, shardNodesOf, topologyStructure } from '../../../core/model/topology';
import { whySlotsCannotMove } from './moves';

/** The activity has a size limit, and a badly fragmented migration would crowd out its other entries. */
const MAX_RANGES = 1000;

/** Whether the activity keeps these moves, so that they can be reversed. */
export const fitInActivityEntry = (moves: readonly SlotMove[]): boolean =>
  moves.length > 0 && moves.flatMap(({ slots }) => slots).length <= MAX_RANGES;

/**
 * The moves that return slots to the masters that they came from.
 * @throws Failure if the slots have moved again, or one of those shards is gone
 */
export function planMoveBack(snapshot: TopologySnapshot, completedMoves: readonly SlotMove[]): SlotMove[] {
  const movesOrObstacle =
    whySlotsCannotMove(snapshot) ?? reverseMoves(topologyStructure(snapshot).shards, completedMoves);
  if (Array.isArray(movesOrObstacle)) return movesOrObstacle;
  throw new Failure(text('Slots of {0} cannot be moved: {1}', snapshot.name, movesOrObstacle));
}

/** The remaining part of interrupted moves, between the masters that their shards have now. @throws Failure */
export function planRemainingMoves(snapshot: TopologySnapshot, moves: readonly SlotMove[]): SlotMove[] {
  const { shards } = topologyStructure(snapshot);
  const obstacle = whySlotsCannotMove(snapshot);
  const cannotMoveFailure = (why: Text) =>
    new Failure(text('Slots of {0} cannot be moved: {1}', snapshot.name, why));
  if (obstacle) throw cannotMoveFailure(obstacle);
  return moves.flatMap(({ from, to, slots }) => {
    const [source, target] = [from, to].map((id) => shardWith(shards, id)?.master);
    if (!source || !target) throw cannotMoveFailure(text('No master is responding'));
    const remainingSlots = intersectSlots(claimedSlotsOf(source), slots);
    // A master that gave away its last slot has become a replica in the shard that took it.
    return remainingSlots.length > 0 && source !== target
      ? [{ from: source.id, to: target.id, slots: remainingSlots }]
      : [];
  });
}

const shardWith = (shards: readonly Shard[], id: string): Shard | undefined =>
  shards.find((shard) => shardNodesOf(shard).some((node) => node.id === id));

/** The moves that undo earlier ones, between the masters that their shards have now; or why there are none. */
export function reverseMoves(
  shards: readonly Shard[],
  completedMoves: readonly SlotMove[],
): SlotMove[] | Text {
  const shardOf = (id: string): Shard | undefined => shardWith(shards, id);
  const targetShards = completedMoves.map(({ to }) => shardOf(to));
  const moves: SlotMove[] = [];
  for (const { from, to, slots } of completedMoves) {
    const source = shardOf(from);
    const target = shardOf(to);
    if (!source || !target) return text('One of the masters has been removed since the slots were moved.');
    const formerOwner = source.master;
    const owner = target.master;
    if (!formerOwner || !owner) return text('No master is responding');
    // A master that gave away its last slot has become a replica of one that took them: its shard is gone.
    const demotedNode =
      targetShards.includes(source) && source.replicas.find(({ id }) => id === from || id === to);
    if (demotedNode) return text('{0} is no longer the master', demotedNode.name);
    if (countSlots(intersectSlots(claimedSlotsOf(owner), slots)) < countSlots(slots))
      return text('Some of these slots have been moved away from {0} in the meantime.', owner.name);
    moves.push({ from: owner.id, to: formerOwner.id, slots });
  }
  return moves;
}
