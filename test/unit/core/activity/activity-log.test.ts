import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import type { ActivityEvent } from '../../../../src/core/activity/activity-event';
import {
  ActivityLog,
  drillEventsSince,
  MAX_ACTIVITY_ENTRIES,
  MAX_ACTIVITY_ENTRY_AGE_MS,
  MAX_RETAINED_DRILLS,
} from '../../../../src/core/activity/activity-log';
import type { DrillReport } from '../../../../src/core/model/observed/drill-report';
import { intersectSlots, mergeSlotRanges, subtractSlots } from '../../../../src/core/model/slot-ranges';
import { render, text } from '../../../../src/core/model/text';
import { isActivityEntry } from '../../../../src/core/stored/activity';
import { play, RECORDINGS } from './recorded';

const note = (n: number, change: Partial<ActivityEvent> = {}): ActivityEvent => ({
  at: n * 1000,
  kind: 'operation',
  severity: 'info',
  what: text('number {0}', n),
  nodes: ['t/n0'],
  subject: `about ${n}`,
  state: 's',
  ...change,
});
const said = (activity: ActivityLog, most = 10) => activity.latestEntries(most).map((e) => render(e.what));

describe('what is kept', () => {
  test('beyond the limit, the oldest entry is dropped and listed among the changes as removed', () => {
    const activity = new ActivityLog();
    for (let n = 0; n < MAX_ACTIVITY_ENTRIES; n++) activity.add(note(n));
    const [oldest] = activity.latestEntries(MAX_ACTIVITY_ENTRIES);
    const { revision } = activity;
    activity.add(note(MAX_ACTIVITY_ENTRIES));
    expect(activity.latestEntries(Number.POSITIVE_INFINITY).length).toBe(MAX_ACTIVITY_ENTRIES);
    const change = activity.changesSince(revision);
    expect(change.removedIds).toEqual([oldest?.id]);
    expect(change.changedEntries.map((e) => render(e.what))).toEqual([`number ${MAX_ACTIVITY_ENTRIES}`]);
  });

  test('entries are dropped after a day', () => {
    const activity = new ActivityLog();
    activity.add(note(1));
    activity.add(note(2));
    activity.add(note(3, { at: MAX_ACTIVITY_ENTRY_AGE_MS + 1500 }));
    expect(said(activity)).toEqual(['number 2', 'number 3']);
  });

  test('drills stay up to their own limit, however many other entries come after them', () => {
    const activity = new ActivityLog();
    const drilled = (n: number) => note(n, { drill: { at: n } as DrillReport });
    for (let n = 0; n <= MAX_RETAINED_DRILLS; n++) activity.add(drilled(n));
    activity.add(note(MAX_RETAINED_DRILLS + 1));
    activity.add(note(0, { at: MAX_ACTIVITY_ENTRY_AGE_MS * 7 }));
    const kept = activity.latestEntries(MAX_ACTIVITY_ENTRIES);
    expect(kept.map((entry) => entry.drill?.at)).toEqual([
      ...Array.from({ length: MAX_RETAINED_DRILLS }, (_, i) => i + 1),
      undefined,
    ]);
    for (let n = 0; n < MAX_ACTIVITY_ENTRIES; n++)
      activity.add(note(n, { at: MAX_ACTIVITY_ENTRY_AGE_MS * 7 + n }));
    expect(activity.latestEntries(Number.POSITIVE_INFINITY).length).toBe(MAX_ACTIVITY_ENTRIES);
    expect(activity.latestEntries(MAX_ACTIVITY_ENTRIES).filter((entry) => entry.drill)).toHaveLength(
      MAX_RETAINED_DRILLS,
    );
  });

  test('one failover keeps at most 150 steps', { tags: ['long'] }, () => {
    const activity = new ActivityLog();
    const part = { role: 'begin', shard: 0, oldMaster: 't/n0' } as const;
    for (let n = 0; n < 5000; n++) activity.add(note(n, { at: n, failoverRole: part }));
    expect(activity.latestEntries(Number.POSITIVE_INFINITY).length).toBe(1);
    expect(activity.latestEntries(1)[0]?.steps?.length).toBeLessThanOrEqual(150);
  });
});

