import { Cancelled, describeWithCause, errorMessage, Failure } from '../../core/model/failure';
import { joinTexts, type Text, text } from '../../core/model/text';
import type { OperationOutcome, OperationRun } from './operation-run';

/**
 * Runs `action` as an activity entry that collects the engine events meanwhile and ends with the outcome, if the options
 * ask for one.
 */
export async function runAsActivityEntry<T>(
  { app, topology, options: { progressTitle, activityEntry: entry } }: OperationRun<T>,
  action: () => Promise<T>,
): Promise<T> {
  if (!entry) return action();
  const { describeOutcome, ...entryStart } = entry;
  const endEntry = app.activity.beginOperation(topology.id, { what: progressTitle, ...entryStart });
  try {
    const result = await action();
    endEntry(describeOutcome(result));
    return result;
  } catch (error) {
    endEntry(failedOperationOutcome(progressTitle, error));
    throw error;
  }
}

/** The outcome of an operation, followed by its remarks. */
export const outcomeWithRemarks =
  (successMessage: Text) =>
  (remarks: readonly Text[]): OperationOutcome => {
    const joinedRemarks = joinTexts(remarks, ' ');
    return joinedRemarks
      ? { severity: 'warning', what: text('{0}. {1}', successMessage, joinedRemarks) }
      : { severity: 'good', what: successMessage };
  };

/** The activity's description of an operation that failed or was canceled. */
export function failedOperationOutcome(progressTitle: Text, error: unknown): OperationOutcome {
  if (error instanceof Cancelled) return { severity: 'info', what: text('{0}: canceled', progressTitle) };
  if (!(error instanceof Failure))
    return { severity: 'error', what: text('{0}: {1}', progressTitle, errorMessage(error)) };
  return { severity: 'error', what: describeWithCause(error) };
}
