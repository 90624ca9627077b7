import type { Engine } from '../../core/docker/engine';
import { assertHolder, portsOf } from '../../core/docker/networks/shared-network';
import { HOST_NAME } from '../../core/model/addresses/addresses';
import { Failure } from '../../core/model/failure';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import type { AddressAllocation } from '../scaling/plan-addition';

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
  if (free.length < count) {
    throw new Failure(text('{0} has too few spare ports: {1} needed, {2} left', name, count, free.length), {
      next: text(
        'Its nodes share one network, and no more ports can be published for that network. Create a larger topology, or a topology for clients in containers.',
      ),
    });
  }
  const ports = free.slice(0, count);
  // The holder is on the same machine as the existing nodes.
  const machines = nodes.slice(0, 1).flatMap(({ container }) => container?.machine ?? []);
  return { ports, addresses: ports.map(() => HOST_NAME), machines };
}
