import { expect, test } from 'vitest';
import {
  formatKeyName,
  toPrintablePrefix,
  toPrintableText,
} from '../../../../src/topologies/compare-data/printable-bytes';

const bytesOf = (words: string): string => Buffer.from(words).toString('latin1');

test.each([
  ['text', bytesOf('订单 42: é'), '订单 42: é'],
  ['a control sequence', '\x1b[2J\r\n', '\\x1b[2J\\r\\n'],
  ['a change of direction', bytesOf('a\u202eb'), 'a\\xe2\\x80\\xaeb'],
  ['bytes that are no UTF-8', '\xff\xc3(\xed\xa0\x80', '\\xff\\xc3(\\xed\\xa0\\x80'],
  ['what looks like an escape', '\\xff', '\\\\xff'],
])('%s is shown so that a terminal only prints it', (_, bytes, shown) => {
  expect(toPrintableText(bytes)).toBe(shown);
});

test('a long value is cut between two characters', () => {
  expect([3, 4, 5, 6, 9].map((most) => toPrintablePrefix(bytesOf('订单号'), most))).toEqual([
    '订…',
    '订…',
    '订…',
    '订单…',
    '订单号',
  ]);
});

test('a key that is empty or ends with a space is quoted', () => {
  expect(['', 'a ', 'a b'].map(formatKeyName)).toEqual(['""', '"a "', 'a b']);
});
