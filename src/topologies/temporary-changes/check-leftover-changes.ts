import type { Application } from '../../core/application';
import type { Text } from '../../core/model/text';

/**
 * Undoes what interrupted operations have changed on a topology's servers, if the last listing shows any.
 * @param onMessage receives messages about what was undone, and which nodes have failed
 * @throws Failure if the engine does not respond
 */
export async function undoLeftoverChangesIfAny(
  { monitor, notify }: Pick<Application, 'monitor' | 'notify'>,
  topologyId: string,
  onMessage: (message: Text) => void = notify,
): Promise<void> {
  if (!monitor.store.get(topologyId)?.temporaryChanges) return;
  // Loaded on demand: every command looks for notes, and hardly any finds one.
  const { undoLeftoverChanges } = await import('../on-demand');
  for (const message of await undoLeftoverChanges(monitor, topologyId)) onMessage(message);
}
