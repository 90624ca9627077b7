import { expect, test } from 'vitest';
import { backupIdsOf, backupRowId } from '../../../../src/ui/core/tree/top-rows';

const [a, b] = ['a', 'b'].map((id) => backupRowId('engine:tcp://far:2376', id));

test('a command means all selected rows of saved data, else the one that it was chosen on, and no others', () => {
  expect(backupIdsOf([a])).toEqual(['a']);
  expect(backupIdsOf([a, [a, b]])).toEqual(['a', 'b']);
  expect(backupIdsOf([a, [a, 'some-topology', 'some-topology/node']])).toEqual(['a']);
  for (const args of [[], ['some-topology'], ['engine:tcp://far:2376#saved'], [{}]])
    expect(backupIdsOf(args)).toEqual([]);
});
