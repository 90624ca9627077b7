import type { TopologySnapshot } from './snapshot';
import type { Shape } from './spec';
import { type Text, text } from './text';

/** The name under which the learner's sentinels monitor the master. */
export const MASTER_NAME = 'mymaster';

/** The steps of each exercise. Progress is stored as a count, so steps can only be added at the end. */
const STEP_IDS = {
  replication: ['firstReplica', 'secondReplica', 'write'],
  sentinel: ['replicas', 'monitor', 'timeouts', 'failover', 'rejoin', 'writeAgain'],
  cluster: ['meet', 'pair', 'slots', 'spread'],
} as const;

export type StepId = (typeof STEP_IDS)[Shape][number];

export const STEPS: Readonly<Record<Shape, readonly StepId[]>> = STEP_IDS;

/** Each exercise builds on the one before. */
export const EXERCISE_ORDER: readonly Shape[] = ['replication', 'sentinel', 'cluster'];

export const nextExercise = (shape: Shape): Shape | undefined =>
  EXERCISE_ORDER[EXERCISE_ORDER.indexOf(shape) + 1];

/** Until these steps are done, the nodes cannot work as a topology. */
const WIRING: readonly StepId[] = [
  'firstReplica',
  'secondReplica',
  'replicas',
  'monitor',
  'meet',
  'pair',
  'slots',
];

/** The step that the learner is at; undefined if there is no exercise, or all its steps are done. */
export const currentStep = ({ exercise, state }: TopologySnapshot): StepId | undefined =>
  exercise && state === 'complete' ? STEPS[exercise.shape][exercise.done] : undefined;

/** Whether a learner has yet to connect the nodes. */
export const isBeingWired = (snapshot: TopologySnapshot): boolean =>
  WIRING.some((step) => step === currentStep(snapshot));

/** Where the learner is, in words; undefined if no step is left. */
export function describeProgress(snapshot: TopologySnapshot): Text | undefined {
  const { exercise } = snapshot;
  return (
    exercise &&
    currentStep(snapshot) &&
    text('Exercise, step {0} of {1}', exercise.done + 1, STEPS[exercise.shape].length)
  );
}
