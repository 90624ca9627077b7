/** Chooses addresses that still lead to a server after the next start. */
import { isIpAddress } from '../../core/model/addresses/addresses';
import {
  createSubnetAddressLookup,
  isInSubnet,
  lastEighthOfSubnet,
} from '../../core/model/addresses/subnets';
import { text } from '../../core/model/text';
import { userActionTitle } from '../../core/model/user-actions';
import { getOrCreate, memoizeByObject } from '../../core/model/util/collections';
import type { ServiceChange } from '../change';
import { isProblemIgnored } from '../ignored';
import { allServicesOfProject } from '../read/compare-readings';
import { hasUnknownPart } from '../read/interpolate';
import type { ComposeFileSystem, ComposeNetwork, ComposeProject, ComposeService } from '../read/model';
import { effectiveSetting, settingNameOfDirective } from '../read/service-start';
import { yamlNodeAt } from '../read/yaml-tree';
import { nextContainerKeepsClusterConfig } from '../saved-data';
import {
  type ComposeMember,
  type ComposeSetup,
  composeNetworksIn,
  isServiceScaled,
  projectOfService,
} from '../setup';
import type { StartCheckContext } from './check-context';
import {
  connectedPeerAddresses,
  isOnHostNetwork,
  mainPortOf,
  membersShareNoNetwork,
  networkOwnerServiceOf,
  resolveComposeAddress,
  sharedNetworks,
} from './resolve-address';

export interface StableAddress {
  readonly host: string;
  readonly port: number;
  /** The changes that the address needs, such as a shared network or an `ipv4_address`. */
  readonly requiredChanges: readonly ServiceChange[];
}

/** The topologies of one reading of the files must not choose the same address. */
const chosenAddressesIn = memoizeByObject(
  (_: ComposeFileSystem) => new Map<ComposeService, string | undefined>(),
);

/** All checks of a topology choose from the same addresses. */
export const addressChooserOf = memoizeByObject((context: StartCheckContext) => new AddressChooser(context));

class AddressChooser {
  /** Whether servers have saved the present addresses, which must then stay. */
  readonly mustKeepAddresses: boolean;
  /** Whether the lookup of a stopped container's name is known to block, which keeps sentinels from failing over. */
  readonly doDnsLookupsBlock: boolean;
  /** Whether such a lookup may block. In a running project, a link that has to change anyway then gets a fixed address. */
  readonly avoidsHostnames: boolean;
  /** The hosts that replicas name in `replicaof`. */
  readonly #masterHosts: readonly string[];
  readonly #chosenAddresses: Map<ComposeService, string | undefined>;

