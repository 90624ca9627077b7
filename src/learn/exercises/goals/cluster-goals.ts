import { knows, ownSlots } from '../../../core/model/cluster-facts';
import { namesOf } from '../../../core/model/node-names';
import { countSlots, formatSlots, SLOT_COUNT } from '../../../core/model/slot-ranges';
import { slotOwners } from '../../../core/model/slots/slot-owners';
import { text } from '../../../core/model/text';
import { mastersOf, votingMasters } from '../../../core/model/topology';
import { CLUSTER_MASTERS, MIN_SLOTS, replicasOf } from './nodes';
import { linksAreUp } from './replication-goals';
import { allRespond, type Check, inTurn, mistake, notYet, ofNodes } from './shortcoming';

const allKnowEachOther: Check = ({ nodes }) => {
  const [largest = []] = nodes
    .map((node) => nodes.filter((other) => knows(node, other) && knows(other, node)))
    .sort((a, b) => b.length - a.length);
  const [host] = largest;
  if (host && largest.length < nodes.length) {
    const strangers = nodes.filter((node) => !largest.includes(node));
    return notYet(text('{0} has not met {1}. Introduce them.', host.name, namesOf(strangers)));
  }
  return ofNodes(
    nodes.filter((node) => !nodes.every((other) => knows(node, other))),
    (names) => text('Wait a few seconds for {0} to discover all other nodes.', names),
  );
};

export const allHaveMet: Check = inTurn(allRespond, allKnowEachOther);

const threeMasters: Check = (snapshot) => {
  const masters = mastersOf(snapshot);
  const [crowded] = masters.filter((master) => replicasOf(master, snapshot).length > 1);
  const spare = crowded && replicasOf(crowded, snapshot).at(-1);
  const bare = masters.filter((master) => replicasOf(master, snapshot).length === 0);
  const voters = votingMasters(snapshot);
  if (voters.length > CLUSTER_MASTERS)
    return mistake(
      text(
        '{0} masters have slots, and a node with slots cannot become a replica. Run CLUSTER FLUSHSLOTS on all but three.',
        voters.length,
      ),
    );
  if (spare && masters.length < CLUSTER_MASTERS)
    return mistake(
      text(
        'An election needs three masters, but this cluster has only {0}. Run CLUSTER RESET on {1} to make it a master again, then introduce it to the cluster again.',
        masters.length,
        spare.name,
      ),
    );
  if (spare && bare[0])
    return mistake(
      text(
        '{0} has {1} replicas and {2} has none. Make {3} a replica of {2}.',
        crowded.name,
        replicasOf(crowded, snapshot).length,
        bare[0].name,
        spare.name,
      ),
    );
  return ofNodes(bare, (names) =>
    text('Masters without a replica: {0}. Form pairs of one master and one replica.', names),
  );
};

/** Six nodes, no master without a replica and none with two: that makes three pairs. */
export const threePairs: Check = inTurn(threeMasters, linksAreUp);

const fairShares: Check = (snapshot) => {
  const { unservedCount } = slotOwners(snapshot);
  const shares = mastersOf(snapshot)
    .map((node) => ({ name: node.name, count: countSlots(ownSlots(node)) }))
    .sort((a, b) => a.count - b.count);
  const missing = shares.reduce((sum, { count }) => sum + Math.max(0, MIN_SLOTS - count), 0);
  const poorest = shares[0];
  const richest = shares.at(-1);
  if (missing <= unservedCount || !poorest || !richest) return [];
  return mistake(
    text(
      '{0} has {1} slots and {2} has {3}, but each master needs about a third of all slots. Release the extra slots with CLUSTER DELSLOTSRANGE: run it first on the master that owns them, then on every other node.',
      richest.name,
      richest.count,
      poorest.name,
      poorest.count,
    ),
  );
};

const allAssigned: Check = (snapshot) => {
  const { unserved } = slotOwners(snapshot);
  if (unserved.length === 0) return [];
  const empty = mastersOf(snapshot).filter((master) => ownSlots(master).length === 0);
  return notYet(
    empty.length > 0
      ? text('Slots {0} have no owner. Assign them to {1}.', formatSlots(unserved), namesOf(empty))
      : text('Slots {0} have no owner. Assign them to one of the masters.', formatSlots(unserved)),
  );
};

const clusterIsUp: Check = (snapshot) =>
  ofNodes(
    snapshot.nodes.filter(
      ({ answer }) =>
        answer.kind !== 'data' ||
        answer.cluster?.state !== 'ok' ||
        answer.cluster.slotsAssigned < SLOT_COUNT ||
        slotOwners(snapshot).disputed.length > 0,
    ),
    (names) => text('Wait a few seconds for {0} to learn who serves each slot.', names),
  );

export const slotsAreShared: Check = inTurn(fairShares, allAssigned, clusterIsUp);
