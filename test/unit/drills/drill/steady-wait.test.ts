import { expect, test } from 'vitest';
import { steadyWorkloadDeadline } from '../../../../src/drills/drill/deadline';

test.each([
  [undefined, 20_000],
  [300_000, 20_000],
  [70_000, 10_000],
  [40_000, 0],
])('with a time limit of %s ms, a run waits %i ms for steady work', (at, waitMs) => {
  expect(Math.max(0, steadyWorkloadDeadline(at === undefined ? undefined : { at }, 0))).toBe(waitMs);
});
