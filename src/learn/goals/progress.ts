import type { TopologySnapshot } from '../../core/model/snapshot';
import { deepEqual } from '../../core/model/util/deep-equal';
import { BUILT_IN_EXERCISE_STEPS, type BuiltInExerciseStepId } from '../../core/stored/built-in-steps';
import type { ExerciseProgress } from '../../core/stored/exercise-progress';
import {
  checkClusterNodesHaveMet,
  checkSlotsAreDistributed,
  checkThreeMasterReplicaPairs,
} from './cluster-goals';
import { checkMastersHaveDirectlyWrittenKeys, replicatedKeyCountsOf } from './copied-keys';
import { builtInStepsOf, currentBuiltInStep } from './exercise-steps';
import {
  checkAllReplicate,
  checkHasConnectedReplica,
  checkKeysAreReplicated,
  checkMastersHaveKeys,
} from './replication-goals';
import {
  checkAllSentinelsMonitor,
  checkDownAfterIsShort,
  checkMasterIsMonitored,
  checkMasterIsReplaced,
  checkNewMasterHasNewKey,
  checkSentinelsAgree,
} from './sentinel-goals';
import { chainGoalChecks, checkAllNodesRespond, type GoalCheck, type StepShortcoming } from './shortcoming';

/** The check of each step, which follows the checks of the state that the step builds on. */
const CHECKS_BY_STEP = {
  firstReplica: checkHasConnectedReplica,
  secondReplica: checkAllReplicate,
  write: chainGoalChecks(
    checkAllReplicate,
    checkMastersHaveKeys,
    checkMastersHaveDirectlyWrittenKeys,
    checkKeysAreReplicated,
  ),
  replicas: checkAllReplicate,
  monitor: chainGoalChecks(checkAllReplicate, checkMasterIsMonitored),
  timeouts: checkDownAfterIsShort,
  failover: checkMasterIsReplaced,
  rejoin: chainGoalChecks(
    checkAllNodesRespond,
    checkAllSentinelsMonitor,
    checkSentinelsAgree,
    checkAllReplicate,
  ),
  writeAgain: chainGoalChecks(
    checkAllReplicate,
    checkMasterIsMonitored,
    checkNewMasterHasNewKey,
    checkKeysAreReplicated,
  ),
  meet: checkClusterNodesHaveMet,
  pair: chainGoalChecks(checkClusterNodesHaveMet, checkThreeMasterReplicaPairs),
  slots: chainGoalChecks(checkClusterNodesHaveMet, checkThreeMasterReplicaPairs, checkSlotsAreDistributed),
  spread: chainGoalChecks(
    checkClusterNodesHaveMet,
    checkThreeMasterReplicaPairs,
    checkSlotsAreDistributed,
    checkMastersHaveKeys,
    checkKeysAreReplicated,
  ),
} satisfies Record<BuiltInExerciseStepId, GoalCheck>;

/** Returns what keeps a step from being done, and what to try; empty if the servers are in the step's state. */
export const findStepShortcomings = (
  step: BuiltInExerciseStepId,
  snapshot: TopologySnapshot,
): readonly StepShortcoming[] => CHECKS_BY_STEP[step](snapshot);

export const isStepGoalMet = (step: BuiltInExerciseStepId, snapshot: TopologySnapshot): boolean =>
  findStepShortcomings(step, snapshot).length === 0;

/**
 * Ticks the next steps as far as the servers are in their state. A step stays ticked: later ones undo earlier ones.
 * The last step is left for {@link isLastStepAwaitingDiagnosis}.
 * @returns the same object if nothing has changed
 */
export function advanceExercise(progress: ExerciseProgress, snapshot: TopologySnapshot): ExerciseProgress {
  const [step, nextStep] = snapshot.state === 'complete' ? builtInStepsOf(progress).slice(progress.done) : [];
  if (step && nextStep && isStepGoalMet(step, snapshot))
    return advanceExercise({ ...progress, done: progress.done + 1 }, snapshot);
  const countsKeys = progress.shape === 'replication' || step === 'rejoin' || step === 'writeAgain';
  if (!step || !countsKeys) return progress;
  const copiedKeys = replicatedKeyCountsOf(snapshot);
  return deepEqual(copiedKeys, progress.copiedKeys ?? {}) ? progress : { ...progress, copiedKeys };
}

/** Whether the servers are in the state of the last step, which is ticked once a diagnosis finds no problem. */
export function isLastStepAwaitingDiagnosis(snapshot: TopologySnapshot): boolean {
  const step = currentBuiltInStep(snapshot);
  return (
    step !== undefined &&
    step === BUILT_IN_EXERCISE_STEPS[snapshot.shape].at(-1) &&
    isStepGoalMet(step, snapshot)
  );
}
