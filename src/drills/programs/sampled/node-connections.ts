/** A node cannot name its connection if its login is rejected, or if the server is busy with a script. It does not try again. */

import { isLoopback } from '../../../core/model/addresses/addresses';
import {
  type ClientListEntry,
  isProgramClient,
  parseClientList,
} from '../../../core/model/parse/client-list';
import type { NodeSnapshot } from '../../../core/model/snapshot';

/** The commands that a sentinel sends while no failover is due. */
const SENTINEL_COMMAND_PATTERN =
  /^(?:NULL|auth|ping|info|client(?:\|setname)?|script(?:\|kill)?|subscribe|publish)$/;

/**
 * The commands that a replica sends before it is logged in, and that probes and our own attempts to log in send in a
 * pod.
 */
const LOGIN_COMMAND_PATTERN = /^(?:NULL|auth|ping|info|client(?:\|setname)?)$/;

/** One connection for commands, and one for the hello channel. */
const LINKS_PER_SENTINEL = 2;

const isUnnamedClient = ({ name, library, command }: ClientListEntry, commandPattern: RegExp): boolean =>
  name === '' && library === '' && commandPattern.test(command);

const isSentinelLink = ({ name }: ClientListEntry): boolean => name.startsWith('sentinel-');

/**
 * In the host's network, an address tells nothing. In a pod, the loopback address is that of probes, and of our own
 * attempts to log in.
 */
const isClientAtNodeAddress = ({ host }: ClientListEntry, { container, pod }: NodeSnapshot): boolean =>
  pod
    ? isLoopback(host) || pod.ip === host
    : !isLoopback(host) && container?.ip === host && container.networkName !== 'host';

/** Programs may use the loopback address too, so it counts only if there are no more such connections than sentinels lack. */
function unnamedSentinelLinksOnLoopback(
  clients: readonly ClientListEntry[],
  nodes: readonly NodeSnapshot[],
): ClientListEntry[] {
  const sentinels = nodes.filter(
    ({ intendedRole: intended, container }) =>
      intended === 'sentinel' && container?.state === 'running' && isLoopback(container.ip ?? ''),
  );
  const loopbackClients = clients.filter(({ host }) => isLoopback(host));
  const namedLinks = loopbackClients.filter(isSentinelLink);
  const unnamedLinks = loopbackClients.filter((one) => isUnnamedClient(one, SENTINEL_COMMAND_PATTERN));
  return namedLinks.length + unnamedLinks.length <= sentinels.length * LINKS_PER_SENTINEL ? unnamedLinks : [];
}

/** A program can share a node's address, as a sidecar does. So only a sentinel that lacks a connection may publish or subscribe. */
function unnamedConnectionsOf(node: NodeSnapshot, clients: readonly ClientListEntry[]): ClientListEntry[] {
  const clientsAtNode = clients.filter((one) => isClientAtNodeAddress(one, node));
  const lacksLink =
    node.intendedRole === 'sentinel' && clientsAtNode.filter(isSentinelLink).length < LINKS_PER_SENTINEL;
  return clientsAtNode.filter((one) =>
    isUnnamedClient(one, lacksLink ? SENTINEL_COMMAND_PATTERN : LOGIN_COMMAND_PATTERN),
  );
}

/** A server's clients, without the unnamed connections of the topology's own nodes. */
export function withoutNodeConnections(
  clients: readonly ClientListEntry[],
  nodes: readonly NodeSnapshot[],
): ClientListEntry[] {
  const nodeConnections = new Set([
    ...unnamedSentinelLinksOnLoopback(clients, nodes),
    ...nodes.flatMap((node) => unnamedConnectionsOf(node, clients)),
  ]);
  return clients.filter((one) => !nodeConnections.has(one));
}

/** The connections of programs in a reply to `CLIENT LIST`. */
export const parseProgramClients = (clientList: string, nodes: readonly NodeSnapshot[]): ClientListEntry[] =>
  withoutNodeConnections(parseClientList(clientList), nodes).filter(isProgramClient);
