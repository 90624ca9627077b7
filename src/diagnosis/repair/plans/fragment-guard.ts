import type { Repair, RepairKind } from '../../../core/model/rules/remedy';
import type { Doubt, TopologySnapshot } from '../../../core/model/snapshot';
import { sourceCan } from '../../../core/model/sources';
import { type Text, text } from '../../../core/model/text';
import { userAction } from '../../../core/model/user-actions';
import { type NoRepair, noRepair } from './repair-plan';

/** The repairs that would give a fragment slots, a quorum or a master that conflicts with those of the rest. */
const UNSAFE: Readonly<Record<Doubt['about'], readonly RepairKind[]>> = {
  cluster: ['coverSlots', 'agreeOnSlots', 'createCluster', 'takeOver'],
  master: ['takeOver', 'setQuorum'],
  sentinels: ['setQuorum', 'takeOver'],
  replica: [],
};

/** Refuses a repair that is right only if no server of the topology is missing from the snapshot. */
export function fragmentRefusal({ kind }: Repair, snapshot: TopologySnapshot): NoRepair | undefined {
  const { doubt, name } = snapshot;
  if (!doubt || !UNSAFE[doubt.about].includes(kind)) return undefined;
  return noRepair(
    text('{0} may be only a part of a larger topology, and this repair would split that topology', name),
    howToSettle(snapshot, doubt),
  );
}

/** How the user says what belongs to a topology. */
export function howToSettle(snapshot: TopologySnapshot, { containers }: Doubt): Text {
  const { nodes } = snapshot;
  if (!sourceCan(snapshot, 'members'))
    return text('Specify the addresses of the other nodes too: {0}', 'redis://HOST:PORT,HOST:PORT');
  const alone = text('If the topology has no other nodes, confirm that with {0}.', userAction('standsAlone'));
  if (containers.length === 0) return text('Start the other nodes. {0}', alone);
  const names = [...new Set([...nodes.flatMap(({ container }) => container?.name ?? []), ...containers])];
  return text(
    'If these containers belong to one topology, use {0} ({1}). {2}',
    userAction('belongsTo'),
    names.join(','),
    alone,
  );
}
