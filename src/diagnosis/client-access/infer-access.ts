/**
 * Infers what happens to a client in a location from which we cannot connect: does each announced address lead to the
 * right server?
 */

import {
  isBoundToLoopbackOnly,
  isDockerHostAlias,
  isIpAddress,
  isLocalhost,
  isLoopback,
} from '../../core/model/addresses/addresses';
import { formatHostPort } from '../../core/model/connection-info';
import { joinFirstThreeNames } from '../../core/model/node-names';
import type { ClientAccessVerdict, ClientOrigin } from '../../core/model/observed/client-access';
import { classifyAddress } from '../../core/model/rules/address-kind';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { isInProtectedMode } from '../links/handshake-checks';
import { isHostOfNode, settingValueOf } from '../links/link-ends';
import { HOST_NETWORK } from '../networks';
import { ALLOW_EXTERNAL_CLIENTS_FIX } from './access-fix';
import {
  type AnnouncedEndpoint,
  type ClientProbeResults,
  describeRedirection,
  describeStaleSelfAddress,
  entryNodesOf,
  isNodeReportedUp,
  isSelfAddressContradictedByPeers,
} from './client-route';
import { DEFAULT_BRIDGE_NETWORK, publishedPortsOf } from './host-ports';

type InferredLocation = Exclude<ClientOrigin, 'host'>;

export interface ClientAccessJudgment extends Omit<ClientAccessVerdict, 'wasConnectionTried'> {
  /** Whether other announcements or published ports would help. */
  readonly isFixable?: boolean;
  /** Set if the fix publishes ports, which serves other machines too. */
  readonly fixServesOtherMachines?: boolean;
}

export const unknownAccessJudgment = (reason: Text): ClientAccessJudgment => ({
  canConnect: 'unknown',
  reason,
});

const accessWithCaveat = (reason: Text): ClientAccessJudgment => ({ canConnect: 'yes', reason });

/** Why an address does not lead to its server, or may not. */
interface AddressProblem {
  readonly isCertain: boolean;
  /** Begins with the address. */
  readonly description: Text;
}

/** The host on Docker's default bridge, which containers of all networks can reach. */
const DEFAULT_GATEWAY = '172.17.0.1';

const isOnHostNetwork = ({ container }: NodeSnapshot): boolean => container?.networkName === HOST_NETWORK;

/** The built-in engine runs its servers as processes, each on a loopback address of its own. */
const runsAsLocalProcess = ({ container }: NodeSnapshot): boolean =>
  container?.networkName !== HOST_NETWORK && !container?.sharedNetwork && isLoopback(container?.ip ?? '');

/** Why a server admits nobody from beyond its own loopback address. */
export function describeLoopbackRestriction(node: NodeSnapshot): Text | undefined {
  if (isBoundToLoopbackOnly((settingValueOf(node, 'bind') ?? '').split(' ')))
    return text('{0} is bound to its loopback address', node.name);
  return isInProtectedMode(node)
    ? text('{0} is in protected mode, without a password', node.name)
    : undefined;
}

/** Whether a container gets to a node only by sharing the host's network. Otherwise it is taken to have its own. */
const needsHostNetwork = (clientLocation: InferredLocation, node: NodeSnapshot): boolean =>
  clientLocation === 'container' && isOnHostNetwork(node) && describeLoopbackRestriction(node) !== undefined;

/** The ports of a node's container at which its server answers clients. */
const listeningPortsOf = (node: NodeSnapshot): number[] => [
  node.port,
  ...(['port', 'tls-port'] as const).map((name) => Number(settingValueOf(node, name))),
];

/** The ports of the Docker host that lead to a node and are not limited to the host's loopback address. */
const externalPortsOf = (node: NodeSnapshot): number[] =>
  isOnHostNetwork(node)
    ? listeningPortsOf(node)
    : publishedPortsOf(node)
        .filter(
          ({ containerPort: inside, hostIp: on }) =>
            listeningPortsOf(node).includes(inside) && !isLoopback(on),
        )
        .map(({ hostPort: outside }) => outside);

