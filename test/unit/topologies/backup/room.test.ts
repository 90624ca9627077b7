import { expect, test } from 'vitest';
import {
  countEvictionsBetween,
  describeContainerMemoryShortage,
  describeMemoryShortage,
  describeOutOfMemory,
  parseServerMemory,
  slotImportOverheadBytes,
} from '../../../../src/topologies/nodes/memory-limits';

const MB = 2 ** 20;
const memory = (fields: Record<string, string | number> = {}) =>
  parseServerMemory(
    new Map(
      Object.entries({ used_memory: 10 * MB, maxmemory: 20 * MB, ...fields }).map(([k, v]) => [k, `${v}`]),
    ),
  );

test.each([
  ['below the limit', {}, 9, 0, true],
  ['exactly up to the limit', {}, 10, 0, false],
  ['beyond the limit of a cache', { maxmemory_policy: 'allkeys-lru' }, 11, 0, false],
  ['without a limit', { maxmemory: 0 }, 1000, 0, true],
  ['in place of other data', {}, 15, 8, true],
  ['beside buffers that do not count', { mem_not_counted_for_evict: 5 * MB }, 12, 0, true],
  ['that also fills the backlog', { repl_backlog_active: 1, repl_backlog_size: 10 * MB }, 6, 0, false],
  ['of no size on a full server', { used_memory: 30 * MB }, 0, 0, true],
])(
  'data %s gets a warning of a memory shortage only if it does not fit',
  (_, fields, incoming, freed, fits) => {
    expect(describeMemoryShortage('a', memory(fields), incoming * MB, freed * MB) === undefined).toBe(fits);
  },
);

test('the limit of a container counts without maxmemory', () => {
  const problem = (limit: number) =>
    describeContainerMemoryShortage('a', memory({ maxmemory: 0 }), 10 * MB, limit * MB);
  expect(problem(16)?.args).toEqual(['a', '10.5 MB', '10.0 MB', '16.0 MB']);
  expect([problem(32), problem(0)]).toEqual([undefined, undefined]);
});

test('evictions are counted across a reset of the statistics', () => {
  const since = (now: number) =>
    countEvictionsBetween(memory({ evicted_keys: 10 }), memory({ evicted_keys: now }));
  expect([10, 15, 3].map(since)).toEqual([0, 5, 3]);
});

test('a full server is said to reject writes unless it can evict any key', () => {
  const rejects = (policy: string) =>
    describeOutOfMemory('a', memory({ used_memory: 21 * MB, maxmemory_policy: policy })) !== undefined;
  expect(['noeviction', 'volatile-lru', 'allkeys-lru'].map(rejects)).toEqual([true, true, false]);
});

test('each database that is new to a target needs room of its own', () => {
  const sources = [memory({ db0: '', db1: '', db2: '' }), memory({ db2: '', db3: '' })];
  expect(slotImportOverheadBytes(memory({ db1: '' }), sources) - slotImportOverheadBytes(memory(), [])).toBe(
    2 * MB,
  );
});
