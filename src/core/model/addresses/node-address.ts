import type { ContainerFacts, NodeSnapshot } from '../snapshot';

/** The host at which other nodes reach it; undefined if its container has no address now. */
export const hostOf = ({ container, host }: Pick<NodeSnapshot, 'container' | 'host'>): string | undefined =>
  container?.ip ?? host;

/** Whether others use this address for the node. */
export function isAt(node: NodeSnapshot, ip: string, port: number): boolean {
  const { name, container, addresses } = node;
  if (addresses?.includes(`${ip}:${port}`)) return true;
  return node.port === port && (hostOf(node) === ip || name === ip || container?.name === ip);
}

/** Where a server sees itself. */
export interface OwnAddress {
  /** Whether we reach it without a port forward, proxy or address translation. */
  readonly isDirect: boolean;
  /** An address of its own network interface; undefined if no connection shows one. */
  readonly host: string | undefined;
  readonly port: number;
}

/** Where a container is in the networks of its engine. */
export interface ContainerPlace {
  readonly facts: ContainerFacts;
  readonly rawLabels: Readonly<Record<string, string>>;
  /** Its address in each of its networks. Empty if it is not running or uses the host's network. */
  readonly addresses: readonly ContainerAddress[];
  /** The networks it is connected to, or will be when it runs. */
  readonly networks: readonly string[];
  /** TCP ports that it publishes or that its image exposes. */
  readonly ports: readonly ContainerPort[];
  /** Has no network of its own: its ports are those of the engine's host. */
  readonly hostNetwork: boolean;
  /** The id of the container whose network it shares, if any. */
  readonly joins?: string | undefined;
}

interface ContainerAddress {
  readonly network: string;
  readonly ip: string;
  /** The engine host's address in that network. */
  readonly gateway: string | undefined;
}

interface ContainerPort {
  readonly inside: number;
  /** The port on the engine's host; undefined if not published. */
  readonly outside: number | undefined;
}
