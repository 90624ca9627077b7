import { expect, test } from 'vitest';
import type { FailoverEventRole } from '../../../../src/core/activity/activity-event';
import { ActivityLog } from '../../../../src/core/activity/activity-log';
import { lossToActivityEntry } from '../../../../src/core/activity/loss-entry';
import { text } from '../../../../src/core/model/text';
import { isSharedActivityEntry, toSharedActivityEntry } from '../../../../src/core/stored/activity';
import { packRecordsForLabel, unpackRecordsFromLabel } from '../../../../src/core/stored/records';

const stored = (activity: ActivityLog) =>
  unpackRecordsFromLabel(packRecordsForLabel(activity.sharedEntries()) ?? '', isSharedActivityEntry) ?? [];

const marks = (activity: ActivityLog) => activity.latestEntries(10).map(({ loss }) => loss);

test('a loss that one window has recorded is new in the next, and once dismissed stays dismissed in all', () => {
  const first = new ActivityLog('.a');
  const second = new ActivityLog('.b');
  const loss = {
    kind: 'restartedEmpty',
    node: 't/n0',
    stream: 'x',
    at: 1000,
    keys: 5,
    isEverywhere: true,
  } as const;
  first.merge([toSharedActivityEntry(lossToActivityEntry(loss, 'replication'))]);
  second.merge(stored(first));
  expect(marks(second)).toEqual(['new']);
  second.dismissLosses(second.latestEntries(1).map(({ id }) => id));
  second.merge(stored(first));
  first.merge(stored(second));
  expect([marks(first), marks(second)]).toEqual([['seen'], ['seen']]);
});

test('a failover counts as requested only if nobody had suspected the master', () => {
  const activity = new ActivityLog();
  const add = (at: number, part: FailoverEventRole): void =>
    activity.add({
      at,
      kind: 'sentinel',
      severity: 'info',
      what: text('step'),
      nodes: [],
      subject: `${at}`,
      state: '',
      failoverRole: part,
    });
  expect(activity.wasFailoverRequested('t/n0')).toBe(false);
  add(1000, { role: 'begin', shard: 0, oldMaster: 't/n0' });
  expect(activity.wasFailoverRequested('t/n0')).toBe(true);
  add(100_000, { role: 'suspicion', shard: 0, node: 't/n0' });
  add(101_000, { role: 'begin', shard: 0, oldMaster: 't/n0' });
  expect(activity.wasFailoverRequested('t/n0')).toBe(false);
});
