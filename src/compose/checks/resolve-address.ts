/** Where an address in the user's files would lead after the next start. */

import {
  isBoundToLoopbackOnly,
  isDockerHostAlias,
  isIpAddress,
  isLocalhost,
  isPublicAddress,
} from '../../core/model/addresses/addresses';
import { isInSubnet } from '../../core/model/addresses/subnets';
import { CLUSTER_BUS_PORT_OFFSET } from '../../core/model/cluster-facts';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { findNodeAt } from '../../core/model/topology';
import { memoizeByObject } from '../../core/model/util/collections';
import { findKnownImageByName } from '../../core/startup/images';
import { allServicesOfProject } from '../read/compare-readings';
import { hasUnknownPart } from '../read/interpolate';
import type { ComposeService, ServicePort } from '../read/model';
import {
  type ComposeMember,
  composeNetworksIn,
  effectiveSettingText,
  findMemberOfService,
  indexMembersBy,
  isServerMember,
  type ServerMember,
} from '../setup';
import type { StartCheckContext } from './check-context';

export type AddressDestination =
  /** `assigned`: by an address that the engine chose, and may give to another container. */
  | { readonly kind: 'name' | 'fixed' | 'assigned'; readonly member: ComposeMember }
  /** The address names this service, but the two share no network. */
  | { readonly kind: 'apart'; readonly member: ComposeMember }
  /** `outside`: it may be a server that the files do not define. */
  | { readonly kind: 'nowhere' | 'outside'; readonly member?: undefined }
  /** The address is that of a service whose ports are not known, or may be one that a variable decides. */
  | { readonly kind: 'unknown'; readonly service: ComposeMember; readonly member?: undefined };

export const listeningPortsOf = memoizeByObject(readListeningPorts);

function readListeningPorts(member: ComposeMember): number[] {
  if (!isServerMember(member)) return member.node ? [member.node.port] : [];
  const plainPort = effectiveSettingText(member, 'port') ?? (member.start.isSentinel ? '26379' : '6379');
  const ports = [plainPort, effectiveSettingText(member, 'tls-port')].map(Number).filter((port) => port > 0);
  // Bitnami's variables for TLS are not read.
  return member.node && (member.start.bitnamiVariables ? member.node.tls : ports.length === 0)
    ? [member.node.port]
    : ports;
}

/** The port by which the others know a server. */
export function mainPortOf(member: ComposeMember): number {
  const ports = listeningPortsOf(member);
  return ports.find((port) => port === member.node?.port) ?? ports[0] ?? 6379;
}

export const busPortOf = (member: ServerMember): number =>
  Number(effectiveSettingText(member, 'cluster-port')) || mainPortOf(member) + CLUSTER_BUS_PORT_OFFSET;

/** The entries of `ports` that lead to a server, which may be those of the service whose network it shares. */
export const portMappingsOf = (context: StartCheckContext, member: ComposeMember): ServicePort[] =>
  networkOwnerServiceOf(context, member.service).ports.filter(({ target }) =>
    listeningPortsOf(member).includes(target),
  );

/** The service whose networks a service uses. */
export function networkOwnerServiceOf(
  { setup }: Pick<StartCheckContext, 'setup'>,
  service: ComposeService,
): ComposeService {
  const name = /^service:(.+)/.exec(service.networkMode)?.[1];
  if (name === undefined) return service;
  return findMemberOfService(setup, { projectName: service.projectName, name })?.service ?? service;
}

const dnsNamesOf = (owner: ComposeService, { node }: ComposeMember): string[] => [
  ...owner.hostnames,
  ...owner.networks.flatMap(({ aliases }) => aliases),
  node?.container?.name ?? `${owner.projectName}-${owner.name}-1`,
];

const membersByHost = indexMembersBy((member, setup) => {
  const owner = networkOwnerServiceOf({ setup }, member.service);
  return [
    ...dnsNamesOf(owner, member).flatMap((name) => [
      name,
      ...owner.networks.map((one) => `${name}.${one.name}`),
    ]),
    ...[...owner.networks, ...member.service.networks].flatMap(({ address }) => address ?? []),
    ...(member.node?.evidence?.container?.networks ?? []).flatMap(({ address }) => address ?? []),
  ].map((host) => host.toLowerCase());
});

const membersByNetworkOwner = indexMembersBy(({ service }, setup) => [
  networkOwnerServiceOf({ setup }, service).name,
]);

/** The members that a name or an address may lead to. */
const candidatesAt = (
  context: StartCheckContext,
  from: ComposeMember,
  host: string,
): readonly ComposeMember[] =>
  networkOwnerServiceOf(context, from.service).links.has(host)
    ? context.setup.members
    : membersByHost(context.setup, host.toLowerCase());

export const isOnHostNetwork = (
  context: Pick<StartCheckContext, 'setup'>,
  { service }: ComposeMember,
): boolean => networkOwnerServiceOf(context, service).networkMode === 'host';

