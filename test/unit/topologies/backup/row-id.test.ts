import { expect, test } from 'vitest';
import { backupIdsInCommandArgs, backupRowId } from '../../../../src/ui/core/tree/top-rows';

const [a, b] = ['a', 'b'].map((id) => backupRowId('engine:tcp://far:2376', id));

test('a command applies to all selected backup rows, or else the one it was invoked on, and to no other rows', () => {
  expect(backupIdsInCommandArgs([a])).toEqual(['a']);
  expect(backupIdsInCommandArgs([a, [a, b]])).toEqual(['a', 'b']);
  expect(backupIdsInCommandArgs([a, [a, 'some-topology', 'some-topology/node']])).toEqual(['a']);
  for (const args of [[], ['some-topology'], ['engine:tcp://far:2376#saved'], [{}]])
    expect(backupIdsInCommandArgs(args)).toEqual([]);
});
