import type { OperationContext } from '../../../core/model/operation-context';
import type { Text } from '../../../core/model/text';

/** Progress is reported at this interval in ms, because each step is also logged. */
const STEP_EVERY_MS = 1000;

/** Returns a function that adds to a count, and reports the count now and then, starting with the first call. */
export function progressCounter(
  operation: OperationContext,
  describe: (count: number) => Text,
): (amount: number) => void {
  let count = 0;
  let reportedAt = Number.NEGATIVE_INFINITY;
  return (amount) => {
    count += amount;
    if (performance.now() - reportedAt < STEP_EVERY_MS) return;
    reportedAt = performance.now();
    operation.step(describe(count));
  };
}
