import cluster from '../../../media/exercises/cluster.redis-exercise.json';
import replication from '../../../media/exercises/replication.redis-exercise.json';
import sentinel from '../../../media/exercises/sentinel.redis-exercise.json';
import { type ExercisePlan, type Words, wordsText } from '../../core/model/exercise-plan';
import { type ExerciseProgress, notesOf, type Seen } from '../../core/model/exercise-progress';
import type { Shape } from '../../core/model/spec';
import type { Text } from '../../core/model/text';

/** A test reads these files as it would a user's. */
export const WIRING_PLANS = { replication, sentinel, cluster } as Readonly<Record<Shape, ExercisePlan>>;

export const planOf = (progress: ExerciseProgress): ExercisePlan =>
  notesOf(progress, 'start')[0]?.plan ?? WIRING_PLANS[progress.shape];

/** A text of an exercise's plan, with the names of its nodes. */
export const wordsIn = (progress: ExerciseProgress, words: Words): Text =>
  wordsText(words, notesOf(progress, 'start')[0]?.names);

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
