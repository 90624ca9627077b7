import { isStopped } from '../../src/core/model/capabilities';
import { seriousFindings } from '../../src/core/model/health/topology-health';
import { text } from '../../src/core/model/text';
import { exercisePlanOf, exerciseTextOf } from '../../src/learn/exercises/plan-of';
import {
  builtInSteps,
  currentBuiltInStep,
  describeExerciseProgress,
} from '../../src/learn/goals/exercise-steps';
import { localize, t } from '../l10n';
import type { PageScene } from '../state/scene';

/** The header's sentence during an exercise; undefined if there is none, or if only the header tells of a problem. */
export function exerciseSentence({ snapshot, health, findings }: PageScene): string | undefined {
  const { exercise } = snapshot;
  if (!exercise) return undefined;
  const step = exercisePlanOf(exercise).steps[exercise.done];
  const progress = describeExerciseProgress(snapshot);
  // The built-in steps beside the diagram explain a finding, and one explanation is enough.
  const isExplained = builtInSteps(exercise).length > 0 && seriousFindings(findings).length > 0;
  if (!step || !progress) return isExplained ? t('The topology has a problem') : undefined;
  if (health.level !== 'pending' && !isExplained) return undefined;
  return localize(text('{0}: {1}', progress, exerciseTextOf(exercise, step.title)));
}

/**
 * The task of the current built-in step. It replaces the header's figures, unless the header has to explain why nothing
 * works.
 */
export function taskInHeader({ snapshot, outage, engineProblem }: PageScene): string | undefined {
  const { exercise } = snapshot;
  if (!exercise || !currentBuiltInStep(snapshot) || outage || engineProblem || isStopped(snapshot))
    return undefined;
  return localize(exerciseTextOf(exercise, exercisePlanOf(exercise).steps[exercise.done]?.text ?? ''));
}
