import type { Repair, RepairKind } from '../../core/model/rules/remedy';
import type { GroupingUncertainty, TopologySnapshot } from '../../core/model/snapshot';
import { sourceHasAbility } from '../../core/model/sources';
import { type Text, text } from '../../core/model/text';
import { userActionTitle } from '../../core/model/user-actions';
import { type RepairRefusal, refuseRepair } from './repair-plan';

/** The repairs that would give a fragment slots, a quorum or a master that conflicts with those of the rest. */
const UNSAFE_REPAIRS_BY_DOUBT: Readonly<Record<GroupingUncertainty['kind'], readonly RepairKind[]>> = {
  cluster: ['coverSlots', 'agreeOnSlots', 'createCluster', 'takeOver'],
  master: ['takeOver', 'setQuorum'],
  sentinels: ['setQuorum', 'takeOver'],
  replica: [],
};

/** Refuses a repair that is right only if no server of the topology is missing from the snapshot. */
export function refuseIfTopologyMayBeIncomplete(
  { kind }: Repair,
  snapshot: TopologySnapshot,
): RepairRefusal | undefined {
  const { groupingUncertainty: doubt, name } = snapshot;
  if (!doubt || !UNSAFE_REPAIRS_BY_DOUBT[doubt.kind].includes(kind)) return undefined;
  return refuseRepair(
    text('{0} may be only a part of a larger topology, and this repair would split that topology', name),
    adviseOnMembership(snapshot, doubt),
  );
}

/** Advice on how the user can state which servers belong to a topology. */
export function adviseOnMembership(
  snapshot: TopologySnapshot,
  { candidateContainerNames: containers }: GroupingUncertainty,
): Text {
  const { nodes } = snapshot;
  if (!sourceHasAbility(snapshot, 'members'))
    return text('Specify the addresses of the other nodes too: {0}', 'redis://HOST:PORT,HOST:PORT');
  const standsAloneAdvice = text(
    'If the topology has no other nodes, confirm that with {0}.',
    userActionTitle('standsAlone'),
  );
  if (containers.length === 0) return text('Start the other nodes. {0}', standsAloneAdvice);
  const names = [...new Set([...nodes.flatMap(({ container }) => container?.name ?? []), ...containers])];
  return text(
    'If these containers belong to one topology, use {0} ({1}). {2}',
    userActionTitle('belongsTo'),
    names.join(','),
    standsAloneAdvice,
  );
}
