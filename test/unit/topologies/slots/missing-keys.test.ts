import { expect, test } from 'vitest';
import { removalsOf, removedAtMost, shortfall } from '../../../../src/topologies/slots/key-ledger';

const reading = (fields: Record<string, string>) =>
  removalsOf(new Map(Object.entries({ run_id: 'a', expired_keys: '10', ...fields })));

const explains = (fields: Record<string, string>) => removedAtMost(reading({}), reading(fields));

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
  ...['del', 'unlink', 'flushall', 'FT.DROPINDEX'].map((command) => [command, Infinity] as const),
])('three calls of %s explain %d missing keys', (command, keys) => {
  expect(explains({ [`cmdstat_${command}`]: 'calls=3,usec=9,rejected_calls=7' })).toBe(keys);
});

test('expiry and eviction explain their keys, counters that were reset any number, and a restart none', () => {
  expect(explains({ expired_keys: '12', evicted_keys: '5' })).toBe(7);
  expect(explains({ expired_keys: '0' })).toBe(Infinity);
  expect(explains({ expired_keys: '0', run_id: 'b' })).toBe(0);
});

test('new keys in one slot do not hide missing ones in another', () => {
  expect(shortfall([5, 5], [9, 2])).toBe(3);
});
