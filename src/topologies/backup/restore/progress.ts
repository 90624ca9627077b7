import { formatBytes } from '../../../core/model/format';
import type { OperationContext } from '../../../core/model/operation-context';
import { type Text, text } from '../../../core/model/text';

/** Progress is reported at this interval in ms, because each step is also logged. */
const PROGRESS_INTERVAL_MS = 1000;

/** Returns a function that adds to a count, and reports the count now and then, starting with the first call. */
export function createProgressCounter(
  operation: OperationContext,
  describe: (count: number) => Text,
): (amount: number) => void {
  let count = 0;
  let reportedAt = Number.NEGATIVE_INFINITY;
  return (amount) => {
    count += amount;
    if (performance.now() - reportedAt < PROGRESS_INTERVAL_MS) return;
    reportedAt = performance.now();
    operation.reportStep(describe(count));
  };
}

/** @returns a function that passes on the content of a file, and reports how much of all `bytes` has been copied */
export function createCopyProgressReporter(
  operation: OperationContext,
  name: string,
  bytes: number,
): (content: AsyncIterable<Buffer>) => AsyncGenerator<Buffer> {
  const onCopied = createProgressCounter(operation, (count) =>
    text('Copying {0}: {1} of {2}', name, formatBytes(count), formatBytes(bytes)),
  );
  return async function* (content) {
    for await (const chunk of content) {
      onCopied(chunk.length);
      yield chunk;
    }
  };
}
