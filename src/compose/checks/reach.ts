/** Where an address in the user's files would lead after the next start. */

import {
  isAddress,
  isBoundLocally,
  isHostAlias,
  isInSubnet,
  isLocalhost,
  isPublic,
} from '../../core/model/addresses/addresses';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { nodeAt } from '../../core/model/topology';
import { oncePer } from '../../core/model/util/collections';
import { imageNamed } from '../../core/startup/images';
import { allServices } from '../read/compare-readings';
import { hasGap } from '../read/interpolate';
import type { Service, ServicePort } from '../read/model';
import {
  isServer,
  type Member,
  memberOf,
  membersBy,
  networksIn,
  type ServerMember,
  settingText,
} from '../setup';
import type { CheckContext } from './check-context';

export type Reach =
  /** `assigned`: by an address that the engine chose, and may give to another container. */
  | { readonly kind: 'name' | 'fixed' | 'assigned'; readonly member: Member }
  /** The address names this service, but the two share no network. */
  | { readonly kind: 'apart'; readonly member: Member }
  /** `outside`: it may be a server that the files do not define. */
  | { readonly kind: 'nowhere' | 'outside'; readonly member?: undefined }
  /** The address is that of a service whose ports are not known, or may be one that a variable decides. */
  | { readonly kind: 'unknown'; readonly service: Member; readonly member?: undefined };

export const portsOf = oncePer(readPorts);

function readPorts(member: Member): number[] {
  if (!isServer(member)) return member.node ? [member.node.port] : [];
  const plain = settingText(member, 'port') ?? (member.start.isSentinel ? '26379' : '6379');
  const ports = [plain, settingText(member, 'tls-port')].map(Number).filter((port) => port > 0);
  // Bitnami's variables for TLS are not read.
  return member.node && (member.start.variables ? member.node.tls : ports.length === 0)
    ? [member.node.port]
    : ports;
}

/** The port by which the others know a server. */
export function portOf(member: Member): number {
  const ports = portsOf(member);
  return ports.find((port) => port === member.node?.port) ?? ports[0] ?? 6379;
}

export const busPortOf = (member: ServerMember): number =>
  Number(settingText(member, 'cluster-port')) || portOf(member) + 10_000;

/** The entries of `ports` that lead to a server, which may be those of the service whose network it shares. */
export const mappedPorts = (context: CheckContext, member: Member): ServicePort[] =>
  networkOwner(context, member.service).ports.filter(({ target }) => portsOf(member).includes(target));

/** The service whose networks a service uses. */
export function networkOwner({ setup }: Pick<CheckContext, 'setup'>, service: Service): Service {
  const name = /^service:(.+)/.exec(service.networkMode)?.[1];
  if (name === undefined) return service;
  return memberOf(setup, { project: service.project, name })?.service ?? service;
}

const namesOf = (owner: Service, { node }: Member): string[] => [
  ...owner.hostnames,
  ...owner.networks.flatMap(({ aliases }) => aliases),
  node?.container?.name ?? `${owner.project}-${owner.name}-1`,
];

const membersAt = membersBy((member, setup) => {
  const owner = networkOwner({ setup }, member.service);
  return [
    ...namesOf(owner, member).flatMap((name) => [
      name,
      ...owner.networks.map((one) => `${name}.${one.name}`),
    ]),
    ...[...owner.networks, ...member.service.networks].flatMap(({ address }) => address ?? []),
    ...(member.node?.evidence?.container?.networks ?? []).flatMap(({ address }) => address ?? []),
  ].map((host) => host.toLowerCase());
});

const membersBeside = membersBy(({ service }, setup) => [networkOwner({ setup }, service).name]);

/** The members that a name or an address may lead to. */
const candidatesAt = (context: CheckContext, from: Member, host: string): readonly Member[] =>
  networkOwner(context, from.service).links.has(host)
    ? context.setup.members
    : membersAt(context.setup, host.toLowerCase());

export const isOnHost = (context: Pick<CheckContext, 'setup'>, { service }: Member): boolean =>
  networkOwner(context, service).networkMode === 'host';

/** The networks of `to` that `from` can use. The host reaches all of them. */
export function sharedNetworks(context: CheckContext, from: Member, to: Member): Service['networks'] {
  const own = networkOwner(context, from.service).networks;
  return networkOwner(context, to.service).networks.filter(
    ({ name }) => isOnHost(context, from) || own.some((one) => one.name === name),
  );
}

