import { ownSlots } from '../../../core/model/cluster-facts';
import { Failure } from '../../../core/model/failure';
import { countSlots, slotsInBoth } from '../../../core/model/slot-ranges';
import type { Move } from '../../../core/model/slots/migration-progress';
import type { TopologySnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { membersOf, type Shard, topologyStructure } from '../../../core/model/topology';
import { movingObstacle } from './moves';

/** The activity has a size limit, and a badly fragmented migration would crowd out its other entries. */
const MAX_RANGES = 1000;

/** Whether the activity keeps these moves, so that they can be reversed. */
export const areWorthKeeping = (moves: readonly Move[]): boolean =>
  moves.length > 0 && moves.flatMap(({ slots }) => slots).length <= MAX_RANGES;

/**
 * The moves that return slots to the masters that they came from.
 * @throws Failure if the slots have moved again, or one of those shards is gone
 */
export function planMoveBack(snapshot: TopologySnapshot, done: readonly Move[]): Move[] {
  const planned = movingObstacle(snapshot) ?? reverseMoves(topologyStructure(snapshot).shards, done);
  if (Array.isArray(planned)) return planned;
  throw new Failure(text('Slots of {0} cannot be moved: {1}', snapshot.name, planned));
}

/** What is left of moves that broke off, between the masters that their shards have now. @throws Failure */
export function planRest(snapshot: TopologySnapshot, moves: readonly Move[]): Move[] {
  const { shards } = topologyStructure(snapshot);
  const obstacle = movingObstacle(snapshot);
  const refusal = (why: Text) => new Failure(text('Slots of {0} cannot be moved: {1}', snapshot.name, why));
  if (obstacle) throw refusal(obstacle);
  return moves.flatMap(({ from, to, slots }) => {
    const [source, target] = [from, to].map((id) => shardWith(shards, id)?.master);
    if (!source || !target) throw refusal(text('No master is responding'));
    const left = slotsInBoth(ownSlots(source), slots);
    // A master that gave away its last slot has become a replica in the shard that took it.
    return left.length > 0 && source !== target ? [{ from: source.id, to: target.id, slots: left }] : [];
  });
}

const shardWith = (shards: readonly Shard[], id: string): Shard | undefined =>
  shards.find((shard) => membersOf(shard).some((node) => node.id === id));

/** The moves that undo earlier ones, between the masters that their shards have now; or why there are none. */
export function reverseMoves(shards: readonly Shard[], done: readonly Move[]): Move[] | Text {
  const shardOf = (id: string): Shard | undefined => shardWith(shards, id);
  const takers = done.map(({ to }) => shardOf(to));
  const moves: Move[] = [];
  for (const { from, to, slots } of done) {
    const source = shardOf(from);
    const target = shardOf(to);
    if (!source || !target) return text('One of the masters has been removed since the slots were moved.');
    const former = source.master;
    const owner = target.master;
    if (!former || !owner) return text('No master is responding');
    // A master that gave away its last slot has become a replica of one that took them: its shard is gone.
    const demoted = takers.includes(source) && source.replicas.find(({ id }) => id === from || id === to);
    if (demoted) return text('{0} is no longer the master', demoted.name);
    if (countSlots(slotsInBoth(ownSlots(owner), slots)) < countSlots(slots))
      return text('Some of these slots have been moved away from {0} in the meantime.', owner.name);
    moves.push({ from: owner.id, to: former.id, slots });
  }
  return moves;
}
