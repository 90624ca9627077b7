import { expect, test } from 'vitest';
import { changeNotesIn } from '../../../../src/core/docker/records/change-notes';
import { restoreRecordsIn } from '../../../../src/core/docker/records/restore-records';
import { readChangeNote } from '../../../../src/core/stored/change-note';
import { readDrillRecord } from '../../../../src/core/stored/drill-record';
import { LABEL } from '../../../../src/core/stored/labels';

const noteWith = (change: object): string =>
  JSON.stringify({ topology: 't', at: 1, changes: [{ node: 't/a', ...change }] });

test('a note is ignored if it would set another setting, or delete users that are not ours', () => {
  const setting = { kind: 'setting', name: 'maxmemory', before: '0', during: '1' };
  expect(readChangeNote(noteWith(setting))?.changes).toMatchObject([setting]);
  expect(readChangeNote(noteWith({ ...setting, name: 'dir' }))).toBeUndefined();
  expect(readChangeNote(noteWith({ kind: 'lockout', loader: 'app', source: 'b' }))).toBeUndefined();
  expect(readChangeNote('{')).toBeUndefined();
});

test('the lockout record of release 2.0.0 is a note, and no sign of incomplete data', () => {
  const lockout = { loader: 'redis-topology-lab-restore-1', nodes: [{ id: 't/a', compression: 'yes' }] };
  const record = JSON.stringify({ topology: 't', source: 'b', at: 1, lockout });
  const volumes = [{ name: 'v', labels: { [LABEL.restoreRecord]: record } }];
  expect(restoreRecordsIn(volumes)).toEqual([]);
  expect(changeNotesIn(volumes)[0]?.changes).toEqual([
    { kind: 'lockout', node: 't/a', loader: lockout.loader, source: 'b' },
    { kind: 'setting', node: 't/a', name: 'rdbcompression', before: 'yes', during: 'no' },
  ]);
});

test('the settings in a drill record of release 2.0.0 become changes to undo', () => {
  const read = (fields: object) =>
    readDrillRecord(JSON.stringify({ node: 't/a', container: 'c', networks: [], keys: [], ...fields }));
  expect(
    read({ fault: 'full', memory: { limit: '5', policy: 'allkeys-lru' } })?.unnoted?.changes,
  ).toMatchObject([
    { name: 'maxmemory-policy', before: 'allkeys-lru', during: 'noeviction' },
    { name: 'maxmemory', before: '5', during: '1' },
  ]);
  expect(read({ fault: 'cannotSave', saving: { points: '60 1', processes: 9 } })).toMatchObject({
    processLimit: 9,
    unnoted: { changes: [{ name: 'save', before: '60 1', during: '1000000000 1' }] },
  });
  expect(read({ fault: 'kill', settings: { maxmemory: '5' } })?.unnoted).toMatchObject({
    changes: [{ kind: 'restart' }],
    saved: { config: { maxmemory: '5' } },
  });
});