/** The networks of `to` that `from` can use. The host reaches all of them. */
export function sharedNetworks(
  context: StartCheckContext,
  from: ComposeMember,
  to: ComposeMember,
): ComposeService['networks'] {
  const sourceNetworks = networkOwnerServiceOf(context, from.service).networks;
  return networkOwnerServiceOf(context, to.service).networks.filter(
    ({ name }) => isOnHostNetwork(context, from) || sourceNetworks.some((one) => one.name === name),
  );
}

export const membersShareNoNetwork = (
  context: StartCheckContext,
  a: ComposeMember,
  b: ComposeMember,
): boolean =>
  [a, b].every(({ service }) => networkOwnerServiceOf(context, service).networks.length > 0) &&
  sharedNetworks(context, a, b).length === 0;

export function resolveComposeAddress(
  context: StartCheckContext,
  from: ComposeMember,
  writtenHost: string,
  port: number,
): AddressDestination {
  const ownerOf = (member: ComposeMember) => networkOwnerServiceOf(context, member.service);
  const extraHost = ownerOf(from).extraHosts.get(writtenHost);
  const host = extraHost === 'host-gateway' ? 'host.docker.internal' : (extraHost ?? writtenHost);
  const listensOnPort = (one: ComposeMember): boolean => listeningPortsOf(one).includes(port);
  const candidates = isLocalhost(host)
    ? membersByNetworkOwner(context.setup, ownerOf(from).name)
    : candidatesAt(context, from, host);
  const firstMatch = (
    kind: 'name' | 'fixed' | 'assigned',
    test: (member: ComposeMember) => unknown,
  ): AddressDestination | undefined => {
    const matches = candidates.filter(listensOnPort).filter(test);
    const member =
      matches.find((one) => one.node && !membersShareNoNetwork(context, from, one)) ?? matches[0];
    return member && { kind: membersShareNoNetwork(context, from, member) ? 'apart' : kind, member };
  };
  const resolveOnHost = (): AddressDestination => {
    const publishingMember = context.setup.members.find((one) =>
      portMappingsOf(context, one).some(
        ({ hostIp, published }) =>
          published === port &&
          (isOnHostNetwork(context, from) || !isBoundToLoopbackOnly([hostIp]) || isDockerHostAlias(host)),
      ),
    );
    const member =
      context.setup.members.find((one) => listensOnPort(one) && isOnHostNetwork(context, one)) ??
      publishingMember;
    return member ? { kind: 'fixed', member } : { kind: 'outside' };
  };
  if (isLocalhost(host)) {
    if (isOnHostNetwork(context, from)) return resolveOnHost();
    const sharesNetworkStack = (one: ComposeMember): boolean => ownerOf(one) === ownerOf(from);
    const unreadMember = candidates.find(
      (one) =>
        one !== from &&
        !context.hasLiveTopology &&
        one.start.kind === 'script' &&
        sharesNetworkStack(one) &&
        (hasUnknownPart(one.baseImage) || findKnownImageByName(one.baseImage)),
    );
    return (
      firstMatch('fixed', sharesNetworkStack) ??
      (unreadMember ? { kind: 'unknown', service: unreadMember } : { kind: 'nowhere' })
    );
  }
  const isDefinedHostAlias =
    isDockerHostAlias(host) && (extraHost !== undefined || context.liveState.hasDockerHostAlias);
  if (isDefinedHostAlias || hostAddressesOf(context).includes(host)) return resolveOnHost();
  const match = isIpAddress(host)
    ? (firstMatch('fixed', (one) => ownerOf(one).networks.some(({ address }) => address === host)) ??
      firstMatch('assigned', ({ node }) =>
        node?.evidence?.container?.networks.some(({ address }) => address === host),
      ))
    : firstMatch('name', (one) => resolvesNameToMember(context, from, host, one));
  if (match) return match;
  // Whatever else works now, such as a link or a name of the host, is taken to go on working.
  const member = context.memberOf(nodeAtWorkingAddress(context, host, port));
  const isInternal = [...context.liveState.networks.values()].some(({ subnet }) => isInSubnet(host, subnet));
  if (member && !isInternal) return { kind: 'fixed', member };
  const service = findServiceByHost(context, from, host);
  if (service && !isServerMember(service) && !service.node) return { kind: 'unknown', service };
  const possibleMember = service
    ? undefined
    : context.setup.members.find((one) => mayGetHostFromUnsetVariable(one.service, host, context));
  if (possibleMember) return { kind: 'unknown', service: possibleMember };
  const mayBeOutside = isIpAddress(host)
    ? isPublicAddress(host)
    : host.includes('.') && !isDockerHostAlias(host);
  return { kind: mayBeOutside ? 'outside' : 'nowhere' };
}

/** Whether a variable that is not set may give a service a name or an address, or its network a gateway. */
function mayGetHostFromUnsetVariable(
  { unsetVariables, hostnames, networks }: ComposeService,
  host: string,
  { setup }: StartCheckContext,
): boolean {
  if (unsetVariables.length === 0) return false;
  const networkValues = composeNetworksIn(setup).flatMap(({ subnet, gateway }) => [subnet, gateway]);
  if (isIpAddress(host))
    return [...networks.map(({ address }) => address), ...networkValues].some(hasUnknownPart);
  return [...hostnames, ...networks.flatMap(({ aliases }) => aliases)].filter(hasUnknownPart).some((name) =>
    name
      .toLowerCase()
      .split('?')
      .every((part) => host.toLowerCase().includes(part)),
  );
}

