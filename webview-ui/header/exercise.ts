import { areAllNodesStopped } from '../../src/core/model/container-capabilities';
import { seriousFindings } from '../../src/core/model/health/topology-health';
import { text } from '../../src/core/model/text';
import { exercisePlanOf, planTextWithNodeNames } from '../../src/learn/exercises/plan-of';
import {
  builtInStepsOf,
  currentBuiltInStep,
  describeExerciseProgress,
} from '../../src/learn/goals/exercise-steps';
import { localize, t } from '../l10n';
import type { RenderContext } from '../state/render-context';

/** The header's sentence during an exercise; undefined if there is none, or if only the header tells of a problem. */
export function exerciseHeadline({ snapshot, health, findings }: RenderContext): string | undefined {
  const { exercise } = snapshot;
  if (!exercise) return undefined;
  const step = exercisePlanOf(exercise).steps[exercise.done];
  const progress = describeExerciseProgress(snapshot);
  // The built-in steps beside the diagram explain a finding, and one explanation is enough.
  const isExplained = builtInStepsOf(exercise).length > 0 && seriousFindings(findings).length > 0;
  if (!step || !progress) return isExplained ? t('The topology has a problem') : undefined;
  if (health.level !== 'pending' && !isExplained) return undefined;
  return localize(text('{0}: {1}', progress, planTextWithNodeNames(exercise, step.title)));
}

/**
 * The task of the current built-in step. It replaces the header's figures, unless the header has to explain why nothing
 * works.
 */
export function exerciseTaskText({
  snapshot,
  currentOutage: outage,
  engineProblem,
}: RenderContext): string | undefined {
  const { exercise } = snapshot;
  if (!exercise || !currentBuiltInStep(snapshot) || outage || engineProblem || areAllNodesStopped(snapshot))
    return undefined;
  return localize(planTextWithNodeNames(exercise, exercisePlanOf(exercise).steps[exercise.done]?.text ?? ''));
}
