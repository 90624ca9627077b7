import type { Engine } from '../../core/docker/engine';
import { claimedSlotsOf, clusterViewOf } from '../../core/model/cluster-facts';
import { Failure, requireTopologyExists } from '../../core/model/failure';
import { describeMissingParts } from '../../core/model/health/describe-missing';
import { withoutPatchNumber } from '../../core/model/images/server-version';
import { openSlots, slotOwners } from '../../core/model/slots/slot-owners';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { keyCountOf, topologyStructure } from '../../core/model/topology';
import { userActionTitle } from '../../core/model/user-actions';
import type { TopologyReader } from '../../core/monitor/monitor-interfaces';
import { readContainerImageName } from '../servers/running-image';

/** A topology and the masters that hold its data, as they have just reported. */
export interface TopologyWithMasters {
  readonly topology: TopologySnapshot;
  readonly masters: readonly NodeSnapshot[];
}

const MAX_QUERY_ATTEMPTS = 3;

/**
 * Finds the masters that serve all data of a topology, for work that sends each key to the owner of its slot.
 * @throws Failure when a shard has no responding master, or slots are open
 */
export async function findDataMasters(
  monitor: TopologyReader,
  topologyId: string,
): Promise<TopologyWithMasters> {
  const { topology, masters } = await findMastersHoldingKeys(monitor, topologyId);
  if (openSlots(topology).length > 0)
    throw new Failure(text('Slots of {0} are being migrated', topology.name), {
      next: text('If the migration was interrupted, finish it with {0}.', userActionTitle('repair')),
      remedies: ['finishMigration'],
      remedyTargetId: topology.id,
    });
  const slotOwningMasters =
    topology.shape === 'cluster' ? masters.filter((m) => claimedSlotsOf(m).length > 0) : masters;
  return { topology, masters: slotOwningMasters };
}

/** A master without slots has keys only while it imports its first ones, or if that has failed. */
function mayHoldKeys(master: NodeSnapshot): boolean {
  const { open = [], peers = [] } = clusterViewOf(master) ?? {};
  return claimedSlotsOf(master).length > 0 || open.length > 0 || (keyCountOf(master) > 0 && peers.length > 1);
}

/**
 * Finds the masters that together hold all keys of a topology, including those of slots that are partly migrated.
 * @throws Failure when a shard has no responding master
 */
export async function findMastersHoldingKeys(
  monitor: TopologyReader,
  topologyId: string,
): Promise<TopologyWithMasters> {
  const topology = await queryUntilMastersReply(monitor, topologyId);
  const { shards } = topologyStructure(topology);
  const missingMasterFailure = (what: Text): Failure =>
    new Failure(what, {
      next: text('Backups need every master to respond. Start or repair the topology first.'),
      remedies: ['openDashboard'],
    });
  const masterlessShard = shards.find(({ master }) => master === undefined);
  if (shards.length === 0 || masterlessShard)
    throw missingMasterFailure(
      text('{0} has no responding master', masterlessShard?.replicas[0]?.name ?? topology.name),
    );
  if (topology.missingParts && topology.shape === 'cluster' && slotOwners(topology).unservedCount > 0)
    throw missingMasterFailure(describeMissingParts(topology.name, topology.missingParts));
  const masters = shards.flatMap(({ master }) => master ?? []);
  const mastersWithKeys = topology.shape === 'cluster' ? masters.filter(mayHoldKeys) : masters;
  if (topology.shape !== 'cluster' && mastersWithKeys.length > 1)
    throw new Failure(
      text('{0} has {1} masters, so it is unclear which data to use', topology.name, mastersWithKeys.length),
      {
        next: text('Repair it first.'),
        remedies: ['openDashboard'],
      },
    );
  return { topology, masters: mastersWithKeys };
}

/** Asks up to three times: on a busy machine a server may respond too late once. */
async function queryUntilMastersReply(
  monitor: TopologyReader,
  topologyId: string,
): Promise<TopologySnapshot> {
  await monitor.relistTopologies();
  for (let attempt = 1; ; attempt++) {
    const topology = requireTopologyExists(await monitor.queryNodes(topologyId));
    const haveAllReplied = topologyStructure(topology).shards.every(({ master }) => master !== undefined);
    if (haveAllReplied || attempt === MAX_QUERY_ATTEMPTS) return topology;
  }
}

const releaseOf = ({ pollResult }: NodeSnapshot): string =>
  pollResult.kind === 'data'
    ? `${withoutPatchNumber(pollResult.server.version)} ${pollResult.server.product}`
    : '';

/** Whether masters run different releases, as after an interrupted upgrade. */
export const haveMixedReleases = (masters: readonly NodeSnapshot[]): boolean =>
  new Set(masters.map(releaseOf)).size > 1;

/**
 * The image that one of the masters runs. The newest reads what all of them write; all read what the oldest writes.
 * @throws Failure
 */
export function oldestOrNewestMasterImage(
  engine: Engine,
  masters: readonly NodeSnapshot[],
  which: 'oldest' | 'newest',
): Promise<string> {
  const sorted = masters.toSorted((a, b) =>
    releaseOf(a).localeCompare(releaseOf(b), 'en', { numeric: true }),
  );
  return readContainerImageName(engine, sorted.at(which === 'oldest' ? 0 : -1)?.container?.id ?? '');
}
