import { topologyCapabilities } from '../src/domain/capabilities';
import { isBeingWired } from '../src/domain/exercise/progress';
import type { TopologyAction } from '../src/protocol';
import { actionLabel } from './action-labels';
import { textButton } from './controls';
import { type Child, el, type VNode } from './elements';
import type { IconName } from './icons';
import type { Scene } from './scene';

/** Buttons below the diagram for the documents that describe the topology. */
export function documents({ snapshot, trouble, act }: Scene): Child {
  if (snapshot.state !== 'complete' || isBeingWired(snapshot)) return undefined;
  const button = (action: TopologyAction, icon: IconName): VNode =>
    textButton(actionLabel(action), () => act.call({ name: 'topology', action }), {
      icon,
      kind: 'small',
      disabled: trouble !== undefined,
    });
  return el(
    'div',
    { key: 'documents', class: 'strip' },
    snapshot.origin === 'created' && button('howBuilt', 'lightbulb'),
    topologyCapabilities(snapshot).includes('verifiable') && button('saveTopologyReport', 'save'),
  );
}
