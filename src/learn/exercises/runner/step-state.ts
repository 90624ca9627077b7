import { type ExerciseProgress, notesOf, type Seen } from '../../../core/model/exercise-progress';
import { planOf } from '../plan-of';

/** What the open step needs next. */
export function awaitedOf(progress: ExerciseProgress): 'preparation' | 'answer' | 'actions' | 'checks' {
  const { done } = progress;
  const { prepare, steps } = planOf(progress);
  if (prepare && notesOf(progress, 'ready').length === 0) return 'preparation';
  if (steps[done]?.question && notesOf(progress, 'answer', done).length === 0) return 'answer';
  return steps[done]?.actions && notesOf(progress, 'ran', done).length === 0 ? 'actions' : 'checks';
}

/** What the servers replied to a step's last run of actions, and to its checks. */
export const evidenceOf = (progress: ExerciseProgress, step: number): Seen[] =>
  [notesOf(progress, 'ran', step).at(-1), notesOf(progress, 'done', step)[0]].flatMap(
    (note) => note?.seen ?? [],
  );
