import type { TopologySnapshot } from '../../core/model/snapshot';
import { currentStepIndex, currentStepOffersSolution } from '../goals/exercise-steps';

export type ExerciseCapability =
  | 'exercise'
  /** Its open step can be done for the learner. */
  | 'exerciseStep'
  | 'exerciseDone';

/** What can be done with a topology's exercise now. */
export function exerciseCapabilities(topology: TopologySnapshot): readonly ExerciseCapability[] {
  if (!topology.exercise || topology.state === 'creating') return [];
  if (currentStepIndex(topology) === undefined) return ['exercise', 'exerciseDone'];
  return currentStepOffersSolution(topology) ? ['exercise', 'exerciseStep'] : ['exercise'];
}
