import { type Engine, isBuiltInEngine } from '../../core/docker/engine';
import { isHostPortFree, listTakenPorts } from '../../core/docker/networks/ports';
import { networkHolderPortsOf, requireNetworkHolder } from '../../core/docker/networks/shared-network';
import { ANNOUNCED_LOOPBACK } from '../../core/model/addresses/addresses';
import { CLUSTER_BUS_PORT_OFFSET } from '../../core/model/cluster-facts';
import { type NetworkHolderPorts, SPARE_PORT_COUNTS } from '../../core/model/config/shared-network';
import { Failure } from '../../core/model/failure';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { dataNodeCount, type Spec } from '../../core/model/spec';
import { text } from '../../core/model/text';
import { scaleTimeout } from '../../core/time-limits';
import { cancelableDelay } from '../../core/wait';
import type { AddressAllocation } from './address-allocation';
import type { PlannedNode } from './plan-topology';

/** A cluster node also listens on its bus port. */
export interface PortUse {
  readonly isClusterNode?: boolean;
}

/**
 * Moves a spec's first ports up to where all ports are free, on the engine and on this host.
 * @throws Failure when there is no such range
 */
export async function withFreePortRanges(engine: Engine, spec: Spec): Promise<Spec> {
  const usedPorts = await listTakenPorts(engine);
  const firstPort = await findFreePortRangeStart(
    engine,
    spec.firstPort,
    dataNodeCount(spec),
    { isClusterNode: spec.shape === 'cluster' },
    usedPorts,
  );
  if (spec.shape !== 'sentinel') return { ...spec, firstPort };
  const usedWithDataPorts = new Set([
    ...usedPorts,
    ...Array.from({ length: dataNodeCount(spec) }, (_, i) => firstPort + i),
  ]);
  return {
    ...spec,
    firstPort,
    firstSentinelPort: await findFreePortRangeStart(
      engine,
      spec.firstSentinelPort,
      spec.sentinels,
      {},
      usedWithDataPorts,
    ),
  };
}

/**
 * Finds `count` consecutive ports, starting at `from`, that are free on the engine and on this host.
 * @param knownUsedPorts the ports that are in use, if the caller has asked the engine already
 * @returns the first port of the range
 * @throws Failure when there is no such range
 */
export async function findFreePortRangeStart(
  engine: Engine,
  from: number,
  count: number,
  { isClusterNode = false }: PortUse = {},
  knownUsedPorts?: ReadonlySet<number>,
): Promise<number> {
  const usedPorts = knownUsedPorts ?? (await listTakenPorts(engine));
  const highest = 65_535 - (isClusterNode ? CLUSTER_BUS_PORT_OFFSET : 0);
  const isTaken = async (port: number): Promise<boolean> =>
    usedPorts.has(port) || (engine.isLocal && !(await isHostPortFree(port)));
  // Bus ports are not published, but the containers of the built-in engine share the host's network.
  const isBusPortTaken = async (port: number): Promise<boolean> =>
    isClusterNode && (await isTaken(port + CLUSTER_BUS_PORT_OFFSET)) && isBuiltInEngine(engine);
  let rangeStart = from;
  for (let port = from; port <= highest; port++) {
    if ((await isTaken(port)) || (await isBusPortTaken(port))) rangeStart = port + 1;
    else if (port - rangeStart + 1 >= count) return rangeStart;
  }
  throw new Failure(
    text('There is no range of {0} consecutive free ports at or above port {1}.', count, from),
    {
      next: text('Choose another first port.'),
      remedies: ['choosePorts'],
    },
  );
}

/**
 * Finds, for each port, the next one from itself upward that is free on the engine and on this host.
 * @throws Failure when there are too few
 */
export async function findFreePorts(
  engine: Engine,
  ports: readonly number[],
  use: PortUse,
): Promise<ReadonlyMap<number, number>> {
  const usedPorts = await listTakenPorts(engine);
  const freePortByRequested = new Map<number, number>();
  for (const port of [...ports].sort((a, b) => a - b)) {
    const freePort = await findFreePortRangeStart(engine, port, 1, use, usedPorts);
    usedPorts.add(freePort);
    freePortByRequested.set(port, freePort);
  }
  return freePortByRequested;
}

/** The ports of the planned nodes, and spare ones after them. @throws Failure when too few are free */
export async function chooseSharedNetworkPorts(
  engine: Engine,
  nodes: readonly Pick<PlannedNode, 'role' | 'port'>[],
): Promise<NetworkHolderPorts> {
  const usedPorts = new Set([...(await listTakenPorts(engine)), ...nodes.map(({ port }) => port)]);
  const portsWithSpares = async (kind: keyof NetworkHolderPorts): Promise<number[]> => {
    const ports = nodes
      .filter(({ role }) => (role === 'sentinel') === (kind === 'sentinels'))
      .map(({ port }) => port);
    for (let i = 0; i < SPARE_PORT_COUNTS[kind] && ports.length > 0; i++) {
      const port = await findFreePortRangeStart(engine, Math.max(...ports), 1, {}, usedPorts);
      usedPorts.add(port);
      ports.push(port);
    }
    return ports;
  };
  return { data: await portsWithSpares('data'), sentinels: await portsWithSpares('sentinels') };
}

/** Lima checks its ports every three seconds. */
const PORT_RELEASE_TIMEOUT_MS = 5000;

/**
 * Removes containers whose ports are about to be used again, and waits until those are free. An engine in a virtual
 * machine closes a port some time after its container has gone. A port that stays in use is no failure here: whoever
 * needs it next reports it, or takes another.
 * @throws Failure, Cancelled
 */
export async function removeAndWaitForPortRelease(
  engine: Engine,
  removeContainers: () => Promise<unknown>,
  signal: AbortSignal,
): Promise<void> {
  const portsBefore = engine.isLocal ? [...(await listTakenPorts(engine, signal))] : [];
  await removeContainers();
  if (portsBefore.length === 0) return;
  const portsAfter = await listTakenPorts(engine, signal);
  const deadline = performance.now() + scaleTimeout(PORT_RELEASE_TIMEOUT_MS);
  for (const port of portsBefore.filter((one) => !portsAfter.has(one)))
    while (performance.now() < deadline && !(await isHostPortFree(port))) await cancelableDelay(100, signal);
}

/**
 * Finds ports for new nodes of a topology whose nodes share a network, among those that are already published.
 * @throws Failure if too few are left
 */
export async function allocateSparePorts(
  engine: Engine,
  { id, name, nodes, joiningNodes: joining = [], missingParts: missing }: TopologySnapshot,
  kind: 'data' | 'sentinels',
  count: number,
): Promise<AddressAllocation> {
  const publishedPorts = networkHolderPortsOf(await requireNetworkHolder(engine, { topology: id, name }));
  const assignedPorts = new Set([...nodes, ...joining, ...(missing?.nodes ?? [])].map(({ port }) => port));
  const freePorts = publishedPorts[kind].filter((port) => !assignedPorts.has(port));
  if (freePorts.length < count)
    throw new Failure(
      text('{0} has too few spare ports: {1} needed, {2} left', name, count, freePorts.length),
      {
        next: text(
          'Its nodes share one network, and no more ports can be published for that network. Create a larger topology, or a topology for clients in containers.',
        ),
      },
    );
  const ports = freePorts.slice(0, count);
  // The holder is on the same machine as the existing nodes.
  const machines = nodes.slice(0, 1).flatMap(({ container }) => container?.machine ?? []);
  return { ports, addresses: ports.map(() => ANNOUNCED_LOOPBACK), machines };
}
