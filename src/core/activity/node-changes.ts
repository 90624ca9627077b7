import { ownSlots, peersOf, selfPeer } from '../model/cluster-facts';
import { fullSyncOf } from '../model/health/replica-progress';
import { type SlotRange, slotsInBoth, slotsWithout } from '../model/slot-ranges';
import type { NodeSnapshot, TopologySnapshot } from '../model/snapshot';
import { type Text, text } from '../model/text';
import { masterOf, nodeAt, observedRole } from '../model/topology';
import { eventWords } from '../stored/event-texts';
import { electionOf, vacancyOf } from './cluster-elections';
import type { Severity } from './entry';
import type { Failing, NodeChange, NodeState, Sighting } from './node-state';
import { explainLink, hasRestarted, LINKED, servedEvents, syncWatchOf } from './resynchronizations';
import { type FailoverPart, nameOf, type TimelineEvent } from './timeline-event';

/** The state shown by a node's answer. What the answer does not say is taken from the previous state. */
export function stateAfter(sighting: Sighting): NodeState {
  const { node, snapshot, before, at } = sighting;
  const { answer } = node;
  if (answer.kind !== 'data') return before;
  const { replication, cluster } = answer;
  const linkUp = replication.role === 'replica' && replication.link === 'up';
  const followed = replication.role === 'master' ? undefined : before.following;
  const sync = fullSyncOf(node, snapshot);
  // A view stays the same object while its content is unchanged, so there is nothing new in it.
  const sameView = before.answer?.kind === 'data' && before.answer.cluster === cluster;
  const following = linkUp ? (masterOf(node, snapshot)?.id ?? followed) : followed;
  const link = { at, role: replication.role, following, linkUp };
  const syncs = syncWatchOf(sighting, link);
  // A master that counts a synchronization has not refused it, whether it lists the replica or not.
  const isServed = linkUp || sync === 'accepted' || syncs.served !== before.syncs.served;
  const failing = sameView ? before.failing : failingPeers(node, snapshot);
  return {
    answer,
    reach: 'answers',
    ...link,
    syncs,
    election: electionOf(sighting),
    vacancy: failing.size > 0 ? vacancyOf(sighting, { following, failing }) : undefined,
    syncing: sync === 'accepted',
    unlisted: isServed ? 0 : before.unlisted + Number(sync === 'unlisted'),
    replicationId: replication.replicationId,
    hadReplicas:
      Boolean(replication.replicas?.length) ||
      (before.hadReplicas && before.replicationId === replication.replicationId),
    clusterState: cluster?.state,
    slots: sameView ? before.slots : ownSlots(node),
    failing,
  };
}

function failingPeers(node: NodeSnapshot, snapshot: TopologySnapshot): Map<string, Failing> {
  const failing = new Map<string, Failing>();
  for (const { id, ip, port, flags } of peersOf(node)) {
    const flag = flags.includes('fail') ? 'fail' : flags.includes('fail?') ? 'fail?' : undefined;
    if (!flag) continue;
    const peer = snapshot.nodes.find((n) =>
      n.answer.kind === 'data' ? n.answer.cluster?.myId === id : n === nodeAt(snapshot, ip, port),
    );
    if (peer) failing.set(peer.id, { flag, peer: id.replace(/\W/g, '') });
  }
  return failing;
}

type Words = Pick<TimelineEvent, 'about' | 'state' | 'what' | 'severity'>;

/** What Redis and Valkey log when a node changes. */
const LINES = {
  promoted: /^Setting secondary replication ID/,
  demoted: /^Before turning into a replica/,
  unlinked: /^Connection with (master|primary) lost/,
  clusterDown: /^Cluster state changed: fail/,
  clusterUp: /^Cluster state changed: ok/,
} as const;

/** A change lies between two answers, and the node's log tells where. */
const loggedAs = ({ node, before }: NodeChange, line: RegExp | undefined): Pick<TimelineEvent, 'logged'> =>
  line ? { logged: { node: node.id, line, since: before.at } } : {};

function nodeEvent(change: NodeChange, said: Words, part?: FailoverPart, line?: RegExp): TimelineEvent {
  const { node, at } = change;
  return { at, kind: 'role', nodes: [node.id], ...said, ...(part && { part }), ...loggedAs(change, line) };
}

function words(about: string, state: string, severity: Severity, what: Text): Words {
  return { about, state, severity, what };
}

/** Whether a node answers. If it is a master, its silence may cause a failover. */
export function reachEvent(
  change: NodeChange,
  state: 'silent' | 'answers',
  severity: Severity,
  what: Text,
): TimelineEvent {
  const { node, snapshot, before } = change;
  const role = state === 'silent' ? 'cause' : 'recovery';
  const part: FailoverPart = { role, shard: shardOf(snapshot, node.id), node: node.id };
  const said = words(`answers ${node.id}`, state, severity, what);
  return nodeEvent(change, said, before.role === 'master' ? part : undefined);
}

