import type { Repair } from '../../core/model/rules/remedy';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { type AddressedClusterMember, respondingClusterMasters, sortedClusterMembersIn } from './cluster';
import { claimSameSlot } from './meet';
import { createRepairPlan, type RepairPlanResult, refuseRepair } from './repair-plan';
import type { RepairStep } from './repair-step';
import type { StepCondition } from './step-condition';

const EPOCH_GOSSIP_TIMEOUT_MS = 20_000;

/**
 * Of the masters that share an epoch, all but one get a new one, one after another. Refused while two of them claim the
 * same slot: every node would believe the one with the newer epoch, and the other would delete its keys
 * (cluster_legacy.c, clusterUpdateSlotsConfigWith).
 */
export function planSeparateEpochs(repair: Repair, snapshot: TopologySnapshot): RepairPlanResult {
  const masters = respondingClusterMasters(snapshot);
  if (mastersWithDuplicateEpoch(masters).length === 0)
    return refuseRepair(text('Every master already has a unique epoch.'));
  const rivalNames = findMastersClaimingSameSlot(masters);
  if (rivalNames)
    return refuseRepair(
      text(
        '{0} and {1} both own the same slots, so a new epoch would make one of them lose those slots',
        ...rivalNames,
      ),
      text('First resolve who owns these slots.'),
    );
  const steps = distinctEpochSteps(snapshot);
  return steps
    ? createRepairPlan(repair, steps)
    : refuseRepair(
        text(
          'All masters have the same epoch, which is the highest in the cluster. They resolve this themselves as soon as they can reach each other',
        ),
      );
}

/**
 * The steps that give each master a distinct epoch; empty if that is already the case, undefined if all share the
 * highest one. Only safe while no slot has two claimants.
 */
export function distinctEpochSteps(snapshot: TopologySnapshot): RepairStep[] | undefined {
  const masters = respondingClusterMasters(snapshot);
  const duplicates = mastersWithDuplicateEpoch(masters);
  const [first] = duplicates;
  if (!first) return [];
  const highestEpoch = Math.max(
    ...masters.map((master) => Math.max(master.view.currentEpoch, master.ownEntry.configEpoch)),
  );
  if (first.ownEntry.configEpoch !== highestEpoch || highestEpoch === 0) return duplicates.map(bumpEpochStep);
  // A node that already has the highest epoch does not get a new one (cluster_legacy.c, CLUSTER BUMPEPOCH: STILL).
  const lowerEpochMaster = masters.find((master) => master.ownEntry.configEpoch !== highestEpoch);
  return lowerEpochMaster && [lowerEpochMaster, ...duplicates].map(bumpEpochStep);
}

/** Masters whose epoch is also that of a master earlier in the list. */
const mastersWithDuplicateEpoch = (masters: readonly AddressedClusterMember[]) =>
  masters.filter((master, i) =>
    masters.slice(0, i).some((o) => o.ownEntry.configEpoch === master.ownEntry.configEpoch),
  );

/** The names of two masters that claim the same slot. */
function findMastersClaimingSameSlot(
  masters: readonly AddressedClusterMember[],
): [string, string] | undefined {
  for (const [i, master] of masters.entries())
    for (const laterMaster of masters.slice(i + 1))
      if (claimSameSlot(master, laterMaster)) return [master.node.name, laterMaster.node.name];
  return undefined;
}

function bumpEpochStep(master: AddressedClusterMember): RepairStep {
  return {
    kind: 'command',
    what: text('{0} gets a new epoch', master.node.name),
    node: master.ref,
    commands: [['CLUSTER', 'BUMPEPOCH']],
    until: epochPropagatedCondition(master),
  };
}

/**
 * The next master must know the new epoch, or it would choose the same one. Masters in contact also resolve equal
 * epochs by themselves; if they have done so meanwhile, the condition is met.
 */
function epochPropagatedCondition(master: AddressedClusterMember): StepCondition {
  return {
    what: text('All masters know the new epoch of {0}', master.node.name),
    timeoutMs: EPOCH_GOSSIP_TIMEOUT_MS,
    describeUnmet: (snapshot) => {
      const newEpoch =
        sortedClusterMembersIn(snapshot).find((n) => n.ownEntry.id === master.ownEntry.id)?.ownEntry
          .configEpoch ?? 0;
      if (newEpoch <= master.ownEntry.configEpoch)
        return mastersWithDuplicateEpoch(respondingClusterMasters(snapshot)).length === 0
          ? undefined
          : `${master.node.name}: still epoch ${newEpoch}`;
      const outdatedMaster = respondingClusterMasters(snapshot).find((n) => n.view.currentEpoch < newEpoch);
      return (
        outdatedMaster &&
        `${outdatedMaster.node.name} knows epoch ${outdatedMaster.view.currentEpoch}, not ${newEpoch}`
      );
    },
  };
}
