import cluster from '../../../media/exercises/cluster.redis-exercise.json';
import replication from '../../../media/exercises/replication.redis-exercise.json';
import sentinel from '../../../media/exercises/sentinel.redis-exercise.json';
import type { TopologyShape } from '../../core/model/spec';
import type { Text } from '../../core/model/text';
import {
  type ExercisePlan,
  type LocalizedString,
  localizedStringToText,
} from '../../core/stored/exercise-plan';
import {
  type ExerciseProgress,
  exerciseNotesOfKind,
  type RecordedReply,
} from '../../core/stored/exercise-progress';

/** A test reads these files as it would a user's. */
export const SETUP_EXERCISE_BY_SHAPE = { replication, sentinel, cluster } as Readonly<
  Record<TopologyShape, ExercisePlan>
>;

export const exercisePlanOf = (progress: ExerciseProgress): ExercisePlan =>
  exerciseNotesOfKind(progress, 'start')[0]?.plan ?? SETUP_EXERCISE_BY_SHAPE[progress.shape];

/** A text of an exercise's plan, with the names of its nodes. */
export const planTextWithNodeNames = (progress: ExerciseProgress, planText: LocalizedString): Text =>
  localizedStringToText(planText, exerciseNotesOfKind(progress, 'start')[0]?.names);

/** Returns what the open step is waiting for. */
export function currentStepPhaseOf(
  progress: ExerciseProgress,
): 'preparation' | 'answer' | 'actions' | 'checks' {
  const { done } = progress;
  const { prepare, steps } = exercisePlanOf(progress);
  if (prepare && exerciseNotesOfKind(progress, 'ready').length === 0) return 'preparation';
  if (steps[done]?.question && exerciseNotesOfKind(progress, 'answer', done).length === 0) return 'answer';
  return steps[done]?.actions && exerciseNotesOfKind(progress, 'ran', done).length === 0
    ? 'actions'
    : 'checks';
}

/** The servers' replies to a step's last run of actions, and to its checks. */
export const recordedRepliesOfStep = (progress: ExerciseProgress, step: number): RecordedReply[] =>
  [exerciseNotesOfKind(progress, 'ran', step).at(-1), exerciseNotesOfKind(progress, 'done', step)[0]].flatMap(
    (note) => note?.seen ?? [],
  );
