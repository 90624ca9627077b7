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

test('the clicked backup comes first, and the selection does not stand in for a row that is missing', () => {
  expect(backupIdsInCommandArgs([b, [a, b]])).toEqual(['b', 'a']);
  expect(backupIdsInCommandArgs([undefined, [a, b]])).toEqual([]);
  expect(backupIdsInCommandArgs([a, [a, undefined]])).toEqual([]);
});
