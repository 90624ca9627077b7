import { expect, test } from 'vitest';
import { readText, sourceFiles } from '../../../fixtures/offline/project-files';

/** `learn`, the front ends, the stored records, and the files that connect them. */
const MAY_KNOW_EXERCISES =
  /^src\/((learn|api|cli|ui|core\/stored)\/|(features|on-demand|protocol|protocol-calls)\.ts$)/;

test('only learn, the front ends and the stored records know of exercises', () => {
  const files = sourceFiles('src').filter(
    (file) => !MAY_KNOW_EXERCISES.test(file) && /exercise/i.test(file + readText(file)),
  );
  expect(
    files,
    'State what the code needs to know in ManualMode, and compute it in learn/exercises/manual-mode.ts',
  ).toEqual([]);
});
