import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { SlotRange } from '../../../../src/core/model/slot-ranges';
import {
  claimOfSlot,
  clusterMembersIn,
  slotClaims,
  slotsWhereClaim,
} from '../../../../src/diagnosis/cluster-views';
import { cluster } from '../../../fixtures/offline/broken';

const LAST = 16_383;
const range = fc
  .tuple(fc.integer({ min: 0, max: LAST }), fc.integer({ min: 0, max: 3000 }))
  .map(([first, more]): SlotRange => [first, Math.min(LAST, first + more)]);
/** What each of three masters is said to own, by each of two who say it. */
const said = fc.array(fc.array(range, { maxLength: 3 }), { minLength: 6, maxLength: 6 });

test('slot claims computed by ranges match those computed slot by slot', async () => {
  await fc.assert(
    fc.property(said, fc.array(fc.integer({ min: 0, max: LAST }), { maxLength: 30 }), (lists, asked) => {
      const snapshot = cluster({
        slots: (id, by) => lists['abc'.indexOf(id) + (by === 'a' ? 0 : 3)] ?? [],
      });
      const claims = slotClaims(snapshot);
      const members = clusterMembersIn(snapshot);
      const has = (ranges: readonly SlotRange[], slot: number) =>
        ranges.some(([first, last]) => first <= slot && slot <= last);

      expect(claims.map((c) => c.first)).toEqual([0, ...claims.slice(0, -1).map((c) => c.last + 1)]);
      expect(claims.at(-1)?.last).toBe(LAST);
      for (const slot of [0, LAST, ...asked]) {
        const claimed = claimOfSlot(claims, slot);
        const own = members.filter((m) => m.ownEntry.flags.includes('master') && has(m.ownEntry.slots, slot));
        const listed = members.flatMap((m) =>
          m.view.peers.filter((p) => has(p.slots, slot)).map((p) => p.id),
        );
        expect(claimed?.claimants).toEqual(own);
        expect(claimed?.listedOwnerIds).toEqual(new Set(listed));
      }
    }),
    { numRuns: 60 },
  );
});

test('adjacent slot ranges that match a condition are merged into one', () => {
  const claims = slotClaims(cluster());
  expect(slotsWhereClaim(claims, ({ claimants }) => claimants.length === 1)).toEqual([[0, LAST]]);
  expect(slotsWhereClaim(claims, ({ claimants }) => claimants.length === 0)).toEqual([]);
});
