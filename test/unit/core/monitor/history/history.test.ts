import { expect, test } from 'vitest';
import type { PollResult } from '../../../../../src/core/model/snapshot';
import { ReplicationHistory } from '../../../../../src/core/monitor/history/history-recorder';
import { TopologyStore } from '../../../../../src/core/monitor/store';
import { ReplicationHistoryFeed } from '../../../../../src/ui/dashboard/page-feed';
import { master, observed, replica, topology } from '../../../../fixtures/offline/observed';

const at = (answer: PollResult, ms: number): PollResult => ({ ...answer, at: ms }) as PollResult;
const withId = (answer: PollResult, replicationId: string): PollResult =>
  answer.kind === 'data'
    ? ({ ...answer, replication: { ...answer.replication, replicationId } } as PollResult)
    : answer;

function setUp() {
  const store = new TopologyStore();
  let now = 0;
  const history = new ReplicationHistory(store, () => now);
  store.setTopologies([
    topology('replication', [observed(0, { kind: 'pending' }), observed(1, { kind: 'pending' })]),
  ]);
  return {
    store,
    history,
    say(number: number, answer: PollResult, ms: number) {
      now = ms;
      store.updateNodes('t', [observed(number, answer.kind === 'data' ? at(answer, ms) : answer)]);
    },
  };
}

test('each answer adds a point: rate and commands of a master, lag of a replica', () => {
  const { history, say } = setUp();
  say(0, master(1000, [[1, 900]]), 1000);
  say(1, replica(0), 1010);
  say(0, master(3000, [[1, 3000]]), 2000);
  say(1, replica(0), 2010);
  expect(history.read('t')).toEqual({
    't/n0': {
      bytesPerSecond: { at: [2000], value: [2000] },
      opsPerSecond: { at: [1000, 2000], value: [0, 0] },
    },
    't/n1': {
      lagBytes: { at: [1010, 2010], value: [100, 0] },
      lagSeconds: { at: [1010, 2010], value: [0, 0] },
      opsPerSecond: { at: [1010, 2010], value: [0, 0] },
    },
  });
});

test('a failover resets the offset: no rate then, and none that is negative', () => {
  const { history, say } = setUp();
  say(0, master(9000), 1000);
  say(0, master(9100), 2000);
  say(0, withId(master(50), 'new'), 3000);
  say(0, withId(master(150), 'new'), 4000);
  expect(history.read('t')['t/n0']?.bytesPerSecond).toEqual({
    at: [2000, 3000, 4000],
    value: [100, null, 100],
  });
});

test('a missing reply or a pause in polling is a gap in the history', () => {
  const { history, say } = setUp();
  say(0, master(1000), 1000);
  say(0, { kind: 'unreachable', since: 2000, cause: 'x', reason: 'timeout' }, 2000);
  say(0, master(1000), 3000);
  say(0, master(9000), 60_000);
  expect(history.read('t')['t/n0']?.opsPerSecond).toEqual({
    at: [1000, 2000, 3000, 3001, 60_000],
    value: [0, null, 0, null, 0],
  });
  expect(history.read('t')['t/n0']?.bytesPerSecond).toBeUndefined();
});

test('a page is sent each point once; it is forgotten with its topology', () => {
  const { store, history, say } = setUp();
  const feed = new ReplicationHistoryFeed(history);
  say(0, master(1000), 1000);
  expect(Object.keys(feed.readAll('t'))).toEqual(['t/n0']);
  expect(feed.readNew('t')).toEqual({});
  say(0, master(1500), 2000);
  expect(feed.readNew('t')).toEqual({
    't/n0': { opsPerSecond: { at: [2000], value: [0] }, bytesPerSecond: { at: [2000], value: [500] } },
  });
  expect(feed.readAll('t')['t/n0']?.opsPerSecond?.at).toEqual([1000, 2000]);
  store.setTopologies([topology('replication', [observed(1, { kind: 'pending' })])]);
  expect(history.read('t')).toEqual({});
  history.dispose();
  say(1, master(1), 9000);
  expect(history.read('t')).toEqual({});
});

test('a change of the replication id is recorded, even across an outage; an unchanged id is not', () => {
  const { history, say } = setUp();
  const began = () => history.read('t')['t/n0']?.historyBegan;
  say(0, withId(master(100), 'a'), 1000);
  say(0, withId(master(200), 'a'), 2000);
  expect(began()).toBeUndefined();
  say(0, { kind: 'unreachable', since: 3000, cause: 'x', reason: 'refused' }, 3000);
  say(0, withId(master(50), 'b'), 90_000);
  say(0, withId(master(60), 'b'), 91_000);
  say(0, withId(master(70), 'c'), 92_000);
  expect(began()).toEqual({ at: [90_000, 92_000], value: [50, 70] });
});
