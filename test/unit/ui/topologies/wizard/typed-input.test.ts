import { expect, test } from 'vitest';
import { parseWholeNumber } from '../../../../../src/cli/core/options';
import { hasThousandsSeparator, parseSlotRanges } from '../../../../../src/core/model/slot-ranges';
import { findFreeTopologyName, topologyNameProblem } from '../../../../../src/core/model/validate-spec';
import { shortBackupName } from '../../../../../src/topologies/backup/short-backup-name';

test.each(['6,000-6,500', '6,500', '0-1,100', '16,383', '20,000', '6 500', '6\u202f500', '6，500', '6.000'])(
  'the slots %j are refused for their thousands separator',
  (input) => {
    expect(parseSlotRanges(input)).toBeUndefined();
    expect(hasThousandsSeparator(input)).toBe(true);
  },
);

test.each([
  ['6, 500', 2],
  ['0-99,200-300', 2],
  ['0,100', 2],
  ['5,7000', 2],
  ['100,200,300', 3],
])('the slots %j have one reading', (input, count) => expect(parseSlotRanges(input)).toHaveLength(count));

test('the command line says how to write a number that has thousands separators', () => {
  expect(() => parseWholeNumber('6,000')).toThrow('Leave out thousands separators: 6000.');
});

const LONG_NAME = 'orders-of-the-european-web-shop-eu-west1';

test.each(['shop', LONG_NAME, `${'a'.repeat(30)}-${'b'.repeat(9)}`, 'My_Shop.', '_', 'x'.repeat(63)])(
  'every name that is proposed for a copy of %s is accepted',
  (original) => {
    const taken: string[] = [];
    for (const suffix of [...Array(12).fill('-restored'), '', '']) {
      const name = findFreeTopologyName(original, taken, suffix);
      expect(topologyNameProblem(name, taken), name).toBeUndefined();
      taken.push(name);
    }
  },
);

test('a name gets its suffix only if it is taken', () => {
  expect(findFreeTopologyName('shop', [], '-restored')).toBe('shop');
  expect(findFreeTopologyName('shop', ['shop'], '-restored')).toBe('shop-restored');
  expect(findFreeTopologyName('shop', ['shop'])).toBe('shop-2');
});

test('backups of a topology with a long name differ within a narrow list', () => {
  const shorten = (name: string, topologyName = LONG_NAME) =>
    shortBackupName({ name, topology: { id: 't', name: topologyName } });
  expect([LONG_NAME, `${LONG_NAME}-2`, 'before the upgrade'].map((name) => shorten(name))).toEqual([
    'orders-of-…west1',
    'orders-of-…west1-2',
    'before the upgrade',
  ]);
  expect(shorten('shop-2', 'shop')).toBe('shop-2');
});
