import type { Repair } from '../../../core/model/rules/remedy';
import type { TopologySnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import { type Clustered, clusteredIn, clusterMasters } from './cluster';
import { claimSameSlot } from './meet';
import { noRepair, type Planned, plan } from './repair-plan';
import type { RepairStep } from './repair-step';
import type { Condition } from './step-condition';

const SEEN_MS = 20_000;

/**
 * Of the masters that share an epoch, all but one get a new one, one after another. Refused while two of them claim the
 * same slot: every node would believe the one with the newer epoch, and the other would delete its keys
 * (cluster_legacy.c, clusterUpdateSlotsConfigWith).
 */
export function planSeparateEpochs(repair: Repair, snapshot: TopologySnapshot): Planned {
  const masters = clusterMasters(snapshot);
  if (sharing(masters).length === 0) return noRepair(text('Every master already has a unique epoch.'));
  const contested = rivals(masters);
  if (contested)
    return noRepair(
      text(
        '{0} and {1} both own the same slots, so a new epoch would make one of them lose those slots',
        ...contested,
      ),
      text('First resolve who owns these slots.'),
    );
  const steps = epochSteps(snapshot);
  return steps
    ? plan(repair, steps)
    : noRepair(
        text(
          'All masters have the same epoch, which is the highest in the cluster. They resolve this themselves as soon as they can reach each other',
        ),
      );
}

/**
 * The steps that give each master a distinct epoch; empty if that is already the case, undefined if all share the
 * highest one. Only safe while no slot has two claimants.
 */
export function epochSteps(snapshot: TopologySnapshot): RepairStep[] | undefined {
  const masters = clusterMasters(snapshot);
  const doubled = sharing(masters);
  const [first] = doubled;
  if (!first) return [];
  const highest = Math.max(...masters.map((m) => Math.max(m.view.currentEpoch, m.self.configEpoch)));
  if (first.self.configEpoch !== highest || highest === 0) return doubled.map(bump);
  // A node that already has the highest epoch does not get a new one (cluster_legacy.c, CLUSTER BUMPEPOCH: STILL).
  const ahead = masters.find((m) => m.self.configEpoch !== highest);
  return ahead && [ahead, ...doubled].map(bump);
}

/** Masters whose epoch is also that of a master earlier in the list. */
const sharing = (masters: readonly Clustered[]) =>
  masters.filter((m, i) => masters.slice(0, i).some((o) => o.self.configEpoch === m.self.configEpoch));

/** The names of two masters that claim the same slot. */
function rivals(masters: readonly Clustered[]): [string, string] | undefined {
  for (const [i, a] of masters.entries())
    for (const b of masters.slice(i + 1)) if (claimSameSlot(a, b)) return [a.node.name, b.node.name];
  return undefined;
}

function bump(m: Clustered): RepairStep {
  return {
    kind: 'command',
    what: text('{0} gets a new epoch', m.node.name),
    node: m.place,
    commands: [['CLUSTER', 'BUMPEPOCH']],
    until: epochSeen(m),
  };
}

/**
 * The next master must know the new epoch, or it would choose the same one. Masters in contact also resolve equal
 * epochs by themselves; if they have done so meanwhile, the condition is met.
 */
function epochSeen(m: Clustered): Condition {
  return {
    what: text('All masters know the new epoch of {0}', m.node.name),
    withinMs: SEEN_MS,
    lacks: (now) => {
      const own = clusteredIn(now).find((n) => n.self.id === m.self.id)?.self.configEpoch ?? 0;
      if (own <= m.self.configEpoch)
        return sharing(clusterMasters(now)).length === 0 ? undefined : `${m.node.name}: still epoch ${own}`;
      const behind = clusterMasters(now).find((n) => n.view.currentEpoch < own);
      return behind && `${behind.node.name} knows epoch ${behind.view.currentEpoch}, not ${own}`;
    },
  };
}
