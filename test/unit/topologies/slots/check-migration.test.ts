import { expect, test } from 'vitest';
import type { SlotRange } from '../../../../src/core/model/slot-ranges';
import type { PollResult } from '../../../../src/core/model/snapshot';
import { render } from '../../../../src/core/model/text';
import { describeUnconfirmedMove } from '../../../../src/topologies/slots/plans/moves';
import { master, observed, topology, view } from '../../../fixtures/offline/observed';

const owning = (slots: SlotRange): PollResult => master(0, [], view('me', { me: [slots] }));

test.each<[string | undefined, PollResult, PollResult]>([
  [undefined, owning([0, 4]), owning([5, 9])],
  ['n1 does not own slot 5', owning([0, 5]), owning([6, 9])],
  ['Nodes disagree about the owner of slot 5', owning([0, 5]), owning([5, 9])],
  ['n1 is not responding', owning([0, 4]), { kind: 'notRunning', since: 0 }],
])('reading back a move finds: %s', (expected, source, target) => {
  const cluster = topology('cluster', [observed(0, source), observed(1, target)]);
  const problem = describeUnconfirmedMove(cluster, [{ from: 't/n0', to: 't/n1', slots: [[5, 6]] }]);
  expect(problem && render(problem)).toBe(expected);
});