function obstacleAt(
  clientLocation: InferredLocation,
  { address: redirectAddress, node, isPortOnly }: AnnouncedEndpoint,
  probeResults: ClientProbeResults,
  topology: TopologySnapshot,
): AddressProblem | undefined {
  const { host, port } = redirectAddress;
  const address = isPortOnly ? text('port {0}', port) : formatHostPort(redirectAddress);
  const certainObstacle = (description: Text): AddressProblem => ({ isCertain: true, description });
  const possibleObstacle = {
    isCertain: false,
    description: text('{0}, which may not lead to that server from there', address),
  };
  const sharesHostNetwork = node !== undefined && needsHostNetwork(clientLocation, node);
  const wrongPortObstacle = certainObstacle(
    text('{0}, where {1} does not listen', address, node?.name ?? ''),
  );
  const checkListeningPort = (): AddressProblem | undefined =>
    node && listeningPortsOf(node).includes(port) ? undefined : wrongPortObstacle;
  const hostKind = isPortOnly ? 'host' : classifyAddress(host, topology);
  if (hostKind === 'loopback')
    return sharesHostNetwork
      ? checkListeningPort()
      : certainObstacle(text('{0}, its own loopback address', address));
  const restriction = node && !sharesHostNetwork && describeLoopbackRestriction(node);
  if (restriction) return certainObstacle(text('{0}, but {1}', address, restriction));
  const isReached = probeResults.probedAnnouncedEndpoints.some(
    (one) => one.outcome === 'reached' && formatHostPort(one.address) === formatHostPort(redirectAddress),
  );
  if (!node?.container) return isReached && isIpAddress(host) ? undefined : possibleObstacle;
  if (isPortOnly && clientLocation === 'container') return checkListeningPort();
  if (hostKind === 'container' && !isOnHostNetwork(node)) {
    if (clientLocation === 'remote')
      return certainObstacle(text('{0}, which exists only inside Docker', address));
    // A proxy in another container may lead to it.
    if (!isHostOfNode(node, host)) return isReached ? undefined : possibleObstacle;
    const isUnresolvableName = !isIpAddress(host) && node.container.networkName === DEFAULT_BRIDGE_NETWORK;
    return isUnresolvableName
      ? certainObstacle(text('{0}, but the default bridge resolves no names', address))
      : checkListeningPort();
  }
  const isAlias = !isPortOnly && isDockerHostAlias(host);
  const isGateway =
    host === DEFAULT_GATEWAY || topology.nodes.some(({ container }) => container?.gateways?.includes(host));
  if (clientLocation === 'remote' && (isAlias || isGateway))
    return certainObstacle(text('{0}, which exists only inside Docker', address));
  const isPublishedExternally = externalPortsOf(node).includes(port);
  // Docker Desktop also leads this name to ports that are published on the loopback address.
  if (isAlias && (isPublishedExternally || node.container.publishedPort === port))
    return {
      isCertain: false,
      description: text('{0}, a name that containers know only with Docker Desktop or --add-host', address),
    };
  if (!isPublishedExternally && hostKind === 'host' && (isPortOnly || !isReached))
    return certainObstacle(text('{0}, but {1} is not published there', address, node.name));
  return isPortOnly || (isIpAddress(host) && (isReached || hostKind === 'host'))
    ? undefined
    : possibleObstacle;
}

/** Where a client begins, or why it cannot. */
function inferEntryAccess(
  clientLocation: InferredLocation,
  entryNodes: readonly NodeSnapshot[],
  topology: TopologySnapshot,
): ClientAccessJudgment {
  const noAccess = (reason: Text, isFixable: boolean): ClientAccessJudgment => ({
    canConnect: 'no',
    reason,
    isFixable,
    isIntentionallyClosed: true,
  });
  const sharesHostNetwork = (node: NodeSnapshot): boolean => needsHostNetwork(clientLocation, node);
  if (entryNodes.every(runsAsLocalProcess))
    return noAccess(text('the servers are processes on loopback addresses of this machine'), false);
  const acceptingNodes = entryNodes.filter(
    (node) => sharesHostNetwork(node) || !describeLoopbackRestriction(node),
  );
  const [restriction] = entryNodes.flatMap((node) => describeLoopbackRestriction(node) ?? []);
  if (acceptingNodes.length === 0 && restriction)
    return { ...noAccess(restriction, false), suggestedFix: ALLOW_EXTERNAL_CLIENTS_FIX };
  if (topology.origin === 'address')
    return unknownAccessJudgment(text('run “status” with the address there to find out'));
  const node = acceptingNodes.find(
    (one) => clientLocation === 'container' || externalPortsOf(one).length > 0,
  );
  if (!node?.container) {
    const loopbackAddress = acceptingNodes
      .map(({ container }) => container?.publishedHostIp)
      .find((one) => isLoopback(one ?? ''));
    return noAccess(
      loopbackAddress
        ? text('the ports are published on {0} only', loopbackAddress)
        : text('no port of {0} is published', joinFirstThreeNames(acceptingNodes)),
      true,
    );
  }
  if (clientLocation === 'remote')
    return unknownAccessJudgment(
      text('port {0} of the Docker host works, unless a firewall blocks it', externalPortsOf(node)[0] ?? ''),
    );
  if (sharesHostNetwork(node)) return accessWithCaveat(text('only with {0}', '--network host'));
  if (isOnHostNetwork(node))
    return accessWithCaveat(text('only at an address of this machine, or with {0}', '--network host'));
  const { name, ip = '', networkName = '', sharedNetwork } = node.container;
  if (networkName === DEFAULT_BRIDGE_NETWORK)
    return accessWithCaveat(
      text('only at addresses such as {0}, as the default bridge resolves no names', `${ip}:${node.port}`),
    );
  const seedAddress = `${sharedNetwork?.holderName ?? name}:${node.port}`;
  return {
    canConnect: 'yes',
    howToConnect: sharedNetwork
      ? text('at {0}', seedAddress)
      : text('at {0} on the network {1}', seedAddress, networkName),
  };
}

