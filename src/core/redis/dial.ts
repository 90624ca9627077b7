import { BlockList, connect, isIP } from 'node:net';
import { networkInterfaces } from 'node:os';
import type { Duplex } from 'node:stream';
import type { ServerAddress } from '../model/addresses/server-url';
import { errorMessage } from '../model/failure';
import type { Login } from '../model/secrets';
import { startTimeout, timeLimits } from '../time-limits';
import { retry } from '../wait';
import type { VerifiedRoutes } from './route-proofs';
import type { TlsIdentity } from './tls';

/** Why a route did not lead to the server. */
export interface FailedRoute {
  readonly route: RouteName;
  readonly why: string;
  /** `refused`: nothing is listening. `hungUp`: the connection was accepted and then closed without a reply. */
  readonly failureKind: 'refused' | 'hungUp' | 'unreachable';
}

/** No route led to the server. The message has the reason for each one. */
export class NoRouteError extends Error {
  override readonly name = 'NoRoute';
  constructor(
    readonly target: string,
    readonly failedRoutes: readonly FailedRoute[],
    /** The most telling reason: the server is there, but one side does not trust the other. */
    cause?: unknown,
  ) {
    super([...new Set(failedRoutes.map(({ why }) => why))].join('; ') || 'no route to it', { cause });
  }

  /** The result of the last route that got far enough to tell. Later routes start closer to the server. */
  get failureKind(): FailedRoute['failureKind'] {
    return (
      this.failedRoutes.findLast(({ failureKind: how }) => how !== 'unreachable')?.failureKind ??
      'unreachable'
    );
  }
}

/** Opens a TCP stream, or rejects with the cause within `timeoutMs`. */
export async function dialTcp(host: string, port: number, timeoutMs = timeLimits.connect): Promise<Duplex> {
  const socket = connect({ host, port, noDelay: true });
  const stopTimeout = startTimeout(timeoutMs, () => {
    const error = new Error(`no connection to ${host}:${port} within ${timeoutMs} ms`);
    socket.destroy(Object.assign(error, { code: 'ETIMEDOUT' }));
  });
  // The listener for errors stays, because an unhandled one would end the process.
  await new Promise((resolve, reject) => socket.once('connect', resolve).once('error', reject)).finally(
    stopTimeout,
  );
  return socket;
}

/**
 * The routes to a server, in the order in which they are tried. A published port goes through the engine's proxy, which
 * uses CPU time for every request; a tunnel goes through a program in the container.
 */
export const ROUTE_NAMES = ['address', 'published', 'tunnel'] as const;

export type RouteName = (typeof ROUTE_NAMES)[number];

/** A server and the routes that may lead to it. */
export interface ServerTarget {
  /** Changes with the routes, so that connections over an old route are not reused. */
  readonly routesKey: string;
  /** The node's name, for errors. */
  readonly name: string;
  /** The connection's name, if it has a special purpose: `TOPOLOGY_LAB_CLIENT_NAME`, a colon, and that purpose. */
  readonly clientName?: string;
  /** For a server that is watched by address: the options with which redis-cli reaches it. */
  readonly redisCliOptions?: readonly string[];
  /** For a server in a pod: a shell word that expands to its password there. */
  readonly passwordInPod?: string | undefined;
  /** Its published port on the engine's host, or the address at which it is watched. */
  readonly publishedAddress?: ServerAddress;
  /** Whether `publishedAddress` is an address that the user gave, and not one that a server announced. */
  readonly isUserGivenAddress?: boolean;
  /** Its address in the container network with id `network`, if the engine may be on this machine. */
  readonly containerAddress?: ServerAddress & { readonly network?: string | undefined };
  /** Connects to the server's port through a program in the container, so it cannot lead to another server. */
  readonly openTunnel?: () => Promise<Duplex>;
  /** A tunnel to the container's network address instead of its loopback address. Only for engines on other machines. */
  readonly openNetworkTunnel?: (() => Promise<Duplex>) | undefined;
  /**
   * Runs commands in the container's own client and returns its output. If the image has no shell, which the tunnel
   * needs, this identifies the server behind the other routes.
   */
  readonly runContainerCli?: (commands: readonly string[]) => Promise<string>;
  /**
   * Tests of a disconnected network must not bypass it. The tunnel may then only be used to verify the other routes.
   */
  readonly avoidsTunnel?: boolean;
  /** Limits how many tunnels are opened at once. Time limits start when a tunnel's turn has come. */
  readonly limitTunnels?: <T>(open: () => Promise<T>) => Promise<T>;
  /** What is known about the direct routes. Undefined if they need no proof. */
  readonly verifiedRoutes?: VerifiedRoutes;
  /** Called for each new connection. Undefined if the server requires no login. */
  readonly readLogin?: () => Promise<Login | undefined>;
  /** Called for each new connection. Undefined if the server does not use TLS. */
  readonly readTlsIdentity?: () => Promise<TlsIdentity | undefined>;
  /** Whether the server is blocked in a name lookup. Asked when it has not replied in time. */
  readonly isWaitingForDns?: (() => Promise<boolean>) | undefined;
  /** Set with `isWaitingForDns`: a blocked replica is worth waiting for, but a blocked sentinel is not. */
  readonly isSentinel?: boolean;
}

