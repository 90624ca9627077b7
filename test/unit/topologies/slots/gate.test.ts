import { describe, expect, test } from 'vitest';
import type { SlotRange } from '../../../../src/core/model/slot-ranges';
import { parseSlotRanges } from '../../../../src/core/model/slot-ranges';
import { isSlotMoveList } from '../../../../src/core/model/slots/migration-progress';
import { openSlots } from '../../../../src/core/model/slots/slot-owners';
import type { PollResult, TopologySnapshot } from '../../../../src/core/model/snapshot';
import { requireContainer } from '../../../../src/core/model/topology';
import { describeSlotMovesProblem, whySlotsCannotMove } from '../../../../src/topologies/slots/plans/moves';
import { planSlotMoves } from '../../../../src/topologies/slots/plans/plan-migration';
import { master, observed, topology, view } from '../../../fixtures/offline/observed';

const OWNERS: Record<string, SlotRange[]> = { a: [[0, 8191]], b: [[8192, 16383]] };

function cluster(owners = OWNERS, change: (id: string, answer: PollResult) => PollResult = (_, a) => a) {
  const nodes = Object.keys(owners).map((id, i) =>
    observed(i, change(id, master(0, [], view(id, owners))), { intendedRole: 'master', shard: i }),
  );
  return topology('cluster', nodes);
}

const opened = (): TopologySnapshot =>
  cluster(OWNERS, (id, answer) =>
    answer.kind === 'data' && answer.cluster && id === 'a'
      ? {
          ...answer,
          cluster: { ...answer.cluster, open: [{ slot: 7, kind: 'migrating', peerId: 'b' }] },
        }
      : answer,
  );

describe('slots are moved only where all is in order', () => {
  test('a healthy cluster has no obstacle', () => expect(whySlotsCannotMove(cluster())).toBeUndefined());

  test.each([
    ['a slot is open', opened(), 'Slots {0} are still being migrated. Finish or undo that migration first.'],
    [
      'slots have no owner',
      cluster({ a: [[0, 100]], b: [[8192, 16383]] }),
      'Slots {0} are not served by any master.',
    ],
    [
      'two claim a slot',
      cluster({ a: [[0, 9000]], b: [[8192, 16383]] }),
      'Nodes disagree about the owner of slots {0}',
    ],
    ['it is no cluster', topology('replication', [observed(0, master())]), 'Only a cluster has slots.'],
    ['it is being made', { ...cluster(), state: 'creating' as const }, 'The cluster is incomplete.'],
    [
      'a node says that it is down',
      cluster(OWNERS, (_, a) =>
        a.kind === 'data' && a.cluster ? { ...a, cluster: { ...a.cluster, state: 'fail' } } : a,
      ),
      '{0} reports that the cluster is down',
    ],
  ])('%s', (_, snapshot, why) => {
    expect(whySlotsCannotMove(snapshot)?.key).toBe(why);
    expect(planSlotMoves(snapshot, { kind: 'drain', from: 't/n0', includeEmpty: false })).toMatchObject({
      kind: 'cannot',
      why: { key: why },
    });
  });

  test('a master that does not answer is named', () => {
    const snapshot = cluster();
    const silent: PollResult = { kind: 'unreachable', since: 0, cause: 'x', reason: 'timeout' };
    const nodes = snapshot.nodes.map((n, i) => (i === 1 ? { ...n, pollResult: silent } : n));
    // Peers of these views carry one address; give it to the silent node.
    const [first, second] = nodes;
    const named = [
      first,
      second && { ...second, port: 1, container: { ...requireContainer(second), ip: '10.0.0.2' } },
    ];
    const obstacle = whySlotsCannotMove({ ...snapshot, nodes: named.filter((n) => n !== undefined) });
    expect(obstacle).toMatchObject({
      key: '{0} is not responding, but other nodes report that it owns slots.',
      args: ['n1'],
    });
  });

  test('an open slot is listed once, however many nodes report it', () =>
    expect(openSlots(opened())).toEqual([7]));
});

describe('moves that were planned before', () => {
  const move = (slots: SlotRange[], from = 't/n0', to = 't/n1') => [{ from, to, slots }];

  test('fit', () => expect(describeSlotMovesProblem(cluster(), move([[0, 10]]))).toBeUndefined());

  test.each([
    ['none', [], 'There are no slots to move.'],
    [
      'of slots that went meanwhile',
      move([[8190, 8192]]),
      'The slots of {0} have changed. Review the plan again.',
    ],
    [
      'twice the same',
      [...move([[0, 1]]), ...move([[1, 2]])],
      'The slots of {0} have changed. Review the plan again.',
    ],
    [
      'to a node that is gone',
      move([[0, 1]], 't/n0', 't/n9'),
      'The selected node is not a responding master.',
    ],
    ['to itself', move([[0, 1]], 't/n0', 't/n0'), 'The selected node is not a responding master.'],
  ])('%s', (_, moves, why) => expect(describeSlotMovesProblem(cluster(), moves)?.key).toBe(why));

  test('are accepted only as a list of moves with valid slot ranges', () => {
    expect(isSlotMoveList(move([[0, 1]]))).toBe(true);
    for (const bad of [undefined, {}, [1], [{ from: 'a', to: 'b' }], move([[1, 0]]), move([[0, 16384]])])
      expect(isSlotMoveList(bad), JSON.stringify(bad)).toBe(false);
  });
});

test.each([
  [
    '0-100, 7000 8000-8001',
    [
      [0, 100],
      [7000, 7000],
      [8000, 8001],
    ],
  ],
  ['5-9,7-12', [[5, 12]]],
  ['16383', [[16383, 16383]]],
  ['16384', undefined],
  ['9-5', undefined],
  ['1,x', undefined],
  ['', undefined],
])('ranges are read: %j', (words, ranges) => expect(parseSlotRanges(words)).toEqual(ranges));
