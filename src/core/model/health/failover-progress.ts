import { hasLostEveryone, isFailing, isDown as isOutOfReach, isUnchecked } from '../answers/peer-reports';
import { clusterOf, peersById } from '../cluster-facts';
import { isMajority } from '../sizes';
import type { ClusterPeer, ClusterView, SentinelView, TopologySnapshot } from '../snapshot';
import { type Text, text } from '../text';
import { mastersOf, nameAt, nodeAt, observedRole, viewsOf } from '../topology';
import { oncePer } from '../util/collections';
import { sentinelViews } from './node-health';

/** The failovers in progress, derived from this one snapshot; nothing is remembered between rounds. */
export function failoverCourses(snapshot: TopologySnapshot): readonly FailoverCourse[] {
  if (snapshot.shape === 'replication') return [];
  return snapshot.shape === 'sentinel' ? sentinelCourse(snapshot) : clusterCourses(snapshot);
}

/**
 * Failovers of a cluster's shards: one for every master that some nodes consider down while others still list it as the
 * owner of its slots. A majority of masters must agree that it failed. Then its replicas request votes in a new epoch,
 * and the winner takes over its slots.
 */
function clusterCourses(snapshot: TopologySnapshot): readonly FailoverCourse[] {
  const views = snapshot.nodes.flatMap((node) => clusterOf(node) ?? []);
  const failing = new Map<string, ClusterPeer>();
  for (const view of views) for (const peer of failingOf(view)) failing.set(peer.id, peer);
  return [...failing.values()]
    .filter((peer) => !isServing(snapshot, peer.ip, peer.port) || hasCandidate(peer, views))
    .map((peer) => courseOf(peer, snapshot));
}

/** Whether a master is running. Those who suspect it may then be the ones that are cut off, and able to do nothing. */
function isServing(snapshot: TopologySnapshot, ip: string, port: number): boolean {
  const node = nodeAt(snapshot, ip, port);
  return node !== undefined && (observedRole(node) === 'master' || isUnchecked(node, snapshot));
}

/** Whether one of its own replicas has learned that a majority considers a master failed. Only then does it seek votes. */
const hasCandidate = ({ id }: ClusterPeer, views: readonly ClusterView[]): boolean =>
  views.some((view) => {
    const peers = peersById(view);
    return peers.get(view.myId)?.masterId === id && peers.get(id)?.flags.includes('fail');
  });

/** Masters with slots that a node considers down. */
const failingOf = oncePer((view: ClusterView): readonly ClusterPeer[] =>
  view.peers.filter((p) => p.slots.length > 0 && p.flags.includes('master') && isFailing(p)),
);

function courseOf({ id, ip, port }: ClusterPeer, snapshot: TopologySnapshot): FailoverCourse {
  const seen = snapshot.nodes.flatMap((node) => {
    const view = clusterOf(node);
    const peer = view?.peers.find((p) => p.id === id);
    return view && peer ? [{ isMaster: observedRole(node) === 'master', peer, view }] : [];
  });
  const masters = seen.filter((s) => s.isMaster);
  const suspect = masters.filter(({ peer }) => isFailing(peer));
  const failed = seen.some(({ peer }) => peer.flags.includes('fail'));
  // Nodes that know the successor no longer assign slots to the old master.
  const informed = seen.filter(({ peer }) => peer.slots.length === 0);
  const epoch = Math.max(...seen.map(({ view }) => view.currentEpoch));
  const heirs = seen.some(({ view }) => view.peers.some((p) => p.masterId === id && !isFailing(p)));
  const stages: readonly (readonly [Text, Text?])[] = [
    [
      text('agree that it failed'),
      text('{0} of {1} responding masters agree', suspect.length, masters.length),
    ],
    [
      text('elect one of its replicas'),
      heirs ? text('epoch {0}', epoch) : text('none of its replicas is known to be up'),
    ],
    [
      text('inform all nodes'),
      informed.length > 0 ? text('{0} of {1} informed', informed.length, seen.length) : undefined,
    ],
  ];
  const now = informed.length > 0 ? 2 : failed ? 1 : 0;
  return { of: nameAt(snapshot, ip, port), stages: stagesAt(now, stages) };
}