  constructor(readonly context: StartCheckContext) {
    const { shape, runningNodes, serverMembers: nodes, data } = context;
    const savesAddresses =
      shape === 'cluster'
        ? data.some(nextContainerKeepsClusterConfig)
        : nodes.some(({ start }) => start.configFile?.keepsSavedState);
    this.mustKeepAddresses = context.hasLiveTopology && savesAddresses;
    this.#chosenAddresses = context.hasLiveTopology ? new Map() : chosenAddressesIn(context.setup.fileSystem);
    this.#masterHosts = [
      ...new Set(nodes.flatMap(({ start }) => effectiveSetting(start, 'replicaof')?.values[0]?.value ?? [])),
    ];
    const lookupsBlock = runningNodes.map(({ evidence }) => evidence?.masterDnsLookup?.wouldBlock);
    const hasLookupBlocked =
      context.hasOrHadFinding('slow-lookups') ||
      (context.hasOrHadFinding('unresolved-name') && context.hasOrHadFinding('tilt'));
    this.doDnsLookupsBlock = shape === 'sentinel' && (hasLookupBlocked || lookupsBlock.includes(true));
    const acceptsHostnames = context.sentinels.some((member) =>
      isProblemIgnored({ rule: 'hostname-lookup', member }, context.setup, context.liveState.ignoredRules),
    );
    this.avoidsHostnames =
      this.doDnsLookupsBlock || (shape === 'sentinel' && !lookupsBlock.includes(false) && !acceptsHostnames);
  }

  /** An address at which `from` still reaches `to` after the next start; undefined if the files cannot provide one. */
  findStableAddress(
    from: ComposeMember,
    to: ComposeMember,
    { needsIp = false, avoidsName = this.context.hasLiveTopology } = {},
  ): StableAddress | undefined {
    const { context } = this;
    const addressesInUse = [from.node ?? [], context.runningNodes].flat().flatMap(connectedPeerAddresses);
    // Prefer a host that the files already name, if it leads to `to` once the port is corrected.
    const stableAddress = [
      ...this.#masterHosts.map((host) => ({ host, port: mainPortOf(to) })),
      ...addressesInUse,
    ].find(({ host, port }) => {
      const { kind, member } = resolveComposeAddress(context, from, host, port);
      return member === to && kind === 'fixed' && (!needsIp || isIpAddress(host));
    });
    if (stableAddress) return { ...stableAddress, requiredChanges: [] };
    const targetOwner = networkOwnerServiceOf(context, to.service);
    const port = mainPortOf(to);
    if (
      networkOwnerServiceOf(context, from.service) === targetOwner ||
      [from, to].every((one) => isOnHostNetwork(context, one))
    )
      return { host: '127.0.0.1', port, requiredChanges: [] };
    const joinChanges = this.joinNetworkChanges(from, to);
    const network = joinChanges?.length ? targetOwner.networks[0] : sharedNetworks(context, from, to)[0];
    if (!joinChanges || !network) return undefined;
    if (network.address && !hasUnknownPart(network.address))
      return { host: network.address, port, requiredChanges: joinChanges };
    const mustBeIp = needsIp || isOnHostNetwork(context, from) || this.doDnsLookupsBlock;
    const staticAddress =
      mustBeIp || (avoidsName && this.avoidsHostnames)
        ? this.assignStaticAddress(to, network.name)
        : undefined;
    const isManual = staticAddress?.requiredChanges.some((change) => change.manualInstruction);
    if (staticAddress && (mustBeIp || !isManual))
      return {
        host: staticAddress.host,
        port,
        requiredChanges: [...joinChanges, ...staticAddress.requiredChanges],
      };
    return mustBeIp || isServiceScaled(to, context.setup)
      ? undefined
      : { host: targetOwner.name, port, requiredChanges: joinChanges };
  }

  /** The changes that put `from` on a network of `to`; empty if they share one, and undefined if its project has none. */
  joinNetworkChanges(from: ComposeMember, to: ComposeMember): ServiceChange[] | undefined {
    if (!membersShareNoNetwork(this.context, from, to)) return [];
    const service = networkOwnerServiceOf(this.context, from.service);
    const name = networkOwnerServiceOf(this.context, to.service).networks[0]?.name;
    const key = projectOfService(this.context.setup, service)?.networks.find((one) => one.name === name)?.key;
    const networksNode = service.definitions.map((map) => yamlNodeAt(map, 'networks')).findLast(Boolean);
    if (key === undefined) return undefined;
    if (networksNode?.kind === 'map') return [{ kind: 'key', service, path: ['networks', key], value: null }];
    return (networksNode ? [key] : ['default', key]).map((value) => ({
      kind: 'item',
      service,
      key: 'networks',
      value,
    }));
  }

  /**
   * Gives a service a fixed address on a network. Undefined if the files do not define that network, or if the service
   * is scaled.
   */
  assignStaticAddress(member: ComposeMember, networkName: string): Omit<StableAddress, 'port'> | undefined {
    const { setup } = this.context;
    const project = setup.projects.find(({ networks }) =>
      networks.some((one) => one.name === networkName && !one.isExternal),
    );
    const network = project?.networks.find(({ name }) => name === networkName);
    const subnet = project && network && (network.subnet ?? this.#pickSubnet(network));
    // If the nodes save each other's addresses, all get a fixed one. Otherwise two of them could swap at the next start.
    const members = this.mustKeepAddresses ? [member, ...this.context.group.members] : [member];
    const membersWithoutAddress = members.filter((one) =>
      this.#lacksStaticAddress(networkOwnerServiceOf(this.context, one.service), networkName),
    );
    const hasUnknownAddress = hasUnknownPart(subnet) || staticAddressesIn(setup).some(hasUnknownPart);
    if (!project || !network || !subnet || hasUnknownAddress || isServiceScaled(member, setup))
      return undefined;
    const changes = membersWithoutAddress
      .filter((one) => !isServiceScaled(one, setup))
      .map((unaddressedMember): ServiceChange | undefined => {
        const service = networkOwnerServiceOf(this.context, unaddressedMember.service);
        const { key = '' } = service.networks.find(({ name }) => name === networkName) ?? {};
        const value = getOrCreate(this.#chosenAddresses, service, () =>
          this.#pickAddress(unaddressedMember, network, subnet),
        );
        return value ? { kind: 'key', service, path: ['networks', key, 'ipv4_address'], value } : undefined;
      });
    const host = this.#chosenAddresses.get(networkOwnerServiceOf(this.context, member.service));
    if (!host || !changes.every((change) => change !== undefined)) return undefined;
    return { host, requiredChanges: [...this.#subnetChanges(project, network, subnet), ...changes] };
  }

  /**
   * Picks a subnet for a network that has none in the files. The engine may give the subnet that it has chosen to any
   * project, here or on a colleague's machine, where `up` would then fail. The new subnet is outside the usual pools of
   * Docker, Podman and Kubernetes, and differs between projects. Undefined if the files rely on the present subnet.
   */
  #pickSubnet({ name }: ComposeNetwork): string | undefined {
    const { setup, liveState: live } = this.context;
    const liveNetwork = live.networks.get(name);
    if (liveNetwork && isSubnetReliedOn(this.context, liveNetwork.subnet, liveNetwork.gateway))
      return undefined;
    const takenSubnets = [
      ...live.hostInterfaces.map(({ subnet }) => subnet),
      ...composeNetworksIn(setup).flatMap(({ subnet }) => subnet ?? []),
    ];
    const firstIndex = [...name].reduce(
      (hash, char) => (hash * 31 + (char.codePointAt(0) ?? 0)) % CANDIDATE_SUBNET_COUNT,
      0,
    );
    for (let i = 0; i < CANDIDATE_SUBNET_COUNT; i++) {
      const index = (firstIndex + i) % CANDIDATE_SUBNET_COUNT;
      const subnet = `10.${160 + Math.floor(index / 256)}.${index % 256}.0/24`;
      if (!takenSubnets.some((other) => subnetsOverlap(subnet, other))) return subnet;
    }
    return undefined;
  }

  #lacksStaticAddress({ networks }: ComposeService, networkName: string): boolean {
    return networks.some(({ name, address }) => name === networkName && address === undefined);
  }

  /** The engine assigns addresses from the bottom of a subnet, and does not spare those of services that start later. */
  #pickAddress({ node }: ComposeMember, { name, range }: ComposeNetwork, subnet: string): string | undefined {
    const liveNetwork = this.context.liveState.networks.get(name);
    const currentAddress = [
      ...(node?.evidence?.container?.networks ?? []).map(({ address }) => address),
      ...(node?.otherAddresses ?? []).map((address) => address.slice(0, address.lastIndexOf(':'))),
    ].find((address) => isInSubnet(address, subnet));
    if (this.mustKeepAddresses && currentAddress) return currentAddress;
    const takenAddresses = [
      ...(liveNetwork?.addressesInUse ?? []),
      ...this.#chosenAddresses.values(),
      ...staticAddressesIn(this.context.setup),
    ];
    const size = Math.min(2 ** (32 - Number(subnet.split('/')[1])), 256);
    const addressAt = createSubnetAddressLookup(subnet, liveNetwork?.gateway ?? '');
    const firstIndex = Math.floor(size * 0.78) - 1;
    return Array.from({ length: Math.max(0, size - 3 - firstIndex) }, (_, i) =>
      addressAt(firstIndex + i),
    ).find((address) => !takenAddresses.includes(address) && !(range && isInSubnet(address, range)));
  }

  /** The engine takes fixed addresses only on a network whose subnet is given. */
  #subnetChanges(project: ComposeProject, network: ComposeNetwork, subnet: string): ServiceChange[] {
    const [service] = project.services;
    const gateway = this.context.liveState.networks.get(network.name)?.gateway ?? '';
    const hasServicesWithDynamicAddress = this.context.setup.members.some(
      ({ service: other }) =>
        this.#lacksStaticAddress(other, network.name) && !this.#chosenAddresses.has(other),
    );
    const needsRange =
      this.mustKeepAddresses &&
      hasServicesWithDynamicAddress &&
      !network.range &&
      isInSubnet(gateway, subnet);
    const range: Record<string, string> = needsRange ? { gateway, ip_range: lastEighthOfSubnet(subnet) } : {};
    const path = ['networks', network.key, 'ipam', 'config'];
    if (!service) return [];
    // Servers that have saved their present addresses would not find each other in a new subnet.
    const manualReason = this.mustKeepAddresses
      ? text(
          'This moves the nodes to a subnet of their own, because Docker may give the present one to another project. After “down” and “up”, use {0} once, so that they learn their new addresses.',
          userActionTitle('repair'),
        )
      : undefined;
    if (!network.subnet)
      return [
        {
          kind: 'key',
          service,
          isTopLevel: true,
          path,
          value: [{ subnet }],
          manualInstruction: manualReason,
        },
      ];
    return Object.entries(range).map(([key, value]) => ({
      kind: 'key',
      service,
      isTopLevel: true,
      path: [...path, String(network.pool), key],
      value,
    }));
  }
}

