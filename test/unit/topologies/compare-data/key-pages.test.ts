import { expect, test } from 'vitest';
import {
  decodeMsgpackStrings,
  encodeMsgpackStrings,
} from '../../../../src/topologies/compare-data/key-pages';

test.each([[[]], [['']], [['a', '', '\xff\0 \n', 'x'.repeat(70_000)]]])(
  'packed names are read back: %#',
  (names: string[]) => {
    expect(decodeMsgpackStrings(encodeMsgpackStrings(names))).toEqual(names);
  },
);

test('the short formats that Lua chooses are read', () => {
  const packed = `\x93\xa1a\xd9\x20${'b'.repeat(32)}\xda\x01\x00${'c'.repeat(256)}`;
  expect(decodeMsgpackStrings(Buffer.from(packed, 'latin1'))).toEqual(['a', 'b'.repeat(32), 'c'.repeat(256)]);
});