/** @param downReason why no client can work at the moment, wherever it is */
export function inferClientAccess(
  clientLocation: InferredLocation,
  probeResults: ClientProbeResults,
  topology: TopologySnapshot,
  downReason: Text | undefined,
): ClientAccessJudgment {
  const entryNodes = entryNodesOf(probeResults, topology).filter(
    (node) => 'server' in node.pollResult && (node.container || topology.origin === 'address'),
  );
  if (entryNodes.length === 0) return unknownAccessJudgment(text('no server to begin at is responding'));
  const entryJudgment = inferEntryAccess(clientLocation, entryNodes, topology);
  if (entryJudgment.canConnect === 'no') return entryJudgment;
  if (downReason) return unknownAccessJudgment(downReason);
  const obstacles = new Map(
    probeResults.allAnnouncedEndpoints.map((redirection) => [
      redirection,
      obstacleAt(clientLocation, redirection, probeResults, topology),
    ]),
  );
  const staleRedirections = probeResults.allAnnouncedEndpoints.filter(
    (redirection) =>
      obstacles.get(redirection) &&
      isSelfAddressContradictedByPeers(
        redirection,
        probeResults.allAnnouncedEndpoints,
        (other) => !obstacles.get(other),
      ),
  );
  const obstructedRedirections = probeResults.allAnnouncedEndpoints.flatMap((redirection) => {
    const obstacle = obstacles.get(redirection);
    return obstacle &&
      !staleRedirections.includes(redirection) &&
      isNodeReportedUp(redirection.node, topology)
      ? { ...redirection, ...obstacle }
      : [];
  });
  const blockedMaster = obstructedRedirections.find(({ role, isCertain }) => role === 'master' && isCertain);
  if (blockedMaster)
    return {
      canConnect: 'no',
      reason: describeRedirection(topology, blockedMaster.description),
      ...(blockedMaster.node && describeLoopbackRestriction(blockedMaster.node)
        ? { suggestedFix: ALLOW_EXTERNAL_CLIENTS_FIX }
        : { isFixable: true }),
      // Servers that the user reaches at a loopback address, and that name no other, are a setup for one machine.
      isIntentionallyClosed:
        topology.origin === 'address' &&
        probeResults.entryPoints.every(({ address }) => isLocalhost(address.host)),
    };
  if (topology.origin === 'address') return entryJudgment;
  const possiblyBlockedMaster = obstructedRedirections.find(({ role }) => role === 'master');
  if (possiblyBlockedMaster)
    return {
      canConnect: 'unknown',
      reason: describeRedirection(topology, possiblyBlockedMaster.description),
      isFixable: true,
    };
  if (staleRedirections[0])
    return { canConnect: entryJudgment.canConnect, reason: describeStaleSelfAddress(staleRedirections[0]) };
  const blockedReplica = obstructedRedirections.find(({ isCertain }) => isCertain);
  if (!blockedReplica) return entryJudgment;
  return {
    canConnect: entryJudgment.canConnect,
    reason: text('for reads or after a failover it may be sent to {0}', blockedReplica.description),
    isFixable: true,
  };
}
