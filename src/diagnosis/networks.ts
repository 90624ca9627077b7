import type { NodeSnapshot } from '../core/model/snapshot';
import { mostCommon } from '../core/model/util/collections';

/** A server on the host network can reach containers on all networks and vice versa. */
export const HOST_NETWORK = 'host';

/** The networks of a node's container; undefined if not examined. */
export const networksOf = ({ evidence }: NodeSnapshot): readonly string[] | undefined =>
  evidence?.container?.networks.map((n) => n.name);

/** Whether two containers are known to share no network, so that neither can reach the other. */
export function nodesShareNoNetwork(a: NodeSnapshot, b: NodeSnapshot): boolean {
  const networksOfA = networksOf(a);
  const networksOfB = networksOf(b);
  // A container that uses the network of another one lists none.
  if ([a, b].some(({ evidence }) => evidence?.container?.networkContainerId !== undefined)) return false;
  if (
    !networksOfA ||
    !networksOfB ||
    networksOfA.includes(HOST_NETWORK) ||
    networksOfB.includes(HOST_NETWORK)
  )
    return false;
  return !networksOfA.some((name) => networksOfB.includes(name));
}

/** The network that most of these nodes are on; undefined if none is on any. */
export function mostCommonNetwork(nodes: readonly NodeSnapshot[]): string | undefined {
  return mostCommon(nodes.flatMap((n) => networksOf(n) ?? []));
}

/** Whether the container is known to keep its address across restarts. */
export const hasStaticIpAddress = ({ evidence }: NodeSnapshot): boolean =>
  evidence?.container?.networks.every((n) => n.isStatic) ?? false;

export const describeNetworks = (node: NodeSnapshot): string =>
  `networks: ${networksOf(node)?.join(', ') || '-'}`;
