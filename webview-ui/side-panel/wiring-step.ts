import { seriousFindings } from '../../src/core/model/health/topology-health';
import type { Text } from '../../src/core/model/text';
import { BUILT_IN_STEPS, type BuiltInStepId } from '../../src/core/stored/built-in-steps';
import type { ExerciseStep } from '../../src/core/stored/exercise-plan';
import { findFailedMeets } from '../../src/learn/console/addresses';
import { findShortcomings } from '../../src/learn/goals/progress';
import { mistakeShortcoming, type Shortcoming } from '../../src/learn/goals/shortcoming';
import { taskInHeader } from '../header/exercise';
import { localize, t } from '../l10n';
import { type Child, el, type VNode } from '../rendering/elements';
import type { PageScene } from '../state/scene';
import { withUnbreakableNames } from '../widgets/whole-names';
import { planParagraph } from './step-text';

/** An open step whose checks are code. */
export function wiringStep(
  scene: PageScene,
  { text: task, explanation = '' }: ExerciseStep,
  step: BuiltInStepId,
): Child[] {
  const { snapshot } = scene;
  return [
    !taskInHeader(scene) && planParagraph(scene, 'task', task),
    // The last step is about verifying, and a write already ticks it.
    step === BUILT_IN_STEPS[snapshot.shape].at(-1) && planParagraph(scene, 'verify', explanation),
    ...feedback(scene, step),
    ...findingNotices(
      scene,
      findShortcomings(step, snapshot).flatMap(({ nodes = [] }) => nodes),
    ),
  ];
}

/** @param explainedIds the ids of nodes whose mistake the step has explained already */
export const findingNotices = (
  { findings, pageActions }: PageScene,
  explainedIds: readonly string[] = [],
): VNode[] =>
  seriousFindings(findings)
    .filter(({ nodes }) => nodes.length === 0 || !nodes.every((id) => explainedIds.includes(id)))
    .slice(0, 2)
    .map(({ id, severity, what, why }) =>
      el(
        'div',
        { key: id, class: `mistake ${severity}` },
        el('b', {}, localize(what)),
        el('p', {}, localize(why)),
        el(
          'button',
          {
            class: 'link',
            type: 'button',
            on: { click: () => pageActions.showInSidePanel({ kind: 'findings' }) },
          },
          t('Details'),
        ),
      ),
    );

/** The paragraphs that say why the step is not ticked, and what to try. */
function feedback(scene: PageScene, step: BuiltInStepId): VNode[] {
  const missing = [...futileMeetShortcomings(scene, step), ...findShortcomings(step, scene.snapshot)];
  if (missing.length === 0)
    return [
      el(
        'p',
        { key: 'checking', class: 'dim' },
        t('The last step is marked as done once all findings are resolved.'),
      ),
    ];
  return missing
    .slice(0, 2)
    .map(({ what, isMistake }, i) =>
      el(
        'p',
        { key: `missing ${i}`, class: isMistake ? 'mistake warning' : 'dim' },
        ...withUnbreakableNames(isMistake ? localize(what) : t('Not done yet: {0}', localize(what))),
      ),
    );
}

/** The last CLUSTER MEET that led nowhere. Its node forgets it too soon for anybody to read about it. */
let lastFutileMeet: { readonly address: string; readonly what: Text; readonly seenAt: number } | undefined;

const FUTILE_MEET_DURATION_MS = 30_000;

function futileMeetShortcomings(
  { snapshot, asOf, console: model, consoleNode }: PageScene,
  step: BuiltInStepId,
): Shortcoming[] {
  const [meeting] = findFailedMeets(snapshot);
  if (meeting) lastFutileMeet = { ...meeting, seenAt: asOf };
  if (step !== 'meet' || !lastFutileMeet || asOf - lastFutileMeet.seenAt > FUTILE_MEET_DURATION_MS) return [];
  const { address, what } = lastFutileMeet;
  const isInConsole = consoleNode && model.entries.some(({ line }) => line.includes(address));
  return isInConsole ? [] : mistakeShortcoming(what);
}
