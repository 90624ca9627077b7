/** Chooses addresses that still lead to a server after the next start. */
import { hostAddresses, isAddress, isInSubnet, lastEighth } from '../../core/model/addresses/addresses';
import { text } from '../../core/model/text';
import { userAction } from '../../core/model/user-actions';
import { getOrCreate, oncePer } from '../../core/model/util/collections';
import type { Change } from '../change';
import { isIgnored } from '../ignored';
import { allServices } from '../read/compare-readings';
import { hasGap } from '../read/interpolate';
import type { Machine, Network, Project, Service } from '../read/model';
import { settingName, settingOf } from '../read/service-start';
import { valueAt } from '../read/yaml-tree';
import { remembersCluster } from '../saved-data';
import { isScaled, type Member, networksIn, projectOf, type Setup } from '../setup';
import type { CheckContext } from './check-context';
import { areApart, isOnHost, networkOwner, portOf, reach, sharedNetworks, workingAddresses } from './reach';

export interface Address {
  readonly host: string;
  readonly port: number;
  /** The changes that the address needs, such as a shared network or an `ipv4_address`. */
  readonly changes: readonly Change[];
}

/** The topologies of one reading of the files must not choose the same address. */
const chosenIn = oncePer((_: Machine) => new Map<Service, string | undefined>());

/** All checks of a topology choose from the same addresses. */
export const addressingOf = oncePer((context: CheckContext) => new Addressing(context));

class Addressing {
  /** Whether servers have saved the present addresses, which must then stay. */
  readonly keepsAddresses: boolean;
  /** Whether the lookup of a stopped container's name is known to block, which keeps sentinels from failing over. */
  readonly doNamesBlock: boolean;
  /** Whether such a lookup may block. In a running project, a link that has to change anyway then gets a fixed address. */
  readonly avoidsNames: boolean;
  /** The hosts that replicas name. */
  readonly #written: readonly string[];
  readonly #chosen: Map<Service, string | undefined>;

