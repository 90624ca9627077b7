import type { ManualMode } from '../../core/model/manual-mode';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import {
  currentBuiltInStep,
  describeExerciseProgress,
  EXERCISE_MASTER_NAME,
  hasUnfinishedSetupSteps,
  isRepairWithHiddenFindings,
} from '../goals/exercise-steps';
import { ruleIdsExpectedInCurrentStep } from './expected-findings';

const CONTINUE_ADVICE = text('Continue the exercise in VS Code, or end it there.');

const HIDDEN_FINDINGS_MESSAGES = {
  what: text('Findings are hidden in this exercise'),
  reason: text('findings, which are hidden in this exercise'),
  next: text('Look for the cause in the console, or click Show Findings below the step in VS Code.'),
};

function manualModeOf(snapshot: TopologySnapshot): ManualMode | undefined {
  const { exercise, name } = snapshot;
  if (!exercise) return undefined;
  return {
    masterName: EXERCISE_MASTER_NAME,
    progressKey: `${exercise.done}/${exercise.notes?.length ?? 0}`,
    progress: describeExerciseProgress(snapshot),
    setupObstacle: hasUnfinishedSetupSteps(snapshot)
      ? {
          what: text('{0} is an exercise whose nodes are not all connected yet', name),
          next: CONTINUE_ADVICE,
        }
      : undefined,
    trafficObstacle: currentBuiltInStep(snapshot) && {
      what: text('{0} is an exercise that asks you to write keys yourself', name),
      next: CONTINUE_ADVICE,
    },
    findingsObstacle: isRepairWithHiddenFindings(snapshot) ? HIDDEN_FINDINGS_MESSAGES : undefined,
    expectedRuleIds: ruleIdsExpectedInCurrentStep(snapshot),
    removalRemark: text('Your furthest attempt at this exercise is kept for the report.'),
  };
}

/** Adds what a topology's exercise means for operations, health and findings, which know only of the manual mode. */
export function withExerciseManualMode(snapshot: TopologySnapshot): TopologySnapshot {
  const manual = manualModeOf(snapshot);
  return manual || snapshot.manualMode ? { ...snapshot, manualMode: manual } : snapshot;
}
