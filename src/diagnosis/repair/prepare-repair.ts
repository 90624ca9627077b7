import { allowsStaticAddress } from '../../core/docker/containers/helper-container';
import type { Engine } from '../../core/docker/engine';
import { describeWithCause, Failure, requireTopologyExists } from '../../core/model/failure';
import type { Repair, RepairKind } from '../../core/model/rules/remedy';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { isNodeAtAddress, mastersOf } from '../../core/model/topology';
import type { RedisServerAccess } from '../../core/monitor/monitor-interfaces';
import { assertAllSentinelsNotifiable } from '../../topologies/failover/find-sentinels';
import { assertPasswordAccepted } from '../../topologies/failover/unqueried-nodes';
import { countNodeKeysInSlots } from '../../topologies/slots/count-keys';
import { checkWithMigrationNodes, type MigrationNodePool } from '../../topologies/slots/migration-node';
import { findOutdatedMasterIds } from '../../topologies/start-stop/prepare-starts';
import { manualShellCommandsOf } from '../repair-plans/manual-steps';
import { planRepair } from '../repair-plans/plan-repair';
import { type RepairPlanResult, type RepairRefusal, refuseRepair } from '../repair-plans/repair-plan';
import { type SlotKeyCountsByNode, slotsNeedingKeyCounts } from '../repair-plans/slot-ownership-steps';
import { mastersIn } from '../roles';
import { adaptPlanToDiscoveredServers } from './fit-to-servers';
import type { RepairContext } from './repair-context';

/** Slots counted per pipeline. A server answers this many within a few milliseconds. */
const MAX_SLOTS_PER_PIPELINE = 2000;

/** Plans a repair from the current state of a topology. Changes nothing. @throws Failure */
export async function prepareRepair(
  context: Pick<RepairContext, 'monitor' | 'diagnostics'>,
  topologyId: string,
  repair: Repair,
): Promise<RepairPlanResult> {
  const { monitor, diagnostics } = context;
  const engine = await monitor.connect();
  await monitor.queryNodes(topologyId);
  await diagnostics.examine(topologyId);
  const topology = requireTopologyExists(diagnostics.topologyWithEvidence(topologyId));
  return checkWithMigrationNodes(monitor, topology, async (nodes) => {
    const planResult = planRepair(
      repair,
      topology,
      await countKeysPerSlot(nodes, topology, slotsNeedingKeyCounts(repair, topology)),
      repair.kind === 'fixAddress'
        ? await findNetworksWithoutStaticAddresses(engine, topology, repair.nodes)
        : [],
      repair.kind === 'startNodes' ? await findOutdatedMasterIds(monitor, topology, repair.nodes) : [],
    );
    const refusal = await refuseIfNodesUnqueried(monitor, topology, repair);
    const adaptedResult = refusal ?? (await adaptPlanToDiscoveredServers(monitor, topology, planResult));
    return adaptedResult.kind === 'cannot'
      ? { ...adaptedResult, commands: manualShellCommandsOf(adaptedResult, topology) }
      : adaptedResult;
  });
}

/** The networks of these nodes in which the engine allows no fixed addresses. @throws Failure */
async function findNetworksWithoutStaticAddresses(
  engine: Engine,
  { nodes }: TopologySnapshot,
  nodeIds: readonly string[],
): Promise<readonly string[]> {
  const containers = nodes.flatMap(({ id, evidence }) =>
    nodeIds.includes(id) ? (evidence?.container ?? []) : [],
  );
  const networksByName = new Map(
    containers.flatMap(({ imageId, networks }) =>
      networks.filter(({ address }) => address !== '').map((network) => [network.name, { imageId, network }]),
    ),
  );
  const checks = [...networksByName.values()].map(async ({ imageId, network }) =>
    (await allowsStaticAddress(engine, imageId, network)) ? [] : [network.name],
  );
  return (await Promise.all(checks)).flat();
}

async function countKeysPerSlot(
  nodes: MigrationNodePool,
  topology: TopologySnapshot,
  slots: readonly number[],
): Promise<SlotKeyCountsByNode> {
  const masters = slots.length > 0 ? mastersOf(topology) : [];
  const countsPerMaster = masters.map(async ({ id }) => {
    const keysBySlot = new Map<number, number>();
    for (let i = 0; i < slots.length; i += MAX_SLOTS_PER_PIPELINE) {
      const batch = slots.slice(i, i + MAX_SLOTS_PER_PIPELINE);
      const counts = await countNodeKeysInSlots(nodes.nodeById(id), batch);
      for (const [index, slot] of batch.entries()) if (counts[index]) keysBySlot.set(slot, counts[index]);
    }
    return [id, keysBySlot] as const;
  });
  return new Map(await Promise.all(countsPerMaster));
}

/** Repairs that decide who is master. */
const ROLE_REPAIRS: readonly RepairKind[] = ['repoint', 'takeOver', 'monitorMaster'];

/** Repairs that decide who belongs to a cluster, or owns a slot. */
const MEMBERSHIP_REPAIRS: readonly RepairKind[] = [
  'createCluster',
  'forgetNodes',
  'separateTwins',
  'coverSlots',
  'closeSlots',
  'agreeOnSlots',
  'returnKeys',
];

const isListedAsReplica = (node: NodeSnapshot, topology: TopologySnapshot): boolean =>
  mastersIn(topology).some(({ replication }) =>
    replication.replicas.some(({ ip, port }) => isNodeAtAddress(node, ip, port)),
  );

/** Refuses a repair if a node whose state matters to it cannot be queried. @throws NoRouteError, NoReplyError */
async function refuseIfNodesUnqueried(
  monitor: RedisServerAccess,
  topology: TopologySnapshot,
  repair: Repair,
): Promise<RepairRefusal | undefined> {
  if (![...ROLE_REPAIRS, ...MEMBERSHIP_REPAIRS].includes(repair.kind)) return undefined;
  const mayBeMaster = (node: NodeSnapshot): boolean =>
    node.intendedRole !== 'sentinel' && !isListedAsReplica(node, topology);
  // Pointing a replica at the only master is nothing that a sentinel would undo, so not all sentinels have to answer.
  const masters = mastersOf(topology);
  const keepsMaster = repair.kind === 'repoint' && masters.length === 1;
  try {
    assertPasswordAccepted(topology.nodes.filter(mayBeMaster));
    if (ROLE_REPAIRS.includes(repair.kind) && !keepsMaster)
      await assertAllSentinelsNotifiable(monitor, topology);
    return undefined;
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    return refuseRepair(describeWithCause(error), error.next);
  }
}
