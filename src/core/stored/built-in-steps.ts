import type { TopologyShape } from '../model/spec';

/** The built-in steps, which wire each shape. Progress is stored as a count, so steps can only be added at the end. */
const STEP_IDS = {
  replication: ['firstReplica', 'secondReplica', 'write'],
  sentinel: ['replicas', 'monitor', 'timeouts', 'failover', 'rejoin', 'writeAgain'],
  cluster: ['meet', 'pair', 'slots', 'spread'],
} as const;

export type BuiltInExerciseStepId = (typeof STEP_IDS)[TopologyShape][number];

export const BUILT_IN_EXERCISE_STEPS: Readonly<Record<TopologyShape, readonly BuiltInExerciseStepId[]>> =
  STEP_IDS;
