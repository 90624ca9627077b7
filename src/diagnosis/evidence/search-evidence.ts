import type { Engine } from '../../core/docker/engine';
import { listeningPorts } from '../../core/docker/networks/ports';
import { HOST_NAME } from '../../core/model/addresses/addresses';
import { isAnnouncedSearch } from '../../core/model/config/loopback-relay';
import type { NodeEvidence } from '../../core/model/observed/evidence';
import type { NodeSnapshot } from '../../core/model/snapshot';

/**
 * The ports of masters that a node's search module dials at 127.0.0.1, although nothing listens there in its container.
 * Undefined if it does not dial that address, or if the container does not show its sockets.
 * @throws Failure
 */
export async function portsSearchMisses(
  engine: Engine,
  { answer, container, port }: NodeSnapshot,
  { searchVersion = 0, settings }: Pick<NodeEvidence, 'searchVersion' | 'settings'>,
): Promise<number[] | undefined> {
  if (!isAnnouncedSearch(searchVersion) || settings?.['cluster-preferred-endpoint-type'] !== 'hostname')
    return undefined;
  const peers = (answer.kind === 'data' && answer.cluster?.peers) || [];
  const dialed = peers.filter(({ hostname, slots }) => hostname === HOST_NAME && slots.length > 0);
  if (!container || dialed.length === 0) return undefined;
  const open = await listeningPorts(engine, container.id, false);
  if (!open.includes(port)) return undefined;
  return dialed.map((peer) => peer.port).filter((wanted) => !open.includes(wanted));
}
