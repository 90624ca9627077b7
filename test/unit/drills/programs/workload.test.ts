import { expect, test } from 'vitest';
import { Workload } from '../../../../src/drills/programs/workloads/workload';

test.each([
  [100, true],
  [5000, false],
])('a consumer whose only wait ended %d ms before the fault has to come back: %s', (agoMs, isExpected) => {
  const workload = new Workload('blpop', undefined, true);
  workload.noteServed('a', 3000, 3000);
  Workload.beginFault([workload], 3000 + agoMs, 0, () => 0);
  expect(workload.mustResumeAfterFault).toBe(isExpected);
});
