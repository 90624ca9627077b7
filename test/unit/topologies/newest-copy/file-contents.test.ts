import { expect, test } from 'vitest';
import { isEmptyRdb } from '../../../../src/core/model/rdb/snapshot-fields';
import {
  aofContainsTailOf,
  readRdbStreamPosition,
} from '../../../../src/topologies/newest-copy/file-contents';

const HISTORY = 'a'.repeat(40);

/** The beginning of a snapshot, as a server writes it, with an offset as it is encoded. */
const snapshot = (...offset: number[]) =>
  Buffer.concat([
    Buffer.from(`REDIS0012\xfa\x09redis-ver\x058.0.0\xfa\x0erepl-stream-db\xc0\x00`, 'latin1'),
    Buffer.from(`\xfa\x07repl-id\x28${HISTORY}\xfa\x0brepl-offset`, 'latin1'),
    Buffer.from(offset),
    Buffer.from('\xfa\x08aof-base\xc0\x00\xfe\x00', 'latin1'),
  ]);

test.each([
  [[0xc0, 14], 14],
  [[0xc1, 0x10, 0x27], 10_000],
  [[0xc2, 0x40, 0x42, 0x0f, 0x00], 1_000_000],
  [[10, ...Buffer.from('5000000000')], 5_000_000_000],
])('the position in a snapshot is read however it is encoded (%j)', (encoded, offset) => {
  expect(readRdbStreamPosition(snapshot(...encoded))).toEqual({ replicationId: HISTORY, offset });
});

test('a snapshot of a server without replicas has no position', () => {
  expect(
    readRdbStreamPosition(Buffer.from('REDIS0012\xfa\x09redis-ver\x058.0.0\xfe\x00', 'latin1')),
  ).toBeUndefined();
});

test.each([
  ['nothing', '', true],
  ['a key', '\xfe\x00\xfb\x01\x00\x00\x01k\x01v', false],
  ['a function', '\xf5\x05#!lua', false],
  ['data of a module', '\xf7\x81', false],
])(
  'a snapshot with %s after its fields counts as empty only without keys, functions and module data',
  (_, content, isEmpty) => {
    const fields = `\xfa\x05ctime\xc2\xf5\xfe\x00\xfb\xfa\x07repl-id\x28${HISTORY}`;
    expect(isEmptyRdb(Buffer.from(`REDIS0012${fields}${content}\xff12345678`, 'latin1'))).toBe(isEmpty);
  },
);

const commands = (from: number, to: number) =>
  Array.from({ length: to - from }, (_, i) => `*2\r\n$4\r\nINCR\r\n$8\r\ncount:${from + i}\r\n`).join('');

test.each([
  ['more', commands(120, 201), true],
  ['the same', commands(120, 200), true],
  [
    'the same, around a restart',
    `${commands(120, 198)}*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\n${commands(198, 200)}`,
    true,
  ],
  ['less', commands(120, 199), false],
  ['only what came later', commands(200, 300), false],
])(
  'an append-only file that has %s matches only if it contains the last commands of the other',
  (_, file, expected) => {
    expect(aofContainsTailOf(file, commands(100, 200))).toBe(expected);
  },
);

test('the end of a file tells nothing if it occurs twice, in either file', () => {
  const end = commands(100, 200);
  expect(aofContainsTailOf(end + end, end)).toBe(false);
  expect(aofContainsTailOf(end, end + commands(1, 2) + end)).toBe(false);
  expect(aofContainsTailOf(end, '')).toBe(false);
});
