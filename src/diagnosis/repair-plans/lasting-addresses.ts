/**
 * An address that the engine has assigned may be different at the next start. This file finds hosts that stay the same.
 */

import { isIpAddress } from '../../core/model/addresses/addresses';
import { lastEighthOfSubnet } from '../../core/model/addresses/subnets';
import { serverLacks } from '../../core/model/images/server-capabilities';
import { serverVersionOf } from '../../core/model/images/server-version';
import type { NetworkEvidence } from '../../core/model/observed/evidence/container';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { findNodeAt } from '../../core/model/topology';
import { userActionTitle } from '../../core/model/user-actions';
import { networksOf } from '../networks';

/** The engines' default networks, which resolve no names and allow no fixed addresses. */
const DEFAULT_NETWORKS = ['bridge', 'podman'];

/** The longest label that DNS allows. */
const MAX_NAME_LENGTH = 63;

export interface NodeConfigEdit {
  readonly node: NodeSnapshot;
  readonly instruction: Text;
  /** The setting that the edit is about, and whether the repair itself changes that setting. */
  readonly setting?: { readonly name: string; readonly isRepaired: boolean } | undefined;
}

const networksIn = ({ evidence }: NodeSnapshot): readonly NetworkEvidence[] =>
  evidence?.container?.networks.filter(({ address }) => address !== '') ?? [];

const isOnDefaultNetwork = (node: NodeSnapshot): boolean =>
  networksOf(node)?.some((name) => DEFAULT_NETWORKS.includes(name)) === true;

/** The name of a container, if another one can look it up and would otherwise depend on this assigned address. */
export function containerNameInsteadOf(
  address: string,
  from: NodeSnapshot,
  to: NodeSnapshot,
): string | undefined {
  const network = networksIn(to).find((one) => one.address === address && !one.isStatic)?.name;
  const name = to.container?.name;
  const isResolvable = network && !DEFAULT_NETWORKS.includes(network) && networksOf(from)?.includes(network);
  return isResolvable && name && name.length <= MAX_NAME_LENGTH ? name : undefined;
}

/** A server's configured reference to another server. */
export interface ServerReference {
  readonly from: NodeSnapshot;
  readonly host: string;
  readonly port: number;
  /** Whether it writes the addresses that it learns into a file which its next container reads. */
  readonly savesAddresses: boolean;
}

export interface StableAddressContext {
  /** By network. */
  readonly subnets: ReadonlyMap<string, { readonly subnet: string; readonly gateway: string }>;
  readonly composeServiceOf: (node: NodeSnapshot) => string | undefined;
  readonly networksAfterRepair: (node: NodeSnapshot) => readonly string[];
}

/** Prefers names. If one link cannot use a name, all nodes get fixed addresses, or else one could take another's. */
export class StableAddressPlanner {
  readonly #mustLeaveDefaultNetwork: boolean;
  readonly #needsStaticAddresses: boolean;

