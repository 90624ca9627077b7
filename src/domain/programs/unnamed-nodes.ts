/** A node cannot name its connection if its login is rejected, or if the server is busy with a script. It does not try again. */

import { isLoopback } from '../addresses/addresses';
import type { ListedClient } from '../parse/client-list';
import type { NodeSnapshot } from '../snapshot';

/** All that a sentinel sends while no failover is due, and a replica before it is logged in. */
const NODE_COMMAND = /^(?:NULL|auth|ping|info|client(?:\|setname)?|script(?:\|kill)?|subscribe|publish)$/;

/** One for commands, and one for the hello channel. */
const LINKS_PER_SENTINEL = 2;

const looksLikeNode = ({ name, library, command }: ListedClient): boolean =>
  name === '' && library === '' && NODE_COMMAND.test(command);

/**
 * In the host's network, an address tells nothing. In a pod, the loopback address is that of probes, and of our own
 * attempts to log in.
 */
const comesFrom = ({ host }: ListedClient, { container, pod }: NodeSnapshot): boolean =>
  pod
    ? isLoopback(host) || pod.ip === host
    : !isLoopback(host) && container?.ip === host && container.networkName !== 'host';

/** Programs may use the loopback address too, so it counts only if there are no more such connections than sentinels lack. */
function sentinelsOnLoopback(
  clients: readonly ListedClient[],
  nodes: readonly NodeSnapshot[],
): ListedClient[] {
  const sentinels = nodes.filter(
    ({ intended, container }) =>
      intended === 'sentinel' && container?.state === 'running' && isLoopback(container.ip ?? ''),
  );
  const local = clients.filter(({ host }) => isLoopback(host));
  const named = local.filter(({ name }) => name.startsWith('sentinel-'));
  const unnamed = local.filter(looksLikeNode);
  return named.length + unnamed.length <= sentinels.length * LINKS_PER_SENTINEL ? unnamed : [];
}

/** A server's clients, without the unnamed connections of the topology's own nodes. */
export function withoutUnnamedNodes(
  clients: readonly ListedClient[],
  nodes: readonly NodeSnapshot[],
): ListedClient[] {
  const local = sentinelsOnLoopback(clients, nodes);
  return clients.filter(
    (one) => !local.includes(one) && !(looksLikeNode(one) && nodes.some((node) => comesFrom(one, node))),
  );
}
