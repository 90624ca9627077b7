import type { NodeSnapshot } from '../../src/core/model/snapshot';
import { focusConsole } from '../console/fields';
import { currentSlotMoveDraft } from '../migration/draft';
import type { RenderContext } from '../state/render-context';

/**
 * While the console is open, a click on another node chooses it for the console, and does not hide the activity. Any
 * other click shows the node's details, as Enter does.
 */
export function onNodeClick(
  event: MouseEvent,
  { id, container }: NodeSnapshot,
  { consoleNode, pageActions }: RenderContext,
): void {
  const isByKeyboard = event.detail === 0;
  if (consoleNode && consoleNode.id !== id && container && !isByKeyboard && !currentSlotMoveDraft()) {
    pageActions.setConsoleNode(id);
    focusConsole();
  } else pageActions.showInSidePanel({ kind: 'node', id });
}
