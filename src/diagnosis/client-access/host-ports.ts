import { HOST_NAME, isLocalhost, isLoopback } from '../../core/model/addresses/addresses';
import type { PublishedPort } from '../../core/model/observed/evidence';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { getOrCreate } from '../../core/model/util/collections';
import { type ClientWalk, foundAt } from './client-route';

/** Stands for a port that only the user knows. */
export const PORT = 'PUBLISHED_PORT';

const MAX_PORT = 65_535;

/** Docker's network for containers that are given none. */
export const DEFAULT_BRIDGE = 'bridge';

/** What a node's container publishes. */
export function publishedBy({ port, container, evidence }: NodeSnapshot): readonly PublishedPort[] {
  const listed = evidence?.container?.ports ?? [];
  if (container?.publishedPort === undefined) return listed;
  return [...listed, { inside: port, outside: container.publishedPort, on: container.publishedOn ?? '' }];
}

interface HostPort {
  readonly port: number | string;
  /** Empty if it is known to be published. */
  readonly publish: readonly string[];
}

/** The port on the host for each port of a container: the one that it has, or else one that no other node has. */
export class HostPorts {
  readonly #chosen = new Map<string, HostPort>();
  readonly #taken: Set<number>;

  constructor(
    private readonly host: string,
    private readonly walk: ClientWalk,
    private readonly topology: TopologySnapshot,
  ) {
    this.#taken = new Set(
      topology.nodes.flatMap((node) => this.#publishedBy(node).map(({ outside }) => outside)),
    );
  }

  /** @param wanted the number to choose if it is free. Without it, an unseen port of a server by address is asked for */
  of(node: NodeSnapshot, inside: number, wanted?: number): HostPort {
    return getOrCreate(this.#chosen, `${node.id} ${inside}`, () => this.#choose(node, inside, wanted));
  }

  #choose(node: NodeSnapshot, inside: number, wanted: number | undefined): HostPort {
    const isForOthers = !isLocalhost(this.host);
    const present = this.#publishedBy(node).find((one) => one.inside === inside);
    const isUsable = present && !present.isRandom && !(isForOthers && isLoopback(present.on));
    if (isUsable) return { port: present.outside, publish: [] };
    if (node.container?.networkName === 'host') return { port: inside, publish: [] };
    if (this.topology.origin === 'address' && wanted === undefined) return { port: PORT, publish: [] };
    let port = present?.outside ?? (wanted !== undefined && wanted <= MAX_PORT ? wanted : inside);
    while (!present && this.#taken.has(port)) port++;
    this.#taken.add(port);
    return { port, publish: [`${isForOthers ? '' : `${HOST_NAME}:`}${port}:${inside}`] };
  }

  #publishedBy(node: NodeSnapshot): readonly PublishedPort[] {
    if (node.container) return publishedBy(node);
    const found = foundAt(this.walk, node);
    return found ? [{ inside: node.port, outside: found.port, on: '' }] : [];
  }
}
