import pLimit, { type LimitFunction } from 'p-limit';
import type { Engine } from '../docker/engine';
import { execWithStdinCommands, openExecTunnel } from '../docker/exec/exec';
import { isLoopback, serverHostInsideContainer } from '../model/addresses/addresses';
import type { Login } from '../model/secrets';
import type { ContainerFacts, NodeSnapshot } from '../model/snapshot';
import { getOrCreate, memoizeByObject } from '../model/util/collections';
import type { ServerTarget } from '../redis/dial';
import { VerifiedRoutes } from '../redis/route-proofs';
import type { TlsIdentity } from '../redis/tls';
import { timeLimits } from '../time-limits';

/** What is known about the routes to each engine's servers. Dropped along with the engine's connection. */
const routeProofsOf = memoizeByObject((_: Engine) => new VerifiedRoutes());

/**
 * How many tunnels are opened at once on one machine. Each starts a program in a container. With a hundred at once on
 * two cores, none was ready within its time limit, and the retries kept it that way.
 */
const MAX_CONCURRENT_TUNNELS = 6;

/** One limit per machine, so that a machine that hangs does not hold up the others. */
const tunnelLimitsOf = memoizeByObject((_: Engine) => new Map<string | undefined, LimitFunction>());

/** The parts of a node needed to reach its server. */
export interface ReachableNode extends Pick<NodeSnapshot, 'name' | 'port'> {
  readonly container?: ContainerRoutes | undefined;
}

type ContainerRoutes = Pick<
  ContainerFacts,
  | 'id'
  | 'ip'
  | 'publishedPort'
  | 'publishedHostIp'
  | 'networkId'
  | 'machine'
  | 'sharedNetwork'
  | 'alternateLoopbackIp'
>;

/**
 * The routes to a node's server: its address if the engine may be on this machine, its published port, and a tunnel
 * through the engine.
 * @param readTlsIdentity returns how to verify the server; undefined if it does not use TLS
 */
export function buildServerTarget(
  engine: Engine,
  node: ReachableNode,
  readLogin: () => Promise<Login | undefined>,
  readTlsIdentity?: () => Promise<TlsIdentity | undefined>,
): ServerTarget {
  // Nothing proves who listens at an address outside the engine, so it is not dialed.
  if (!node.container)
    return { routesKey: node.name, name: node.name, publishedAddress: undefined, openTunnel: undefined };
  const {
    id,
    networkId,
    publishedPort,
    publishedHostIp: publishedOn = '',
    machine,
    alternateLoopbackIp: loopback,
  } = node.container;
  const ip = addressInNetwork(node.container);
  // Published on another machine's loopback address. On this machine, that port may belong to something else.
  const isOnRemoteLoopback = !engine.isLocal && isLoopback(publishedOn);
  const canUsePublishedAddress = engine.isLocal || machine !== undefined;
  const host =
    canUsePublishedAddress && !WILDCARD_ADDRESSES.includes(publishedOn) ? publishedOn : engine.portHost;
  const containerHost = serverHostInsideContainer(node.port, node.container);
  const runCli = (program: string, commands: readonly string[]): Promise<string> =>
    execWithStdinCommands(
      engine,
      id,
      [program, '-p', String(node.port)],
      [...commands, 'exit'],
      timeLimits.exec,
    );
  return {
    routesKey: `${id} ${ip} ${publishedPort}${loopback ? ` ${loopback}` : ''}`,
    name: node.name,
    publishedAddress:
      publishedPort === undefined || isOnRemoteLoopback ? undefined : { host, port: publishedPort },
    containerAddress:
      engine.isLocal && ip !== undefined ? { host: ip, port: node.port, network: networkId } : undefined,
    openTunnel: () => openExecTunnel(engine, id, node.port, containerHost || undefined),
    openNetworkTunnel: engine.isLocal || !ip ? undefined : () => openExecTunnel(engine, id, node.port, ip),
    limitTunnels: getOrCreate(tunnelLimitsOf(engine), machine, () => pLimit(MAX_CONCURRENT_TUNNELS)),
    runContainerCli: (commands) => runCli('redis-cli', commands).catch(() => runCli('valkey-cli', commands)),
    verifiedRoutes: routeProofsOf(engine),
    readLogin,
    ...(readTlsIdentity && { readTlsIdentity }),
  };
}

/** On the built-in engine, whose addresses are all on loopback, servers do not listen on that of a network's holder. */
function addressInNetwork({ ip, sharedNetwork }: ContainerRoutes): string | undefined {
  if (!sharedNetwork) return ip;
  return isLoopback(sharedNetwork.ip ?? '') ? undefined : sharedNetwork.ip;
}

/** The addresses that engines report for ports published on all of the host's addresses, or without an address. */
const WILDCARD_ADDRESSES = ['', '0.0.0.0', '::'];

/** One key per server, so that a sentinel in several topologies has a single connection. */
export const connectionPoolKey = ({
  container,
  host,
  port,
}: Pick<NodeSnapshot, 'container' | 'host' | 'port'>): string => `${container?.id ?? host}:${port}`;
