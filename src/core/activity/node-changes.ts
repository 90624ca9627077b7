import type { ActivitySeverity } from '../model/activity-entry';
import { ownSlots, peersOf, selfPeer } from '../model/cluster-facts';
import { fullSyncState } from '../model/health/replica-progress';
import { intersectSlots, type SlotRange, subtractSlots } from '../model/slot-ranges';
import type { NodeSnapshot, TopologySnapshot } from '../model/snapshot';
import { type Text, text } from '../model/text';
import { findNodeAt, masterOf, observedRole } from '../model/topology';
import { storedEventText } from '../stored/event-texts';
import { type ActivityEvent, type FailoverPart, nodeNameFromId } from './activity-event';
import { electionOf, vacancyOf } from './cluster-elections';
import type { FailingPeer, NodeObservation, NodeState, NodeStateChange } from './node-state';
import {
  explainLink,
  hasRestarted,
  LINK_UP_LINE,
  nextSyncTracking,
  servedSyncEvents,
} from './resynchronizations';

/** The state shown by a node's answer. What the answer does not say is taken from the previous state. */
export function stateAfter(observation: NodeObservation): NodeState {
  const { node, snapshot, before, at } = observation;
  const { answer } = node;
  if (answer.kind !== 'data') return before;
  const { replication, cluster } = answer;
  const linkUp = replication.role === 'replica' && replication.link === 'up';
  const previousMaster = replication.role === 'master' ? undefined : before.following;
  const sync = fullSyncState(node, snapshot);
  // A view stays the same object while its content is unchanged, so there is nothing new in it.
  const sameView = before.answer?.kind === 'data' && before.answer.cluster === cluster;
  const following = linkUp ? (masterOf(node, snapshot)?.id ?? previousMaster) : previousMaster;
  const link = { at, role: replication.role, following, linkUp };
  const syncs = nextSyncTracking(observation, link);
  // A master that counts a synchronization has not refused it, whether it lists the replica or not.
  const isServed = linkUp || sync === 'accepted' || syncs.served !== before.syncs.served;
  const failing = sameView ? before.failing : failingPeers(node, snapshot);
  return {
    answer,
    reachability: 'answers',
    ...link,
    syncs,
    election: electionOf(observation),
    vacancy: failing.size > 0 ? vacancyOf(observation, { following, failing }) : undefined,
    syncing: sync === 'accepted',
    unlistedSyncCount: isServed ? 0 : before.unlistedSyncCount + Number(sync === 'unlisted'),
    replicationId: replication.replicationId,
    hadReplicas:
      Boolean(replication.replicas?.length) ||
      (before.hadReplicas && before.replicationId === replication.replicationId),
    clusterState: cluster?.state,
    slots: sameView ? before.slots : ownSlots(node),
    failing,
  };
}

function failingPeers(node: NodeSnapshot, snapshot: TopologySnapshot): Map<string, FailingPeer> {
  const failing = new Map<string, FailingPeer>();
  for (const { id, ip, port, flags } of peersOf(node)) {
    const flag = flags.includes('fail') ? 'fail' : flags.includes('fail?') ? 'fail?' : undefined;
    if (!flag) continue;
    const peer = snapshot.nodes.find((n) =>
      n.answer.kind === 'data' ? n.answer.cluster?.myId === id : n === findNodeAt(snapshot, ip, port),
    );
    if (peer) failing.set(peer.id, { flag, peer: id.replace(/\W/g, '') });
  }
  return failing;
}

type EventContent = Pick<ActivityEvent, 'about' | 'state' | 'what' | 'severity'>;

/** The lines that Redis and Valkey log when a node changes. */
const LOG_PATTERNS = {
  promoted: /^Setting secondary replication ID/,
  demoted: /^Before turning into a replica/,
  unlinked: /^Connection with (master|primary) lost/,
  clusterDown: /^Cluster state changed: fail/,
  clusterUp: /^Cluster state changed: ok/,
} as const;

