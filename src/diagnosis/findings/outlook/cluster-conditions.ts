import { isPeerReachable } from '../../../core/model/answers/peer-reports';
import { isMasterReportedByPeer, ownSlots } from '../../../core/model/cluster-facts';
import { isMerelyUnasked } from '../../../core/model/health/node-health';
import { joinFirstNames } from '../../../core/model/node-names';
import { isMajority } from '../../../core/model/sizes';
import type { ClusterPeer, TopologySnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import { findNodeAt } from '../../../core/model/topology';
import { clusterMembersIn } from '../../cluster-views';
import { replicasIn, shardsIn } from '../../roles';
import {
  type ConditionDefinition,
  type ConditionObjection,
  checkAllResponded,
  checkSeparateContainers,
  isHaltedAt,
  loginsCondition,
  MASTER_HALTED,
  notChecked,
  unavailableOn,
  violatedOn,
  writesCondition,
} from './common-conditions';
import { neverFailsOver } from './failover-readiness';

/** The masters with slots. Those that are `halted` look well to the others until the node timeout has passed. */
function votingMastersIn(
  snapshot: TopologySnapshot,
): Record<'all' | 'up' | 'halted', readonly ClusterPeer[]> {
  const all = clusterMembersIn(snapshot)[0]?.view.peers.filter(({ slots }) => slots.length > 0) ?? [];
  const halted = all.filter((peer) => isHaltedPeer(peer, snapshot));
  return {
    all,
    up: all.filter((peer) => isPeerReachable(peer) && !halted.includes(peer)),
    halted: halted.filter(({ flags }) => !flags.includes('fail')),
  };
}

const isHaltedPeer = ({ id, ip, port }: ClusterPeer, snapshot: TopologySnapshot): boolean =>
  !clusterMembersIn(snapshot).some(({ view }) => view.myId === id) &&
  isHaltedAt(snapshot, snapshot.nodes, ip, port);

/** Whether a master has just halted, and enough are left to elect its successor. */
function isElectionDue(snapshot: TopologySnapshot): boolean {
  const { all, up, halted } = votingMastersIn(snapshot);
  return halted.length > 0 && isMajority(up.length, all.length);
}

const majorityCondition: ConditionDefinition = {
  id: 'quorum',
  what: text('If any one master fails, a majority of the masters can still vote'),
  rules: ['lost-majority', 'too-few-masters'],
  isSurvivable: (violations, snapshot) => violations.length === 0 && isElectionDue(snapshot),
  check: (snapshot) => {
    if (clusterMembersIn(snapshot).length === 0)
      return notChecked(text('{0} is not available on {1}', 'CLUSTER NODES', joinFirstNames(snapshot.nodes)));
    if (isElectionDue(snapshot)) return MASTER_HALTED;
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

const busCondition: ConditionDefinition = {
  id: 'votes',
  what: text('The nodes reach each other over the cluster bus'),
  rules: ['bus-unreachable', 'cut-peers', 'drifted-address'],
  // An election needs only most of the masters.
  isSurvivable: () => true,
  check: (snapshot) => checkViewsAvailable(snapshot) ?? checkPingReplies(snapshot),
};

/** A link that is still being opened, as to a wrong announced address, is listed as connected. */
function checkPingReplies(snapshot: TopologySnapshot): ConditionObjection {
  const members = clusterMembersIn(snapshot);
  const suspectedIds = new Set(
    members.flatMap(({ view }) =>
      view.peers.filter(({ flags }) => flags.includes('fail?')).map(({ id }) => id),
    ),
  );
  return violatedOn(
    members.filter(({ view }) => suspectedIds.has(view.myId)).map(({ node }) => node),
    (names) => text('other nodes get no reply to their pings from {0}', names),
  );
}

const membershipCondition: ConditionDefinition = {
  id: 'peers',
  what: text('The nodes agree on the members and their slots'),
  rules: ['same-node-id', 'not-in-cluster', 'cluster-never-created', 'two-owners', 'views-differ'],
  isSurvivable: () => true,
  check: checkViewsAvailable,
};

function checkViewsAvailable({ nodes }: TopologySnapshot): ConditionObjection {
  return (
    checkAllResponded(nodes) ??
    unavailableOn(nodes, 'CLUSTER NODES', ({ answer }) => answer.kind === 'data' && !answer.cluster)
  );
}

/** The halted masters whose replicas are all halted too. */
function mastersOfHaltedShards(snapshot: TopologySnapshot): { readonly name: string }[] {
  const peers = clusterMembersIn(snapshot)[0]?.view.peers ?? [];
  return votingMastersIn(snapshot)
    .halted.filter(({ id }) => peers.every((peer) => peer.masterId !== id || isHaltedPeer(peer, snapshot)))
    .map(({ ip, port }) => findNodeAt(snapshot, ip, port) ?? { name: `${ip}:${port}` });
}

const clusterCandidateCondition: ConditionDefinition = {
  id: 'candidate',
  what: text('Every master has a replica that can be elected'),
  rules: ['bare-master', 'failover-disabled'],
  check: (snapshot) => {
    const linkedReplicas = new Set(
      replicasIn(snapshot).flatMap(({ node, replication }) => (replication.link === 'up' ? node : [])),
    );
    const mastersWithoutCandidate = shardsIn(snapshot).flatMap(({ master, replicas }) =>
      master &&
      (ownSlots(master).length > 0 || isMasterReportedByPeer(master, snapshot)) &&
      !replicas.some(
        (node) => (linkedReplicas.has(node) && !neverFailsOver(node)) || isMerelyUnasked(node, snapshot),
      )
        ? master
        : [],
    );
    return (
      violatedOn([...mastersWithoutCandidate, ...mastersOfHaltedShards(snapshot)], (names) =>
        text('{0} would have no replica to elect', names),
      ) ??
      checkSeparateContainers(snapshot) ??
      checkViewsAvailable(snapshot)
    );
  },
};

/** The conditions for a failover in a cluster, according to cluster_legacy.c. */
export const CLUSTER_CONDITIONS: readonly ConditionDefinition[] = [
  majorityCondition,
  busCondition,
  membershipCondition,
  clusterCandidateCondition,
  { ...loginsCondition, rules: [...loginsCondition.rules, 'blocked-commands'] },
  writesCondition,
];
