import type { Application } from '../../core/application';
import { throwIfCancelled } from '../../core/model/failure';
import type { OperationContext } from '../../core/model/operation-context';
import { text } from '../../core/model/text';
import { type Exercise, type ExerciseWork, workOf } from '../exercises/exercise-work';
import { type ExerciseReport, exerciseDocument } from './exercise-report';

export { exercisesOn } from '../exercises/results';

/** Writes up exercises. Changes no server, and works with stopped nodes too. @throws Failure, Cancelled */
export async function reportExercises(
  app: Application,
  exercises: readonly Exercise[],
  operation: OperationContext,
  student = '',
): Promise<ExerciseReport> {
  const works: ExerciseWork[] = [];
  for (const exercise of exercises) {
    operation.step(text('Reading the transcript of {0}', exercise.topology.name));
    works.push(await workOf(app, exercise, operation.signal));
    throwIfCancelled(operation.signal);
  }
  return exerciseDocument(works, app.monitor.now(), student);
}