/** The shard of the first of these nodes that has one. */
export function shardOf(snapshot: TopologySnapshot, ...ids: readonly (string | undefined)[]): number {
  const found = ids.map((id) => snapshot.nodes.find((n) => n.id === id)?.shard);
  return found.find((shard) => shard !== undefined) ?? 0;
}

/** Changes in a node's replication: role, master, link, full syncs, replication history. */
export function replicationEvents(change: NodeChange): TimelineEvent[] {
  const { before } = change;
  if (before.role === undefined) return [];
  return [...roleEvents(change), ...linkEvents(change), ...copyNotes(change), ...servedEvents(change)];
}

function roleEvents(change: NodeChange): TimelineEvent[] {
  const { node, snapshot, before, now, afterPause } = change;
  if (now.role === before.role) return [];
  const about = `role ${node.id}`;
  if (now.role === 'master') {
    const old = before.following;
    const promotion: FailoverPart = {
      role: 'promotion',
      shard: shardOf(snapshot, old, node.id),
      node: node.id,
      old,
      afterPause,
      oldIsMaster: snapshot.nodes.some((n) => n.id === old && observedRole(n) === 'master'),
    };
    const epoch = selfPeer(node)?.configEpoch;
    const what =
      epoch === undefined
        ? eventWords('isMaster', node.name)
        : eventWords('isMasterInEpoch', node.name, epoch);
    return [nodeEvent(change, words(about, 'master', 'good', what), promotion, LINES.promoted)];
  }
  // If the link is up, the event that it follows its new master says more.
  if (now.linkUp) return [];
  const part: FailoverPart = { role: 'follows', shard: shardOf(snapshot, node.id), node: node.id };
  const what = eventWords('isReplica', node.name);
  return [nodeEvent(change, words(about, 'replica', 'info', what), part, LINES.demoted)];
}

function asFollower({ node, snapshot, now }: NodeChange): FailoverPart {
  return { role: 'follows', shard: shardOf(snapshot, now.following, node.id), node: node.id };
}

function linkEvents(change: NodeChange): TimelineEvent[] {
  const { node, snapshot, before, now } = change;
  if (now.role !== 'replica') return [];
  const about = `follows ${node.id}`;
  const part = asFollower(change);
  if (now.linkUp) {
    const master = now.following;
    const isNew = master !== before.following;
    const isSeen = !before.linkUp || isNew;
    if (master === undefined || (!isSeen && now.syncs.served === before.syncs.served)) return [];
    const what = eventWords(isNew ? 'follows' : 'linkUp', node.name, nameOf(master));
    const said = words(about, isNew ? 'new' : 'again', 'good', what);
    const event = nodeEvent(change, said, part, isSeen ? LINKED : undefined);
    return [now.syncs.served === undefined ? event : { ...event, explain: explainLink(change, isSeen) }];
  }
  if (!before.linkUp || before.following === undefined) return [];
  // A replica that has just started, or was given another master, has lost nothing.
  const named = masterOf(node, snapshot)?.id ?? before.following;
  if (before.reach !== 'answers' || hasRestarted(before, node) || named !== before.following) return [];
  const master = snapshot.nodes.find((n) => n.id === before.following);
  // If the master is down, so is the link: no need to mention it.
  if (master?.answer.kind !== 'data' || change.isDown(master.id)) return [];
  const what = eventWords('linkDown', node.name, master.name);
  // The master answers, so this is no sign of an outage: links also break when a master hands over.
  return [nodeEvent(change, words(about, 'lost', 'warning', what), part, LINES.unlinked)];
}

/** After fewer answers, that of the master may just be older than the request. */
const REFUSED_AFTER = 3;

function copyNotes(change: NodeChange): TimelineEvent[] {
  const { node, before, now } = change;
  if (now.syncing && !before.syncing) {
    const what = eventWords('fullSync', node.name);
    return [nodeEvent(change, words(`copy ${node.id}`, 'begun', 'info', what), asFollower(change))];
  }
  if (now.unlisted === REFUSED_AFTER && before.unlisted < REFUSED_AFTER) {
    // It reports a full one as soon as it has asked, also if it asked for a partial one.
    const what = eventWords('syncRefused', node.name);
    return [nodeEvent(change, words(`copy ${node.id}`, 'refused', 'warning', what))];
  }
  const anew =
    now.role === 'master' && before.role === 'master' && now.replicationId !== before.replicationId;
  // A master also takes a new id when its first replica connects.
  if (!anew || !before.hadReplicas) return [];
  const what = eventWords('newReplicationId', node.name);
  return [nodeEvent(change, words(`history ${node.id}`, 'anew', 'info', what))];
}

