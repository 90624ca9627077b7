import type { Application } from '../../core/application';
import type { Text } from '../../core/model/text';

/**
 * Lets in the clients that an interrupted restore has locked out.
 * @param onNote is told what was done, and which nodes have failed
 * @throws Failure if the engine does not respond
 */
export async function admitLockedOutClients(
  { monitor, notify }: Pick<Application, 'monitor' | 'notify'>,
  topologyId: string,
  onNote: (note: Text) => void = notify,
): Promise<void> {
  if (!monitor.store.get(topologyId)?.hasLockout) return;
  // Loaded on demand: every command looks for a lockout, and hardly any finds one.
  const { endLeftLockouts } = await import('../on-demand');
  for (const note of await endLeftLockouts(monitor, topologyId)) onNote(note);
}
