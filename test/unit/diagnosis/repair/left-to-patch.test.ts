import { expect, test } from 'vitest';
import { isFindingFixedByPatch } from '../../../../src/compose/fixed-by-patch';

test.each([
  ['all of its causes', [true, true], true],
  ['only one of its causes', [true, false], false],
  ['no cause of it', [], false],
])('a finding is left to the patch only if that removes all causes: %s', (_, patched, isLeft) => {
  const problems = patched.map((isPatched) => ({ isPatched, findingIds: ['exited/a'] }));
  const other = { isPatched: true, findingIds: ['exited/b'] };
  expect(isFindingFixedByPatch({ id: 'exited/a' }, [...problems, other])).toBe(isLeft);
});