  constructor(readonly context: CheckContext) {
    const { shape, running, nodes, data } = context;
    const savesAddresses =
      shape === 'cluster' ? data.some(remembersCluster) : nodes.some(({ start }) => start.file?.isSaved);
    this.keepsAddresses = context.isLive && savesAddresses;
    this.#chosen = context.isLive ? new Map() : chosenIn(context.setup.machine);
    this.#written = [
      ...new Set(nodes.flatMap(({ start }) => settingOf(start, 'replicaof')?.values[0]?.value ?? [])),
    ];
    const lookups = running.map(({ evidence }) => evidence?.lookup?.blocks);
    const hasBlocked =
      context.hasSeen('slow-lookups') || (context.hasSeen('unresolved-name') && context.hasSeen('tilt'));
    this.doNamesBlock = shape === 'sentinel' && (hasBlocked || lookups.includes(true));
    const acceptsNames = context.sentinels.some((member) =>
      isIgnored({ rule: 'hostname-lookup', member }, context.setup, context.live.ignored),
    );
    this.avoidsNames =
      this.doNamesBlock || (shape === 'sentinel' && !lookups.includes(false) && !acceptsNames);
  }

  /** An address at which `from` still reaches `to` after the next start; undefined if the files cannot provide one. */
  of(
    from: Member,
    to: Member,
    { needsIp = false, avoidsName = this.context.isLive } = {},
  ): Address | undefined {
    const { context } = this;
    const inUse = [from.node ?? [], context.running].flat().flatMap(workingAddresses);
    // Prefer a host that the files already name, if it leads to `to` once the port is corrected.
    const lasting = [...this.#written.map((host) => ({ host, port: portOf(to) })), ...inUse].find(
      ({ host, port }) => {
        const { kind, member } = reach(context, from, host, port);
        return member === to && kind === 'fixed' && (!needsIp || isAddress(host));
      },
    );
    if (lasting) return { ...lasting, changes: [] };
    const owner = networkOwner(context, to.service);
    const port = portOf(to);
    if (networkOwner(context, from.service) === owner || [from, to].every((one) => isOnHost(context, one)))
      return { host: '127.0.0.1', port, changes: [] };
    const joinChanges = this.joinNetwork(from, to);
    const network = joinChanges?.length ? owner.networks[0] : sharedNetworks(context, from, to)[0];
    if (!joinChanges || !network) return undefined;
    if (network.address && !hasGap(network.address))
      return { host: network.address, port, changes: joinChanges };
    const mustBeIp = needsIp || isOnHost(context, from) || this.doNamesBlock;
    const fixed =
      mustBeIp || (avoidsName && this.avoidsNames) ? this.assignFixedAddress(to, network.name) : undefined;
    const isForUser = fixed?.changes.some((change) => change.isForUser);
    if (fixed && (mustBeIp || !isForUser))
      return { host: fixed.host, port, changes: [...joinChanges, ...fixed.changes] };
    return mustBeIp || isScaled(to, context.setup)
      ? undefined
      : { host: owner.name, port, changes: joinChanges };
  }

  /** The changes that put `from` on a network of `to`; empty if they share one, and undefined if its project has none. */
  joinNetwork(from: Member, to: Member): Change[] | undefined {
    if (!areApart(this.context, from, to)) return [];
    const service = networkOwner(this.context, from.service);
    const name = networkOwner(this.context, to.service).networks[0]?.name;
    const key = projectOf(this.context.setup, service)?.networks.find((one) => one.name === name)?.key;
    const written = service.definitions.map((map) => valueAt(map, 'networks')).findLast(Boolean);
    if (key === undefined) return undefined;
    if (written?.kind === 'map') return [{ kind: 'key', service, path: ['networks', key], value: null }];
    return (written ? [key] : ['default', key]).map((value) => ({
      kind: 'item',
      service,
      key: 'networks',
      value,
    }));
  }

  /** Gives a service a fixed address on a network. Undefined if the files do not define that, or it is scaled. */
  assignFixedAddress(member: Member, networkName: string): Omit<Address, 'port'> | undefined {
    const { setup } = this.context;
    const project = setup.projects.find(({ networks }) =>
      networks.some((one) => one.name === networkName && !one.isExternal),
    );
    const network = project?.networks.find(({ name }) => name === networkName);
    const subnet = project && network && (network.subnet ?? this.#newSubnet(network));
    // If the nodes save each other's addresses, all get a fixed one. Otherwise two of them could swap at the next start.
    const members = this.keepsAddresses ? [member, ...this.context.group.members] : [member];
    const loose = members.filter((one) =>
      this.#isLoose(networkOwner(this.context, one.service), networkName),
    );
    const isUnknown = hasGap(subnet) || fixedAddressesIn(setup).some(hasGap);
    if (!project || !network || !subnet || isUnknown || isScaled(member, setup)) return undefined;
    const changes = loose
      .filter((one) => !isScaled(one, setup))
      .map((one): Change | undefined => {
        const service = networkOwner(this.context, one.service);
        const { key = '' } = service.networks.find(({ name }) => name === networkName) ?? {};
        const value = getOrCreate(this.#chosen, service, () => this.#choose(one, network, subnet));
        return value ? { kind: 'key', service, path: ['networks', key, 'ipv4_address'], value } : undefined;
      });
    const host = this.#chosen.get(networkOwner(this.context, member.service));
    if (!host || !changes.every((change) => change !== undefined)) return undefined;
    return { host, changes: [...this.#subnet(project, network, subnet), ...changes] };
  }

  /**
   * The subnet that the engine has chosen is one that it may give to any project, here or on a colleague's machine, where
   * `up` would then fail. This one is outside the usual pools of Docker, Podman and Kubernetes, and differs between projects.
   * Undefined if the files rely on the present one.
   */
  #newSubnet({ name }: Network): string | undefined {
    const { setup, live } = this.context;
    const present = live.networks.get(name);
    if (present && isReliedOn(this.context, present.subnet, present.gateway)) return undefined;
    const taken = [
      ...live.hostInterfaces.map(({ subnet }) => subnet),
      ...networksIn(setup).flatMap(({ subnet }) => subnet ?? []),
    ];
    const first = [...name].reduce((hash, char) => (hash * 31 + (char.codePointAt(0) ?? 0)) % SUBNETS, 0);
    for (let i = 0; i < SUBNETS; i++) {
      const n = (first + i) % SUBNETS;
      const subnet = `10.${160 + Math.floor(n / 256)}.${n % 256}.0/24`;
      if (!taken.some((other) => overlap(subnet, other))) return subnet;
    }
    return undefined;
  }

  #isLoose({ networks }: Service, networkName: string): boolean {
    return networks.some(({ name, address }) => name === networkName && address === undefined);
  }

  /** The engine assigns addresses from the bottom of a subnet, and does not spare those of services that start later. */
  #choose({ node }: Member, { name, range }: Network, subnet: string): string | undefined {
    const present = this.context.live.networks.get(name);
    const own = [
      ...(node?.evidence?.container?.networks ?? []).map(({ address }) => address),
      ...(node?.addresses ?? []).map((address) => address.slice(0, address.lastIndexOf(':'))),
    ].find((address) => isInSubnet(address, subnet));
    if (this.keepsAddresses && own) return own;
    const taken = [
      ...(present?.held ?? []),
      ...this.#chosen.values(),
      ...fixedAddressesIn(this.context.setup),
    ];
    const size = Math.min(2 ** (32 - Number(subnet.split('/')[1])), 256);
    const nth = hostAddresses(subnet, present?.gateway ?? '');
    const from = Math.floor(size * 0.78) - 1;
    return Array.from({ length: Math.max(0, size - 3 - from) }, (_, i) => nth(from + i)).find(
      (address) => !taken.includes(address) && !(range && isInSubnet(address, range)),
    );
  }

  /** The engine takes fixed addresses only on a network whose subnet is given. */
  #subnet(project: Project, network: Network, subnet: string): Change[] {
    const [service] = project.services;
    const gateway = this.context.live.networks.get(network.name)?.gateway ?? '';
    const hasOthers = this.context.setup.members.some(
      ({ service: other }) => this.#isLoose(other, network.name) && !this.#chosen.has(other),
    );
    const needsRange = this.keepsAddresses && hasOthers && !network.range && isInSubnet(gateway, subnet);
    const range: Record<string, string> = needsRange ? { gateway, ip_range: lastEighth(subnet) } : {};
    const path = ['networks', network.key, 'ipam', 'config'];
    if (!service) return [];
    // Servers that have saved their present addresses would not find each other in a new subnet.
    const isForUser = this.keepsAddresses
      ? text(
          'This moves the nodes to a subnet of their own, because Docker may give the present one to another project. After “down” and “up”, use {0} once, so that they learn their new addresses.',
          userAction('repair'),
        )
      : undefined;
    if (!network.subnet) return [{ kind: 'key', service, isTop: true, path, value: [{ subnet }], isForUser }];
    return Object.entries(range).map(([key, value]) => ({
      kind: 'key',
      service,
      isTop: true,
      path: [...path, String(network.pool), key],
      value,
    }));
  }
}