export const areApart = (context: CheckContext, a: Member, b: Member): boolean =>
  [a, b].every(({ service }) => networkOwner(context, service).networks.length > 0) &&
  sharedNetworks(context, a, b).length === 0;

export function reach(context: CheckContext, from: Member, written: string, port: number): Reach {
  const owner = (member: Member) => networkOwner(context, member.service);
  const mapped = owner(from).extraHosts.get(written);
  const host = mapped === 'host-gateway' ? 'host.docker.internal' : (mapped ?? written);
  const listens = (one: Member): boolean => portsOf(one).includes(port);
  const candidates = isLocalhost(host)
    ? membersBeside(context.setup, owner(from).name)
    : candidatesAt(context, from, host);
  const first = (
    kind: 'name' | 'fixed' | 'assigned',
    test: (member: Member) => unknown,
  ): Reach | undefined => {
    const found = candidates.filter(listens).filter(test);
    const member = found.find((one) => one.node && !areApart(context, from, one)) ?? found[0];
    return member && { kind: areApart(context, from, member) ? 'apart' : kind, member };
  };
  const onHost = (): Reach => {
    const published = context.setup.members.find((one) =>
      mappedPorts(context, one).some(
        ({ hostIp, published }) =>
          published === port && (isOnHost(context, from) || !isBoundLocally([hostIp]) || isHostAlias(host)),
      ),
    );
    const member = context.setup.members.find((one) => listens(one) && isOnHost(context, one)) ?? published;
    return member ? { kind: 'fixed', member } : { kind: 'outside' };
  };
  if (isLocalhost(host)) {
    if (isOnHost(context, from)) return onHost();
    const isBeside = (one: Member): boolean => owner(one) === owner(from);
    const unread = candidates.find(
      (one) =>
        one !== from &&
        !context.isLive &&
        one.start.kind === 'script' &&
        isBeside(one) &&
        (hasGap(one.baseImage) || imageNamed(one.baseImage)),
    );
    return first('fixed', isBeside) ?? (unread ? { kind: 'unknown', service: unread } : { kind: 'nowhere' });
  }
  const isAlias = isHostAlias(host) && (mapped !== undefined || context.live.hasHostAlias);
  if (isAlias || hostAddressesOf(context).includes(host)) return onHost();
  const found = isAddress(host)
    ? (first('fixed', (one) => owner(one).networks.some(({ address }) => address === host)) ??
      first('assigned', ({ node }) =>
        node?.evidence?.container?.networks.some(({ address }) => address === host),
      ))
    : first('name', (one) => isCalled(context, from, host, one));
  if (found) return found;
  // Whatever else works now, such as a link or a name of the host, is taken to go on working.
  const member = context.memberOf(workingTarget(context, host, port));
  const isInternal = [...context.live.networks.values()].some(({ subnet }) => isInSubnet(host, subnet));
  if (member && !isInternal) return { kind: 'fixed', member };
  const service = serviceAt(context, from, host);
  if (service && !isServer(service) && !service.node) return { kind: 'unknown', service };
  const possible = service
    ? undefined
    : context.setup.members.find((one) => mayHave(one.service, host, context));
  if (possible) return { kind: 'unknown', service: possible };
  const mayBeOutside = isAddress(host) ? isPublic(host) : host.includes('.') && !isHostAlias(host);
  return { kind: mayBeOutside ? 'outside' : 'nowhere' };
}

/** Whether a variable that is not set may give a service a name or an address, or its network a gateway. */
function mayHave(
  { unsetVariables, hostnames, networks }: Service,
  host: string,
  { setup }: CheckContext,
): boolean {
  if (unsetVariables.length === 0) return false;
  const pools = networksIn(setup).flatMap(({ subnet, gateway }) => [subnet, gateway]);
  if (isAddress(host)) return [...networks.map(({ address }) => address), ...pools].some(hasGap);
  return [...hostnames, ...networks.flatMap(({ aliases }) => aliases)].filter(hasGap).some((name) =>
    name
      .toLowerCase()
      .split('?')
      .every((part) => host.toLowerCase().includes(part)),
  );
}

