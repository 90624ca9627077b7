/** An address that the engine has assigned is another one at the next start. This finds what lasts instead. */
import { isAddress, lastEighth } from '../../../core/model/addresses/addresses';
import { atLeast, versionOf } from '../../../core/model/images/server-version';
import type { NetworkEvidence } from '../../../core/model/observed/evidence';
import { networksOf } from '../../../core/model/rules/networks';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { nodeAt } from '../../../core/model/topology';
import { userAction } from '../../../core/model/user-actions';

/** The engines' default networks, which resolve no names and allow no fixed addresses. */
const DEFAULT_NETWORKS = ['bridge', 'podman'];

/** The longest label that DNS allows. */
const MAX_NAME_LENGTH = 63;

export interface NodeEdit {
  readonly node: NodeSnapshot;
  readonly edit: Text;
  /** The setting that it is about, and whether the repair itself changes that. */
  readonly line?: { readonly name: string; readonly isRepaired: boolean } | undefined;
}

const networksIn = ({ evidence }: NodeSnapshot): readonly NetworkEvidence[] =>
  evidence?.container?.networks.filter(({ address }) => address !== '') ?? [];

const isOnDefault = (node: NodeSnapshot): boolean =>
  networksOf(node)?.some((name) => DEFAULT_NETWORKS.includes(name)) === true;

/** The name of a container, if another one can look it up and would otherwise depend on this assigned address. */
export function nameInsteadOf(address: string, from: NodeSnapshot, to: NodeSnapshot): string | undefined {
  const network = networksIn(to).find((one) => one.address === address && !one.isFixed)?.name;
  const name = to.container?.name;
  const isResolved = network && !DEFAULT_NETWORKS.includes(network) && networksOf(from)?.includes(network);
  return isResolved && name && name.length <= MAX_NAME_LENGTH ? name : undefined;
}

/** A server that names another one. */
export interface Link {
  readonly from: NodeSnapshot;
  readonly host: string;
  readonly port: number;
  /** Whether it writes the addresses that it learns into a file which its next container reads. */
  readonly savesAddresses: boolean;
}

export interface Surroundings {
  /** By network. */
  readonly subnets: ReadonlyMap<string, { readonly subnet: string; readonly gateway: string }>;
  readonly serviceOf: (node: NodeSnapshot) => string | undefined;
  readonly networksAfter: (node: NodeSnapshot) => readonly string[];
}

/** Prefers names. If one link cannot use a name, all nodes get fixed addresses, or else one could take another's. */
export class LastingAddresses {
  /** Whether the nodes have to leave the default network. */
  readonly #moves: boolean;
  readonly #fixes: boolean;

