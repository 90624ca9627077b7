import { expect, test } from 'vitest';
import {
  atomicBatchesOf,
  MigrateKeyCountTuner,
  slotBatchesOf,
  splitOffTrialSlot,
} from '../../../../src/topologies/slots/plans/migration-method';

const slots = (...keys: number[]) => keys.map((count, slot) => ({ slot, keyCount: count }));

test('slots are opened few at a time, and fewer where they have many keys, none left out', () => {
  const many = slots(...Array.from({ length: 100 }, () => 10));
  expect(slotBatchesOf(many).flat()).toEqual(many);
  expect(Math.max(...slotBatchesOf(many).map((b) => b.length))).toBe(16);
  expect(slotBatchesOf(slots(5000, 5000, 1, 1)).map((b) => b.length)).toEqual([1, 1, 2]);
  expect(slotBatchesOf(slots(0, 1500, 600, 0)).map((b) => b.length)).toEqual([2, 2]);
  expect(slotBatchesOf([])).toEqual([]);
});

test('a move begins with one slot that has few keys, or else the fewest', () => {
  expect(splitOffTrialSlot(slots(0, 9000, 7, 1)).trialBatch).toEqual([{ slot: 2, keyCount: 7 }]);
  expect(splitOffTrialSlot(slots(0, 9000, 8000)).trialBatch).toEqual([{ slot: 2, keyCount: 8000 }]);
  expect(splitOffTrialSlot(slots(0, 0))).toEqual({ trialBatch: [], remainingSlots: slots(0, 0) });
  const numbers = atomicBatchesOf(slots(0, 5, 200_000, 200_000, 1)).map((batch) =>
    batch.map(({ slot }) => slot),
  );
  expect(numbers).toEqual([[1], [0, 2], [3, 4]]);
});

/** Calls of the size that is asked for, each key taking so long, now and then one that a busy machine held up. */
function settle(size: MigrateKeyCountTuner, msPerKey: number, averageBytes = 0): number {
  for (let i = 0; i < 1000; i++) {
    const keys = size.nextKeyCount(averageBytes);
    size.recordCall(keys, keys * msPerKey + (i % 10 === 0 ? 100 : 0));
  }
  return size.nextKeyCount(averageBytes);
}

test('calls grow until they take a quarter of the budget, shrink when keys take longer, and outliers do not matter', () => {
  const size = new MigrateKeyCountTuner(20, 1 / 4);
  const quick = settle(size, 0.01);
  expect(quick * 0.01).toBeGreaterThan(3);
  expect(quick * 0.01).toBeLessThan(7);
  const slow = settle(size, 0.1);
  expect(slow * 0.1).toBeGreaterThan(3);
  expect(slow * 0.1).toBeLessThan(7);
});

test('large values make calls small at once, down to one key', () => {
  const size = new MigrateKeyCountTuner(20, 1 / 4);
  expect(size.nextKeyCount(100_000)).toBe(2);
  expect(size.nextKeyCount(900_000)).toBe(1);
  expect(size.bigKeyBytes).toBe(1_000_000);
});
