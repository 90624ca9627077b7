import type { Application } from '../../core/application';
import type { Text } from '../../core/model/text';

/**
 * Undoes what interrupted operations have changed on a topology's servers, if the last listing shows any.
 * @param onNote is told what was done, and which nodes have failed
 * @throws Failure if the engine does not respond
 */
export async function checkLeftChanges(
  { monitor, notify }: Pick<Application, 'monitor' | 'notify'>,
  topologyId: string,
  onNote: (note: Text) => void = notify,
): Promise<void> {
  if (!monitor.store.get(topologyId)?.temporaryChanges) return;
  // Loaded on demand: every command looks for notes, and hardly any finds one.
  const { undoLeftChanges } = await import('../on-demand');
  for (const note of await undoLeftChanges(monitor, topologyId)) onNote(note);
}
