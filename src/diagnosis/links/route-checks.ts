// Checks of whether a connection arrives at its target.

import { isIpAddress, isLocalhost, isLoopback } from '../../core/model/addresses/addresses';
import { serverLacks } from '../../core/model/images/server-capabilities';
import { classifyAddress } from '../../core/model/rules/address-kind';
import type { RepairOrAdvice } from '../../core/model/rules/remedy';
import { inferredEvidenceLine, nodeIdsOf } from '../../core/model/rules/rule';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { hostOf, observedRole } from '../../core/model/topology';
import {
  describeNetworks,
  HOST_NETWORK,
  mostCommonNetwork,
  networksOf,
  nodesShareNoNetwork,
} from '../networks';
import { withRecreationWarning, withRestartAdvice } from '../restart-advice';
import {
  type AnnouncedSetting,
  boundAddresses,
  haveSeparateLoopbacks,
  isHostOfNode,
  type LinkMismatch,
  linkAnnouncementOf,
  linkTargetListenersOf,
  type NodeLink,
  settingEvidenceLine,
  settingValueOf,
} from './link-ends';

const goesThroughHost = ({ dialedAddress: dialed }: NodeLink, snapshot: TopologySnapshot): boolean =>
  dialed !== undefined && classifyAddress(dialed.host, snapshot) === 'host';

export const CONNECT_NETWORKS_ADVICE = text(
  'Connect the containers to a common network, or fix the connection between their networks.',
);

/** @param network undefined if no suitable network is known */
export const joinNetworkRemedyFor = (
  nodes: readonly NodeSnapshot[],
  network: string | undefined,
): RepairOrAdvice =>
  network === undefined ? CONNECT_NETWORKS_ADVICE : { kind: 'joinNetwork', nodes: nodeIdsOf(nodes), network };

export function findNetworkMismatch(link: NodeLink, snapshot: TopologySnapshot): LinkMismatch | undefined {
  const { from, to } = link;
  const { nodes } = snapshot;
  const { host } = linkAnnouncementOf(link);
  // Through a published port, they need no common network.
  if (
    !nodesShareNoNetwork(from, to) ||
    (host && !isHostOfNode(to, host.value)) ||
    goesThroughHost(link, snapshot)
  )
    return undefined;
  const network = mostCommonNetwork([to, ...nodes.filter((node) => node !== to)]);
  const nodesOutsideNetwork = [from, to].filter((node) => !networksOf(node)?.includes(network ?? ''));
  return {
    aspect: 'network',
    cause: text('they share no network'),
    evidence: [from, to].map((node) => inferredEvidenceLine(node, describeNetworks(node))),
    remedy: joinNetworkRemedyFor(nodesOutsideNetwork, network),
  };
}

/** Replicas and cluster nodes fall back to any source address. Sentinels do not. */
export function findSourceAddressMismatch({ from, to }: NodeLink): LinkMismatch | undefined {
  // Before 7.0, which added bind-source-addr, connections come from the first address of the bind line.
  const usesBind = 'server' in from.pollResult && serverLacks(from.pollResult.server, 'bindSourceAddr');
  const source = usesBind ? boundAddresses(from)[0] : settingValueOf(from, 'bind-source-addr');
  if (from.intendedRole !== 'sentinel' || !source || !haveSeparateLoopbacks(from, to)) return undefined;
  if (source === '0.0.0.0' || source.includes(':') || isHostOfNode(from, source)) return undefined;
  if (usesBind)
    return {
      aspect: 'source',
      cause: text(
        'before Redis 7, sentinels use the first address in their “bind” line for outgoing connections, and that address is {0}',
        source,
      ),
      evidence: [settingEvidenceLine(from, 'bind'), inferredEvidenceLine(from, `address ${hostOf(from)}`)],
      remedy: withRestartAdvice(text('Put each sentinel’s own address first in its “bind” line.'), [from]),
    };
  return {
    aspect: 'source',
    cause: text(
      'bind-source-addr on {0} is set to an address that this sentinel does not have on the shared network',
      from.name,
    ),
    evidence: [
      settingEvidenceLine(from, 'bind-source-addr'),
      inferredEvidenceLine(from, `address ${hostOf(from)}`),
    ],
    remedy: withRestartAdvice(
      text('Remove “{0}” from the configuration of {1}.', 'bind-source-addr', from.name),
      [from],
    ),
  };
}