const fixedAddressesIn = oncePer(({ projects }: Setup): readonly string[] =>
  projects.flatMap(allServices).flatMap(({ networks }) => networks.flatMap(({ address }) => address ?? [])),
);

/** From 10.160.0.0/24 to 10.199.255.0/24. */
const SUBNETS = 40 * 256;

const overlap = (a: string, b: string): boolean =>
  isInSubnet(a.split('/')[0] ?? '', b) || isInSubnet(b.split('/')[0] ?? '', a);

/** Whether the files name an address in a subnet, apart from the links between nodes, which are checked and corrected. */
function isReliedOn({ setup, nodes }: CheckContext, subnet: string, gateway: string): boolean {
  const directives = nodes.flatMap(({ start }) => start.directives);
  const valuesIn = (some: typeof directives) => some.flatMap(({ words }) => words.map(({ value }) => value));
  const links = valuesIn(
    directives.filter((one) => /^(replicaof|sentinel (monitor|known-))/.test(settingName(one))),
  );
  const ofNodes = [...nodes.flatMap(({ service }) => [...service.meaning.values()]), ...valuesIn(directives)];
  const ofOthers = setup.members.flatMap(({ node, service }) => (node ? [] : [...service.meaning.values()]));
  const addressesIn = (texts: readonly string[]) =>
    (texts.join(' ').match(/\d+(?:\.\d+){3}/g) ?? []).filter((address) => isInSubnet(address, subnet));
  return (
    addressesIn(ofOthers).length > 0 ||
    addressesIn(ofNodes).some((one) => one === gateway || !links.includes(one))
  );
}