/** The addresses at which a container finds the machine. */
function hostAddressesOf({ liveState: live, setup, hasLiveTopology: isLive }: StartCheckContext): string[] {
  const declaredGateways = composeNetworksIn(setup).flatMap(
    ({ subnet, gateway }) => gateway ?? (subnet ? firstAddressOfSubnet(subnet) : []),
  );
  return [
    ...[...live.networks.values()].map(({ gateway }) => gateway),
    ...live.hostInterfaces.map(({ address }) => address),
    ...(isLive ? [] : [DEFAULT_BRIDGE_GATEWAY, ...declaredGateways]),
  ];
}

const DEFAULT_BRIDGE_GATEWAY = '172.17.0.1';

const firstAddressOfSubnet = (subnet: string): string =>
  subnet.replace(/(\d+)\/\d+$/, (_, last: string) => String(Number(last) + 1));

/** The service that has a name or a fixed address, on whichever port. */
export const findServiceByHost = (
  context: StartCheckContext,
  from: ComposeMember,
  host: string,
): ComposeMember | undefined =>
  candidatesAt(context, from, host).find((one) =>
    isIpAddress(host)
      ? one.service.networks.some(({ address }) => address === host)
      : one.service === networkOwnerServiceOf(context, one.service) &&
        resolvesNameToMember(context, from, host, one),
  );

/** Whether the files alone show where a host name leads, whichever machine runs them. */
export function isHostDecidedByFiles(context: StartCheckContext, from: ComposeMember, host: string): boolean {
  if (isLocalhost(host)) return !isOnHostNetwork(context, from);
  if (findServiceByHost(context, from, host) || /^\$|[<>{}]/.test(host)) return true;
  // The names of containers depend on the project's name, and on the version of Compose.
  const isContainerName = context.setup.members.some(
    ({ service }) =>
      host.replace(/[-_]\d+$/, '').endsWith(service.name) && host !== service.name && /[-_]\d+$/.test(host),
  );
  return !isContainerName && isUnresolvableHost(context, host);
}

/** Whether a host name is one that only Docker could resolve, and that nothing in these projects has. */
export function isUnresolvableHost({ setup, runningNodes }: StartCheckContext, host: string): boolean {
  if (!/^[a-z][\w-]+$/i.test(host) || isLocalhost(host)) return false;
  const services = setup.projects.flatMap(allServicesOfProject);
  const mayDefineHost = ({
    hostnames,
    networks,
    extraHosts,
    networkMode,
    resolvedValues,
  }: ComposeService): boolean =>
    [...hostnames, ...networks.flatMap(({ aliases }) => aliases), ...extraHosts.keys()].includes(host) ||
    networkMode === 'host' ||
    ['links', 'external_links'].some((key) => resolvedValues.get(key)?.includes(host));
  const hasExternalNetwork = composeNetworksIn(setup).some(({ isExternal }) => isExternal);
  return (
    !hasExternalNetwork &&
    !services.some(mayDefineHost) &&
    !runningNodes.some(({ container }) => container?.name === host)
  );
}

/** Whether one service knows another by a name. The engine ignores the case of names. */
function resolvesNameToMember(
  context: StartCheckContext,
  from: ComposeMember,
  host: string,
  member: ComposeMember,
): boolean {
  const caller = networkOwnerServiceOf(context, from.service);
  const service = networkOwnerServiceOf(context, member.service);
  if (caller.links.get(host) === service.name) return true;
  if (caller.networks.length === 0 || service.networks.length === 0) return false;
  const lowerCaseHost = host.toLowerCase();
  return dnsNamesOf(service, member).some(
    (name) =>
      name.toLowerCase() === lowerCaseHost ||
      service.networks.some((network) => `${name}.${network.name}` === host),
  );
}

/** The addresses by which a node is connected to its master, or to the other nodes of its cluster. */
export function connectedPeerAddresses({
  pollResult,
}: NodeSnapshot): { readonly host: string; readonly port: number }[] {
  if (pollResult.kind === 'sentinel')
    return pollResult.masterViews.flatMap(({ flags, masterIp, masterPort }) =>
      flags.join() === 'master' ? { host: masterIp, port: masterPort } : [],
    );
  if (pollResult.kind !== 'data') return [];
  const { cluster, replication } = pollResult;
  if (cluster)
    return cluster.peers.flatMap(({ id, ip, port, linkConnected }) =>
      linkConnected && id !== cluster.myId ? { host: ip, port } : [],
    );
  return replication.role === 'replica' && replication.linkStatus === 'up'
    ? [{ host: replication.masterHost, port: replication.masterPort }]
    : [];
}

function nodeAtWorkingAddress(
  { liveState: { topology } }: StartCheckContext,
  host: string,
  port: number,
): NodeSnapshot | undefined {
  const isUsed = topology?.nodes
    .flatMap(connectedPeerAddresses)
    .some((one) => one.host === host && one.port === port);
  return topology && isUsed ? findNodeAt(topology, host, port) : undefined;
}
