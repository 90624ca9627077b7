import { Failure, withCause } from '../../core/model/failure';
import type { Repair, RepairKind } from '../../core/model/rules/remedy';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { isAt, mastersOf } from '../../core/model/topology';
import type { ServerAccess } from '../../core/monitor/roles';
import { assertAllSentinels } from '../../topologies/failover/find-sentinels';
import { assertUnlocked } from '../../topologies/failover/unaccounted';
import { type NoRepair, noRepair } from './plans/repair-plan';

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

const isListedAsReplica = (node: NodeSnapshot, { nodes }: TopologySnapshot): boolean =>
  nodes.some(
    ({ answer }) =>
      answer.kind === 'data' &&
      answer.replication.role === 'master' &&
      answer.replication.replicas.some(({ ip, port }) => isAt(node, ip, port)),
  );

/** Refuses a repair if somebody who has a say in it cannot be asked. @throws NoRoute, NoReply */
export async function refusalForUnasked(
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