/** Changes in what a cluster node reports about the other nodes and the state of the cluster. */
export function clusterViewEvents(
  change: NodeChange,
  roleOf: (nodeId: string) => NodeState['role'],
): TimelineEvent[] {
  const { before, now } = change;
  if (before.clusterState === undefined) return [];
  const isMaster = (id: string): boolean => roleOf(id) === 'master';
  const peers = [...new Set([...before.failing.keys(), ...now.failing.keys()])];
  const events = peers.flatMap((id) => peerEvent(change, id, isMaster(id)) ?? []);
  const failed = [...now.failing.keys(), ...before.failing.keys()].find(isMaster);
  return now.clusterState === before.clusterState ? events : [...events, clusterStateEvent(change, failed)];
}

/** Undefined if the node still thinks the same of that peer. */
function peerEvent(change: NodeChange, id: string, isMaster: boolean): TimelineEvent | undefined {
  const { node, snapshot, before, now, at } = change;
  const was = before.failing.get(id)?.flag;
  const is = now.failing.get(id)?.flag;
  if (was === is) return undefined;
  const name = nameOf(id);
  const peer = before.failing.get(id)?.peer ?? now.failing.get(id)?.peer;
  const opinion =
    is === 'fail' || was === 'fail' ? { about: `agreed ${id}` } : { about: `seen ${id}`, by: node.name };
  const part: FailoverPart = { role: is ? 'suspicion' : 'recovery', shard: shardOf(snapshot, id), node: id };
  const event = { at, kind: 'cluster', nodes: [id], ...opinion, ...(isMaster && { part }) } as const;
  if (is === 'fail?')
    return { ...event, state: 'down', severity: 'warning', what: eventWords('suspected', name) };
  if (is === 'fail') {
    const marked = new RegExp(`^(Marking node|FAIL message received from .* about) ${peer}`);
    const what = eventWords('mastersAgree', name);
    const details = [eventWords('afterPfail')];
    return { ...event, state: 'down', severity: 'error', what, details, ...loggedAs(change, marked) };
  }
  const cleared = was === 'fail' ? new RegExp(`^Clear FAIL state for node ${peer}`) : undefined;
  const what = eventWords('backInCluster', name);
  return { ...event, state: 'up', severity: 'good', what, ...loggedAs(change, cleared) };
}

/** @param failed id of a master that the node takes for failing, or did before */
function clusterStateEvent(change: NodeChange, failed: string | undefined): TimelineEvent {
  const { node, snapshot, now } = change;
  const shard = shardOf(snapshot, failed);
  const fails = now.clusterState === 'fail';
  const said = fails
    ? words('cluster', 'fail', 'error', eventWords('clusterDown'))
    : words('cluster', 'ok', 'good', eventWords('clusterUp'));
  const partOf = (master: string): FailoverPart =>
    fails ? { role: 'suspicion', shard, node: master } : { role: 'step', shard };
  const part = failed === undefined ? undefined : partOf(failed);
  const event = nodeEvent(change, said, part, fails ? LINES.clusterDown : LINES.clusterUp);
  return { ...event, kind: 'cluster', by: node.name };
}

/**
 * Slots that a node has started to serve, grouped by their previous owner.
 * @param owned the slots each node was last known to own
 */
export function slotEvents(
  change: NodeChange,
  owned: ReadonlyMap<string, readonly SlotRange[]>,
): TimelineEvent[] {
  const { node, snapshot, before, now } = change;
  const line = before.role === 'replica' ? LINES.promoted : undefined;
  if (before.clusterState === undefined || now.role !== 'master') return [];
  let gained = slotsWithout(now.slots, before.slots);
  const events: TimelineEvent[] = [];
  const add = (from: string | undefined, moved: readonly SlotRange[]) => {
    if (moved.length === 0) return;
    const what =
      from === undefined ? eventWords('moreSlots', node.name) : text('{0} → {1}', nameOf(from), node.name);
    const about = `slots ${from} ${node.id}`;
    const nodes = from === undefined ? [node.id] : [from, node.id];
    const part: FailoverPart = { role: 'step', shard: shardOf(snapshot, node.id) };
    const event = nodeEvent(change, words(about, 'moved', 'info', what), part, line);
    events.push({ ...event, kind: 'cluster', nodes, moved });
  };
  for (const [from, slots] of owned) {
    if (from === node.id) continue;
    const taken = slotsInBoth(gained, slots);
    gained = slotsWithout(gained, taken);
    add(from, taken);
  }
  add(undefined, gained);
  return events;
}
