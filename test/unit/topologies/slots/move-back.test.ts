import { expect, test } from 'vitest';
import type { SlotRange } from '../../../../src/core/model/slot-ranges';
import { planMoveBack, planRemainingMoves } from '../../../../src/topologies/slots/plans/move-back';
import { master, observed, replica, topology, view } from '../../../fixtures/offline/observed';

const seenBy = (me: string) => view(me, { a: [[0, 99]], b: [[100, 16_383]] }, { c: 'b' });
const cluster = topology('cluster', [
  observed(0, master(0, [], seenBy('a'))),
  observed(1, master(0, [], seenBy('b'))),
  observed(2, replica(1, 'up', seenBy('c'))),
]);
const back = (from: string, range: SlotRange) =>
  planMoveBack(cluster, [{ from, to: 't/n1', slots: [range] }]);

test('the same slots return to the master that they came from', () => {
  expect(back('t/n0', [100, 199])).toEqual([{ from: 't/n1', to: 't/n0', slots: [[100, 199]] }]);
});

test('moving back says what has changed since', () => {
  expect(() => back('t/n0', [99, 199])).toThrow('have been moved away from n1');
  expect(() => back('t/n2', [100, 199])).toThrow('n2 is no longer the master');
  expect(() => back('t/n9', [100, 199])).toThrow('has been removed');
});

test('after a failover, the slots return between the masters that the shards have now', () => {
  const slots: SlotRange[] = [[100, 199]];
  expect(planMoveBack(cluster, [{ from: 't/n0', to: 't/n2', slots }])).toEqual([
    { from: 't/n1', to: 't/n0', slots },
  ]);
  expect(planMoveBack(cluster, [{ from: 't/n2', to: 't/n0', slots: [[0, 9]] }])).toEqual([
    { from: 't/n0', to: 't/n1', slots: [[0, 9]] },
  ]);
});

test('the rest of a move is what its source still has, and goes to the master that the target’s shard has now', () => {
  const rest = (range: SlotRange) =>
    planRemainingMoves(cluster, [{ from: 't/n0', to: 't/n2', slots: [range] }]);
  expect(rest([50, 149])).toEqual([{ from: 't/n0', to: 't/n1', slots: [[50, 99]] }]);
  expect(rest([100, 149])).toEqual([]);
});
