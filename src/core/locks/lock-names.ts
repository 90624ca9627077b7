import { nameBefore } from '../docker/containers/container-row';
import type { Engine } from '../docker/engine';
import { LABEL } from '../docker/labels';
import { listAllLeaseVolumes } from '../docker/volumes/volumes';
import type { NodeSnapshot, TopologySnapshot } from '../model/snapshot';
import { isRecord, parseJson } from '../model/util/json';

/**
 * The name of a topology's lease, which is the same in every window. The id of a discovered
 * topology depends on the route by which a window reaches the engine; the ids of its containers do not. They change when
 * a repair replaces containers, so {@link overlappingLocks} finds the leases that were taken before that.
 */
export function lockName({ id, origin, nodes }: TopologySnapshot): string {
  const [first] = nodes.flatMap(({ container }) => container?.id || []).sort();
  return origin === 'discovered' && first ? first : id;
}

/** The containers that the lease of a discovered topology covers; undefined for other topologies. */
export function containerNames({ origin, nodes }: TopologySnapshot): string[] | undefined {
  return origin === 'discovered' ? namesOf(nodes) : undefined;
}

/** A container that is being replaced has a temporary name. It counts under the name that its replacement gets. */
function namesOf(nodes: readonly NodeSnapshot[]): string[] {
  return nodes.flatMap(({ container }) =>
    container ? (nameBefore(container.name, container.id) ?? container.name) : [],
  );
}

/**
 * The leases other than {@link lockName} that cover containers of a discovered topology. One shared container is enough:
 * in the middle of a repair, a replaced node can look like a topology of its own.
 * @throws Failure, Cancelled
 */
export async function overlappingLocks(
  engine: Engine,
  topology: TopologySnapshot,
  signal: AbortSignal,
): Promise<string[]> {
  if (topology.origin !== 'discovered') return [];
  // Sentinels may also monitor other topologies, which need not wait for this one.
  const dataNodes = topology.nodes.filter(({ intended }) => intended !== 'sentinel');
  const nodes = dataNodes.length > 0 ? dataNodes : topology.nodes;
  const names = new Set(namesOf(nodes));
  const overlaps = (holder: unknown): boolean =>
    isRecord(holder) && Array.isArray(holder.containers) && holder.containers.some((name) => names.has(name));
  const found = (await listAllLeaseVolumes(engine, signal)).flatMap(({ labels }) => {
    const lease = labels[LABEL.lease] ?? '';
    return overlaps(parseJson(labels[LABEL.leaseHolder] ?? '')) ? [lease] : [];
  });
  return [...new Set(found)].filter((lease) => lease !== lockName(topology));
}