const staticAddressesIn = memoizeByObject(({ projects }: ComposeSetup): readonly string[] =>
  projects
    .flatMap(allServicesOfProject)
    .flatMap(({ networks }) => networks.flatMap(({ address }) => address ?? [])),
);

/** From 10.160.0.0/24 to 10.199.255.0/24. */
const CANDIDATE_SUBNET_COUNT = 40 * 256;

const subnetsOverlap = (a: string, b: string): boolean =>
  isInSubnet(a.split('/')[0] ?? '', b) || isInSubnet(b.split('/')[0] ?? '', a);

/** Whether the files name an address in a subnet, apart from the links between nodes, which are checked and corrected. */
function isSubnetReliedOn(
  { setup, serverMembers: nodes }: StartCheckContext,
  subnet: string,
  gateway: string,
): boolean {
  const directives = nodes.flatMap(({ start }) => start.directives);
  const valuesIn = (lines: typeof directives) =>
    lines.flatMap(({ words }) => words.map(({ value }) => value));
  const linkValues = valuesIn(
    directives.filter((one) => /^(replicaof|sentinel (monitor|known-))/.test(settingNameOfDirective(one))),
  );
  const nodeValues = [
    ...nodes.flatMap(({ service }) => [...service.resolvedValues.values()]),
    ...valuesIn(directives),
  ];
  const otherServiceValues = setup.members.flatMap(({ node, service }) =>
    node ? [] : [...service.resolvedValues.values()],
  );
  const addressesIn = (texts: readonly string[]) =>
    (texts.join(' ').match(/\d+(?:\.\d+){3}/g) ?? []).filter((address) => isInSubnet(address, subnet));
  return (
    addressesIn(otherServiceValues).length > 0 ||
    addressesIn(nodeValues).some((one) => one === gateway || !linkValues.includes(one))
  );
}