/** A change lies between two answers, and the node's log tells where. */
const logMatcherFor = (
  { node, before }: NodeStateChange,
  line: RegExp | undefined,
): Pick<ActivityEvent, 'logMatcher'> =>
  line ? { logMatcher: { node: node.id, line, since: before.at } } : {};

function nodeEvent(
  change: NodeStateChange,
  content: EventContent,
  part?: FailoverPart,
  line?: RegExp,
): ActivityEvent {
  const { node, at } = change;
  return {
    at,
    kind: 'role',
    nodes: [node.id],
    ...content,
    ...(part && { part }),
    ...logMatcherFor(change, line),
  };
}

function eventContent(about: string, state: string, severity: ActivitySeverity, what: Text): EventContent {
  return { about, state, severity, what };
}

/** Whether a node answers. If it is a master, its silence may cause a failover. */
export function reachabilityEvent(
  change: NodeStateChange,
  state: 'silent' | 'answers',
  severity: ActivitySeverity,
  what: Text,
): ActivityEvent {
  const { node, snapshot, before } = change;
  const role = state === 'silent' ? 'cause' : 'recovery';
  const part: FailoverPart = { role, shard: shardIndexOf(snapshot, node.id), node: node.id };
  const content = eventContent(`answers ${node.id}`, state, severity, what);
  return nodeEvent(change, content, before.role === 'master' ? part : undefined);
}

/** The shard of the first of these nodes that has one. */
export function shardIndexOf(snapshot: TopologySnapshot, ...ids: readonly (string | undefined)[]): number {
  const shards = ids.map((id) => snapshot.nodes.find((n) => n.id === id)?.shard);
  return shards.find((shard) => shard !== undefined) ?? 0;
}

/** Changes in a node's replication: role, master, link, full syncs, replication history. */
export function replicationEvents(change: NodeStateChange): ActivityEvent[] {
  const { before } = change;
  if (before.role === undefined) return [];
  return [...roleEvents(change), ...linkEvents(change), ...syncEvents(change), ...servedSyncEvents(change)];
}

function roleEvents(change: NodeStateChange): ActivityEvent[] {
  const { node, snapshot, before, current, isAfterPollGap } = change;
  if (current.role === before.role) return [];
  const about = `role ${node.id}`;
  if (current.role === 'master') {
    const oldMaster = before.following;
    const promotion: FailoverPart = {
      role: 'promotion',
      shard: shardIndexOf(snapshot, oldMaster, node.id),
      node: node.id,
      old: oldMaster,
      afterPause: isAfterPollGap,
      oldIsMaster: snapshot.nodes.some((n) => n.id === oldMaster && observedRole(n) === 'master'),
    };
    const epoch = selfPeer(node)?.configEpoch;
    const what =
      epoch === undefined
        ? storedEventText('isMaster', node.name)
        : storedEventText('isMasterInEpoch', node.name, epoch);
    return [nodeEvent(change, eventContent(about, 'master', 'good', what), promotion, LOG_PATTERNS.promoted)];
  }
  // If the link is up, the event that it follows its new master says more.
  if (current.linkUp) return [];
  const part: FailoverPart = { role: 'follows', shard: shardIndexOf(snapshot, node.id), node: node.id };
  const what = storedEventText('isReplica', node.name);
  return [nodeEvent(change, eventContent(about, 'replica', 'info', what), part, LOG_PATTERNS.demoted)];
}

function followerPart({ node, snapshot, current }: NodeStateChange): FailoverPart {
  return { role: 'follows', shard: shardIndexOf(snapshot, current.following, node.id), node: node.id };
}

