import { expect, it } from 'vitest';
import { distributeUnownedSlots } from '../../../../src/diagnosis/repair-plans/slots';

/** Numbers that look random and are the same each time. */
function* numbers(seed: number): Generator<number> {
  let x = seed;
  for (;;) {
    x = (x * 1_103_515_245 + 12_345) % 2_147_483_648;
    yield x;
  }
}

it('a gap in a master’s range goes to that master, and the other unassigned slots to the empty masters', () => {
  const slots = [...Array(324).keys()]
    .map((i) => 1037 + i)
    .concat([...Array(10_923).keys()].map((i) => 5461 + i));
  const owners = distributeUnownedSlots(slots, [
    { id: 'A', slotCount: 5137 },
    { id: 'B', slotCount: 0 },
    { id: 'C', slotCount: 0 },
  ]);
  expect([owners.get(1037), owners.get(1360), owners.get(5461), owners.get(16_383)]).toEqual([
    'A',
    'A',
    'B',
    'C',
  ]);
});

it('every slot is assigned, and no master that gets slots ends more than one above the smallest', () => {
  const random = numbers(7);
  const next = (below: number) => (random.next().value ?? 0) % below;
  for (let round = 0; round < 300; round++) {
    const masters = Array.from({ length: 1 + next(6) }, (_, i) => ({ id: `m${i}`, slotCount: next(3000) }));
    const slots = Array.from({ length: next(2000) }, (_, i) => i * 2);
    const owners = distributeUnownedSlots(slots, masters);
    expect(owners.size).toBe(slots.length);
    const after = masters.map((m) => ({
      got: [...owners.values()].filter((id) => id === m.id).length,
      total: m.slotCount + [...owners.values()].filter((id) => id === m.id).length,
    }));
    const least = Math.min(...after.map((a) => a.total));
    for (const { got, total } of after) if (got > 0) expect(total - least).toBeLessThanOrEqual(1);
  }
});