  /** @param keepsAllAddresses whether the nodes remember each other's addresses, as in a cluster */
  constructor(
    private readonly snapshot: TopologySnapshot,
    links: readonly ServerReference[],
    private readonly networkContext: StableAddressContext,
    keepsAllAddresses: boolean,
  ) {
    const transientLinks = links.flatMap((link) => this.#findTransientTarget(link) ?? []);
    const networks = keepsAllAddresses
      ? snapshot.nodes.flatMap(networksIn)
      : transientLinks.map(({ network }) => network);
    this.#mustLeaveDefaultNetwork = networks.some(({ name }) => DEFAULT_NETWORKS.includes(name));
    this.#needsStaticAddresses =
      keepsAllAddresses ||
      transientLinks.some(({ link, to, network }) => !this.#canUseName(link, to, network));
  }

  hostFor(link: ServerReference): string {
    const transientTarget = this.#findTransientTarget(link);
    if (!transientTarget) return link.host;
    return this.#needsStaticAddresses
      ? this.#staticAddress(transientTarget.to, transientTarget.network)
      : this.#nameOf(transientTarget.to);
  }

  /** The edits that the containers need, so that the hosts of {@link hostFor} lead to them. */
  requiredEdits(): NodeConfigEdit[] {
    const { nodes, shape } = this.snapshot;
    const nodesToMove = this.#mustLeaveDefaultNetwork ? nodes.filter(isOnDefaultNetwork) : [];
    const dynamicAddresses = nodes.flatMap((node) =>
      networksIn(node)
        .filter(
          ({ name, isStatic }) => this.#needsStaticAddresses && !isStatic && !DEFAULT_NETWORKS.includes(name),
        )
        .map((network) => ({ node, network })),
    );
    const relearnEdit = text(
      'after their next start, use {0} once, so that they learn their new addresses',
      userActionTitle('repair'),
    );
    return [
      ...nodesToMove.map((node) => ({ node, instruction: this.#createNetworkEdit() })),
      ...nodesToMove.map((node) => ({ node, instruction: this.#moveEdit(node) })),
      ...(shape === 'cluster' ? nodesToMove.map((node) => ({ node, instruction: relearnEdit })) : []),
      ...dynamicAddresses.flatMap(({ node, network }) => this.#subnetEdits(node, network)),
      ...dynamicAddresses.map(({ node, network: { address } }) => ({
        node,
        instruction: this.networkContext.composeServiceOf(node)
          ? text('add “ipv4_address: {0}” to its network', address)
          : text('start its container with “{0}”', `--ip ${address}`),
      })),
    ];
  }

  /**
   * Describes a link whose host may change at the next start. Undefined if the host is a name, a fixed address or the
   * machine's.
   */
  #findTransientTarget(
    link: ServerReference,
  ): { link: ServerReference; to: NodeSnapshot; network: NetworkEvidence } | undefined {
    const node = findNodeAt(this.snapshot, link.host, link.port);
    const owner = node?.evidence?.container?.networkContainerId;
    const to = this.snapshot.nodes.find(({ container }) => owner && container?.id === owner) ?? node;
    if (!to) return undefined;
    // A container's default host name is the start of its id.
    const isContainerId = !isIpAddress(link.host) && to.container?.id.slice(0, 12) === link.host;
    const network = networksIn(to).find(({ address }) => isContainerId || address === link.host);
    return network && (isContainerId || !network.isStatic) ? { link, to, network } : undefined;
  }

  #canUseName(
    { from, savesAddresses }: ServerReference,
    to: NodeSnapshot,
    { name }: NetworkEvidence,
  ): boolean {
    const version = from.pollResult.kind === 'sentinel' ? serverVersionOf(from.pollResult.server) : undefined;
    const isResolvable =
      this.networkContext.networksAfterRepair(from).includes(name) || networksOf(from)?.length === 0;
    return (
      isResolvable &&
      !savesAddresses &&
      !from.evidence?.masterDnsLookup?.wouldBlock &&
      !serverLacks(version, 'sentinelHostnames') &&
      this.#nameOf(to).length <= MAX_NAME_LENGTH
    );
  }

  /** The name of a scaled service leads to any of its containers. */
  #nameOf(node: NodeSnapshot): string {
    const { composeServiceOf: serviceOf } = this.networkContext;
    const service = serviceOf(node);
    const isServiceScaled = this.snapshot.nodes.some(
      (other) => other.container?.id !== node.container?.id && serviceOf(other) === service,
    );
    return service && !isServiceScaled && !isOnDefaultNetwork(node)
      ? service
      : (node.container?.name ?? node.name);
  }

  #staticAddress(node: NodeSnapshot, { name, address }: NetworkEvidence): string {
    return DEFAULT_NETWORKS.includes(name) ? this.#newAddress(node) : address;
  }

  get #newNetworkName(): string {
    return `${this.snapshot.name.replace(/[^\w.-]+/g, '-')}-net`;
  }

  /** Outside the usual pools of Docker, Podman and Kubernetes, and different for most topologies. */
  get #newSubnetPrefix(): string {
    return `10.200.${[...this.#newNetworkName].reduce((hash, char) => (hash * 31 + char.charCodeAt(0)) % 256, 0)}`;
  }

  /** The engine assigns addresses to other containers from the bottom of the subnet. */
  #newAddress(node: NodeSnapshot): string {
    const index = this.snapshot.nodes.findIndex(({ container }) => container?.id === node.container?.id);
    return `${this.#newSubnetPrefix}.${100 + index}`;
  }

  #createNetworkEdit(): Text {
    return text(
      'on the default network, addresses change and names are not resolved, so create another one for them and their clients: “{0}”',
      `docker network create ${this.#needsStaticAddresses ? `--subnet ${this.#newSubnetPrefix}.0/24 ` : ''}${this.#newNetworkName}`,
    );
  }

  #moveEdit(node: NodeSnapshot): Text {
    const network = this.#newNetworkName;
    const address = this.#needsStaticAddresses ? this.#newAddress(node) : undefined;
    return this.networkContext.composeServiceOf(node)
      ? text(
          'replace “network_mode” with “{0}”, and declare that network as external',
          `networks: {${network}: {${address ? `ipv4_address: ${address}` : ''}}}`,
        )
      : text('start its container with “{0}”', `--network ${network}${address ? ` --ip ${address}` : ''}`);
  }

  #subnetEdits(node: NodeSnapshot, { name }: NetworkEvidence): NodeConfigEdit[] {
    const currentSubnet = this.networkContext.subnets.get(name);
    if (!currentSubnet) return [];
    const { subnet, gateway } = currentSubnet;
    const range = lastEighthOfSubnet(subnet);
    const definition = this.networkContext.composeServiceOf(node)
      ? `ipam: {config: [{subnet: ${subnet}, gateway: ${gateway}, ip_range: ${range}}]}`
      : `docker network create --subnet ${subnet} --gateway ${gateway} --ip-range ${range} ${name}`;
    const edit = text(
      'create the network {0} again with “{1}”, which allows fixed addresses and keeps other containers off them',
      name,
      definition,
    );
    return [{ node, instruction: edit }];
  }
}