export function findHostnameResolutionMismatch(link: NodeLink): LinkMismatch | undefined {
  const { from, to } = link;
  const { host } = linkAnnouncementOf(link);
  if (from.intendedRole !== 'sentinel' || !from.evidence?.settings || !host || isIpAddress(host.value))
    return undefined;
  if (settingValueOf(from, 'sentinel resolve-hostnames') === 'yes') return undefined;
  return {
    aspect: 'names',
    cause: text('sentinels do not resolve host names by default'),
    evidence: [
      settingEvidenceLine(to, host.directive),
      settingEvidenceLine(from, 'sentinel resolve-hostnames'),
    ],
    remedy: text(
      'Add “sentinel resolve-hostnames yes” to the configuration file (Redis 6.2 or later), or use an IP address.',
    ),
  };
}

/** An announced address that cannot lead to the node, whatever ports are mapped. */
export function findAnnouncementMismatch(
  link: NodeLink,
  { nodes }: TopologySnapshot,
): LinkMismatch | undefined {
  const { kind, from, to } = link;
  if (!to.container) return undefined;
  const { host, port } = linkAnnouncementOf(link);
  // Clients may well be on the engine's host, and have their own idea of a name.
  const mayBeMapped =
    kind === 'redirection' && (to.container.publishedPort !== undefined || !isIpAddress(host?.value ?? '0'));
  if (mayBeMapped) return undefined;
  if (host && !isHostOfNode(to, host.value)) {
    const leadsElsewhere = isLocalhost(host.value)
      ? haveSeparateLoopbacks(from, to)
      : nodes.some((node) => node.container && isHostOfNode(node, host.value));
    return leadsElsewhere ? wrongAnnouncementMismatch(link, [host], true) : undefined;
  }
  const isListenedOn = linkTargetListenersOf(link).some((listener) => String(listener.port) === port?.value);
  return port && !isListenedOn ? wrongAnnouncementMismatch(link, [port], true) : undefined;
}

/** The setting with which the target of a link can tell the other end another port. */
const ANNOUNCE_PORT_DIRECTIVES: Partial<Record<NodeLink['kind'], string>> = {
  monitoring: 'replica-announce-port',
  voting: 'sentinel announce-port',
  bus: 'cluster-announce-bus-port',
};

/** An address of the machine leads to a container only by a port that is published there. */
export function findPublishedPortMismatch(
  link: NodeLink,
  snapshot: TopologySnapshot,
): LinkMismatch | undefined {
  const { kind, to, dialedAddress: dialed } = link;
  const { ports, networkContainerId: networkOwner } = to.evidence?.container ?? {};
  const listeners = linkTargetListenersOf(link);
  const publishesItsPorts = networkOwner === undefined && networksOf(to)?.includes(HOST_NETWORK) === false;
  if (!dialed || !ports || !listeners[0] || !publishesItsPorts || !goesThroughHost(link, snapshot))
    return undefined;
  const publishedPorts = ports.filter(({ containerPort: inside }) =>
    listeners.some(({ port }) => port === inside),
  );
  const dialedMappings = publishedPorts.filter(({ hostPort: outside }) => outside === dialed.port);
  // Docker Desktop's name for the host leads to its loopback address too.
  if (dialedMappings.some(({ hostIp: on }) => !isLoopback(on) || !isIpAddress(dialed.host))) return undefined;
  const containerPort = listeners[0].port;
  const hostPort = publishedPorts.find(({ hostIp: on }) => !isLoopback(on))?.hostPort;
  const directive =
    observedRole(to) === 'master' && kind === 'monitoring' ? undefined : ANNOUNCE_PORT_DIRECTIVES[kind];
  const address = `${dialed.host}:${dialed.port}`;
  const publishedAs = publishedPorts
    .map(({ hostIp: on, hostPort: outside }) => `${on || '0.0.0.0'}:${outside}`)
    .join(', ');
  return {
    aspect: 'publication',
    cause:
      hostPort === undefined
        ? text(
            'it is looked for at {0}, an address of this machine, where its port {1} is not published',
            address,
            containerPort,
          )
        : text(
            'it is looked for at {0}, an address of this machine, but its port is published as {1}',
            address,
            hostPort,
          ),
    evidence: [inferredEvidenceLine(to, `port ${containerPort} is published as ${publishedAs || 'none'}`)],
    remedy:
      hostPort !== undefined && directive
        ? withRestartAdvice(text('Set “{0}” on {1}.', `${directive} ${hostPort}`, to.name), [to])
        : withRecreationWarning(
            text('Publish the port of {0} with “{1}”.', to.name, `-p ${dialed.port}:${containerPort}`),
            [to],
          ),
  };
}