function linkEvents(change: NodeStateChange): ActivityEvent[] {
  const { node, snapshot, before, current } = change;
  if (current.role !== 'replica') return [];
  const about = `follows ${node.id}`;
  const part = followerPart(change);
  if (current.linkUp) {
    const masterId = current.following;
    const isNewMaster = masterId !== before.following;
    const isVisibleChange = !before.linkUp || isNewMaster;
    if (masterId === undefined || (!isVisibleChange && current.syncs.served === before.syncs.served))
      return [];
    const what = storedEventText(isNewMaster ? 'follows' : 'linkUp', node.name, nodeNameFromId(masterId));
    const content = eventContent(about, isNewMaster ? 'new' : 'again', 'good', what);
    const event = nodeEvent(change, content, part, isVisibleChange ? LINK_UP_LINE : undefined);
    return [
      current.syncs.served === undefined
        ? event
        : { ...event, explain: explainLink(change, isVisibleChange) },
    ];
  }
  if (!before.linkUp || before.following === undefined) return [];
  // A replica that has just started, or was given another master, has lost nothing.
  const configuredMaster = masterOf(node, snapshot)?.id ?? before.following;
  if (
    before.reachability !== 'answers' ||
    hasRestarted(before, node) ||
    configuredMaster !== before.following
  )
    return [];
  const master = snapshot.nodes.find((n) => n.id === before.following);
  // If the master is down, so is the link: no need to mention it.
  if (master?.answer.kind !== 'data' || change.isDown(master.id)) return [];
  const what = storedEventText('linkDown', node.name, master.name);
  // The master answers, so this is no sign of an outage: links also break when a master hands over.
  return [nodeEvent(change, eventContent(about, 'lost', 'warning', what), part, LOG_PATTERNS.unlinked)];
}

/** After fewer answers, the master's answer may just be older than the request. */
const ANSWERS_UNTIL_REFUSED = 3;

function syncEvents(change: NodeStateChange): ActivityEvent[] {
  const { node, before, current } = change;
  if (current.syncing && !before.syncing) {
    const what = storedEventText('fullSync', node.name);
    return [nodeEvent(change, eventContent(`copy ${node.id}`, 'begun', 'info', what), followerPart(change))];
  }
  if (
    current.unlistedSyncCount === ANSWERS_UNTIL_REFUSED &&
    before.unlistedSyncCount < ANSWERS_UNTIL_REFUSED
  ) {
    // It reports a full one as soon as it has asked, also if it asked for a partial one.
    const what = storedEventText('syncRefused', node.name);
    return [nodeEvent(change, eventContent(`copy ${node.id}`, 'refused', 'warning', what))];
  }
  const hasNewReplicationId =
    current.role === 'master' && before.role === 'master' && current.replicationId !== before.replicationId;
  // A master also takes a new id when its first replica connects.
  if (!hasNewReplicationId || !before.hadReplicas) return [];
  const what = storedEventText('newReplicationId', node.name);
  return [nodeEvent(change, eventContent(`history ${node.id}`, 'anew', 'info', what))];
}

/** Changes in what a cluster node reports about the other nodes and the state of the cluster. */
export function clusterViewEvents(
  change: NodeStateChange,
  roleOf: (nodeId: string) => NodeState['role'],
): ActivityEvent[] {
  const { before, current } = change;
  if (before.clusterState === undefined) return [];
  const isMaster = (id: string): boolean => roleOf(id) === 'master';
  const peers = [...new Set([...before.failing.keys(), ...current.failing.keys()])];
  const events = peers.flatMap((id) => peerEvent(change, id, isMaster(id)) ?? []);
  const failedMaster = [...current.failing.keys(), ...before.failing.keys()].find(isMaster);
  return current.clusterState === before.clusterState
    ? events
    : [...events, clusterStateEvent(change, failedMaster)];
}

