import { type ContainerRow, holderIn, isInFormerNetwork } from '../../docker/containers/container-row';
import type { Engine } from '../../docker/engine';
import { LABEL, readTopologyLabels, type TopologyLabels } from '../../docker/labels';
import { listTopologyNetworks, type NetworkRow } from '../../docker/networks/networks';
import { listTopologyVolumes, type VolumeRow } from '../../docker/volumes/volumes';
import type { MissingParts } from '../../model/snapshot';
import { sharesNetwork } from '../../model/spec';
import { type NodeVolume, readNodeVolume } from '../../stored/node-volumes';

/** A topology with neither containers nor data is shown only after it has been in that state for this long, ms. */
const BARE_MS = 3000;

/** A volume that is removed with its container is gone within this time, ms. */
const FOLLOW_MS = 1000;

/** A newer network may belong to a topology whose containers are about to be created. ms */
const YOUNG_MS = 60_000;

type Rows = readonly ContainerRow[];

const NO_REMAINS: Remains = { networks: [], volumes: [] };

/** Keeps the networks and volumes between listings, to tell what is left of topologies whose containers were removed. */
export class KnownRemains {
  #remains: Remains = NO_REMAINS;
  /** The volumes of nodes that had no container in the last listing. */
  #leftVolumes: readonly string[] = [];
  /** When each topology was first seen without containers, ms. During removal, this is normal for a moment. */
  #bareSince: ReadonlyMap<string, number> = new Map();

  /** @param making ids of the topologies that this window is creating */
  constructor(
    private readonly making: ReadonlySet<string>,
    private readonly now: () => number,
    private readonly listAgain: (afterMs: number) => void,
  ) {}

  update(listed: Partial<Remains>): void {
    this.#remains = { ...this.#remains, ...listed };
  }

  clear(): void {
    this.#remains = NO_REMAINS;
  }

  /**
   * What was removed from topologies. If anything seems to be, the networks and volumes are read again: they may be
   * about to follow their containers, or be newer than the last full listing.
   */
  async findGaps(engine: Engine, rows: Rows): Promise<Map<string, Gaps>> {
    const seesAll = engine.absentMachines.length === 0 && !rows.some(({ facts }) => facts.machineIsAway);
    const find = () => {
      const gaps = findGaps(rows, this.#remains, seesAll);
      for (const id of this.making) gaps.delete(id);
      return gaps;
    };
    if (find().size > 0 || this.#bare(rows).length > 0) this.#remains = await listRemains(engine);
    const gaps = find();
    // A volume may be removed just after its container. No event makes us list again then, so we schedule that here.
    const volumes = [...gaps.values()].flatMap((one) => one.volumes.map(({ volume }) => volume));
    if (volumes.some((volume) => !this.#leftVolumes.includes(volume))) this.listAgain(FOLLOW_MS);
    this.#leftVolumes = volumes;
    return gaps;
  }

  /** The labels of the networks and volumes whose topologies have no containers. */
  #bare(rows: Rows): TopologyLabels[] {
    const alive = new Set(rows.map((r) => r.labels?.topology));
    const old = this.#remains.networks.filter((n) => this.now() - n.createdAt > YOUNG_MS);
    return [...old, ...this.#remains.volumes]
      .flatMap(({ labels }) => readTopologyLabels(labels) ?? [])
      .filter(({ topology }) => !alive.has(topology) && !this.making.has(topology));
  }

  /** Remains of topologies without containers: at once if they may hold data, otherwise after a while. */
  withoutContainers(rows: Rows, gaps: ReadonlyMap<string, Gaps>): TopologyLabels[] {
    const bare = this.#bare(rows);
    const now = Date.now();
    this.#bareSince = new Map(bare.map(({ topology }) => [topology, this.#bareSince.get(topology) ?? now]));
    const lasting = bare.filter(
      ({ topology }) => gaps.has(topology) || now - (this.#bareSince.get(topology) ?? now) >= BARE_MS,
    );
    if (lasting.length < bare.length) this.listAgain(BARE_MS);
    return lasting;
  }
}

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
export function findGaps(rows: Rows, remains: Remains, seesAll: boolean): Map<string, Gaps> {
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

function lacksNetwork(containers: Rows, network: NetworkRow | undefined): boolean {
  if (containers.some(({ addresses }) => addresses.length > 0)) return false;
  return !network || containers.some(({ facts }) => isInFormerNetwork(facts, network));
}