/** The addresses at which a container finds the machine. */
function hostAddressesOf({ live, setup, isLive }: CheckContext): string[] {
  const declared = networksIn(setup).flatMap(
    ({ subnet, gateway }) => gateway ?? (subnet ? firstAddress(subnet) : []),
  );
  return [
    ...[...live.networks.values()].map(({ gateway }) => gateway),
    ...live.hostInterfaces.map(({ address }) => address),
    ...(isLive ? [] : [DEFAULT_BRIDGE, ...declared]),
  ];
}

const DEFAULT_BRIDGE = '172.17.0.1';

const firstAddress = (subnet: string): string =>
  subnet.replace(/(\d+)\/\d+$/, (_, last: string) => String(Number(last) + 1));

/** The service that has a name or a fixed address, on whichever port. */
export const serviceAt = (context: CheckContext, from: Member, host: string): Member | undefined =>
  candidatesAt(context, from, host).find((one) =>
    isAddress(host)
      ? one.service.networks.some(({ address }) => address === host)
      : one.service === networkOwner(context, one.service) && isCalled(context, from, host, one),
  );

/** Whether the files alone show where a host name leads, whichever machine runs them. */
export function isDecidedByFiles(context: CheckContext, from: Member, host: string): boolean {
  if (isLocalhost(host)) return !isOnHost(context, from);
  if (serviceAt(context, from, host) || /^\$|[<>{}]/.test(host)) return true;
  // The names of containers depend on the project's name, and on the version of Compose.
  const isContainerName = context.setup.members.some(
    ({ service }) =>
      host.replace(/[-_]\d+$/, '').endsWith(service.name) && host !== service.name && /[-_]\d+$/.test(host),
  );
  return !isContainerName && isDeadHost(context, host);
}

/** Whether a host name is one that only Docker could resolve, and that nothing in these projects has. */
export function isDeadHost({ setup, running }: CheckContext, host: string): boolean {
  if (!/^[a-z][\w-]+$/i.test(host) || isLocalhost(host)) return false;
  const services = setup.projects.flatMap(allServices);
  const mayKnow = ({ hostnames, networks, extraHosts, networkMode, meaning }: Service): boolean =>
    [...hostnames, ...networks.flatMap(({ aliases }) => aliases), ...extraHosts.keys()].includes(host) ||
    networkMode === 'host' ||
    ['links', 'external_links'].some((key) => meaning.get(key)?.includes(host));
  const hasOthers = networksIn(setup).some(({ isExternal }) => isExternal);
  return !hasOthers && !services.some(mayKnow) && !running.some(({ container }) => container?.name === host);
}

/** Whether one service knows another by a name. The engine ignores the case of names. */
function isCalled(context: CheckContext, from: Member, host: string, member: Member): boolean {
  const asking = networkOwner(context, from.service);
  const service = networkOwner(context, member.service);
  if (asking.links.get(host) === service.name) return true;
  if (asking.networks.length === 0 || service.networks.length === 0) return false;
  const wanted = host.toLowerCase();
  return namesOf(service, member).some(
    (name) =>
      name.toLowerCase() === wanted || service.networks.some((network) => `${name}.${network.name}` === host),
  );
}

/** The addresses by which a node is connected to its master, or to the other nodes of its cluster. */
export function workingAddresses({
  answer,
}: NodeSnapshot): { readonly host: string; readonly port: number }[] {
  if (answer.kind === 'sentinel')
    return answer.views.flatMap(({ flags, masterIp, masterPort }) =>
      flags.join() === 'master' ? { host: masterIp, port: masterPort } : [],
    );
  if (answer.kind !== 'data') return [];
  const { cluster, replication } = answer;
  if (cluster)
    return cluster.peers.flatMap(({ id, ip, port, linkConnected }) =>
      linkConnected && id !== cluster.myId ? { host: ip, port } : [],
    );
  return replication.role === 'replica' && replication.link === 'up'
    ? [{ host: replication.masterHost, port: replication.masterPort }]
    : [];
}

function workingTarget(
  { live: { topology } }: CheckContext,
  host: string,
  port: number,
): NodeSnapshot | undefined {
  const isUsed = topology?.nodes
    .flatMap(workingAddresses)
    .some((one) => one.host === host && one.port === port);
  return topology && isUsed ? nodeAt(topology, host, port) : undefined;
}
