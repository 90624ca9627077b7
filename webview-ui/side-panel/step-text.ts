import {
  type ExerciseAction,
  type LocalizedString,
  localizedStringToText,
  type NodeSelector,
} from '../../src/core/stored/exercise-plan';
import { exerciseNotesOfKind } from '../../src/core/stored/exercise-progress';
import { fillExercisePlaceholders, findNodesByPlanName } from '../../src/learn/exercises/runner/plan-nodes';
import { joinNames, localize, t } from '../l10n';
import { el, type VNode } from '../rendering/elements';
import type { RenderContext } from '../state/render-context';
import { withUnbreakableNames } from '../widgets/unbreakable-names';

/** A text of the plan, in the user's language and with the names of the nodes. */
export const localizeExerciseText = ({ snapshot }: RenderContext, planText: LocalizedString): string =>
  localize(localizedStringToText(planText, exerciseNotesOfKind(snapshot.exercise ?? {}, 'start')[0]?.names));

/** A text of the plan as a paragraph, which keeps its line breaks. */
export const exerciseParagraph = (
  context: RenderContext,
  key: string,
  planText: LocalizedString,
  className = '',
): VNode =>
  el(
    'p',
    { key, class: `said ${className}` },
    ...withUnbreakableNames(localizeExerciseText(context, planText)),
  );

/** Roles are not named, because they may have changed by the time that an action runs. */
const describeNodes = ({ snapshot }: RenderContext, targets: NodeSelector): string =>
  joinNames(
    [targets].flat().flatMap((name) => {
      if (name === 'current-master') return t('the current master');
      if (name === 'current-replicas') return t('the current replicas');
      return findNodesByPlanName(name, snapshot).map((node) => node.name);
    }),
  );

/** A list item that says what an action will do; nothing for an action that only waits. */
export function exerciseActionItem(context: RenderContext, action: ExerciseAction): VNode | undefined {
  if ('wait' in action) return undefined;
  if (!('on' in action)) return el('li', {}, t('Heal the partition'));
  const names = describeNodes(context, action.on);
  if ('do' in action) {
    const sentences = {
      start: t('Start {0}', names),
      stop: t('Stop {0}', names),
      restart: t('Restart {0}', names),
      kill: t('Kill {0}', names),
      pause: t('Pause {0}', names),
      unpause: t('Unpause {0}', names),
      partition: t('Cut {0} off from the other nodes', names),
    };
    return el('li', {}, ...withUnbreakableNames(sentences[action.do]));
  }
  const lines =
    'run' in action
      ? [action.run].flat().map((line) => fillExercisePlaceholders(line, context.snapshot))
      : [[...new Set([1, action.traffic])].map((n) => `SET ${action.prefix ?? 'key:'}${n}`).join(' … ')];
  return el(
    'li',
    {},
    ...withUnbreakableNames(t('On {0}:', names)),
    ...lines.map((line) => el('code', { 'data-verbatim': '' }, line)),
  );
}
