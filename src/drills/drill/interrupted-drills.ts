import type { Application } from '../../core/application';
import { Cancelled, errorMessage } from '../../core/model/failure';
import type { InterruptedDrill } from '../../core/model/observed/interrupted-drill';
import type { OperationContext } from '../../core/model/operation-context';
import { joinTexts, type Text, text } from '../../core/model/text';
import { drillsOf } from '../../topologies/find-topologies';
import { runOperation } from '../../topologies/run-operation';
import { undoDrill } from './undo-interrupted-drill';

/**
 * Undoes the drills on a topology whose processes died, as of the last listing. A failure is returned as a sentence,
 * because the caller may be about to diagnose or repair its cause. The next call tries again.
 * @returns sentences for the user
 * @throws Cancelled
 */
export async function undoInterruptedDrills(
  app: Application,
  topologyId: string,
  operation: OperationContext,
): Promise<Text[]> {
  const notes: Text[] = [];
  for (const [drill, node] of drillsOf(app, topologyId)) {
    const note = await undoInterruptedDrill(app, drill, operation).catch((error: unknown) => {
      if (error instanceof Cancelled) throw error;
      const what = text('{0} could not be restored after an interrupted failure drill', node);
      return text('{0}: {1}', what, errorMessage(error));
    });
    if (note) notes.push(note);
  }
  return notes;
}

/**
 * Undoes the fault of a drill whose process died.
 * @returns what was done, in a sentence; undefined if another process is handling it, or the node no longer exists
 * @throws Failure, Cancelled
 */
export async function undoInterruptedDrill(
  app: Application,
  drill: InterruptedDrill,
  operation: OperationContext,
): Promise<Text | undefined> {
  const { topology, node } = app.monitor.store.findNode(drill.node) ?? {};
  if (!topology || !node) return undefined;
  const doing = text('Restoring {0} after an interrupted failure drill', node.name);
  const undone = await runOperation(app, topology, { doing, leavesNothing: true }, operation, (own) =>
    undoDrill(app.monitor, drill, own),
  );
  if (!undone) return undefined;
  const done =
    drill.fault === 'none'
      ? text('A failure drill on {0} was interrupted. What its script did was not undone.', topology.name)
      : undone.keysDeleted
        ? text(
            'A failure drill on {0} was interrupted. Its fault was undone, and its keys were deleted.',
            node.name,
          )
        : text(
            'A failure drill on {0} was interrupted. Its fault was undone, and its keys expire within an hour.',
            node.name,
          );
  const what = joinTexts([done, ...undone.remarks], ' ');
  app.timeline.note(topology.id, { severity: 'good', what, nodes: [node.id] });
  return what;
}
