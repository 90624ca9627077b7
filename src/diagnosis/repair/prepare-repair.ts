import { allowsFixedAddress } from '../../core/docker/containers/helper-container';
import type { Engine } from '../../core/docker/engine';
import { describeWithCause, Failure, requireExisting } from '../../core/model/failure';
import type { Repair, RepairKind } from '../../core/model/rules/remedy';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { isNodeAt, mastersOf } from '../../core/model/topology';
import type { ServerAccess } from '../../core/monitor/roles';
import { assertAllSentinelsKnown } from '../../topologies/failover/find-sentinels';
import { assertUnlocked } from '../../topologies/failover/unqueried-nodes';
import { countKeysInSlots } from '../../topologies/slots/count-keys';
import { checkWithMigrationNodes, type MigrationNodes } from '../../topologies/slots/migration-node';
import { findOutdatedMasters } from '../../topologies/start-stop/prepare-starts';
import { manualCommandsOf } from '../repair-plans/manual-steps';
import { planRepair } from '../repair-plans/plan-repair';
import { type RepairPlanResult, type RepairRefusal, refuseRepair } from '../repair-plans/repair-plan';
import { type KeyCounts, slotsToCount } from '../repair-plans/settle-slots';
import { mastersIn } from '../roles';
import { fitPlanToServers } from './fit-to-servers';
import type { RepairContext } from './repair-context';

/** Slots counted per pipeline. A server answers this many within a few milliseconds. */
const SLOTS_PER_PIPELINE = 2000;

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
  const topology = requireExisting(diagnostics.examinedTopology(topologyId));
  return checkWithMigrationNodes(monitor, topology, async (nodes) => {
    const planned = planRepair(
      repair,
      topology,
      await countKeysPerSlot(nodes, topology, slotsToCount(repair, topology)),
      repair.kind === 'fixAddress'
        ? await findNetworksWithoutFixedAddresses(engine, topology, repair.nodes)
        : [],
      repair.kind === 'startNodes' ? await findOutdatedMasters(monitor, topology, repair.nodes) : [],
    );
    const refusal = await refuseIfNodesUnqueried(monitor, topology, repair);
    const fitted = refusal ?? (await fitPlanToServers(monitor, topology, planned));
    return fitted.kind === 'cannot' ? { ...fitted, commands: manualCommandsOf(fitted, topology) } : fitted;
  });
}

/** The networks of these nodes in which the engine allows no fixed addresses. @throws Failure */
async function findNetworksWithoutFixedAddresses(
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
    (await allowsFixedAddress(engine, imageId, network)) ? [] : [network.name],
  );
  return (await Promise.all(checks)).flat();
}

async function countKeysPerSlot(
  nodes: MigrationNodes,
  topology: TopologySnapshot,
  slots: readonly number[],
): Promise<KeyCounts> {
  const masters = slots.length > 0 ? mastersOf(topology) : [];
  const countsPerMaster = masters.map(async ({ id }) => {
    const keysBySlot = new Map<number, number>();
    for (let i = 0; i < slots.length; i += SLOTS_PER_PIPELINE) {
      const batch = slots.slice(i, i + SLOTS_PER_PIPELINE);
      const counts = await countKeysInSlots(nodes.of(id), batch);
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
    replication.replicas.some(({ ip, port }) => isNodeAt(node, ip, port)),
  );

/** Refuses a repair if a node whose state matters to it cannot be queried. @throws NoRoute, NoReply */
async function refuseIfNodesUnqueried(
  monitor: ServerAccess,
  topology: TopologySnapshot,
  repair: Repair,
): Promise<RepairRefusal | undefined> {
  if (![...ROLE_REPAIRS, ...MEMBERSHIP_REPAIRS].includes(repair.kind)) return undefined;
  const mayBeMaster = (node: NodeSnapshot): boolean =>
    node.intended !== 'sentinel' && !isListedAsReplica(node, topology);
  // Pointing a replica at the only master is nothing that a sentinel would undo, so not all sentinels have to answer.
  const masters = mastersOf(topology);
  const keepsMaster = repair.kind === 'repoint' && masters.length === 1;
  try {
    assertUnlocked(topology.nodes.filter(mayBeMaster));
    if (ROLE_REPAIRS.includes(repair.kind) && !keepsMaster) await assertAllSentinelsKnown(monitor, topology);
    return undefined;
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    return refuseRepair(describeWithCause(error), error.next);
  }
}
