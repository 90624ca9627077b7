import { describe, expect, test } from 'vitest';
import type { Backup } from '../../../../src/core/model/backup';
import { keySlot, keySlotOfBytes } from '../../../../src/core/model/slots/key-slot';
import { defaultSpec } from '../../../../src/core/model/spec';
import {
  backupFilesLabels,
  backupRecordLabels,
  readBackupLabel,
} from '../../../../src/core/stored/backup-record';
import { LABEL } from '../../../../src/core/stored/labels';
import {
  backupNameProblem,
  backupVolumeName,
  safetyBackupName,
  suggestedBackupName,
  totalBackupBytes,
  totalBackupKeys,
} from '../../../../src/topologies/backup/backup-layout';

const saved: Backup = {
  id: '01234567-89ab-cdef-0123-456789abcdef',
  name: 'before the upgrade — 升级前',
  topology: { id: 'id-of-orders', name: 'orders' },
  shape: 'cluster',
  spec: defaultSpec('cluster', 'orders', 'valkey/valkey:9.1'),
  server: 'valkey 9.1.0',
  at: 1_795_384_058_869,
  shards: [
    { node: 'orders-7000', file: 'dump.rdb', keys: 3, bytes: 200 },
    { node: 'orders-7002', file: 'dump.rdb', keys: 4, bytes: 300 },
  ],
};

describe('the record of saved data', () => {
  test('reads back as it was written', () => {
    expect(readBackupLabel(backupRecordLabels(saved))).toEqual(saved);
    expect([totalBackupKeys(saved), totalBackupBytes(saved), backupVolumeName(saved)]).toEqual([
      7,
      500,
      'orders-saved-01234567',
    ]);
  });

  test('of a topology that was made elsewhere has no spec, and is read all the same', () => {
    const found = { ...saved, spec: undefined };
    expect(readBackupLabel(backupRecordLabels(found))).toEqual(found);
  });

  test('the labels of the files alone are not read as a record, and a record has no topology label', () => {
    const labels = backupFilesLabels(saved.id, saved.name, 'orders');
    expect(readBackupLabel(labels)).toBeUndefined();
    expect(Object.keys(backupRecordLabels(saved))).not.toContain(LABEL.topology);
  });

  test.each<[string, object]>([
    ['of another version', { version: 2 }],
    ['of another id', { id: 'other' }],
    ['of no known shape', { shape: 'ring' }],
    ['without shards', { shards: [] }],
    ['with a file outside its folder', { shards: [{ ...saved.shards[0], file: '../../etc/passwd' }] }],
    ['with a file that is its folder', { shards: [{ ...saved.shards[0], file: '..' }] }],
    ['with a count that is none', { shards: [{ ...saved.shards[0], keys: 'many' }] }],
    ['without a time', { at: undefined }],
  ])('a record %s is ignored', (_, change) => {
    const record = JSON.stringify({ version: 1, ...saved, ...change });
    expect(readBackupLabel({ ...backupRecordLabels(saved), [LABEL.backupRecord]: record })).toBeUndefined();
  });

  test('is ignored if it is not JSON', () => {
    expect(readBackupLabel({ ...backupRecordLabels(saved), [LABEL.backupRecord]: '{' })).toBeUndefined();
  });
});

describe('the name of saved data', () => {
  test.each(['', '   ', 'x'.repeat(101), 'a\nb', 'taken', ' taken '])('%j is refused', (name) => {
    expect(backupNameProblem(name, ['taken'])).toBeDefined();
  });

  test('may be in any script', () => expect(backupNameProblem('升级前, 3rd try', ['taken'])).toBeUndefined());

  test('is never too long for what is kept while other data is restored', () => {
    const name = safetyBackupName('x'.repeat(90), saved.at, []);
    expect(name).toContain(' before 2026-11-22 ');
    expect(backupNameProblem(name, [])).toBeUndefined();
  });

  test('is free for a restore that follows an interrupted one within a second', () => {
    const name = safetyBackupName('shop', saved.at, []);
    expect(safetyBackupName('shop', saved.at, [{ ...saved, name }])).toBe(`${name}-2`);
  });

  test('is suggested with a number if the plain name is taken', () => {
    expect(suggestedBackupName('orders', [{ ...saved, name: 'orders' }])).toBe('orders-2');
  });
});

test('the slot of a key is that of its bytes, text or not', () => {
  for (const key of ['foo', '{user}:1', '{}x', 'ключ', 'a{b}{c}']) {
    expect(keySlotOfBytes(Buffer.from(key))).toBe(keySlot(key));
  }
  // No text, but with a hash tag.
  expect(keySlotOfBytes(Buffer.from([0xff, 0x7b, 0x61, 0x7d, 0xfe]))).toBe(keySlot('a'));
});
