/**
 * Whether programs on this machine reach containers at their own addresses. The operating system does not tell: on
 * Linux, they do not with a rootless engine, with Docker Desktop, or with a forwarded socket. A probe container would slow down
 * every creation, so this is first tried without one, and then on the new nodes, which may have to be created again.
 */

import type { Engine } from '../docker/engine';
import { ignoreNotFound } from '../docker/engine-errors';
import { readNetworkAddresses } from '../docker/networks/networks';
import { tryListen } from '../docker/networks/ports';
import { isThisProcessInContainerOf } from '../docker/networks/runs-in-container';
import type { ServerAddress } from '../model/addresses/server-url';
import type { Spec } from '../model/spec';
import { dialTcp, isInLocalNetwork } from '../redis/dial';
import type { EngineMonitor } from './engine-monitor';

type ReachabilityContext = Pick<EngineMonitor, 'connect' | 'containerSettings'>;

/** Whether a spec leaves open which addresses its servers give to clients. */
const hasNoClientLocation = (spec: Spec): boolean =>
  spec.shape !== 'replication' && spec.clients === undefined;

/**
 * The spec of a new topology, with clients on the host if the spec does not specify them and {@link
 * reachesOnlyPublishedPorts}.
 * @param nodeAddress the address of a node from a first attempt at the topology
 * @returns the same object if nothing changes
 * @throws Failure
 */
export async function withHostClientsIfNeeded(
  monitor: ReachabilityContext,
  spec: Spec,
  nodeAddress?: ServerAddress,
): Promise<Spec> {
  const isForHost = hasNoClientLocation(spec) && (await reachesOnlyPublishedPorts(monitor, nodeAddress));
  return isForHost ? ({ ...spec, clients: 'host' } as Spec) : spec;
}

/**
 * Whether programs here reach published ports at 127.0.0.1, but no containers.
 * @param nodeAddress the address of a running server, which gives a certain result
 * @throws Failure
 */
export async function reachesOnlyPublishedPorts(
  monitor: ReachabilityContext,
  nodeAddress?: ServerAddress,
): Promise<boolean> {
  const engine = await monitor.connect();
  if (!publishesOnLoopback(monitor, engine)) return false;
  if (await (nodeAddress ? acceptsConnection(nodeAddress) : mayBeInEngineNetworks(engine))) return false;
  // A dev container has no published ports, but can join the topology's network.
  return !(await isThisProcessInContainerOf(engine));
}

/** Whether 127.0.0.1 leads to the ports of a new topology. Otherwise, it does not help if nodes announce it. */
export const publishesOnLoopback = (monitor: ReachabilityContext, engine: Engine): boolean =>
  engine.isLocal &&
  engine.respondingMachineNames.length === 0 &&
  ['127.0.0.1', '0.0.0.0'].includes(monitor.containerSettings().publishOn);

/** This machine is in the engine's networks only if it can listen on their gateway's address. */
async function mayBeInEngineNetworks(engine: Engine): Promise<boolean> {
  const bridge = await readNetworkAddresses(engine, 'bridge').catch(ignoreNotFound);
  // An engine without a default network offers nothing to try.
  return !bridge || (await tryListen(0, bridge.gateway)) === undefined;
}

/** Whether a running topology accepts a connection from here at a container's address. */
export async function canReachContainerAddresses(
  monitor: EngineMonitor,
  topologyId: string,
): Promise<boolean> {
  const [node] = monitor.store.get(topologyId)?.nodes ?? [];
  const address = node && monitor.targetTo(node.id)?.containerAddress;
  return address !== undefined && acceptsConnection(address);
}

/** Whether a TCP connection to the address succeeds. No data is sent. */
async function acceptsConnection({ host, port }: ServerAddress): Promise<boolean> {
  if (!isInLocalNetwork(host)) return false;
  const socket = await dialTcp(host, port).catch(() => undefined);
  socket?.destroy();
  return socket !== undefined;
}