/** The stage that each state of the leading sentinel belongs to (sentinel.c, SENTINEL_FAILOVER_STATE_*). */
const STAGE_OF: Readonly<Record<string, number>> = {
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
function sentinelCourse(snapshot: TopologySnapshot): readonly FailoverCourse[] {
  const said = sentinelViews(snapshot);
  const able = said.filter(
    ({ view }) => !isServing(snapshot, view.masterIp, view.masterPort) || canReplace(view),
  );
  const leader = able.find(({ view }) => view.failoverState !== undefined);
  const agreed = able.find(({ view }) => view.flags.includes('o_down'));
  const about = (leader ?? agreed)?.view;
  if (!about || isWaitingToRetry(snapshot)) return [];
  const down = said.filter(({ view }) => view.flags.some((f) => f === 's_down' || f === 'o_down'));
  const old = agreed?.view ?? about;
  const stages: readonly (readonly [Text, Text?])[] = [
    [
      text('agree that it is down'),
      // Sentinels that have switched to the new master no longer report the old one.
      leader && down.length < about.quorum
        ? undefined
        : text('{0} of {1} agree, {2} needed', down.length, said.length, about.quorum),
    ],
    [text('elect a leader'), leader && text('{0} leads', leader.node)],
    [text('choose a replica')],
    [text('promote it'), promotedBy(snapshot, old)],
    [text('redirect the other replicas'), following(leader?.view)],
    [text('switch to the new master')],
  ];
  const now = leader ? (STAGE_OF[leader.view.failoverState ?? ''] ?? 1) : down.length < about.quorum ? 0 : 1;
  return [{ of: nameAt(snapshot, old.masterIp, old.masterPort), stages: stagesAt(now, stages) }];
}

/** Whether a sentinel has been elected, or reaches enough others for that and a replica to promote. */
function canReplace(view: SentinelView): boolean {
  const { failoverState = 'wait_start', otherSentinels } = view;
  const reached = otherSentinels.filter(({ flags }) => !isOutOfReach(flags));
  return (
    !hasLostEveryone(view) &&
    (failoverState !== 'wait_start' || isMajority(reached.length + 1, otherSentinels.length + 1))
  );
}

/** Sentinels are asked one by one, so the leader of a failover that has just begun can be missed. ms */
const LEADER_SHOWS_MS = 5000;

/** Whether the sentinels agree that the master is down, and yet none attempts a failover. */
export function isWaitingToRetry(snapshot: TopologySnapshot): boolean {
  const views = snapshot.nodes.flatMap(viewsOf);
  // Only the leader reports a failover, and it may be a sentinel that the others reach but we do not.
  const haveAllAnswered = views.every(
    ({ otherSentinels }) => otherSentinels.filter(({ flags }) => !isOutOfReach(flags)).length < views.length,
  );
  return (
    haveAllAnswered &&
    views.every(({ failoverState }) => failoverState === undefined) &&
    views.some(({ flags, downForMs = 0 }) => flags.includes('o_down') && downForMs > LEADER_SHOWS_MS)
  );
}

/** The new master: a node that answers as master and is not the old one. */
function promotedBy(snapshot: TopologySnapshot, old: SentinelView): Text | undefined {
  const was = nodeAt(snapshot, old.masterIp, old.masterPort);
  const promoted = mastersOf(snapshot).find((node) => node !== was);
  return promoted && text('{0} is now master', promoted.name);
}

/** How many replicas the leader has reconfigured, according to its flags. */
function following(view: SentinelView | undefined): Text | undefined {
  if (view?.failoverState !== 'reconf_slaves') return undefined;
  const others = view.replicas.filter((r) => !r.flags.includes('promoted'));
  const done = others.filter((r) => r.flags.includes('reconf_done')).length;
  return text('{0} of {1} redirected', done, others.length);
}

/** One stage of a failover. Stages always follow each other in the same order. */
export interface Stage {
  readonly what: Text;
  readonly state: 'done' | 'now' | 'ahead';
  /** Who, how many or which epoch, as far as the nodes report it. */
  readonly detail: Text | undefined;
}

/** A failover in progress, as the nodes report it right now. */
export interface FailoverCourse {
  /** Name of the master being replaced, or its address if the name is unknown. */
  readonly of: string;
  readonly stages: readonly Stage[];
}

/** Marks the stages before `now` as done and those after it as ahead. */
function stagesAt(now: number, stages: readonly (readonly [what: Text, detail?: Text])[]): Stage[] {
  return stages.map(([what, detail], i) => ({
    what,
    detail,
    state: i < now ? 'done' : i === now ? 'now' : 'ahead',
  }));
}
