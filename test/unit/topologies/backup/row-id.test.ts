import { expect, test } from 'vitest';
import { backupIdsOf, backupRowId } from '../../../../src/ui/core/tree/top-rows';

const [a, b] = ['a', 'b'].map((id) => backupRowId('engine:tcp://far:2376', id));

test('a command applies to all selected backup rows, or else the one it was invoked on, and to no other rows', () => {
  expect(backupIdsOf([a])).toEqual(['a']);
  expect(backupIdsOf([a, [a, b]])).toEqual(['a', 'b']);
  expect(backupIdsOf([a, [a, 'some-topology', 'some-topology/node']])).toEqual(['a']);
  for (const args of [[], ['some-topology'], ['engine:tcp://far:2376#saved'], [{}]])
    expect(backupIdsOf(args)).toEqual([]);
});
