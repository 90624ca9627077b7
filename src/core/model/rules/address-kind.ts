// Where an address leads. Rules ask here, so that none takes an address that it does not know for an outdated one.

import { hostOf, isDockerHostAlias, isIpAddress, isLocalhost, isPublicAddress } from '../addresses/addresses';
import { isInSubnet } from '../addresses/subnets';
import { allPeerReports } from '../poll-results/peer-reports';
import type { NodeSnapshot, TopologySnapshot } from '../snapshot';
import { memoizeByObject } from '../util/collections';

/**
 * The kind of target to which an address leads.
 * - `container`: a container or pod of the topology, or any other address in their subnets, even if nobody has it now.
 * - `host`: the engine's machine, by one of its own addresses or as the gateway of a network.
 * - `loopback`: whoever connects to it.
 * - `elsewhere`: another machine.
 * - `unknown`: nothing that we can see tells.
 */
export type AddressKind = 'container' | 'host' | 'loopback' | 'elsewhere' | 'unknown';

const hostsOf = (node: NodeSnapshot): (string | undefined)[] => {
  const { networks = [], hostNames: names = [] } = node.evidence?.container ?? {};
  const addresses = networks.flatMap(({ address, ipv6 }) => [address, ipv6]);
  return [hostOf(node), node.container?.name, node.container?.composeService, ...addresses, ...names];
};

const knownHosts = memoizeByObject(({ nodes, engineHostAddresses: hostAddresses = [] }: TopologySnapshot) => {
  const containers = nodes.flatMap(({ container }) => container ?? []);
  const nodesWithContainerOrPod = nodes.filter(({ container, pod }) => container ?? pod);
  return {
    // Nodes that share one network meet at 127.0.0.1, which means something else to everybody outside it.
    containers: new Set(
      nodesWithContainerOrPod.flatMap(hostsOf).filter((host) => host && host !== '127.0.0.1'),
    ),
    subnets: [...new Set(containers.flatMap(({ subnets = [] }) => subnets))],
    host: new Set([...hostAddresses, ...containers.flatMap(({ gateways = [] }) => gateways)]),
  };
});

/** The hosts of the servers that are not ours to ask, and to which some node is connected. */
const reachableExternalHosts = memoizeByObject(({ nodes }: TopologySnapshot): ReadonlySet<string> => {
  const externalNodes = nodes.filter(
    ({ pollResult }) => pollResult.kind === 'notAsked' && pollResult.reason === 'elsewhere',
  );
  const reports = externalNodes.length > 0 ? allPeerReports(nodes) : [];
  return new Set(
    reports.flatMap(({ ip, port, isUp }) =>
      isUp && externalNodes.some((node) => node.host === ip && node.port === port) ? ip : [],
    ),
  );
});

/** @param host an IP address or a name, as a node of the topology uses it */
export function classifyAddress(host: string, snapshot: TopologySnapshot): AddressKind {
  const hosts = knownHosts(snapshot);
  if (hosts.containers.has(host)) return 'container';
  if (isLocalhost(host)) return 'loopback';
  if (hosts.host.has(host) || isDockerHostAlias(host)) return 'host';
  if (hosts.subnets.some((subnet) => isInSubnet(host, subnet))) return 'container';
  const isRemote = (isIpAddress(host) && isPublicAddress(host)) || reachableExternalHosts(snapshot).has(host);
  return isRemote ? 'elsewhere' : 'unknown';
}

/** The kinds of address at which nodes are connected to a server with data. */
const addressKindsInUse = memoizeByObject(
  (snapshot: TopologySnapshot): ReadonlySet<AddressKind> =>
    new Set(
      allPeerReports(snapshot.nodes).flatMap(({ ip, isUp, role }) =>
        isUp && role !== 'sentinel' ? classifyAddress(ip, snapshot) : [],
      ),
    ),
);

/**
 * Whether a silent server at this host may be running where we cannot see it. If not, the list of containers or pods is
 * complete, and shows that it does not exist.
 */
export function mayRunOutsideEngine(host: string, snapshot: TopologySnapshot): boolean {
  if (snapshot.origin !== 'discovered') return false;
  const addressKind = classifyAddress(host, snapshot);
  const inUse = addressKindsInUse(snapshot);
  // Other machines use the same subnets for their containers as this one.
  if ([addressKind, ...inUse].some((one) => one === 'host' || one === 'elsewhere')) return true;
  // No other machine can join servers that meet at the addresses of containers. A name without a domain is a container's.
  return addressKind === 'unknown' && inUse.size === 0 && (isIpAddress(host) || host.includes('.'));
}

/** Whether a node that the others mention may be running where we cannot see it. */
export const mayNodeRunOutsideEngine = (
  node: NodeSnapshot | undefined,
  snapshot: TopologySnapshot,
): boolean => node?.host !== undefined && !node.container && mayRunOutsideEngine(node.host, snapshot);
