import { expect, test } from 'vitest';
import {
  checkDataAfterRestart,
  infoShowsPositionReached,
} from '../../../../src/topologies/nodes/master-data';

const info = (fields: Record<string, string | number>) =>
  new Map(Object.entries(fields).map(([name, value]) => [name, String(value)]));

const before = {
  master_replid: 'old',
  master_repl_offset: 500,
  db0: 'keys=60,expires=10',
  db5: 'keys=40,expires=0',
};
const fresh = {
  master_replid: 'new',
  rdb_last_bgsave_time_sec: -1,
  rdb_changes_since_last_save: 0,
  evicted_keys: 0,
};
const aof = { aof_enabled: 1, aof_current_size: 900, aof_last_rewrite_time_sec: -1 };

test.each([
  ['all keys that do not expire', { db0: 'keys=90' }, 'found'],
  ['fewer keys', { db0: 'keys=89' }, 'missing'],
  ['fewer keys, which clients deleted', { db0: 'keys=50', rdb_changes_since_last_save: 40 }, 'found'],
  ['fewer keys, which it evicted', { db0: 'keys=50', evicted_keys: 40 }, 'found'],
  ['no keys after a flush', { cmdstat_flushall: 'calls=1' }, 'unchecked'],
  [
    'its whole history, and a flush',
    { master_replid2: 'old', second_repl_offset: 501, cmdstat_flushall: '' },
    'found',
  ],
  [
    'all keys, but an earlier point of its history',
    { db0: 'keys=100', master_replid2: 'old', second_repl_offset: 500 },
    'missing',
  ],
  [
    'new keys in place of those that it did not load',
    { db0: 'keys=100', rdb_last_load_keys_loaded: 80, rdb_last_load_keys_expired: 10 },
    'missing',
  ],
])('the data of a master with snapshots that restarts with %s is judged as %s', (_, after, kind) => {
  expect(checkDataAfterRestart(info(before), info({ ...fresh, ...after }), true).kind).toBe(kind);
});

test('a shorter append-only file is missing data, unless it was rewritten or clients could still write', () => {
  const judge = (after: object, wasPaused: boolean) =>
    checkDataAfterRestart(
      info({ ...before, ...aof }),
      info({ ...fresh, ...aof, db0: 'keys=100', aof_current_size: 899, ...after }),
      wasPaused,
    ).kind;
  expect([judge({}, true), judge({ aof_last_rewrite_time_sec: 0 }, true), judge({}, false)]).toEqual([
    'missing',
    'found',
    'unchecked',
  ]);
});

test('offsets count only within the history in question', () => {
  const position = { replicationId: 'old', offset: 500 };
  const replica = (id: string, offset: number) =>
    infoShowsPositionReached(info({ master_replid: id, slave_repl_offset: offset }), position);
  expect([replica('old', 500), replica('old', 499), replica('other', 900)]).toEqual([true, false, undefined]);
});