/** An announced host that we know nothing about. It may be a router's, so it is blamed only if nothing else is. */
export function findUnknownAnnouncedHostMismatch(link: NodeLink): LinkMismatch | undefined {
  const { host, port } = linkAnnouncementOf(link);
  if (!host || isHostOfNode(link.to, host.value)) return undefined;
  // A sentinel does not list a node whose name it cannot resolve.
  const isTried =
    link.dialedAddress !== undefined || (link.from.intendedRole === 'sentinel' && !isIpAddress(host.value));
  return isTried ? wrongAnnouncementMismatch(link, port ? [host, port] : [host], false) : undefined;
}

function wrongAnnouncementMismatch(
  link: NodeLink,
  wrongSettings: readonly AnnouncedSetting[],
  isCertain: boolean,
): LinkMismatch {
  const { from, to } = link;
  const { host, port } = linkAnnouncementOf(link);
  const actualHost = hostOf(to) ?? '127.0.0.1';
  const actualPort = linkTargetListenersOf(link)[0]?.port ?? to.port;
  const directives = wrongSettings.map(({ directive }) => directive).join(', ');
  const resetEntries = wrongSettings.map(({ directive }) => [
    directive,
    directive.endsWith('port') ? '0' : '',
  ]);
  return {
    aspect: 'announcement',
    cause: text(
      'it announces the address {0} ({1})',
      `${host?.value ?? actualHost}:${port?.value ?? actualPort}`,
      directives,
    ),
    evidence: [
      ...wrongSettings.map(({ directive }) => settingEvidenceLine(to, directive)),
      inferredEvidenceLine(to, `listens at ${actualHost}:${actualPort}`),
    ],
    // Cluster nodes pass a change on at once. Sentinels would keep the old address.
    remedy:
      isCertain && from.intendedRole !== 'sentinel'
        ? { kind: 'setConfig', nodes: [to.id], settings: Object.fromEntries(resetEntries) }
        : text(
            'Remove {0} from the configuration of {1}, or announce an address at which the other nodes can reach this node.',
            directives,
            to.name,
          ),
  };
}

export function findPortMismatch(link: NodeLink): LinkMismatch | undefined {
  const { to, dialedAddress: dialed } = link;
  const listeners = linkTargetListenersOf(link);
  if (!dialed?.port || !to.container || !isHostOfNode(to, dialed.host)) return undefined;
  if (listeners.length === 0 || listeners.some(({ port }) => port === dialed.port)) return undefined;
  const ports = listeners.map(({ directive, port }) => `${directive} ${port}`).join(', ');
  return {
    aspect: 'port',
    cause: text('it is expected to listen on port {0}, but is configured with {1}', dialed.port, ports),
    evidence: listeners.map(({ directive }) => settingEvidenceLine(to, directive)),
    remedy: text(
      'Set {0} back to the expected port, or reconfigure the other nodes to use its new port.',
      to.name,
    ),
  };
}

export function findBindMismatch({ from, to, dialedAddress: dialed }: NodeLink): LinkMismatch | undefined {
  const bindAddresses = boundAddresses(to);
  // Docker's names stand for IPv4 addresses unless a network has opted in to IPv6.
  const host = dialed && isIpAddress(dialed.host) ? dialed.host : hostOf(to);
  if (bindAddresses.length === 0 || !host || !isIpAddress(host)) return undefined;
  const isV6 = host.includes(':');
  // Many bind lines have ::1 as their only IPv6 address, which is of no use to another machine.
  const sameFamilyAddresses = bindAddresses.filter(
    (address) => address.includes(':') === isV6 && (address !== '::1' || isLocalhost(host)),
  );
  const sharedNetworks = (to.evidence?.container?.networks ?? []).filter(({ name }) =>
    networksOf(from)?.includes(name),
  );
  const usableAddresses = ['0.0.0.0', dialed?.host, ...sharedNetworks.map(({ address }) => address)];
  const isBoundToOtherNetwork =
    !isV6 &&
    sharedNetworks.length > 0 &&
    haveSeparateLoopbacks(from, to) &&
    !sameFamilyAddresses.some((address) => usableAddresses.includes(address));
  if (sameFamilyAddresses.length > 0 && !isBoundToOtherNetwork) return undefined;
  const bindValue = settingValueOf(to, 'bind') ?? '';
  return {
    aspect: 'bind',
    cause:
      sameFamilyAddresses.length === 0
        ? text('{0} does not listen on {1} (bind {2})', to.name, isV6 ? 'IPv6' : 'IPv4', bindValue)
        : text('{0} does not listen on the shared network (bind {1})', to.name, bindValue),
    evidence: [settingEvidenceLine(to, 'bind')],
    remedy: withRestartAdvice(
      text('Add {0} to the bind line of {1}.', (!isV6 && sharedNetworks[0]?.address) || host, to.name),
      [to],
    ),
  };
}
