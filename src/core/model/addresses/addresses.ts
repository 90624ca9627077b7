import type { ContainerFacts } from '../snapshot';

/** Where to reach a node's published port. */
export interface Published {
  /** Name or address, without brackets. */
  readonly host: string;
  readonly port: number;
  /** Host and port in one string. */
  readonly address: string;
  /** The only machine on which this address works; undefined: it works from here too. */
  readonly onlyOn: string | undefined;
}

type PublishedPort = Pick<ContainerFacts, 'publishedPort' | 'publishedOn' | 'machine'>;

/**
 * Where a container's port is published, as seen from this machine; undefined if it is not.
 * @param engine the engine's id, which is the address it listens on
 */
export function publishedAt(engine: string, container: PublishedPort | undefined): Published | undefined {
  const { publishedPort, publishedOn = '', machine = machineOf(engine) } = container ?? {};
  if (publishedPort === undefined) return undefined;
  const anyAddress = ['', '0.0.0.0', '::'].includes(publishedOn);
  const loopback = anyAddress ? machine === undefined : isLoopback(publishedOn);
  const host = (loopback ? '127.0.0.1' : anyAddress ? (machine ?? '') : publishedOn).replace(/^\[|\]$/g, '');
  const address = `${host.includes(':') ? `[${host}]` : host}:${publishedPort}`;
  return { host, port: publishedPort, address, onlyOn: loopback ? machine : undefined };
}

/** The host of a remote engine; undefined for one on this machine. */
export function machineOf(engine: string): string | undefined {
  const host = /^(?:tcp|https?|ssh):\/\/(?:[^@/]*@)?(\[[^\]]*\]|[^:/]+)/.exec(engine)?.[1];
  return host === undefined || isLocalhost(host) ? undefined : host;
}

export const isLoopback = (host: string): boolean => host.startsWith('127.') || /^\[?::1\]?$/.test(host);

/** Whether a connection to this host stays with whoever makes it. That holds for 0.0.0.0 too. */
export const isLocalhost = (host: string): boolean =>
  isLoopback(host) || host === 'localhost' || host === '0.0.0.0';

/** Whether a server that listens on these addresses admits no other machine or container. Here, 0.0.0.0 means all, and a dash marks an optional one. */
export const isBoundLocally = (addresses: readonly string[]): boolean =>
  addresses.every((address) => address === 'localhost' || isLoopback(address.replace(/^-/, '')));

/** The names that Docker Desktop and Podman give the engine's host. */
export const isHostAlias = (name: string): boolean => /^host\.(docker|containers)\.internal$/.test(name);

/** Whether a host is given as an IP address, not as a name. */
export const isAddress = (host: string): boolean => host.includes(':') || /^[\d.]+$/.test(host);

/** Private (RFC 1918, 4193), link-local, and shared addresses (RFC 6598), which VPNs such as Tailscale use. */
const NOT_ROUTED =
  /^(10\.|192\.168\.|172\.(1[6-9]|2\d|3[01])\.|169\.254\.|100\.(6[4-9]|[7-9]\d|1[01]\d|12[0-7])\.|f[cd]\w\w:|fe80:)/i;

/** Whether traffic to an IP address may cross the internet. */
export const isPublic = (address: string): boolean => !isLoopback(address) && !NOT_ROUTED.test(address);

/**
 * Where a program in a server's container finds it, if not at 127.0.0.1. The built-in engine shares that address with the
 * host, where the port of a server that is published under another number may belong to a forwarder.
 */
export function hostInContainer(port: number, container: Partial<ContainerFacts> = {}): string | undefined {
  const { ip, publishedPort = port, loopback } = container;
  return ip !== undefined && isLoopback(ip) && publishedPort !== port ? ip : loopback;
}

/** The host name nodes announce to clients on the engine's machine, where every port is published. */
export const HOST_NAME = '127.0.0.1';
