import type { ExerciseStep } from '../../src/core/model/exercise-plan';
import { STEPS, type StepId } from '../../src/core/model/exercise-steps';
import { seriousIn } from '../../src/core/model/health/topology-health';
import type { Text } from '../../src/core/model/text';
import { futileMeetings } from '../../src/learn/console/addresses';
import { shortcomings } from '../../src/learn/exercises/goals/progress';
import { mistake, type Shortcoming } from '../../src/learn/exercises/goals/shortcoming';
import { taskInHeader } from '../header/exercise';
import { localize, t } from '../l10n';
import { type Child, el, type VNode } from '../rendering/elements';
import type { Scene } from '../state/scene';
import { withWholeNames } from '../widgets/whole-names';
import { said } from './step-words';

/** An open step whose checks are code. */
export function wiringStep(
  scene: Scene,
  { text: task, explanation = '' }: ExerciseStep,
  step: StepId,
): Child[] {
  const { snapshot } = scene;
  return [
    !taskInHeader(scene) && said(scene, 'task', task),
    // The last step is about verifying, and a write already ticks it.
    step === STEPS[snapshot.shape].at(-1) && said(scene, 'verify', explanation),
    ...feedback(scene, step),
    ...openFindings(
      scene,
      shortcomings(step, snapshot).flatMap(({ nodes = [] }) => nodes),
    ),
  ];
}

/** @param explained the ids of nodes whose mistake the step has explained already */
export const openFindings = ({ findings, act }: Scene, explained: readonly string[] = []): VNode[] =>
  seriousIn(findings)
    .filter(({ nodes }) => nodes.length === 0 || !nodes.every((id) => explained.includes(id)))
    .slice(0, 2)
    .map(({ id, severity, what, why }) =>
      el(
        'div',
        { key: id, class: `mistake ${severity}` },
        el('b', {}, localize(what)),
        el('p', {}, localize(why)),
        el(
          'button',
          { class: 'link', type: 'button', on: { click: () => act.show({ kind: 'findings' }) } },
          t('Details'),
        ),
      ),
    );

/** What keeps the step from being ticked, and what to try. */
function feedback(scene: Scene, step: StepId): VNode[] {
  const missing = [...futileMeeting(scene, step), ...shortcomings(step, scene.snapshot)];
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
        ...withWholeNames(isMistake ? localize(what) : t('Not done yet: {0}', localize(what))),
      ),
    );
}

/** The last CLUSTER MEET that led nowhere. Its node forgets it too soon for anybody to read about it. */
let futile: { readonly address: string; readonly what: Text; readonly seenAt: number } | undefined;

const FUTILE_MS = 30_000;

function futileMeeting({ snapshot, asOf, console: model, consoleNode }: Scene, step: StepId): Shortcoming[] {
  const [meeting] = futileMeetings(snapshot);
  if (meeting) futile = { ...meeting, seenAt: asOf };
  if (step !== 'meet' || !futile || asOf - futile.seenAt > FUTILE_MS) return [];
  const { address, what } = futile;
  const isInConsole = consoleNode && model.entries.some(({ line }) => line.includes(address));
  return isInConsole ? [] : mistake(what);
}
