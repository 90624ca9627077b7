import type { TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { BUILT_IN_EXERCISE_STEPS, type BuiltInExerciseStepId } from '../../core/stored/built-in-steps';
import { type ExercisePlan, hasBuiltInSteps } from '../../core/stored/exercise-plan';
import { type ExerciseProgress, exerciseNotesOfKind } from '../../core/stored/exercise-progress';

declare module '../../core/model/snapshot' {
  interface TopologySnapshot {
    /** Set if its nodes were created for an exercise that has not been ended. Earlier folders read `manual`. */
    readonly exercise?: ExerciseProgress | undefined;
  }
}

/** The name under which the learner's sentinels monitor the master. */
export const EXERCISE_MASTER_NAME = 'mymaster';

/** Until these steps are done, the nodes cannot work as a topology. */
const WIRING_STEPS: readonly BuiltInExerciseStepId[] = [
  'firstReplica',
  'secondReplica',
  'replicas',
  'monitor',
  'meet',
  'pair',
  'slots',
];

export function exerciseStepCount(progress: ExerciseProgress): number {
  return (exerciseNotesOfKind(progress, 'start')[0]?.plan.steps ?? BUILT_IN_EXERCISE_STEPS[progress.shape])
    .length;
}

/** The index of the step that the learner is at; undefined if there is no exercise, or all its steps are done. */
export const currentStepIndex = ({ exercise, state }: TopologySnapshot): number | undefined =>
  exercise && state === 'complete' && exercise.done < exerciseStepCount(exercise) ? exercise.done : undefined;

/** The steps of an exercise whose checks are code; none for any other. */
export function builtInStepsOf(progress: ExerciseProgress): readonly BuiltInExerciseStepId[] {
  const [start] = exerciseNotesOfKind(progress, 'start');
  return !start || hasBuiltInSteps(start.plan) ? BUILT_IN_EXERCISE_STEPS[progress.shape] : [];
}

/** The step that the learner is at, if it is a built-in one. */
export const currentBuiltInStep = ({
  exercise,
  state,
}: TopologySnapshot): BuiltInExerciseStepId | undefined =>
  exercise && state === 'complete' ? builtInStepsOf(exercise)[exercise.done] : undefined;

function activeExerciseKind(snapshot: TopologySnapshot): ExercisePlan['kind'] {
  const [start] =
    currentStepIndex(snapshot) === undefined ? [] : exerciseNotesOfKind(snapshot.exercise ?? {}, 'start');
  return start && (start.plan.kind ?? 'experiment');
}

/** Whether an exercise breaks the topology on purpose, and its steps say what to do about that. */
export const isExperimentExercise = (snapshot: TopologySnapshot): boolean =>
  activeExerciseKind(snapshot) === 'experiment';

/** Whether a learner has yet to connect the nodes. */
export function hasUnfinishedSetupSteps(snapshot: TopologySnapshot): boolean {
  const step = currentBuiltInStep(snapshot);
  return step ? WIRING_STEPS.includes(step) : activeExerciseKind(snapshot) === 'wiring';
}

/** Whether a learner is meant to find the cause of a fault, and has not asked for the findings. */
export const isRepairWithHiddenFindings = (snapshot: TopologySnapshot): boolean =>
  activeExerciseKind(snapshot) === 'repair' &&
  !exerciseNotesOfKind(snapshot.exercise ?? {}, 'help').some(({ help }) => help === 'findings');

/** Whether the learner may see the commands of the open step, or have them sent. */
export function currentStepOffersSolution(snapshot: TopologySnapshot): boolean {
  const step = currentStepIndex(snapshot);
  const plan = exerciseNotesOfKind(snapshot.exercise ?? {}, 'start')[0]?.plan;
  if (step === undefined || plan?.help === false) return false;
  return currentBuiltInStep(snapshot) !== undefined || plan?.steps[step]?.solution !== undefined;
}

/** Where the learner is, in words; undefined if no step is left. */
export function describeExerciseProgress(snapshot: TopologySnapshot): Text | undefined {
  const step = currentStepIndex(snapshot);
  if (!snapshot.exercise || step === undefined) return undefined;
  return text('Exercise, step {0} of {1}', step + 1, exerciseStepCount(snapshot.exercise));
}
