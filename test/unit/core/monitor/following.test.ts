import { expect, test } from 'vitest';
import { mergeWithPreviousPollResult, pollIntervalMs } from '../../../../src/core/monitor/polling';
import { cluster } from '../../../page/snapshots/cluster';

const data = () => {
  const answer = cluster().nodes[0]?.pollResult;
  if (answer?.kind !== 'data') throw new Error('no reply');
  return answer;
};

test('a view of the cluster stays the same object while it says the same', () => {
  const before = data();
  const again = { ...data(), at: before.at + 1000 };
  expect(again.cluster).not.toBe(before.cluster);
  const answer = mergeWithPreviousPollResult(again, before);
  expect(answer).toMatchObject({ kind: 'data', at: before.at + 1000 });
  expect(answer.kind === 'data' && answer.cluster).toBe(before.cluster);
});

test('a view that differs is the new one', () => {
  const before = data();
  const after = data();
  const moved = { ...after, cluster: after.cluster && { ...after.cluster, currentEpoch: 9 } };
  expect(mergeWithPreviousPollResult(moved, before)).toBe(moved);
});

test('a node that stays unreachable keeps the time of its first failure', () => {
  const silent = (since: number) => ({ kind: 'unreachable', since, cause: 'x', reason: 'timeout' }) as const;
  expect(mergeWithPreviousPollResult(silent(9), silent(3))).toEqual(silent(3));
  expect(mergeWithPreviousPollResult(silent(9), data())).toEqual(silent(9));
});

test('rounds take longer above 50 nodes, up to the two seconds of a point in the charts', () => {
  expect([0, 6, 50, 75, 100, 1000].map((nodes) => Math.round(pollIntervalMs(1000, nodes)))).toEqual([
    1000, 1000, 1000, 1500, 2000, 2000,
  ]);
  expect(pollIntervalMs(250, 6)).toBe(250);
});
