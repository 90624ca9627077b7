import { type ContainerRow, holderIn, isInFormerNetwork } from '../../docker/containers/container-row';
import type { Engine } from '../../docker/engine';
import { LABEL } from '../../docker/labels';
import { listTopologyNetworks, type NetworkRow } from '../../docker/networks/networks';
import { listTopologyVolumes, type VolumeRow } from '../../docker/volumes/volumes';
import type { MissingParts } from '../../model/snapshot';
import { sharesNetwork } from '../../model/spec';
import { type NodeVolume, readNodeVolume } from '../../stored/node-volumes';

/** What topologies have on an engine besides containers. */
export interface Remains {
  readonly networks: readonly NetworkRow[];
  readonly volumes: readonly VolumeRow[];
}

/** @throws Failure, Cancelled */
export async function listRemains(engine: Engine): Promise<Remains> {
  const [networks, volumes] = await Promise.all([listTopologyNetworks(engine), listTopologyVolumes(engine)]);
  return { networks, volumes };
}

/** What was removed from a topology, with the volumes that its missing nodes have left. */
export interface Gaps extends Omit<MissingParts, 'nodes'> {
  readonly volumes: readonly NodeVolume[];
}

/**
 * Compares the containers of all topologies with their volumes and networks.
 * @param seesAll false if machines of a Swarm do not respond: the network may be known only to them
 * @returns by id, the topologies that lack something
 */
export function findGaps(
  rows: readonly ContainerRow[],
  remains: Remains,
  seesAll: boolean,
): Map<string, Gaps> {
  const volumes = remains.volumes.flatMap((row) => readNodeVolume(row) ?? []);
  const ids = new Set([...volumes, ...rows.flatMap(({ labels }) => labels ?? [])].map((one) => one.topology));
  const found = new Map<string, Gaps>();
  for (const id of ids) {
    const nodes = rows.filter(({ labels }) => labels?.topology === id);
    const holder = holderIn(rows, id);
    const network = remains.networks.find(({ labels }) => labels[LABEL.topology] === id);
    const sharing = nodes.filter(({ labels }) => sharesNetwork(labels?.spec));
    const gaps = {
      volumes: volumes.filter(
        ({ topology, node }) => topology === id && !nodes.some(({ labels }) => labels?.node === node),
      ),
      network: seesAll && lacksNetwork(holder ? [holder] : nodes, network),
      holder: sharing.some(({ joins }) => !holder || (joins !== undefined && joins !== holder.facts.id)),
    };
    if (gaps.volumes.length > 0 || gaps.network || gaps.holder) found.set(id, gaps);
  }
  return found;
}

function lacksNetwork(containers: readonly ContainerRow[], network: NetworkRow | undefined): boolean {
  if (containers.some(({ addresses }) => addresses.length > 0)) return false;
  return !network || containers.some(({ facts }) => isInFormerNetwork(facts, network));
}
