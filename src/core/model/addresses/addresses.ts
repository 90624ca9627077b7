import type { ContainerFacts, NodeSnapshot } from '../snapshot';

/** Where to reach a node's published port. */
export interface PublishedAddress {
  /** Name or address, without brackets. */
  readonly host: string;
  readonly port: number;
  /** Host and port in one string. */
  readonly address: string;
  /** The only machine on which this address works; undefined: it works from here too. */
  readonly onlyOnMachine: string | undefined;
}

type PublishedPort = Pick<ContainerFacts, 'publishedPort' | 'publishedHostIp' | 'machine'>;

/**
 * Where a container's port is published, as seen from this machine; undefined if it is not.
 * @param engine the engine's id, which is the address it listens on
 */
export function findPublishedAddress(
  engine: string,
  container: PublishedPort | undefined,
): PublishedAddress | undefined {
  const {
    publishedPort,
    publishedHostIp: publishedOn = '',
    machine = remoteHostOf(engine),
  } = container ?? {};
  if (publishedPort === undefined) return undefined;
  const isWildcard = ['', '0.0.0.0', '::'].includes(publishedOn);
  const usesLoopback = isWildcard ? machine === undefined : isLoopback(publishedOn);
  const host = (usesLoopback ? '127.0.0.1' : isWildcard ? (machine ?? '') : publishedOn).replace(
    /^\[|\]$/g,
    '',
  );
  const address = `${host.includes(':') ? `[${host}]` : host}:${publishedPort}`;
  return { host, port: publishedPort, address, onlyOnMachine: usesLoopback ? machine : undefined };
}

/** The host of a remote engine; undefined for one on this machine. */
export function remoteHostOf(engine: string): string | undefined {
  const host = /^(?:tcp|https?|ssh):\/\/(?:[^@/]*@)?(\[[^\]]*\]|[^:/]+)/.exec(engine)?.[1];
  return host === undefined || isLocalhost(host) ? undefined : host;
}

export const isLoopback = (host: string): boolean => host.startsWith('127.') || /^\[?::1\]?$/.test(host);

/**
 * Whether a connection to this host stays on the machine or in the container that opens it. That holds for 0.0.0.0 too.
 */
export const isLocalhost = (host: string): boolean =>
  isLoopback(host) || host === 'localhost' || host === '0.0.0.0';

/** Whether a server that listens on these addresses admits no other machine or container. Here, 0.0.0.0 means all, and a dash marks an optional one. */
export const isBoundToLoopbackOnly = (addresses: readonly string[]): boolean =>
  addresses.every((address) => address === 'localhost' || isLoopback(address.replace(/^-/, '')));

/** The names that Docker Desktop and Podman give the engine's host. */
export const isDockerHostAlias = (name: string): boolean =>
  /^host\.(docker|containers)\.internal$/.test(name);

/** Whether a host is given as an IP address, not as a name. */
export const isIpAddress = (host: string): boolean => host.includes(':') || /^[\d.]+$/.test(host);

/** Private (RFC 1918, 4193), link-local, and shared addresses (RFC 6598), which VPNs such as Tailscale use. */
const PRIVATE_ADDRESS =
  /^(10\.|192\.168\.|172\.(1[6-9]|2\d|3[01])\.|169\.254\.|100\.(6[4-9]|[7-9]\d|1[01]\d|12[0-7])\.|f[cd]\w\w:|fe80:)/i;

/** Whether traffic to an IP address may cross the internet. */
export const isPublicAddress = (address: string): boolean =>
  !isLoopback(address) && !PRIVATE_ADDRESS.test(address);

/**
 * Where a program in a server's container finds it, if not at 127.0.0.1. The built-in engine shares that address with the
 * host, where the port of a server that is published under another number may belong to a forwarder.
 */
export function serverHostInsideContainer(
  port: number,
  container: Partial<ContainerFacts> = {},
): string | undefined {
  const { ip, publishedPort = port, alternateLoopbackIp: loopback } = container;
  return ip !== undefined && isLoopback(ip) && publishedPort !== port ? ip : loopback;
}

/** The host name nodes announce to clients on the engine's machine, where every port is published. */
export const ANNOUNCED_LOOPBACK = '127.0.0.1';

/** The host at which other nodes reach it; undefined if its container has no address now. */
export const hostOf = ({ container, host }: Pick<NodeSnapshot, 'container' | 'host'>): string | undefined =>
  container?.ip ?? host;

/** Whether others use this address for the node. */
export function isNodeAtAddress(node: NodeSnapshot, ip: string, port: number): boolean {
  const { name, container, otherAddresses: addresses } = node;
  if (addresses?.includes(`${ip}:${port}`)) return true;
  return node.port === port && (hostOf(node) === ip || name === ip || container?.name === ip);
}

/** The address that a server has from its own point of view. */
export interface ServerLocalAddress {
  /** Whether we reach it without a port forward, proxy or address translation. */
  readonly isDirect: boolean;
  /** An address of its own network interface; undefined if no connection shows one. */
  readonly host: string | undefined;
  readonly port: number;
}

/** Where a container is in the networks of its engine. */
export interface ContainerNetworking {
  readonly facts: ContainerFacts;
  readonly rawLabels: Readonly<Record<string, string>>;
  /** Its address in each of its networks. Empty if it is not running or uses the host's network. */
  readonly addresses: readonly ContainerAddress[];
  /** The networks it is connected to, or will be when it runs. */
  readonly networks: readonly string[];
  /** TCP ports that it publishes or that its image exposes. */
  readonly ports: readonly ContainerPort[];
  /** Has no network of its own: its ports are those of the engine's host. */
  readonly usesHostNetwork: boolean;
  /** The id of the container whose network it shares, if any. */
  readonly networkContainerId?: string | undefined;
}

interface ContainerAddress {
  readonly network: string;
  readonly ip: string;
  /** The engine host's address in that network. */
  readonly gateway: string | undefined;
}

interface ContainerPort {
  readonly containerPort: number;
  /** The port on the engine's host; undefined if not published. */
  readonly hostPort: number | undefined;
}
