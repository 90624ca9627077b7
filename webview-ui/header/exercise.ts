import { isStopped } from '../../src/core/model/capabilities';
import { builtInSteps, currentStep, describeProgress } from '../../src/core/model/exercise-steps';
import { seriousIn } from '../../src/core/model/health/topology-health';
import { text } from '../../src/core/model/text';
import { planOf, wordsIn } from '../../src/learn/exercises/plan-of';
import { localize, t } from '../l10n';
import type { Scene } from '../state/scene';

/** The header's sentence during an exercise; undefined if there is none, or if only the header tells of a problem. */
export function exerciseSentence({ snapshot, health, findings }: Scene): string | undefined {
  const { exercise } = snapshot;
  if (!exercise) return undefined;
  const step = planOf(exercise).steps[exercise.done];
  const progress = describeProgress(snapshot);
  // The built-in steps beside the diagram explain a finding, and one explanation is enough.
  const isExplained = builtInSteps(exercise).length > 0 && seriousIn(findings).length > 0;
  if (!step || !progress) return isExplained ? t('The topology has a problem') : undefined;
  if (health.level !== 'pending' && !isExplained) return undefined;
  return localize(text('{0}: {1}', progress, wordsIn(exercise, step.title)));
}

/** What the current built-in step asks for. It replaces the header's figures, unless the header has to explain why nothing works. */
export function taskInHeader({ snapshot, outage, trouble }: Scene): string | undefined {
  const { exercise } = snapshot;
  if (!exercise || !currentStep(snapshot) || outage || trouble || isStopped(snapshot)) return undefined;
  return localize(wordsIn(exercise, planOf(exercise).steps[exercise.done]?.text ?? ''));
}