describe('putting together', () => {
  const cause = (n: number, node = 't/n0') => note(n, { failoverRole: { role: 'cause', shard: 0, node } });
  const begin = (n: number, old = 't/n0') =>
    note(n, { failoverRole: { role: 'begin', shard: 0, oldMaster: old } });

  test('a cause goes into its failover; the cause of another shard or node does not', () => {
    const activity = new ActivityLog();
    activity.add(cause(1));
    activity.add(cause(2, 't/n5'));
    activity.add(note(3, { failoverRole: { role: 'cause', shard: 1, node: 't/n0' } }));
    const { revision } = activity;
    const [absorbed] = activity.latestEntries(10);
    activity.add(begin(4));
    expect(said(activity)).toEqual(['number 2', 'number 3', 'Failover of n0: no new master yet']);
    expect(activity.changesSince(revision).removedIds).toEqual([absorbed?.id]);
  });

  test('a failure from which the node has recovered is not the cause of a later failover', () => {
    const activity = new ActivityLog();
    activity.add(cause(1));
    activity.add(note(2, { failoverRole: { role: 'recovery', shard: 0, node: 't/n0' } }));
    activity.add(begin(3));
    expect(activity.latestEntries(10).at(-1)?.steps?.length).toBe(1);
    expect(activity.latestEntries(Number.POSITIVE_INFINITY).length).toBe(3);
  });

  test('a second failover of the same shard is a separate entry', () => {
    const activity = new ActivityLog();
    activity.add(begin(1));
    activity.add(
      note(2, { failoverRole: { role: 'promotion', shard: 0, node: 't/n1', oldMaster: undefined } }),
    );
    activity.add(cause(3, 't/n1'));
    activity.add(begin(4, 't/n1'));
    expect(said(activity)).toEqual([
      'n0 → n1: failed over within 1.0 s',
      'Failover of n1: no new master yet',
    ]);
  });

  test('the result of the operation that led a failover becomes the headline of its entry', () => {
    const activity = new ActivityLog();
    activity.add(begin(1));
    activity.add(
      note(2, { failoverRole: { role: 'promotion', shard: 0, node: 't/n1', oldMaster: undefined } }),
    );
    activity.add(
      note(3, { what: text('writers waited {0}', '12 ms'), failoverRole: { role: 'result', shard: 0 } }),
    );
    expect(said(activity)).toEqual(['writers waited 12 ms']);
    expect(activity.latestEntries(1)[0]?.steps?.length).toBe(2);
    // What a node tells a moment later is still of this one; another result is not.
    activity.add(note(4, { failoverRole: { role: 'follows', shard: 0, node: 't/n2' } }));
    expect(said(activity)).toEqual(['writers waited 12 ms']);
    expect(activity.latestEntries(1)[0]?.steps?.length).toBe(3);
    activity.add(note(5, { failoverRole: { role: 'result', shard: 0 } }));
    expect(said(activity)).toEqual(['writers waited 12 ms', 'number 5']);
  });
});

describe('following along', () => {
  test('a page that applies the changes ends up with the same entries as the log', () => {
    const [recording] = RECORDINGS;
    if (!recording) throw new Error('no recording');
    const page = new Map<string, unknown>();
    for (const [, at] of recording.messages) {
      const activity = play(recording, at);
      const { changedEntries: changed, removedIds: removed } = activity.changesSince(0);
      for (const id of removed) page.delete(id);
      for (const e of changed) page.set(e.id, e);
      expect([...page.values()]).toEqual(expect.arrayContaining([...activity.latestEntries(200)]));
      expect(page.size).toBe(activity.latestEntries(Number.POSITIVE_INFINITY).length);
    }
  });

  test('restored entries come before newer ones, and restoring them twice adds nothing', () => {
    const [old, activity] = [new ActivityLog(), new ActivityLog()];
    old.add(note(1));
    old.add(note(2));
    activity.add(note(3));
    expect(activity.merge(old.sharedEntries())).toBe(true);
    expect(activity.merge(old.sharedEntries())).toBe(false);
    expect(said(activity)).toEqual(['number 1', 'number 2', 'number 3']);
  });
});

test('an entry is still valid after a JSON round trip, and malformed ones are refused', () => {
  const entries = RECORDINGS.flatMap((r) => play(r).latestEntries(200));
  expect(JSON.parse(JSON.stringify(entries)).every(isActivityEntry)).toBe(true);
  const [good] = JSON.parse(JSON.stringify(entries));
  for (const bad of [
    null,
    'x',
    {},
    { ...good, at: null },
    { ...good, kind: 'other' },
    { ...good, severity: 'fatal' },
    { ...good, what: '<b>' },
    { ...good, what: { key: 'x', args: [null] } },
    { ...good, nodes: [1] },
    { ...good, steps: [{}] },
    { ...good, steps: 'x' },
  ])
    expect(isActivityEntry(bad), JSON.stringify(bad)).toBe(false);
});

test('slots are added and taken away by ranges', () => {
  expect(
    mergeSlotRanges(
      [
        [5, 9],
        [0, 1],
      ],
      [
        [2, 3],
        [9, 12],
      ],
    ),
  ).toEqual([
    [0, 3],
    [5, 12],
  ]);
  expect(
    subtractSlots(
      [
        [0, 10],
        [20, 30],
      ],
      [
        [3, 5],
        [8, 22],
      ],
    ),
  ).toEqual([
    [0, 2],
    [6, 7],
    [23, 30],
  ]);
  expect(
    intersectSlots(
      [[0, 10]],
      [
        [5, 6],
        [9, 20],
      ],
    ),
  ).toEqual([
    [5, 6],
    [9, 10],
  ]);
});

test('entries that 1.0.0 stored are read as they are', () => {
  const stored: unknown[] = JSON.parse(
    readFileSync(new URL('fixtures/timeline-of-1.0.0.json', import.meta.url), 'utf8'),
  );
  expect(stored.length).toBeGreaterThan(1);
  expect(stored.filter(isActivityEntry)).toEqual(stored);
});

test.each([true, false])(
  'sentinels that notice a failure later are not named with the first (failover: %s)',
  (failsOver) => {
    const activity = new ActivityLog();
    const part = { role: 'suspicion', shard: 0, node: 't/n0' } as const;
    const down = (second: number, by: string) =>
      activity.add(
        note(second, {
          kind: 'sentinel',
          subject: 'seen n0',
          what: text('{0} is down', 'n0'),
          reportedBy: by,
          failoverRole: part,
        }),
      );
    down(5, 's1');
    if (failsOver)
      activity.add(
        note(6, { failoverRole: { role: 'promotion', shard: 0, node: 't/n1', oldMaster: 't/n0' } }),
      );
    down(14, 's2');
    down(14.5, 's3');
    const lines = drillEventsSince(activity.latestEntries(10), 0).map(
      ({ afterMs, what }) => `${afterMs} ${render(what)}`,
    );
    expect(lines.filter((line) => line.endsWith('down'))).toEqual([
      '5000 s1: n0 is down',
      '14000 s2, s3: n0 is down',
    ]);
  },
);
