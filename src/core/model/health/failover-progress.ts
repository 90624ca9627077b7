import { clusterViewOf, peersById } from '../cluster-facts';
import {
  hasDownFlag as isOutOfReach,
  isPeerFailing,
  isUnpolledAndNotReportedDown,
  seesAllDataNodesDown,
} from '../poll-results/peer-reports';
import { isMajority } from '../sizes';
import type { ClusterPeer, ClusterView, SentinelView, TopologySnapshot } from '../snapshot';
import { type Text, text } from '../text';
import { findNodeAt, mastersOf, nodeNameAt, observedRole, sentinelViewsOf } from '../topology';
import { memoizeByObject } from '../util/collections';
import { allSentinelViews } from './node-health';

/** The failovers in progress, derived from this one snapshot; nothing is remembered between rounds. */
export function failoversInProgress(snapshot: TopologySnapshot): readonly FailoverProgress[] {
  if (snapshot.shape === 'replication') return [];
  return snapshot.shape === 'sentinel' ? sentinelFailovers(snapshot) : clusterFailovers(snapshot);
}

/**
 * Failovers of a cluster's shards: one for every master that some nodes consider down while others still list it as the
 * owner of its slots. A majority of masters must agree that it failed. Then its replicas request votes in a new epoch,
 * and the winner takes over its slots.
 */
function clusterFailovers(snapshot: TopologySnapshot): readonly FailoverProgress[] {
  const views = snapshot.nodes.flatMap((node) => clusterViewOf(node) ?? []);
  const failingMastersById = new Map<string, ClusterPeer>();
  for (const view of views) for (const peer of failingMastersIn(view)) failingMastersById.set(peer.id, peer);
  return [...failingMastersById.values()]
    .filter(
      (peer) => !mayBeServingAsMaster(snapshot, peer.ip, peer.port) || hasReplicaSeekingVotes(peer, views),
    )
    .map((peer) => clusterFailoverOf(peer, snapshot));
}

/** Whether a master is running. The nodes that suspect it may then be cut off themselves, and unable to fail over. */
function mayBeServingAsMaster(snapshot: TopologySnapshot, ip: string, port: number): boolean {
  const node = findNodeAt(snapshot, ip, port);
  return (
    node !== undefined && (observedRole(node) === 'master' || isUnpolledAndNotReportedDown(node, snapshot))
  );
}

/** Whether one of its own replicas has learned that a majority considers a master failed. Only then does it seek votes. */
const hasReplicaSeekingVotes = ({ id }: ClusterPeer, views: readonly ClusterView[]): boolean =>
  views.some((view) => {
    const peers = peersById(view);
    return peers.get(view.myId)?.masterId === id && peers.get(id)?.flags.includes('fail');
  });

/** Masters with slots that a node considers down. */
const failingMastersIn = memoizeByObject((view: ClusterView): readonly ClusterPeer[] =>
  view.peers.filter((p) => p.slots.length > 0 && p.flags.includes('master') && isPeerFailing(p)),
);

function clusterFailoverOf({ id, ip, port }: ClusterPeer, snapshot: TopologySnapshot): FailoverProgress {
  const reports = snapshot.nodes.flatMap((node) => {
    const view = clusterViewOf(node);
    const peer = view?.peers.find((p) => p.id === id);
    return view && peer ? [{ isMaster: observedRole(node) === 'master', peer, view }] : [];
  });
  const masters = reports.filter((s) => s.isMaster);
  const agreeingMasters = masters.filter(({ peer }) => isPeerFailing(peer));
  const isMarkedFailed = reports.some(({ peer }) => peer.flags.includes('fail'));
  // Nodes that know the successor no longer assign slots to the old master.
  const informedReports = reports.filter(({ peer }) => peer.slots.length === 0);
  const epoch = Math.max(...reports.map(({ view }) => view.currentEpoch));
  const hasLiveReplica = reports.some(({ view }) =>
    view.peers.some((p) => p.masterId === id && !isPeerFailing(p)),
  );
  const stages: readonly (readonly [Text, Text?])[] = [
    [
      text('agree that it failed'),
      text('{0} of {1} responding masters agree', agreeingMasters.length, masters.length),
    ],
    [
      text('elect one of its replicas'),
      hasLiveReplica ? text('epoch {0}', epoch) : text('none of its replicas is known to be up'),
    ],
    [
      text('inform all nodes'),
      informedReports.length > 0
        ? text('{0} of {1} informed', informedReports.length, reports.length)
        : undefined,
    ],
  ];
  const currentStage = informedReports.length > 0 ? 2 : isMarkedFailed ? 1 : 0;
  return { masterName: nodeNameAt(snapshot, ip, port), stages: withStageStates(currentStage, stages) };
}

/** The stage that each state of the leading sentinel belongs to (sentinel.c, SENTINEL_FAILOVER_STATE_*). */
const STAGE_BY_FAILOVER_STATE: Readonly<Record<string, number>> = {
  wait_start: 1,
  select_slave: 2,
  send_slaveof_noone: 3,
  wait_promotion: 3,
  reconf_slaves: 4,
  update_config: 5,
};

