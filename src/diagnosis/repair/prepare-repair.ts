import { allowsFixedAddress } from '../../core/docker/containers/helper-container';
import type { Engine } from '../../core/docker/engine';
import { existing, Failure, withCause } from '../../core/model/failure';
import type { Repair, RepairKind } from '../../core/model/rules/remedy';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { isAt, mastersOf } from '../../core/model/topology';
import type { ServerAccess } from '../../core/monitor/roles';
import { assertAllSentinels } from '../../topologies/failover/find-sentinels';
import { assertUnlocked } from '../../topologies/failover/unaccounted';
import { countKeys } from '../../topologies/slots/count-keys';
import { checkOnNodes, type MigrationNodes } from '../../topologies/slots/migration-node';
import { outdatedMasters } from '../../topologies/start-stop/newest-copy/prepare-starts';
import { mastersIn } from '../findings/roles';
import { fitToSetup } from './fit-to-servers';
import { commandsOf } from './plans/by-hand';
import { planRepair } from './plans/plan-repair';
import { type NoRepair, noRepair, type Planned } from './plans/repair-plan';
import { type KeyCounts, slotsToCount } from './plans/settle-slots';
import type { RepairContext } from './repair-context';

/** Slots counted per pipeline. A server answers this many within a few milliseconds. */
const AT_ONCE = 2000;

/** Plans a repair from the current state of a topology. Changes nothing. @throws Failure */
export async function prepareRepair(
  means: Pick<RepairContext, 'monitor' | 'diagnostics'>,
  topologyId: string,
  repair: Repair,
): Promise<Planned> {
  const { monitor, diagnostics } = means;
  const engine = await monitor.connect();
  await monitor.askAll(topologyId);
  await diagnostics.examine(topologyId);
  const topology = existing(diagnostics.examined(topologyId));
  return checkOnNodes(monitor, topology, async (nodes) => {
    const planned = planRepair(
      repair,
      topology,
      await keyCounts(nodes, topology, slotsToCount(repair, topology)),
      repair.kind === 'fixAddress' ? await unfixableNetworks(engine, topology, repair.nodes) : [],
      repair.kind === 'startNodes' ? await outdatedMasters(monitor, topology, repair.nodes) : [],
    );
    const refusal = await refusalForUnasked(monitor, topology, repair);
    const fitted = refusal ?? (await fitToSetup(monitor, topology, planned));
    return fitted.kind === 'cannot' ? { ...fitted, commands: commandsOf(fitted, topology) } : fitted;
  });
}

/** The networks of these nodes in which the engine allows no fixed addresses. @throws Failure */
async function unfixableNetworks(
  engine: Engine,
  { nodes }: TopologySnapshot,
  ids: readonly string[],
): Promise<readonly string[]> {
  const containers = nodes.flatMap(({ id, evidence }) =>
    ids.includes(id) ? (evidence?.container ?? []) : [],
  );
  const places = new Map(
    containers.flatMap(({ imageId, networks }) =>
      networks.filter(({ address }) => address !== '').map((network) => [network.name, { imageId, network }]),
    ),
  );
  const asked = [...places.values()].map(async ({ imageId, network }) =>
    (await allowsFixedAddress(engine, imageId, network)) ? [] : [network.name],
  );
  return (await Promise.all(asked)).flat();
}

async function keyCounts(
  nodes: MigrationNodes,
  topology: TopologySnapshot,
  slots: readonly number[],
): Promise<KeyCounts> {
  const masters = slots.length > 0 ? mastersOf(topology) : [];
  const counted = masters.map(async ({ id }) => {
    const held = new Map<number, number>();
    for (let i = 0; i < slots.length; i += AT_ONCE) {
      const some = slots.slice(i, i + AT_ONCE);
      const counts = await countKeys(nodes.of(id), some);
      for (const [n, slot] of some.entries()) if (counts[n]) held.set(slot, counts[n]);
    }
    return [id, held] as const;
  });
  return new Map(await Promise.all(counted));
}

/** Repairs that decide who is master. */
const ROLES: readonly RepairKind[] = ['repoint', 'takeOver', 'monitorMaster'];

/** Repairs that decide who belongs to a cluster, or owns a slot. */
const MEMBERSHIP: readonly RepairKind[] = [
  'createCluster',
  'forgetNodes',
  'separateTwins',
  'coverSlots',
  'closeSlots',
  'agreeOnSlots',
  'returnKeys',
];

const isListedAsReplica = (node: NodeSnapshot, topology: TopologySnapshot): boolean =>
  mastersIn(topology).some(({ facts }) => facts.replicas.some(({ ip, port }) => isAt(node, ip, port)));

/** Refuses a repair if somebody who has a say in it cannot be asked. @throws NoRoute, NoReply */
async function refusalForUnasked(
  monitor: ServerAccess,
  topology: TopologySnapshot,
  repair: Repair,
): Promise<NoRepair | undefined> {
  if (![...ROLES, ...MEMBERSHIP].includes(repair.kind)) return undefined;
  const mayBeMaster = (node: NodeSnapshot): boolean =>
    node.intended !== 'sentinel' && !isListedAsReplica(node, topology);
  // Pointing a replica at the only master is nothing that a sentinel would undo, so not all sentinels have to answer.
  const masters = mastersOf(topology);
  const keepsMaster = repair.kind === 'repoint' && masters.length === 1;
  try {
    assertUnlocked(topology.nodes.filter(mayBeMaster));
    if (ROLES.includes(repair.kind) && !keepsMaster) await assertAllSentinels(monitor, topology);
    return undefined;
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    return noRepair(withCause(error), error.next);
  }
}
