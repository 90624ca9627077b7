import * as fc from 'fast-check';
import type { SlotRange } from '../../../../src/core/model/slot-ranges';
import { eachSlot, toSlotRanges } from '../../../../src/core/model/slot-ranges';
import type { SlotMove } from '../../../../src/core/model/slots/migration-progress';
import type { MasterSlots, SlotMovePlan } from '../../../../src/topologies/slots/plans/moves';

/** Masters m0, m1 … with these slots. */
export const masters = (...slots: readonly (readonly SlotRange[])[]): MasterSlots[] =>
  slots.map((ranges, i) => ({ id: `m${i}`, name: `m${i}`, slots: ranges }));

/** Two to nine masters that own all slots, split into up to sixty pieces and distributed however unevenly. */
export const anyCluster: fc.Arbitrary<MasterSlots[]> = fc
  .record({
    count: fc.integer({ min: 2, max: 9 }),
    cuts: fc.array(fc.integer({ min: 1, max: 16383 }), { maxLength: 60 }),
    seed: fc.array(fc.nat(), { minLength: 61, maxLength: 61 }),
  })
  .map(({ count, cuts, seed }) => {
    const edges = [...new Set([0, ...cuts, 16384])].sort((a, b) => a - b);
    const pieces = edges.slice(0, -1).map((first, i): SlotRange => [first, (edges[i + 1] ?? 0) - 1]);
    const of = (m: number) => pieces.filter((_, i) => (seed[i] ?? 0) % count === m);
    return masters(...Array.from({ length: count }, (_, m) => toSlotRanges(eachSlot(of(m)))));
  });

/** The owners of slots after the moves. @throws Error if a slot is moved twice or by a master that does not own it */
export function carriedOut(
  held: readonly MasterSlots[],
  moves: readonly SlotMove[],
): Map<string, Set<number>> {
  const slots = new Map(held.map((h) => [h.id, new Set(eachSlot(h.slots))]));
  const moved = new Set<number>();
  for (const { from, to, slots: ranges } of moves) {
    for (const slot of eachSlot(ranges)) {
      if (!slots.get(from)?.delete(slot)) throw new Error(`${from} does not have ${slot}`);
      if (moved.has(slot)) throw new Error(`${slot} is moved twice`);
      moved.add(slot);
      slots.get(to)?.add(slot);
    }
  }
  return slots;
}

/**
 * The number of slots of each master after the plan. Asserts that all 16384 slots still have exactly one owner and that
 * the plan's own counts are right.
 */
export function countsAfter(held: readonly MasterSlots[], plan: SlotMovePlan): number[] {
  if (plan.kind === 'cannot') throw new Error(`cannot: ${plan.why.key}`);
  const slots = carriedOut(held, movesIn(plan));
  const all = [...slots.values()].flatMap((set) => [...set]);
  if (all.length !== 16384 || new Set(all).size !== 16384) throw new Error('coverage is not preserved');
  const counts = held.map((h) => slots.get(h.id)?.size ?? 0);
  const said = plan.slotCountChanges.map((s) => s.after);
  if (said.join() !== counts.join()) throw new Error(`said ${said}, is ${counts}`);
  return counts;
}

export const movesIn = (plan: SlotMovePlan): readonly SlotMove[] => (plan.kind === 'move' ? plan.moves : []);