/** The same server, but only by routes that fail while its container is disconnected from its network. */
export const withNetworkRoutesOnly = (target: ServerTarget): ServerTarget =>
  target.openNetworkTunnel
    ? { ...target, openTunnel: target.openNetworkTunnel }
    : { ...target, avoidsTunnel: true };

/** A route to a server that does not go through its container. */
export interface DirectRoute extends ServerAddress {
  readonly route: Exclude<RouteName, 'tunnel'>;
  /** Identifies the route among all known ones. */
  readonly key: string;
  /** Whether it is currently known to lead to the target's server and no other. */
  readonly isVerified: boolean;
}

/** The direct routes to a server that are available from this machine. */
export function directRoutesTo({
  containerAddress: address,
  publishedAddress: published,
  verifiedRoutes: routeProofs,
  routesKey: key,
}: ServerTarget): DirectRoute[] {
  const toDirectRoute = (
    route: DirectRoute['route'],
    { host, port }: ServerAddress,
    isKnownLocal: boolean,
  ): DirectRoute => {
    const routeKey = `${key} ${host}:${port}`;
    return {
      route,
      host,
      port,
      key: routeKey,
      isVerified: isKnownLocal || !routeProofs || routeProofs.isVerified(routeKey),
    };
  };
  return [
    ...(address && isInLocalNetwork(address.host)
      ? [toDirectRoute('address', address, hasLocalBridgeInterface(address.network))]
      : []),
    ...(published ? [toDirectRoute('published', published, false)] : []),
  ];
}

/**
 * Whether this machine is in the address's network. If not, as with Docker Desktop or in a container on another
 * network, a container's address leads nowhere or to a different host.
 */
export function isInLocalNetwork(host: string): boolean {
  if (process.platform !== 'linux') return false;
  const localSubnets = new BlockList();
  for (const { cidr, family } of Object.values(networkInterfaces()).flatMap((addresses) => addresses ?? [])) {
    const [address = '', prefix] = cidr?.split('/') ?? [];
    if (prefix !== undefined)
      localSubnets.addSubnet(address, Number(prefix), family === 'IPv6' ? 'ipv6' : 'ipv4');
  }
  return localSubnets.check(host, isIP(host) === 6 ? 'ipv6' : 'ipv4');
}

/**
 * Docker names a network's bridge after the network's id, which is unique across engines. So if the bridge exists, the
 * network is on this machine.
 */
export const hasLocalBridgeInterface = (networkId: string | undefined): boolean =>
  networkId !== undefined && `br-${networkId.slice(0, 12)}` in networkInterfaces();

/**
 * Retrying is worthwhile for a server that was just started: it is listening before a program in its container could
 * ask it. ms
 */
const STARTUP_GRACE_MS = 150;

/** Opens one of a target's routes, without TLS. @throws Error, Failure */
export async function openRoute(target: ServerTarget, route: DirectRoute | 'tunnel'): Promise<Duplex> {
  if (route === 'tunnel') {
    if (!target.openTunnel) throw new Error('no route to it');
    return target.openTunnel();
  }
  return retry(
    () => dialTcp(route.host, route.port),
    (error) => toFailedRoute(route.route, error).failureKind === 'refused',
    { timeoutMs: route.isVerified ? STARTUP_GRACE_MS : 0, intervalMs: 15 },
  );
}

export function toFailedRoute(route: RouteName, error: unknown): FailedRoute {
  const message = errorMessage(error);
  // Which program a tunnel would have run there is of no use to a reader.
  const stoppedContainerId = /container ([\da-f]{12})\w* is not running/i.exec(message)?.[1];
  const why = stoppedContainerId ? `container ${stoppedContainerId} is not running` : message;
  // A tunnel runs a program such as nc in a container, which prints "Connection refused" rather than ECONNREFUSED.
  const outcome = /refused/i.test(why)
    ? 'refused'
    : /ECONNRESET|reset by peer/i.test(why)
      ? 'hungUp'
      : 'unreachable';
  return { route, why, failureKind: outcome };
}

/** Opens a stream over the first route that leads to the server, without sending anything. @throws NoRouteError */
export async function dialServer(target: ServerTarget): Promise<Duplex> {
  const failedRoutes: FailedRoute[] = [];
  for (const route of [...directRoutesTo(target).filter((r) => r.isVerified), 'tunnel'] as const) {
    try {
      return await openRoute(target, route);
    } catch (error) {
      failedRoutes.push(toFailedRoute(route === 'tunnel' ? route : route.route, error));
    }
  }
  throw new NoRouteError(target.name, failedRoutes);
}
