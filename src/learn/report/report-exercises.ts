import type { Application } from '../../core/application';
import { throwIfCancelled } from '../../core/model/failure';
import type { OperationContext } from '../../core/model/operation-context';
import { text } from '../../core/model/text';
import { type ExerciseInProgress, type ExerciseWork, readExerciseWork } from '../exercises/exercise-work';
import { buildExerciseReport, type ExerciseReport } from './exercise-report';

export { listExerciseAttempts } from '../exercises/results';

/** Writes up exercises. Changes no server, and works with stopped nodes too. @throws Failure, Cancelled */
export async function reportExercises(
  app: Application,
  exercises: readonly ExerciseInProgress[],
  operation: OperationContext,
  student = '',
): Promise<ExerciseReport> {
  const works: ExerciseWork[] = [];
  for (const exercise of exercises) {
    operation.step(text('Reading the transcript of {0}', exercise.topology.name));
    works.push(await readExerciseWork(app, exercise, operation.signal));
    throwIfCancelled(operation.signal);
  }
  return buildExerciseReport(works, app.monitor.now(), student);
}
