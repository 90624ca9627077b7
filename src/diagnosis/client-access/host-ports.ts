import { ANNOUNCED_LOOPBACK, isLocalhost, isLoopback } from '../../core/model/addresses/addresses';
import type { PortBindingEvidence } from '../../core/model/observed/evidence/container';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { getOrCreate } from '../../core/model/util/collections';
import { type ClientProbeResults, findReachableNodeAddress } from './client-route';

/** Stands for a port that only the user knows. */
export const PUBLISHED_PORT_PLACEHOLDER = 'PUBLISHED_PORT';

const MAX_PORT = 65_535;

/** Docker's network for containers that are given none. */
export const DEFAULT_BRIDGE_NETWORK = 'bridge';

export function publishedPortsOf({
  port,
  container,
  evidence,
}: NodeSnapshot): readonly PortBindingEvidence[] {
  const inspectedPorts = evidence?.container?.ports ?? [];
  if (container?.publishedPort === undefined) return inspectedPorts;
  return [
    ...inspectedPorts,
    { containerPort: port, hostPort: container.publishedPort, hostIp: container.publishedHostIp ?? '' },
  ];
}

interface HostPortChoice {
  readonly port: number | string;
  /** The port mappings to add; empty if the port is known to be published. */
  readonly portMappingsToAdd: readonly string[];
}

/** The port on the host for each port of a container: the one that it has, or else one that no other node has. */
export class HostPortAllocator {
  readonly #chosenPorts = new Map<string, HostPortChoice>();
  readonly #takenPorts: Set<number>;

  constructor(
    private readonly host: string,
    private readonly probeResults: ClientProbeResults,
    private readonly topology: TopologySnapshot,
  ) {
    this.#takenPorts = new Set(
      topology.nodes.flatMap((node) => this.#publishedPortsOf(node).map(({ hostPort: outside }) => outside)),
    );
  }

  /**
   * @param preferredPort the number to choose if it is free. Without it, a server watched by address whose port is
   * unknown gets a placeholder
   */
  hostPortFor(node: NodeSnapshot, containerPort: number, preferredPort?: number): HostPortChoice {
    return getOrCreate(this.#chosenPorts, `${node.id} ${containerPort}`, () =>
      this.#choosePort(node, containerPort, preferredPort),
    );
  }

  #choosePort(node: NodeSnapshot, containerPort: number, preferredPort: number | undefined): HostPortChoice {
    const isForOtherMachines = !isLocalhost(this.host);
    const existingMapping = this.#publishedPortsOf(node).find((one) => one.containerPort === containerPort);
    const isUsable =
      existingMapping &&
      !existingMapping.isRandom &&
      !(isForOtherMachines && isLoopback(existingMapping.hostIp));
    if (isUsable) return { port: existingMapping.hostPort, portMappingsToAdd: [] };
    if (node.container?.networkName === 'host') return { port: containerPort, portMappingsToAdd: [] };
    if (this.topology.origin === 'address' && preferredPort === undefined)
      return { port: PUBLISHED_PORT_PLACEHOLDER, portMappingsToAdd: [] };
    let port =
      existingMapping?.hostPort ??
      (preferredPort !== undefined && preferredPort <= MAX_PORT ? preferredPort : containerPort);
    while (!existingMapping && this.#takenPorts.has(port)) port++;
    this.#takenPorts.add(port);
    return {
      port,
      portMappingsToAdd: [`${isForOtherMachines ? '' : `${ANNOUNCED_LOOPBACK}:`}${port}:${containerPort}`],
    };
  }

  #publishedPortsOf(node: NodeSnapshot): readonly PortBindingEvidence[] {
    if (node.container) return publishedPortsOf(node);
    const reachableAddress = findReachableNodeAddress(this.probeResults, node);
    return reachableAddress
      ? [{ containerPort: node.port, hostPort: reachableAddress.port, hostIp: '' }]
      : [];
  }
}
