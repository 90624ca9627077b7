import type { Application } from '../../core/application';
import { throwIfCancelled } from '../../core/model/failure';
import type { OperationContext } from '../../core/model/operation-context';
import { text } from '../../core/model/text';
import {
  type ExerciseAttemptWithTranscript,
  type ListedExerciseAttempt,
  readAttemptWithTranscript,
} from '../exercises/exercise-attempt';
import { buildExerciseReport, type ExerciseReport } from './exercise-report';

export { listExerciseAttempts } from '../exercises/results';

/** Writes up exercises. Changes no server, and works with stopped nodes too. @throws Failure, Cancelled */
export async function createExerciseReport(
  app: Application,
  exercises: readonly ListedExerciseAttempt[],
  operation: OperationContext,
  studentName = '',
): Promise<ExerciseReport> {
  const attempts: ExerciseAttemptWithTranscript[] = [];
  for (const exercise of exercises) {
    operation.reportStep(text('Reading the transcript of {0}', exercise.topology.name));
    attempts.push(await readAttemptWithTranscript(app, exercise, operation.signal));
    throwIfCancelled(operation.signal);
  }
  return buildExerciseReport(attempts, app.monitor.now(), studentName);
}
