import type { ExerciseProgress } from '../../../core/model/exercise-progress';
import { builtInSteps, currentStep, STEPS, type StepId } from '../../../core/model/exercise-steps';
import type { TopologySnapshot } from '../../../core/model/snapshot';
import { deepEqual } from '../../../core/model/util/deep-equal';
import { allHaveMet, slotsAreShared, threePairs } from './cluster-goals';
import { copiedKeysIn, mastersHaveOwnKeys } from './copied-keys';
import { allReplicate, keysAreCopied, mastersHaveKeys, oneReplica } from './replication-goals';
import {
  allMonitor,
  hasNewKey,
  masterIsMonitored,
  masterIsReplaced,
  sentinelsAgree,
  timeoutsAreShort,
} from './sentinel-goals';
import { allRespond, type Check, inTurn, type Shortcoming } from './shortcoming';

/** What each step asks for, after what it builds on. */
const GOALS = {
  firstReplica: oneReplica,
  secondReplica: allReplicate,
  write: inTurn(allReplicate, mastersHaveKeys, mastersHaveOwnKeys, keysAreCopied),
  replicas: allReplicate,
  monitor: inTurn(allReplicate, masterIsMonitored),
  timeouts: timeoutsAreShort,
  failover: masterIsReplaced,
  rejoin: inTurn(allRespond, allMonitor, sentinelsAgree, allReplicate),
  writeAgain: inTurn(allReplicate, masterIsMonitored, hasNewKey, keysAreCopied),
  meet: allHaveMet,
  pair: inTurn(allHaveMet, threePairs),
  slots: inTurn(allHaveMet, threePairs, slotsAreShared),
  spread: inTurn(allHaveMet, threePairs, slotsAreShared, mastersHaveKeys, keysAreCopied),
} satisfies Record<StepId, Check>;

/** What keeps a step from being done, and what to try; empty if the servers are in its state. */
export const shortcomings = (step: StepId, snapshot: TopologySnapshot): readonly Shortcoming[] =>
  GOALS[step](snapshot);

export const isReached = (step: StepId, snapshot: TopologySnapshot): boolean =>
  shortcomings(step, snapshot).length === 0;

/**
 * Ticks the next steps as far as the servers are in their state. A step stays ticked: later ones undo earlier ones.
 * The last step is left for {@link awaitsDiagnosis}.
 * @returns the same object if nothing has changed
 */
export function advance(progress: ExerciseProgress, snapshot: TopologySnapshot): ExerciseProgress {
  const [step, next] = snapshot.state === 'complete' ? builtInSteps(progress).slice(progress.done) : [];
  if (step && next && isReached(step, snapshot))
    return advance({ ...progress, done: progress.done + 1 }, snapshot);
  const countsKeys = progress.shape === 'replication' || step === 'rejoin' || step === 'writeAgain';
  if (!step || !countsKeys) return progress;
  const copiedKeys = copiedKeysIn(snapshot);
  return deepEqual(copiedKeys, progress.copiedKeys ?? {}) ? progress : { ...progress, copiedKeys };
}

/** Whether the servers are in the state of the last step, which is ticked once a diagnosis finds no problem. */
export function awaitsDiagnosis(snapshot: TopologySnapshot): boolean {
  const step = currentStep(snapshot);
  return step !== undefined && step === STEPS[snapshot.shape].at(-1) && isReached(step, snapshot);
}
