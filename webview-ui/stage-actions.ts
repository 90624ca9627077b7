import { isReadOnly } from '../src/core/model/sources';
import { currentStepIndex } from '../src/learn/goals/exercise-steps';
import { type Child, el } from './rendering/elements';
import type { PageScene } from './state/scene';
import { trafficControls } from './traffic';

/** The buttons below the diagram. */
export function stageActions(scene: PageScene): Child {
  const { snapshot } = scene;
  if (isReadOnly(snapshot) || currentStepIndex(snapshot) !== undefined) return undefined;
  // The row stays during an outage, when it is empty, so that nothing below it moves.
  return el('div', { key: 'actions', class: 'strip stage-actions' }, ...trafficControls(scene));
}
