import { claimedSlotsOf, isMasterAccordingToPeers } from '../../../core/model/cluster-facts';
import { isUnpolledWithoutProblem } from '../../../core/model/health/node-health';
import { joinFirstThreeNames } from '../../../core/model/node-names';
import { isPeerReachable } from '../../../core/model/poll-results/peer-reports';
import { isMajority } from '../../../core/model/sizes';
import type { ClusterPeer, TopologySnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import { findNodeAt } from '../../../core/model/topology';
import { clusterMembersIn } from '../../cluster-views';
import { replicasIn, shardsIn } from '../../roles';
import {
  checkAllResponded,
  checkSeparateContainers,
  type FailoverConditionDefinition,
  isStoppedOrPausedAt,
  MASTER_DOWN_OUTCOME,
  newMasterLoginCondition,
  newMasterWritesCondition,
  notCheckedIfCommandUnavailable,
  notCheckedOutcome,
  type UnconfirmedOutcome,
  violatedOutcomeIfAny,
} from './common-conditions';
import { hasFailoverDisabled } from './failover-readiness';

/**
 * The masters with slots. The `halted` ones are stopped or paused, but look well to the others until the node timeout
 * has passed.
 */
function votingMastersIn(
  snapshot: TopologySnapshot,
): Record<'all' | 'up' | 'halted', readonly ClusterPeer[]> {
  const all = clusterMembersIn(snapshot)[0]?.view.peers.filter(({ slots }) => slots.length > 0) ?? [];
  const halted = all.filter((peer) => isStoppedOrPausedPeer(peer, snapshot));
  return {
    all,
    up: all.filter((peer) => isPeerReachable(peer) && !halted.includes(peer)),
    halted: halted.filter(({ flags }) => !flags.includes('fail')),
  };
}

const isStoppedOrPausedPeer = ({ id, ip, port }: ClusterPeer, snapshot: TopologySnapshot): boolean =>
  !clusterMembersIn(snapshot).some(({ view }) => view.myId === id) &&
  isStoppedOrPausedAt(snapshot, snapshot.nodes, ip, port);

/** Whether a master has just halted, and enough are left to elect its successor. */
function isElectionDue(snapshot: TopologySnapshot): boolean {
  const { all, up, halted } = votingMastersIn(snapshot);
  return halted.length > 0 && isMajority(up.length, all.length);
}

const majorityCondition: FailoverConditionDefinition = {
  id: 'quorum',
  description: text('If any one master fails, a majority of the masters can still vote'),
  violatingRuleIds: ['lost-majority', 'too-few-masters'],
  canFailOverAnyway: (violations, snapshot) => violations.length === 0 && isElectionDue(snapshot),
  check: (snapshot) => {
    if (clusterMembersIn(snapshot).length === 0)
      return notCheckedOutcome(
        text('{0} is not available on {1}', 'CLUSTER NODES', joinFirstThreeNames(snapshot.nodes)),
      );
    if (isElectionDue(snapshot)) return MASTER_DOWN_OUTCOME;
    const { all, up, halted } = votingMastersIn(snapshot);
    const remainingVoters = halted.length > 0 ? up.length : Math.max(0, up.length - 1);
    return isMajority(remainingVoters, all.length)
      ? undefined
      : {
          outcome: 'violated',
          reason: text('{0} of {1} masters would be left', remainingVoters, all.length),
        };
  },
};

const busCondition: FailoverConditionDefinition = {
  id: 'votes',
  description: text('The nodes reach each other over the cluster bus'),
  violatingRuleIds: ['bus-unreachable', 'cut-peers', 'drifted-address'],
  // An election needs only most of the masters.
  canFailOverAnyway: () => true,
  check: (snapshot) => checkViewsAvailable(snapshot) ?? checkPingReplies(snapshot),
};

/** A link that is still being opened, as to a wrong announced address, is listed as connected. */
function checkPingReplies(snapshot: TopologySnapshot): UnconfirmedOutcome {
  const members = clusterMembersIn(snapshot);
  const suspectedIds = new Set(
    members.flatMap(({ view }) =>
      view.peers.filter(({ flags }) => flags.includes('fail?')).map(({ id }) => id),
    ),
  );
  return violatedOutcomeIfAny(
    members.filter(({ view }) => suspectedIds.has(view.myId)).map(({ node }) => node),
    (names) => text('other nodes get no reply to their pings from {0}', names),
  );
}

const membershipCondition: FailoverConditionDefinition = {
  id: 'peers',
  description: text('The nodes agree on the members and their slots'),
  violatingRuleIds: ['same-node-id', 'not-in-cluster', 'cluster-never-created', 'two-owners', 'views-differ'],
  canFailOverAnyway: () => true,
  check: checkViewsAvailable,
};

function checkViewsAvailable({ nodes }: TopologySnapshot): UnconfirmedOutcome {
  return (
    checkAllResponded(nodes) ??
    notCheckedIfCommandUnavailable(
      nodes,
      'CLUSTER NODES',
      ({ pollResult }) => pollResult.kind === 'data' && !pollResult.cluster,
    )
  );
}

/** The stopped or paused masters whose replicas are all stopped or paused too. */
function mastersOfStoppedShards(snapshot: TopologySnapshot): { readonly name: string }[] {
  const peers = clusterMembersIn(snapshot)[0]?.view.peers ?? [];
  return votingMastersIn(snapshot)
    .halted.filter(({ id }) =>
      peers.every((peer) => peer.masterId !== id || isStoppedOrPausedPeer(peer, snapshot)),
    )
    .map(({ ip, port }) => findNodeAt(snapshot, ip, port) ?? { name: `${ip}:${port}` });
}

const clusterCandidateCondition: FailoverConditionDefinition = {
  id: 'candidate',
  description: text('Every master has a replica that can be elected'),
  violatingRuleIds: ['bare-master', 'failover-disabled'],
  check: (snapshot) => {
    const linkedReplicas = new Set(
      replicasIn(snapshot).flatMap(({ node, replication }) => (replication.linkStatus === 'up' ? node : [])),
    );
    const mastersWithoutCandidate = shardsIn(snapshot).flatMap(({ master, replicas }) =>
      master &&
      (claimedSlotsOf(master).length > 0 || isMasterAccordingToPeers(master, snapshot)) &&
      !replicas.some(
        (node) =>
          (linkedReplicas.has(node) && !hasFailoverDisabled(node)) ||
          isUnpolledWithoutProblem(node, snapshot),
      )
        ? master
        : [],
    );
    return (
      violatedOutcomeIfAny([...mastersWithoutCandidate, ...mastersOfStoppedShards(snapshot)], (names) =>
        text('{0} would have no replica to elect', names),
      ) ??
      checkSeparateContainers(snapshot) ??
      checkViewsAvailable(snapshot)
    );
  },
};

/** The conditions for a failover in a cluster, according to cluster_legacy.c. */
export const CLUSTER_FAILOVER_CONDITIONS: readonly FailoverConditionDefinition[] = [
  majorityCondition,
  busCondition,
  membershipCondition,
  clusterCandidateCondition,
  {
    ...newMasterLoginCondition,
    violatingRuleIds: [...newMasterLoginCondition.violatingRuleIds, 'blocked-commands'],
  },
  newMasterWritesCondition,
];
