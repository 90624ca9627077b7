import type { Engine } from '../../core/docker/engine';
import { isHostPortFree, takenPorts } from '../../core/docker/networks/ports';
import { assertHolder, portsOf } from '../../core/docker/networks/shared-network';
import { HOST_NAME } from '../../core/model/addresses/addresses';
import { type SharedPorts, SPARE_PORTS } from '../../core/model/config/shared-network';
import { Failure } from '../../core/model/failure';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { dataNodeCount, type Shape, type Spec } from '../../core/model/spec';
import { text } from '../../core/model/text';
import { scaled } from '../../core/time-limits';
import { rest } from '../../core/wait';
import type { AddressAllocation } from '../scaling/plan-addition';
import type { PlannedNode } from './plan-topology';

/** The highest port a server can use. A cluster node also listens on its port + 10000. */
export const highestPort = (shape: Shape): number => (shape === 'cluster' ? 55_535 : 65_535);

/**
 * Moves a spec's first ports up to where all ports are free, on the engine and on this host.
 * @throws Failure when there is no such range
 */
export async function choosePorts(engine: Engine, spec: Spec): Promise<Spec> {
  const taken = await takenPorts(engine);
  const highest = highestPort(spec.shape);
  const firstPort = await firstFreePort(engine, spec.firstPort, dataNodeCount(spec), highest, taken);
  if (spec.shape !== 'sentinel') return { ...spec, firstPort };
  const used = new Set([...taken, ...Array.from({ length: dataNodeCount(spec) }, (_, i) => firstPort + i)]);
  return {
    ...spec,
    firstPort,
    firstSentinelPort: await firstFreePort(engine, spec.firstSentinelPort, spec.sentinels, 65_535, used),
  };
}

/**
 * Finds `count` consecutive ports, starting at `from`, that are free on the engine and on this host.
 * @param highest the last port that may be used
 * @param known the ports that are taken, if the caller has asked the engine already
 * @returns the first of them
 * @throws Failure when there is no such range
 */
export async function firstFreePort(
  engine: Engine,
  from: number,
  count: number,
  highest: number,
  known?: ReadonlySet<number>,
): Promise<number> {
  const taken = known ?? (await takenPorts(engine));
  let first = from;
  for (let port = from; port <= highest; port++) {
    const busy = taken.has(port) || (engine.local && !(await isHostPortFree(port)));
    if (busy) first = port + 1;
    else if (port - first + 1 >= count) return first;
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
 * @param highest the last port that may be used
 * @throws Failure when there are too few
 */
export async function freePortsFor(
  engine: Engine,
  ports: readonly number[],
  highest: number,
): Promise<ReadonlyMap<number, number>> {
  const taken = await takenPorts(engine);
  const found = new Map<number, number>();
  for (const port of [...ports].sort((a, b) => a - b)) {
    const free = await firstFreePort(engine, port, 1, highest, taken);
    taken.add(free);
    found.set(port, free);
  }
  return found;
}

/** The ports of the planned nodes, and spare ones after them. @throws Failure when too few are free */
export async function sharedPorts(
  engine: Engine,
  nodes: readonly Pick<PlannedNode, 'role' | 'port'>[],
): Promise<SharedPorts> {
  const taken = new Set([...(await takenPorts(engine)), ...nodes.map(({ port }) => port)]);
  const withSpare = async (kind: keyof SharedPorts): Promise<number[]> => {
    const ports = nodes
      .filter(({ role }) => (role === 'sentinel') === (kind === 'sentinels'))
      .map(({ port }) => port);
    for (let i = 0; i < SPARE_PORTS[kind] && ports.length > 0; i++) {
      const port = await firstFreePort(engine, Math.max(...ports), 1, 65_535, taken);
      taken.add(port);
      ports.push(port);
    }
    return ports;
  };
  return { data: await withSpare('data'), sentinels: await withSpare('sentinels') };
}

/** Lima looks at its ports every three seconds. ms */
const RELEASED_WITHIN_MS = 5000;

/**
 * Removes containers whose ports are about to be used again, and waits until those are free. An engine in a virtual
 * machine closes a port some time after its container has gone. A port that stays in use is no failure here: whoever
 * needs it next reports it, or takes another.
 * @throws Failure, Cancelled
 */
export async function releasePorts(
  engine: Engine,
  remove: () => Promise<unknown>,
  signal: AbortSignal,
): Promise<void> {
  const before = engine.local ? [...(await takenPorts(engine, signal))] : [];
  await remove();
  if (before.length === 0) return;
  const kept = await takenPorts(engine, signal);
  const end = performance.now() + scaled(RELEASED_WITHIN_MS);
  for (const port of before.filter((one) => !kept.has(one)))
    while (performance.now() < end && !(await isHostPortFree(port))) await rest(100, signal);
}

/**
 * Finds ports for new nodes of a topology whose nodes share a network, among those that are already published.
 * @throws Failure if too few are left
 */
export async function allocateSparePorts(
  engine: Engine,
  { id, name, nodes, joining = [], missing }: TopologySnapshot,
  kind: 'data' | 'sentinels',
  count: number,
): Promise<AddressAllocation> {
  const published = portsOf(await assertHolder(engine, { topology: id, name }));
  const used = new Set([...nodes, ...joining, ...(missing?.nodes ?? [])].map(({ port }) => port));
  const free = published[kind].filter((port) => !used.has(port));
  if (free.length < count)
    throw new Failure(text('{0} has too few spare ports: {1} needed, {2} left', name, count, free.length), {
      next: text(
        'Its nodes share one network, and no more ports can be published for that network. Create a larger topology, or a topology for clients in containers.',
      ),
    });
  const ports = free.slice(0, count);
  // The holder is on the same machine as the existing nodes.
  const machines = nodes.slice(0, 1).flatMap(({ container }) => container?.machine ?? []);
  return { ports, addresses: ports.map(() => HOST_NAME), machines };
}
