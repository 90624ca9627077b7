import { currentStep } from '../src/domain/exercise/progress';
import { actionLabel } from './action-labels';
import { textButton } from './controls';
import { type Child, el } from './elements';
import type { Scene } from './scene';
import { trafficControls } from './traffic';

/** The buttons below the diagram. An exercise offers its report beside the steps. */
export function stageActions(scene: Scene): Child {
  const { snapshot, trouble, act } = scene;
  if (snapshot.state !== 'complete' || snapshot.origin === 'address' || currentStep(snapshot))
    return undefined;
  const save = (): void => act.call({ name: 'topology', action: 'saveTopologyReport' });
  return el(
    'div',
    { key: 'actions', class: 'strip stage-actions' },
    ...trafficControls(scene),
    !snapshot.exercise &&
      textButton(actionLabel('saveTopologyReport'), save, {
        icon: 'save',
        kind: 'small',
        disabled: trouble !== undefined,
      }),
  );
}