/**
 * A failover by sentinels. It begins when one reports that enough of them consider the master down, or that it leads a
 * failover, and ends when the leader is done and none reports either.
 */
function sentinelFailovers(snapshot: TopologySnapshot): readonly FailoverProgress[] {
  const reports = allSentinelViews(snapshot);
  const relevantReports = reports.filter(
    ({ view }) => !mayBeServingAsMaster(snapshot, view.masterIp, view.masterPort) || canReplaceMaster(view),
  );
  const leaderReport = relevantReports.find(({ view }) => view.failoverState !== undefined);
  const objectivelyDownReport = relevantReports.find(({ view }) => view.flags.includes('o_down'));
  const leadingView = (leaderReport ?? objectivelyDownReport)?.view;
  if (!leadingView || areSentinelsWaitingToRetry(snapshot)) return [];
  const downReports = reports.filter(({ view }) => view.flags.some((f) => f === 's_down' || f === 'o_down'));
  const oldMasterView = objectivelyDownReport?.view ?? leadingView;
  const stages: readonly (readonly [Text, Text?])[] = [
    [
      text('agree that it is down'),
      // Sentinels that have switched to the new master no longer report the old one.
      leaderReport && downReports.length < leadingView.quorum
        ? undefined
        : text('{0} of {1} agree, {2} needed', downReports.length, reports.length, leadingView.quorum),
    ],
    [text('elect a leader'), leaderReport && text('{0} leads', leaderReport.node)],
    [text('choose a replica')],
    [text('promote it'), describeNewMaster(snapshot, oldMasterView)],
    [text('redirect the other replicas'), describeRedirectedReplicas(leaderReport?.view)],
    [text('switch to the new master')],
  ];
  const currentStage = leaderReport
    ? (STAGE_BY_FAILOVER_STATE[leaderReport.view.failoverState ?? ''] ?? 1)
    : downReports.length < leadingView.quorum
      ? 0
      : 1;
  return [
    {
      masterName: nodeNameAt(snapshot, oldMasterView.masterIp, oldMasterView.masterPort),
      stages: withStageStates(currentStage, stages),
    },
  ];
}

/** Whether a sentinel has been elected, or reaches enough others for that and a replica to promote. */
function canReplaceMaster(view: SentinelView): boolean {
  const { failoverState = 'wait_start', otherSentinels } = view;
  const reachableSentinels = otherSentinels.filter(({ flags }) => !isOutOfReach(flags));
  return (
    !seesAllDataNodesDown(view) &&
    (failoverState !== 'wait_start' || isMajority(reachableSentinels.length + 1, otherSentinels.length + 1))
  );
}

/** Sentinels are asked one by one, so the leader of a failover that has just begun can be missed. */
const LEADER_GRACE_MS = 5000;

/** Whether the sentinels agree that the master is down, and yet none attempts a failover. */
export function areSentinelsWaitingToRetry(snapshot: TopologySnapshot): boolean {
  const views = snapshot.nodes.flatMap(sentinelViewsOf);
  // Only the leader reports a failover, and it may be a sentinel that the others reach but we do not.
  const haveAllAnswered = views.every(
    ({ otherSentinels }) => otherSentinels.filter(({ flags }) => !isOutOfReach(flags)).length < views.length,
  );
  return (
    haveAllAnswered &&
    views.every(({ failoverState }) => failoverState === undefined) &&
    views.some(({ flags, downForMs = 0 }) => flags.includes('o_down') && downForMs > LEADER_GRACE_MS)
  );
}

/** The new master: a node that answers as master and is not the old one. */
function describeNewMaster(snapshot: TopologySnapshot, oldMasterView: SentinelView): Text | undefined {
  const oldMaster = findNodeAt(snapshot, oldMasterView.masterIp, oldMasterView.masterPort);
  const promoted = mastersOf(snapshot).find((node) => node !== oldMaster);
  return promoted && text('{0} is now master', promoted.name);
}

/** How many replicas the leader has reconfigured, according to its flags. */
function describeRedirectedReplicas(view: SentinelView | undefined): Text | undefined {
  if (view?.failoverState !== 'reconf_slaves') return undefined;
  const others = view.replicas.filter((r) => !r.flags.includes('promoted'));
  const redirectedCount = others.filter((r) => r.flags.includes('reconf_done')).length;
  return text('{0} of {1} redirected', redirectedCount, others.length);
}

/** One stage of a failover. Stages always follow each other in the same order. */
export interface FailoverStage {
  readonly title: Text;
  readonly state: 'done' | 'now' | 'ahead';
  /** Who, how many or which epoch, as far as the nodes report it. */
  readonly detail: Text | undefined;
}

/** A failover in progress, as the nodes report it right now. */
export interface FailoverProgress {
  /** Name of the master being replaced, or its address if the name is unknown. */
  readonly masterName: string;
  readonly stages: readonly FailoverStage[];
}

/** Marks the stages before `currentStage` as done and those after it as ahead. */
function withStageStates(
  currentStage: number,
  stages: readonly (readonly [what: Text, detail?: Text])[],
): FailoverStage[] {
  return stages.map(([what, detail], i) => ({
    title: what,
    detail,
    state: i < currentStage ? 'done' : i === currentStage ? 'now' : 'ahead',
  }));
}
