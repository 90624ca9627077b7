import { claimedSlotsOf, hasMetClusterPeer } from '../../core/model/cluster-facts';
import { joinNames } from '../../core/model/node-names';
import { countSlots, formatSlots, SLOT_COUNT } from '../../core/model/slot-ranges';
import { slotOwners } from '../../core/model/slots/slot-owners';
import { text } from '../../core/model/text';
import { mastersOf, slotOwningMasters } from '../../core/model/topology';
import { directReplicasOf, EXERCISE_MASTER_COUNT, MIN_SLOTS_PER_MASTER } from './nodes';
import { checkReplicationLinksAreUp } from './replication-goals';
import {
  chainGoalChecks,
  checkAllNodesRespond,
  type GoalCheck,
  mistakeShortcoming,
  shortcomingForNodes,
  unfinishedShortcoming,
} from './shortcoming';

const checkAllKnowEachOther: GoalCheck = ({ nodes }) => {
  const [largestGroup = []] = nodes
    .map((node) => nodes.filter((other) => hasMetClusterPeer(node, other) && hasMetClusterPeer(other, node)))
    .sort((a, b) => b.length - a.length);
  const [groupNode] = largestGroup;
  if (groupNode && largestGroup.length < nodes.length) {
    const unmetNodes = nodes.filter((node) => !largestGroup.includes(node));
    return unfinishedShortcoming(
      text('{0} has not met {1}. Introduce them.', groupNode.name, joinNames(unmetNodes)),
    );
  }
  return shortcomingForNodes(
    nodes.filter((node) => !nodes.every((other) => hasMetClusterPeer(node, other))),
    (names) => text('Wait a few seconds for {0} to discover all other nodes.', names),
  );
};

export const checkClusterNodesHaveMet: GoalCheck = chainGoalChecks(
  checkAllNodesRespond,
  checkAllKnowEachOther,
);

const checkThreeMasters: GoalCheck = (snapshot) => {
  const masters = mastersOf(snapshot);
  const [masterWithSpareReplica] = masters.filter((master) => directReplicasOf(master, snapshot).length > 1);
  const spareReplica = masterWithSpareReplica && directReplicasOf(masterWithSpareReplica, snapshot).at(-1);
  const mastersWithoutReplica = masters.filter((master) => directReplicasOf(master, snapshot).length === 0);
  const mastersWithSlots = slotOwningMasters(snapshot);
  if (mastersWithSlots.length > EXERCISE_MASTER_COUNT)
    return mistakeShortcoming(
      text(
        '{0} masters have slots, and a node with slots cannot become a replica. Run CLUSTER FLUSHSLOTS on all but three.',
        mastersWithSlots.length,
      ),
    );
  if (spareReplica && masters.length < EXERCISE_MASTER_COUNT)
    return mistakeShortcoming(
      text(
        'An election needs three masters, but this cluster has only {0}. Run CLUSTER RESET on {1} to make it a master again, then introduce it to the cluster again.',
        masters.length,
        spareReplica.name,
      ),
    );
  if (spareReplica && mastersWithoutReplica[0])
    return mistakeShortcoming(
      text(
        '{0} has {1} replicas and {2} has none. Make {3} a replica of {2}.',
        masterWithSpareReplica.name,
        directReplicasOf(masterWithSpareReplica, snapshot).length,
        mastersWithoutReplica[0].name,
        spareReplica.name,
      ),
    );
  return shortcomingForNodes(mastersWithoutReplica, (names) =>
    text('Masters without a replica: {0}. Form pairs of one master and one replica.', names),
  );
};

/** Six nodes, no master without a replica and none with two: that makes three pairs. */
export const checkThreeMasterReplicaPairs: GoalCheck = chainGoalChecks(
  checkThreeMasters,
  checkReplicationLinksAreUp,
);

const checkSlotBalance: GoalCheck = (snapshot) => {
  const { unservedCount } = slotOwners(snapshot);
  const shares = mastersOf(snapshot)
    .map((node) => ({ name: node.name, count: countSlots(claimedSlotsOf(node)) }))
    .sort((a, b) => a.count - b.count);
  const missingSlotCount = shares.reduce(
    (sum, { count }) => sum + Math.max(0, MIN_SLOTS_PER_MASTER - count),
    0,
  );
  const smallestShare = shares[0];
  const largestShare = shares.at(-1);
  if (missingSlotCount <= unservedCount || !smallestShare || !largestShare) return [];
  return mistakeShortcoming(
    text(
      '{0} has {1} slots and {2} has {3}, but each master needs about a third of all slots. Release the extra slots with CLUSTER DELSLOTSRANGE: run it first on the master that owns them, then on every other node.',
      largestShare.name,
      largestShare.count,
      smallestShare.name,
      smallestShare.count,
    ),
  );
};

const checkAllSlotsAssigned: GoalCheck = (snapshot) => {
  const { unservedSlots: unserved } = slotOwners(snapshot);
  if (unserved.length === 0) return [];
  const mastersWithoutSlots = mastersOf(snapshot).filter((master) => claimedSlotsOf(master).length === 0);
  return unfinishedShortcoming(
    mastersWithoutSlots.length > 0
      ? text(
          'Slots {0} have no owner. Assign them to {1}.',
          formatSlots(unserved),
          joinNames(mastersWithoutSlots),
        )
      : text('Slots {0} have no owner. Assign them to one of the masters.', formatSlots(unserved)),
  );
};

const checkClusterIsUp: GoalCheck = (snapshot) =>
  shortcomingForNodes(
    snapshot.nodes.filter(
      ({ pollResult }) =>
        pollResult.kind !== 'data' ||
        pollResult.cluster?.state !== 'ok' ||
        pollResult.cluster.slotsAssigned < SLOT_COUNT ||
        slotOwners(snapshot).disputedSlots.length > 0,
    ),
    (names) => text('Wait a few seconds for {0} to learn who serves each slot.', names),
  );

export const checkSlotsAreDistributed: GoalCheck = chainGoalChecks(
  checkSlotBalance,
  checkAllSlotsAssigned,
  checkClusterIsUp,
);
