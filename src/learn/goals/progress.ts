import type { TopologySnapshot } from '../../core/model/snapshot';
import { deepEqual } from '../../core/model/util/deep-equal';
import { BUILT_IN_STEPS, type BuiltInStepId } from '../../core/stored/built-in-steps';
import type { ExerciseProgress } from '../../core/stored/exercise-progress';
import { checkAllHaveMet, checkSlotsAreShared, checkThreePairs } from './cluster-goals';
import { checkMastersHaveOwnKeys, copiedKeysIn } from './copied-keys';
import { builtInSteps, currentBuiltInStep } from './exercise-steps';
import {
  checkAllReplicate,
  checkKeysAreCopied,
  checkMastersHaveKeys,
  checkOneReplica,
} from './replication-goals';
import {
  checkAllMonitor,
  checkHasNewKey,
  checkMasterIsMonitored,
  checkMasterIsReplaced,
  checkSentinelsAgree,
  checkTimeoutsAreShort,
} from './sentinel-goals';
import { checkAllRespond, firstFailing, type GoalCheck, type Shortcoming } from './shortcoming';

/** The check of each step, which follows the checks of the state that the step builds on. */
const CHECKS_BY_STEP = {
  firstReplica: checkOneReplica,
  secondReplica: checkAllReplicate,
  write: firstFailing(checkAllReplicate, checkMastersHaveKeys, checkMastersHaveOwnKeys, checkKeysAreCopied),
  replicas: checkAllReplicate,
  monitor: firstFailing(checkAllReplicate, checkMasterIsMonitored),
  timeouts: checkTimeoutsAreShort,
  failover: checkMasterIsReplaced,
  rejoin: firstFailing(checkAllRespond, checkAllMonitor, checkSentinelsAgree, checkAllReplicate),
  writeAgain: firstFailing(checkAllReplicate, checkMasterIsMonitored, checkHasNewKey, checkKeysAreCopied),
  meet: checkAllHaveMet,
  pair: firstFailing(checkAllHaveMet, checkThreePairs),
  slots: firstFailing(checkAllHaveMet, checkThreePairs, checkSlotsAreShared),
  spread: firstFailing(
    checkAllHaveMet,
    checkThreePairs,
    checkSlotsAreShared,
    checkMastersHaveKeys,
    checkKeysAreCopied,
  ),
} satisfies Record<BuiltInStepId, GoalCheck>;

/** Returns what keeps a step from being done, and what to try; empty if the servers are in the step's state. */
export const findShortcomings = (step: BuiltInStepId, snapshot: TopologySnapshot): readonly Shortcoming[] =>
  CHECKS_BY_STEP[step](snapshot);

export const isStepReached = (step: BuiltInStepId, snapshot: TopologySnapshot): boolean =>
  findShortcomings(step, snapshot).length === 0;

/**
 * Ticks the next steps as far as the servers are in their state. A step stays ticked: later ones undo earlier ones.
 * The last step is left for {@link awaitsDiagnosis}.
 * @returns the same object if nothing has changed
 */
export function advanceExercise(progress: ExerciseProgress, snapshot: TopologySnapshot): ExerciseProgress {
  const [step, nextStep] = snapshot.state === 'complete' ? builtInSteps(progress).slice(progress.done) : [];
  if (step && nextStep && isStepReached(step, snapshot))
    return advanceExercise({ ...progress, done: progress.done + 1 }, snapshot);
  const countsKeys = progress.shape === 'replication' || step === 'rejoin' || step === 'writeAgain';
  if (!step || !countsKeys) return progress;
  const copiedKeys = copiedKeysIn(snapshot);
  return deepEqual(copiedKeys, progress.copiedKeys ?? {}) ? progress : { ...progress, copiedKeys };
}

/** Whether the servers are in the state of the last step, which is ticked once a diagnosis finds no problem. */
export function awaitsDiagnosis(snapshot: TopologySnapshot): boolean {
  const step = currentBuiltInStep(snapshot);
  return (
    step !== undefined && step === BUILT_IN_STEPS[snapshot.shape].at(-1) && isStepReached(step, snapshot)
  );
}
