import { isReadOnly } from '../src/core/model/sources';
import { currentStepIndex } from '../src/learn/goals/exercise-steps';
import { el, type VNodeChild } from './rendering/elements';
import type { RenderContext } from './state/render-context';
import { runningSampleTraffic, trafficControls } from './traffic';

/** The buttons below the diagram. */
export function diagramActionRow(context: RenderContext): VNodeChild {
  const { snapshot } = context;
  if (isReadOnly(snapshot) || currentStepIndex(snapshot) !== undefined) return undefined;
  // The row stays during an outage, when it is empty, so that nothing below it moves.
  return el(
    'div',
    { key: 'actions', class: `strip stage-actions${runningSampleTraffic(snapshot) ? ' sending' : ''}` },
    ...trafficControls(context),
  );
}
