import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { isCreatorGone, thisCreator } from '../../../lab/creator';

test('a process that has ended counts as gone, but not a live one or one on another machine', () => {
  const [, where = ''] = /^\d+ (.+)$/.exec(thisCreator()) ?? [];
  const ended = execFileSync(process.execPath, ['-p', 'process.pid'], { encoding: 'utf8' }).trim();
  expect(isCreatorGone(`${ended} ${where}`)).toBe(true);
  expect(isCreatorGone(thisCreator())).toBe(false);
  expect(isCreatorGone(`${ended} another machine`)).toBe(false);
  for (const strange of [undefined, '', where, `-1 ${where}`]) expect(isCreatorGone(strange)).toBe(false);
});