/** Undefined if the node still thinks the same of that peer. */
function peerEvent(change: NodeStateChange, id: string, isMaster: boolean): ActivityEvent | undefined {
  const { node, snapshot, before, current, at } = change;
  const previousFlag = before.failing.get(id)?.flag;
  const currentFlag = current.failing.get(id)?.flag;
  if (previousFlag === currentFlag) return undefined;
  const name = nodeNameFromId(id);
  const peer = before.failing.get(id)?.peer ?? current.failing.get(id)?.peer;
  const opinion =
    currentFlag === 'fail' || previousFlag === 'fail'
      ? { about: `agreed ${id}` }
      : { about: `seen ${id}`, reportedBy: node.name };
  const part: FailoverPart = {
    role: currentFlag ? 'suspicion' : 'recovery',
    shard: shardIndexOf(snapshot, id),
    node: id,
  };
  const event = { at, kind: 'cluster', nodes: [id], ...opinion, ...(isMaster && { part }) } as const;
  if (currentFlag === 'fail?')
    return { ...event, state: 'down', severity: 'warning', what: storedEventText('suspected', name) };
  if (currentFlag === 'fail') {
    const markedPattern = new RegExp(`^(Marking node|FAIL message received from .* about) ${peer}`);
    const what = storedEventText('mastersAgree', name);
    const details = [storedEventText('afterPfail')];
    return {
      ...event,
      state: 'down',
      severity: 'error',
      what,
      details,
      ...logMatcherFor(change, markedPattern),
    };
  }
  const clearedPattern =
    previousFlag === 'fail' ? new RegExp(`^Clear FAIL state for node ${peer}`) : undefined;
  const what = storedEventText('backInCluster', name);
  return { ...event, state: 'up', severity: 'good', what, ...logMatcherFor(change, clearedPattern) };
}

/** @param failedMaster id of a master that the node takes for failing, or did before */
function clusterStateEvent(change: NodeStateChange, failedMaster: string | undefined): ActivityEvent {
  const { node, snapshot, current } = change;
  const shard = shardIndexOf(snapshot, failedMaster);
  const isClusterDown = current.clusterState === 'fail';
  const content = isClusterDown
    ? eventContent('cluster', 'fail', 'error', storedEventText('clusterDown'))
    : eventContent('cluster', 'ok', 'good', storedEventText('clusterUp'));
  const partOf = (master: string): FailoverPart =>
    isClusterDown ? { role: 'suspicion', shard, node: master } : { role: 'step', shard };
  const part = failedMaster === undefined ? undefined : partOf(failedMaster);
  const event = nodeEvent(
    change,
    content,
    part,
    isClusterDown ? LOG_PATTERNS.clusterDown : LOG_PATTERNS.clusterUp,
  );
  return { ...event, kind: 'cluster', reportedBy: node.name };
}

/**
 * Slots that a node has started to serve, grouped by their previous owner.
 * @param slotsByNode the slots each node was last known to own
 */
export function slotEvents(
  change: NodeStateChange,
  slotsByNode: ReadonlyMap<string, readonly SlotRange[]>,
): ActivityEvent[] {
  const { node, snapshot, before, current } = change;
  const line = before.role === 'replica' ? LOG_PATTERNS.promoted : undefined;
  if (before.clusterState === undefined || current.role !== 'master') return [];
  let gained = subtractSlots(current.slots, before.slots);
  const events: ActivityEvent[] = [];
  const addMove = (from: string | undefined, moved: readonly SlotRange[]) => {
    if (moved.length === 0) return;
    const what =
      from === undefined
        ? storedEventText('moreSlots', node.name)
        : text('{0} → {1}', nodeNameFromId(from), node.name);
    const about = `slots ${from} ${node.id}`;
    const nodes = from === undefined ? [node.id] : [from, node.id];
    const part: FailoverPart = { role: 'step', shard: shardIndexOf(snapshot, node.id) };
    const event = nodeEvent(change, eventContent(about, 'moved', 'info', what), part, line);
    events.push({ ...event, kind: 'cluster', nodes, movedSlots: moved });
  };
  for (const [from, slots] of slotsByNode) {
    if (from === node.id) continue;
    const taken = intersectSlots(gained, slots);
    gained = subtractSlots(gained, taken);
    addMove(from, taken);
  }
  addMove(undefined, gained);
  return events;
}
