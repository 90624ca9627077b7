import { isReached } from '../../../core/model/answers/peer-reports';
import { isMasterElsewhere, ownSlots } from '../../../core/model/cluster-facts';
import { isMerelyUnasked } from '../../../core/model/health/node-health';
import { someNames } from '../../../core/model/node-names';
import { isMajority } from '../../../core/model/sizes';
import type { ClusterPeer, TopologySnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import { nodeAt } from '../../../core/model/topology';
import { membersIn } from '../cluster/cluster-views';
import { replicasIn, shardsIn } from '../roles';
import {
  type Definition,
  type Doubt,
  inOneContainer,
  isHaltedAt,
  logins,
  MASTER_HALTED,
  notChecked,
  unanswered,
  unavailableOn,
  violatedOn,
  writes,
} from './common-conditions';
import { neverFailsOver } from './failover-readiness';

/** The masters with slots. Those that are `halted` look well to the others until the node timeout has passed. */
function votersIn(snapshot: TopologySnapshot): Record<'all' | 'up' | 'halted', readonly ClusterPeer[]> {
  const all = membersIn(snapshot)[0]?.view.peers.filter(({ slots }) => slots.length > 0) ?? [];
  const halted = all.filter((peer) => isHaltedPeer(peer, snapshot));
  return {
    all,
    up: all.filter((peer) => isReached(peer) && !halted.includes(peer)),
    halted: halted.filter(({ flags }) => !flags.includes('fail')),
  };
}

const isHaltedPeer = ({ id, ip, port }: ClusterPeer, snapshot: TopologySnapshot): boolean =>
  !membersIn(snapshot).some(({ view }) => view.myId === id) && isHaltedAt(snapshot, snapshot.nodes, ip, port);

/** Whether a master has just halted, and enough are left to elect its successor. */
function isElectionDue(snapshot: TopologySnapshot): boolean {
  const { all, up, halted } = votersIn(snapshot);
  return halted.length > 0 && isMajority(up.length, all.length);
}

const majority: Definition = {
  id: 'quorum',
  what: text('If any one master fails, a majority of the masters can still vote'),
  rules: ['lost-majority', 'too-few-masters'],
  isSurvivable: (against, snapshot) => against.length === 0 && isElectionDue(snapshot),
  doubt: (snapshot) => {
    if (membersIn(snapshot).length === 0)
      return notChecked(text('{0} is not available on {1}', 'CLUSTER NODES', someNames(snapshot.nodes)));
    if (isElectionDue(snapshot)) return MASTER_HALTED;
    const { all, up, halted } = votersIn(snapshot);
    const left = halted.length > 0 ? up.length : Math.max(0, up.length - 1);
    return isMajority(left, all.length)
      ? undefined
      : { outcome: 'violated', reason: text('{0} of {1} masters would be left', left, all.length) };
  },
};

const bus: Definition = {
  id: 'votes',
  what: text('The nodes reach each other over the cluster bus'),
  rules: ['bus-unreachable', 'cut-peers', 'drifted-address'],
  // An election needs only most of the masters.
  isSurvivable: () => true,
  doubt: (snapshot) => withoutViews(snapshot) ?? unheard(snapshot),
};

/** A link that is still being opened, as to a wrong announced address, is listed as connected. */
function unheard(snapshot: TopologySnapshot): Doubt {
  const members = membersIn(snapshot);
  const suspected = new Set(
    members.flatMap(({ view }) =>
      view.peers.filter(({ flags }) => flags.includes('fail?')).map(({ id }) => id),
    ),
  );
  return violatedOn(
    members.filter(({ view }) => suspected.has(view.myId)).map(({ node }) => node),
    (names) => text('other nodes get no reply to their pings from {0}', names),
  );
}

const ownNodes: Definition = {
  id: 'peers',
  what: text('The nodes agree on the members and their slots'),
  rules: ['same-node-id', 'not-in-cluster', 'cluster-never-created', 'two-owners', 'views-differ'],
  isSurvivable: () => true,
  doubt: withoutViews,
};

function withoutViews({ nodes }: TopologySnapshot): Doubt {
  return (
    unanswered(nodes) ??
    unavailableOn(nodes, 'CLUSTER NODES', ({ answer }) => answer.kind === 'data' && !answer.cluster)
  );
}

/** The halted masters whose replicas are all halted too. */
function haltedShards(snapshot: TopologySnapshot): { readonly name: string }[] {
  const peers = membersIn(snapshot)[0]?.view.peers ?? [];
  return votersIn(snapshot)
    .halted.filter(({ id }) => peers.every((peer) => peer.masterId !== id || isHaltedPeer(peer, snapshot)))
    .map(({ ip, port }) => nodeAt(snapshot, ip, port) ?? { name: `${ip}:${port}` });
}

const clusterCandidate: Definition = {
  id: 'candidate',
  what: text('Every master has a replica that can be elected'),
  rules: ['bare-master', 'failover-disabled'],
  doubt: (snapshot) => {
    const linked = new Set(
      replicasIn(snapshot).flatMap(({ node, facts }) => (facts.link === 'up' ? node : [])),
    );
    const bare = shardsIn(snapshot).flatMap(({ master, replicas }) =>
      master &&
      (ownSlots(master).length > 0 || isMasterElsewhere(master, snapshot)) &&
      !replicas.some((node) => (linked.has(node) && !neverFailsOver(node)) || isMerelyUnasked(node, snapshot))
        ? master
        : [],
    );
    return (
      violatedOn([...bare, ...haltedShards(snapshot)], (names) =>
        text('{0} would have no replica to elect', names),
      ) ??
      inOneContainer(snapshot) ??
      withoutViews(snapshot)
    );
  },
};

/** What a failover in a cluster takes, after cluster_legacy.c. */
export const CLUSTER_CONDITIONS: readonly Definition[] = [
  majority,
  bus,
  ownNodes,
  clusterCandidate,
  { ...logins, rules: [...logins.rules, 'blocked-commands'] },
  writes,
];
