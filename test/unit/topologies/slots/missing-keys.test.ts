import { expect, test } from 'vitest';
import {
  maxExplainedRemovals,
  missingKeysBySlot,
  parseKeyRemovalCounters,
} from '../../../../src/topologies/slots/key-removals';

const reading = (fields: Record<string, string>) =>
  parseKeyRemovalCounters(
    new Map(
      Object.entries({ run_id: 'a', expired_keys: '10', rdb_changes_since_last_save: '50', ...fields }),
    ),
  );

/** Of the keys that five slots lack. */
const explains = (fields: Record<string, string>) =>
  maxExplainedRemovals([[reading({}), reading(fields)]], [10, 0, 40, 20, 30]);

test.each([
  ...[
    'set',
    'get',
    'hset',
    'eval',
    'restore',
    'restore-asking',
    'migrate',
    'cluster|delslots',
    'JSON.SET',
  ].map((command) => [command, 0] as const),
  ...['getdel', 'lpop', 'srem', 'hdel', 'pexpire', 'rename', 'sinterstore', 'JSON.DEL'].map(
    (command) => [command, 3] as const,
  ),
  ...['flushall', 'FT.DROPINDEX'].map((command) => [command, Infinity] as const),
])('three calls of %s explain %d missing keys', (command, keys) => {
  expect(explains({ [`cmdstat_${command}`]: 'calls=3,usec=9,rejected_calls=7' })).toBe(keys);
});

test('expiry and eviction explain their keys, counters that were reset any number, and a restart none', () => {
  expect(explains({ expired_keys: '12', evicted_keys: '5' })).toBe(7);
  expect(explains({ expired_keys: '0' })).toBe(Infinity);
  expect(explains({ expired_keys: '0', run_id: 'b' })).toBe(0);
});

test('new keys in one slot do not hide missing ones in another', () => {
  expect(missingKeysBySlot([5, 5], [9, 2])).toEqual([0, 3]);
});

test.each(['del', 'unlink'])(
  '%s explains one slot for each call, and no more keys than were changed',
  (command) => {
    const called = (changes: number, more = {}) =>
      explains({
        [`cmdstat_${command}`]: 'calls=2',
        rdb_changes_since_last_save: `${50 + changes}`,
        ...more,
      });
    expect([called(0), called(7), called(1000)]).toEqual([0, 7, 70]);
    expect(called(107, { 'cmdstat_restore-asking': 'calls=105,usec=9,failed_calls=5' })).toBe(7);
    expect(called(0, { rdb_saves: '1' })).toBe(70);
  },
);