  /** @param keepsAll whether the nodes remember each other's addresses, as in a cluster */
  constructor(
    private readonly snapshot: TopologySnapshot,
    links: readonly Link[],
    private readonly around: Surroundings,
    keepsAll: boolean,
  ) {
    const passing = links.flatMap((link) => this.#passing(link) ?? []);
    const networks = keepsAll ? snapshot.nodes.flatMap(networksIn) : passing.map(({ network }) => network);
    this.#moves = networks.some(({ name }) => DEFAULT_NETWORKS.includes(name));
    this.#fixes = keepsAll || passing.some(({ link, to, network }) => !this.#canName(link, to, network));
  }

  hostFor(link: Link): string {
    const passing = this.#passing(link);
    if (!passing) return link.host;
    return this.#fixes ? this.#fixedAddress(passing.to, passing.network) : this.#nameOf(passing.to);
  }

  /** What the containers need for those hosts to lead to them. */
  edits(): NodeEdit[] {
    const { nodes, shape } = this.snapshot;
    const moved = this.#moves ? nodes.filter(isOnDefault) : [];
    const loose = nodes.flatMap((node) =>
      networksIn(node)
        .filter(({ name, isFixed }) => this.#fixes && !isFixed && !DEFAULT_NETWORKS.includes(name))
        .map((network) => ({ node, network })),
    );
    const relearn = text(
      'after their next start, use {0} once, so that they learn their new addresses',
      userAction('repair'),
    );
    return [
      ...moved.map((node) => ({ node, edit: this.#creation() })),
      ...moved.map((node) => ({ node, edit: this.#move(node) })),
      ...(shape === 'cluster' ? moved.map((node) => ({ node, edit: relearn })) : []),
      ...loose.flatMap(({ node, network }) => this.#subnet(node, network)),
      ...loose.map(({ node, network: { address } }) => ({
        node,
        edit: this.around.serviceOf(node)
          ? text('add “ipv4_address: {0}” to its network', address)
          : text('start its container with “{0}”', `--ip ${address}`),
      })),
    ];
  }

  /** Undefined if the link's host is a name, a fixed address or the machine's. */
  #passing(link: Link): { link: Link; to: NodeSnapshot; network: NetworkEvidence } | undefined {
    const node = nodeAt(this.snapshot, link.host, link.port);
    const owner = node?.evidence?.container?.networkOwner;
    const to = this.snapshot.nodes.find(({ container }) => owner && container?.id === owner) ?? node;
    if (!to) return undefined;
    // A container's default host name is the start of its id.
    const isId = !isAddress(link.host) && to.container?.id.slice(0, 12) === link.host;
    const network = networksIn(to).find(({ address }) => isId || address === link.host);
    return network && (isId || !network.isFixed) ? { link, to, network } : undefined;
  }

  #canName({ from, savesAddresses }: Link, to: NodeSnapshot, { name }: NetworkEvidence): boolean {
    const version = from.answer.kind === 'sentinel' ? versionOf(from.answer.server) : undefined;
    const isResolved = this.around.networksAfter(from).includes(name) || networksOf(from)?.length === 0;
    return (
      isResolved &&
      !savesAddresses &&
      !from.evidence?.lookup?.blocks &&
      (!version || atLeast(version, 6, 2)) &&
      this.#nameOf(to).length <= MAX_NAME_LENGTH
    );
  }

  /** The name of a scaled service leads to any of its containers. */
  #nameOf(node: NodeSnapshot): string {
    const { serviceOf } = this.around;
    const service = serviceOf(node);
    const isShared = this.snapshot.nodes.some(
      (other) => other.container?.id !== node.container?.id && serviceOf(other) === service,
    );
    return service && !isShared && !isOnDefault(node) ? service : (node.container?.name ?? node.name);
  }

  #fixedAddress(node: NodeSnapshot, { name, address }: NetworkEvidence): string {
    return DEFAULT_NETWORKS.includes(name) ? this.#newAddress(node) : address;
  }

  get #newNetwork(): string {
    return `${this.snapshot.name.replace(/[^\w.-]+/g, '-')}-net`;
  }

  /** Outside the usual pools of Docker, Podman and Kubernetes, and different for most topologies. */
  get #newPrefix(): string {
    return `10.200.${[...this.#newNetwork].reduce((hash, char) => (hash * 31 + char.charCodeAt(0)) % 256, 0)}`;
  }

  /** The engine assigns addresses to other containers from the bottom of the subnet. */
  #newAddress(node: NodeSnapshot): string {
    const index = this.snapshot.nodes.findIndex(({ container }) => container?.id === node.container?.id);
    return `${this.#newPrefix}.${100 + index}`;
  }

  #creation(): Text {
    return text(
      'on the default network, addresses change and names are not resolved, so create another one for them and their clients: “{0}”',
      `docker network create ${this.#fixes ? `--subnet ${this.#newPrefix}.0/24 ` : ''}${this.#newNetwork}`,
    );
  }

  #move(node: NodeSnapshot): Text {
    const network = this.#newNetwork;
    const address = this.#fixes ? this.#newAddress(node) : undefined;
    return this.around.serviceOf(node)
      ? text(
          'replace “network_mode” with “{0}”, and declare that network as external',
          `networks: {${network}: {${address ? `ipv4_address: ${address}` : ''}}}`,
        )
      : text('start its container with “{0}”', `--network ${network}${address ? ` --ip ${address}` : ''}`);
  }

  #subnet(node: NodeSnapshot, { name }: NetworkEvidence): NodeEdit[] {
    const present = this.around.subnets.get(name);
    if (!present) return [];
    const { subnet, gateway } = present;
    const range = lastEighth(subnet);
    const how = this.around.serviceOf(node)
      ? `ipam: {config: [{subnet: ${subnet}, gateway: ${gateway}, ip_range: ${range}}]}`
      : `docker network create --subnet ${subnet} --gateway ${gateway} --ip-range ${range} ${name}`;
    const edit = text(
      'create the network {0} again with “{1}”, which allows fixed addresses and keeps other containers off them',
      name,
      how,
    );
    return [{ node, edit }];
  }
}
