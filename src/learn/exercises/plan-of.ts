import cluster from '../../../media/exercises/cluster.redis-exercise.json';
import replication from '../../../media/exercises/replication.redis-exercise.json';
import sentinel from '../../../media/exercises/sentinel.redis-exercise.json';
import type { Shape } from '../../core/model/spec';
import type { Text } from '../../core/model/text';
import {
  type ExercisePlan,
  type LocalizedString,
  localizedStringToText,
} from '../../core/stored/exercise-plan';
import { type ExerciseProgress, notesOf, type RecordedReply } from '../../core/stored/exercise-progress';

/** A test reads these files as it would a user's. */
export const WIRING_PLANS = { replication, sentinel, cluster } as Readonly<Record<Shape, ExercisePlan>>;

export const exercisePlanOf = (progress: ExerciseProgress): ExercisePlan =>
  notesOf(progress, 'start')[0]?.plan ?? WIRING_PLANS[progress.shape];

/** A text of an exercise's plan, with the names of its nodes. */
export const exerciseTextOf = (progress: ExerciseProgress, planText: LocalizedString): Text =>
  localizedStringToText(planText, notesOf(progress, 'start')[0]?.names);

/** Returns what the open step is waiting for. */
export function awaitedPhaseOf(progress: ExerciseProgress): 'preparation' | 'answer' | 'actions' | 'checks' {
  const { done } = progress;
  const { prepare, steps } = exercisePlanOf(progress);
  if (prepare && notesOf(progress, 'ready').length === 0) return 'preparation';
  if (steps[done]?.question && notesOf(progress, 'answer', done).length === 0) return 'answer';
  return steps[done]?.actions && notesOf(progress, 'ran', done).length === 0 ? 'actions' : 'checks';
}

/** The servers' replies to a step's last run of actions, and to its checks. */
export const stepRepliesOf = (progress: ExerciseProgress, step: number): RecordedReply[] =>
  [notesOf(progress, 'ran', step).at(-1), notesOf(progress, 'done', step)[0]].flatMap(
    (note) => note?.seen ?? [],
  );
