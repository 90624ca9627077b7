import {
  type ContainerSummary,
  findSharedNetworkContainer,
  isAttachedToReplacedNetwork,
} from '../../docker/containers/container-row';
import type { Engine } from '../../docker/engine';
import { listTopologyNetworks, type NetworkSummary } from '../../docker/networks/networks';
import { listTopologyVolumes } from '../../docker/volumes/volumes';
import type { MissingTopologyParts } from '../../model/snapshot';
import { sharesNetworkNamespace } from '../../model/spec';
import { LABEL, readTopologyLabels, type TopologyLabels } from '../../stored/labels';
import { type NodeVolume, readNodeVolume, type VolumeRow } from '../../stored/node-volumes';

/** A topology with neither containers nor data is shown only after it has been in that state for this long, ms. */
const NO_CONTAINERS_GRACE_MS = 3000;

/** A volume that is removed with its container is gone within this time, ms. */
const VOLUME_REMOVAL_DELAY_MS = 1000;

/** A network newer than this may belong to a topology whose containers are about to be created, ms. */
const NEW_NETWORK_GRACE_MS = 60_000;

type ContainerRows = readonly ContainerSummary[];

const NO_RESOURCES: TopologyResources = { networks: [], volumes: [] };

/** Keeps the networks and volumes between listings, to tell what is left of topologies whose containers were removed. */
export class TopologyResourceCache {
  #resources: TopologyResources = NO_RESOURCES;
  /** The volumes of nodes that had no container in the last listing. */
  #orphanedVolumes: readonly string[] = [];
  /** When each topology was first seen without containers, ms. During removal, this is normal for a moment. */
  #withoutContainersSince: ReadonlyMap<string, number> = new Map();

  /** @param creatingIds ids of the topologies that this window is creating */
  constructor(
    private readonly creatingIds: ReadonlySet<string>,
    private readonly now: () => number,
    private readonly scheduleListing: (afterMs: number) => void,
  ) {}

  update(listedResources: Partial<TopologyResources>): void {
    this.#resources = { ...this.#resources, ...listedResources };
  }

  clear(): void {
    this.#resources = NO_RESOURCES;
  }

  /**
   * Finds the parts that were removed from topologies. If any seem to be, the networks and volumes are read again: they
   * may be about to follow their containers, or be newer than the last full listing.
   */
  async findMissingResources(engine: Engine, rows: ContainerRows): Promise<Map<string, MissingResources>> {
    const allMachinesRespond =
      engine.unreachableMachines.length === 0 && !rows.some(({ facts }) => facts.isMachineUnreachable);
    const findMissing = () => {
      const missing = findMissingResources(rows, this.#resources, allMachinesRespond);
      for (const id of this.creatingIds) missing.delete(id);
      return missing;
    };
    if (findMissing().size > 0 || this.#labelsWithoutContainers(rows).length > 0)
      this.#resources = await listTopologyResources(engine);
    const missingById = findMissing();
    // A volume may be removed just after its container. No event makes us list again then, so we schedule that here.
    const orphanedVolumes = [...missingById.values()].flatMap((one) =>
      one.volumes.map(({ volume }) => volume),
    );
    if (orphanedVolumes.some((volume) => !this.#orphanedVolumes.includes(volume)))
      this.scheduleListing(VOLUME_REMOVAL_DELAY_MS);
    this.#orphanedVolumes = orphanedVolumes;
    return missingById;
  }

  /** The labels of the networks and volumes whose topologies have no containers. */
  #labelsWithoutContainers(rows: ContainerRows): TopologyLabels[] {
    const idsWithContainers = new Set(rows.map((r) => r.nodeLabels?.topology));
    const oldNetworks = this.#resources.networks.filter(
      (n) => this.now() - n.createdAt > NEW_NETWORK_GRACE_MS,
    );
    return [...oldNetworks, ...this.#resources.volumes]
      .flatMap(({ labels }) => readTopologyLabels(labels) ?? [])
      .filter(({ topology }) => !idsWithContainers.has(topology) && !this.creatingIds.has(topology));
  }

  /** Remains of topologies without containers: at once if they may hold data, otherwise after a while. */
  findTopologiesWithoutContainers(
    rows: ContainerRows,
    missing: ReadonlyMap<string, MissingResources>,
  ): TopologyLabels[] {
    const candidates = this.#labelsWithoutContainers(rows);
    const now = Date.now();
    this.#withoutContainersSince = new Map(
      candidates.map(({ topology }) => [topology, this.#withoutContainersSince.get(topology) ?? now]),
    );
    const confirmed = candidates.filter(
      ({ topology }) =>
        missing.has(topology) ||
        now - (this.#withoutContainersSince.get(topology) ?? now) >= NO_CONTAINERS_GRACE_MS,
    );
    if (confirmed.length < candidates.length) this.scheduleListing(NO_CONTAINERS_GRACE_MS);
    return confirmed;
  }
}

/** The networks and volumes that topologies have on an engine. */
export interface TopologyResources {
  readonly networks: readonly NetworkSummary[];
  readonly volumes: readonly VolumeRow[];
}

/** @throws Failure, Cancelled */
export async function listTopologyResources(engine: Engine): Promise<TopologyResources> {
  const [networks, volumes] = await Promise.all([listTopologyNetworks(engine), listTopologyVolumes(engine)]);
  return { networks, volumes };
}

/** The parts that were removed from a topology, with the volumes that its missing nodes have left. */
export interface MissingResources extends Omit<MissingTopologyParts, 'nodes'> {
  readonly volumes: readonly NodeVolume[];
}

/**
 * Compares the containers of all topologies with their volumes and networks.
 * @param allMachinesRespond false if machines of a Swarm do not respond: the network may be known only to them
 * @returns by id, the topologies that lack something
 */
export function findMissingResources(
  rows: ContainerRows,
  resources: TopologyResources,
  allMachinesRespond: boolean,
): Map<string, MissingResources> {
  const volumes = resources.volumes.flatMap((row) => readNodeVolume(row) ?? []);
  const ids = new Set(
    [...volumes, ...rows.flatMap(({ nodeLabels: labels }) => labels ?? [])].map((one) => one.topology),
  );
  const missingById = new Map<string, MissingResources>();
  for (const id of ids) {
    const nodes = rows.filter(({ nodeLabels: labels }) => labels?.topology === id);
    const networkHolder = findSharedNetworkContainer(rows, id);
    const network = resources.networks.find(({ labels }) => labels[LABEL.topology] === id);
    const networkSharingNodes = nodes.filter(({ nodeLabels: labels }) =>
      sharesNetworkNamespace(labels?.spec),
    );
    const missing = {
      volumes: volumes.filter(
        ({ topology, node }) =>
          topology === id && !nodes.some(({ nodeLabels: labels }) => labels?.node === node),
      ),
      isNetworkMissing: allMachinesRespond && lacksNetwork(networkHolder ? [networkHolder] : nodes, network),
      isNetworkHolderMissing: networkSharingNodes.some(
        ({ networkContainerId }) =>
          !networkHolder ||
          (networkContainerId !== undefined && networkContainerId !== networkHolder.facts.id),
      ),
    };
    if (missing.volumes.length > 0 || missing.isNetworkMissing || missing.isNetworkHolderMissing)
      missingById.set(id, missing);
  }
  return missingById;
}

function lacksNetwork(containers: ContainerRows, network: NetworkSummary | undefined): boolean {
  if (containers.some(({ addresses }) => addresses.length > 0)) return false;
  return !network || containers.some(({ facts }) => isAttachedToReplacedNetwork(facts, network));
}
