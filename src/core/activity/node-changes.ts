import type { ActivitySeverity } from '../model/activity-entry';
import { claimedSlotsOf, clusterPeersOf, myselfEntryOf } from '../model/cluster-facts';
import { fullSyncState } from '../model/health/replica-progress';
import { intersectSlots, type SlotRange, subtractSlots } from '../model/slot-ranges';
import type { NodeSnapshot, TopologySnapshot } from '../model/snapshot';
import { type Text, text } from '../model/text';
import { findNodeAt, masterOf, observedRole } from '../model/topology';
import { activityEventText } from '../stored/event-texts';
import { type ActivityEvent, type FailoverEventRole, nodeNameFromId } from './activity-event';
import { detectElection, detectUnreplacedMaster } from './cluster-elections';
import type { FailingPeer, NodeObservation, NodeStateChange, TrackedNodeState } from './node-state';
import {
  createResyncExplainer,
  hasNodeRestarted,
  LINK_UP_LOG_PATTERN,
  nextSyncTracking,
  servedSyncEvents,
} from './resynchronizations';

/** The state shown by a node's poll result. What the poll result does not say is taken from the previous state. */
export function nodeStateAfterPoll(observation: NodeObservation): TrackedNodeState {
  const { node, snapshot, previousState: before, at } = observation;
  const { pollResult } = node;
  if (pollResult.kind !== 'data') return before;
  const { replication, cluster } = pollResult;
  const linkUp = replication.role === 'replica' && replication.linkStatus === 'up';
  const previousMaster = replication.role === 'master' ? undefined : before.lastLinkedMasterId;
  const sync = fullSyncState(node, snapshot);
  // A view stays the same object while its content is unchanged, so there is nothing new in it.
  const sameView = before.pollResult?.kind === 'data' && before.pollResult.cluster === cluster;
  const following = linkUp ? (masterOf(node, snapshot)?.id ?? previousMaster) : previousMaster;
  const link = { lastReplyAt: at, role: replication.role, lastLinkedMasterId: following, isLinkUp: linkUp };
  const syncs = nextSyncTracking(observation, link);
  // A master that counts a synchronization has not refused it, whether it lists the replica or not.
  const isSyncServedByMaster =
    linkUp || sync === 'accepted' || syncs.servedSyncCount !== before.syncTracking.servedSyncCount;
  const failing = sameView ? before.failingPeers : failingPeers(node, snapshot);
  return {
    pollResult,
    reachability: 'answers',
    ...link,
    syncTracking: syncs,
    election: detectElection(observation),
    unreplacedMaster:
      failing.size > 0
        ? detectUnreplacedMaster(observation, { lastLinkedMasterId: following, failingPeers: failing })
        : undefined,
    isSyncing: sync === 'accepted',
    unlistedSyncCount: isSyncServedByMaster ? 0 : before.unlistedSyncCount + Number(sync === 'unlisted'),
    replicationId: replication.replicationId,
    hadReplicas:
      Boolean(replication.replicas?.length) ||
      (before.hadReplicas && before.replicationId === replication.replicationId),
    clusterState: cluster?.state,
    slots: sameView ? before.slots : claimedSlotsOf(node),
    failingPeers: failing,
  };
}

function failingPeers(node: NodeSnapshot, snapshot: TopologySnapshot): Map<string, FailingPeer> {
  const failing = new Map<string, FailingPeer>();
  for (const { id, ip, port, flags } of clusterPeersOf(node)) {
    const flag = flags.includes('fail') ? 'fail' : flags.includes('fail?') ? 'fail?' : undefined;
    if (!flag) continue;
    const peer = snapshot.nodes.find((n) =>
      n.pollResult.kind === 'data' ? n.pollResult.cluster?.myId === id : n === findNodeAt(snapshot, ip, port),
    );
    if (peer) failing.set(peer.id, { flag, clusterNodeId: id.replace(/\W/g, '') });
  }
  return failing;
}

type EventContent = Pick<ActivityEvent, 'subject' | 'state' | 'what' | 'severity'>;

/** The lines that Redis and Valkey log when a node changes. */
const LOG_PATTERNS = {
  promoted: /^Setting secondary replication ID/,
  demoted: /^Before turning into a replica/,
  unlinked: /^Connection with (master|primary) lost/,
  clusterDown: /^Cluster state changed: fail/,
  clusterUp: /^Cluster state changed: ok/,
} as const;

/** A change lies between two poll results, and the node's log tells where. */
const logMatcherFor = (
  { node, previousState: before }: NodeStateChange,
  line: RegExp | undefined,
): Pick<ActivityEvent, 'logMatcher'> =>
  line ? { logMatcher: { node: node.id, line, since: before.lastReplyAt } } : {};

function nodeEvent(
  change: NodeStateChange,
  content: EventContent,
  failoverRole?: FailoverEventRole,
  line?: RegExp,
): ActivityEvent {
  const { node, at } = change;
  return {
    at,
    kind: 'role',
    nodes: [node.id],
    ...content,
    ...(failoverRole && { failoverRole }),
    ...logMatcherFor(change, line),
  };
}

function eventContent(subject: string, state: string, severity: ActivitySeverity, what: Text): EventContent {
  return { subject, state, severity, what };
}

/** Whether a node answers. If it is a master, its silence may cause a failover. */
export function reachabilityEvent(
  change: NodeStateChange,
  state: 'silent' | 'answers',
  severity: ActivitySeverity,
  what: Text,
): ActivityEvent {
  const { node, snapshot, previousState: before } = change;
  const role = state === 'silent' ? 'cause' : 'recovery';
  const failoverRole: FailoverEventRole = { role, shard: shardIndexOf(snapshot, node.id), node: node.id };
  const content = eventContent(`answers ${node.id}`, state, severity, what);
  return nodeEvent(change, content, before.role === 'master' ? failoverRole : undefined);
}

/** The shard of the first of these nodes that has one. */
export function shardIndexOf(snapshot: TopologySnapshot, ...ids: readonly (string | undefined)[]): number {
  const shards = ids.map((id) => snapshot.nodes.find((n) => n.id === id)?.shard);
  return shards.find((shard) => shard !== undefined) ?? 0;
}

/** Changes in a node's replication: role, master, link, full syncs, replication history. */
export function replicationEvents(change: NodeStateChange): ActivityEvent[] {
  const { previousState: before } = change;
  if (before.role === undefined) return [];
  return [...roleEvents(change), ...linkEvents(change), ...syncEvents(change), ...servedSyncEvents(change)];
}

function roleEvents(change: NodeStateChange): ActivityEvent[] {
  const { node, snapshot, previousState: before, currentState: current, isAfterPollGap } = change;
  if (current.role === before.role) return [];
  const subject = `role ${node.id}`;
  if (current.role === 'master') {
    const oldMaster = before.lastLinkedMasterId;
    const promotion: FailoverEventRole = {
      role: 'promotion',
      shard: shardIndexOf(snapshot, oldMaster, node.id),
      node: node.id,
      oldMaster,
      isAfterPollGap,
      isOldMasterStillMaster: snapshot.nodes.some((n) => n.id === oldMaster && observedRole(n) === 'master'),
    };
    const epoch = myselfEntryOf(node)?.configEpoch;
    const what =
      epoch === undefined
        ? activityEventText('isMaster', node.name)
        : activityEventText('isMasterInEpoch', node.name, epoch);
    return [
      nodeEvent(change, eventContent(subject, 'master', 'good', what), promotion, LOG_PATTERNS.promoted),
    ];
  }
  // If the link is up, the event that it follows its new master says more.
  if (current.isLinkUp) return [];
  const failoverRole: FailoverEventRole = {
    role: 'follows',
    shard: shardIndexOf(snapshot, node.id),
    node: node.id,
  };
  const what = activityEventText('isReplica', node.name);
  return [
    nodeEvent(change, eventContent(subject, 'replica', 'info', what), failoverRole, LOG_PATTERNS.demoted),
  ];
}

function followerFailoverRole({ node, snapshot, currentState: current }: NodeStateChange): FailoverEventRole {
  return {
    role: 'follows',
    shard: shardIndexOf(snapshot, current.lastLinkedMasterId, node.id),
    node: node.id,
  };
}

function linkEvents(change: NodeStateChange): ActivityEvent[] {
  const { node, snapshot, previousState: before, currentState: current } = change;
  if (current.role !== 'replica') return [];
  const subject = `follows ${node.id}`;
  const failoverRole = followerFailoverRole(change);
  if (current.isLinkUp) {
    const masterId = current.lastLinkedMasterId;
    const isNewMaster = masterId !== before.lastLinkedMasterId;
    const isVisibleChange = !before.isLinkUp || isNewMaster;
    if (
      masterId === undefined ||
      (!isVisibleChange && current.syncTracking.servedSyncCount === before.syncTracking.servedSyncCount)
    )
      return [];
    const what = activityEventText(isNewMaster ? 'follows' : 'linkUp', node.name, nodeNameFromId(masterId));
    const content = eventContent(subject, isNewMaster ? 'new' : 'again', 'good', what);
    const event = nodeEvent(change, content, failoverRole, isVisibleChange ? LINK_UP_LOG_PATTERN : undefined);
    return [
      current.syncTracking.servedSyncCount === undefined
        ? event
        : { ...event, explain: createResyncExplainer(change, isVisibleChange) },
    ];
  }
  if (!before.isLinkUp || before.lastLinkedMasterId === undefined) return [];
  // A replica that has just started, or was given another master, has lost nothing.
  const configuredMaster = masterOf(node, snapshot)?.id ?? before.lastLinkedMasterId;
  if (
    before.reachability !== 'answers' ||
    hasNodeRestarted(before, node) ||
    configuredMaster !== before.lastLinkedMasterId
  )
    return [];
  const master = snapshot.nodes.find((n) => n.id === before.lastLinkedMasterId);
  // If the master is down, so is the link: no need to mention it.
  if (master?.pollResult.kind !== 'data' || change.isReportedDown(master.id)) return [];
  const what = activityEventText('linkDown', node.name, master.name);
  // The master answers, so this is no sign of an outage: links also break when a master hands over.
  return [
    nodeEvent(change, eventContent(subject, 'lost', 'warning', what), failoverRole, LOG_PATTERNS.unlinked),
  ];
}

/** After fewer poll results, the master's poll result may just be older than the request. */
const POLLS_UNTIL_REFUSED = 3;

function syncEvents(change: NodeStateChange): ActivityEvent[] {
  const { node, previousState: before, currentState: current } = change;
  if (current.isSyncing && !before.isSyncing) {
    const what = activityEventText('fullSync', node.name);
    return [
      nodeEvent(change, eventContent(`copy ${node.id}`, 'begun', 'info', what), followerFailoverRole(change)),
    ];
  }
  if (current.unlistedSyncCount === POLLS_UNTIL_REFUSED && before.unlistedSyncCount < POLLS_UNTIL_REFUSED) {
    // It reports a full one as soon as it has asked, also if it asked for a partial one.
    const what = activityEventText('syncRefused', node.name);
    return [nodeEvent(change, eventContent(`copy ${node.id}`, 'refused', 'warning', what))];
  }
  const hasNewReplicationId =
    current.role === 'master' && before.role === 'master' && current.replicationId !== before.replicationId;
  // A master also takes a new id when its first replica connects.
  if (!hasNewReplicationId || !before.hadReplicas) return [];
  const what = activityEventText('newReplicationId', node.name);
  return [nodeEvent(change, eventContent(`history ${node.id}`, 'anew', 'info', what))];
}

/** Changes in what a cluster node reports about the other nodes and the state of the cluster. */
export function clusterViewEvents(
  change: NodeStateChange,
  roleOf: (nodeId: string) => TrackedNodeState['role'],
): ActivityEvent[] {
  const { previousState: before, currentState: current } = change;
  if (before.clusterState === undefined) return [];
  const isMaster = (id: string): boolean => roleOf(id) === 'master';
  const peers = [...new Set([...before.failingPeers.keys(), ...current.failingPeers.keys()])];
  const events = peers.flatMap((id) => peerEvent(change, id, isMaster(id)) ?? []);
  const failedMaster = [...current.failingPeers.keys(), ...before.failingPeers.keys()].find(isMaster);
  return current.clusterState === before.clusterState
    ? events
    : [...events, clusterStateEvent(change, failedMaster)];
}

/** Undefined if the node still thinks the same of that peer. */
function peerEvent(change: NodeStateChange, id: string, isMaster: boolean): ActivityEvent | undefined {
  const { node, snapshot, previousState: before, currentState: current, at } = change;
  const previousFlag = before.failingPeers.get(id)?.flag;
  const currentFlag = current.failingPeers.get(id)?.flag;
  if (previousFlag === currentFlag) return undefined;
  const name = nodeNameFromId(id);
  const clusterNodeId =
    before.failingPeers.get(id)?.clusterNodeId ?? current.failingPeers.get(id)?.clusterNodeId;
  const subjectAndReporter =
    currentFlag === 'fail' || previousFlag === 'fail'
      ? { subject: `agreed ${id}` }
      : { subject: `seen ${id}`, reportedBy: node.name };
  const failoverRole: FailoverEventRole = {
    role: currentFlag ? 'suspicion' : 'recovery',
    shard: shardIndexOf(snapshot, id),
    node: id,
  };
  const event = {
    at,
    kind: 'cluster',
    nodes: [id],
    ...subjectAndReporter,
    ...(isMaster && { failoverRole }),
  } as const;
  if (currentFlag === 'fail?')
    return { ...event, state: 'down', severity: 'warning', what: activityEventText('suspected', name) };
  if (currentFlag === 'fail') {
    const markedPattern = new RegExp(`^(Marking node|FAIL message received from .* about) ${clusterNodeId}`);
    const what = activityEventText('mastersAgree', name);
    const details = [activityEventText('afterPfail')];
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
    previousFlag === 'fail' ? new RegExp(`^Clear FAIL state for node ${clusterNodeId}`) : undefined;
  const what = activityEventText('backInCluster', name);
  return { ...event, state: 'up', severity: 'good', what, ...logMatcherFor(change, clearedPattern) };
}

/** @param failedMaster id of a master that the node takes for failing, or did before */
function clusterStateEvent(change: NodeStateChange, failedMaster: string | undefined): ActivityEvent {
  const { node, snapshot, currentState: current } = change;
  const shard = shardIndexOf(snapshot, failedMaster);
  const isClusterDown = current.clusterState === 'fail';
  const content = isClusterDown
    ? eventContent('cluster', 'fail', 'error', activityEventText('clusterDown'))
    : eventContent('cluster', 'ok', 'good', activityEventText('clusterUp'));
  const failoverRoleFor = (master: string): FailoverEventRole =>
    isClusterDown ? { role: 'suspicion', shard, node: master } : { role: 'step', shard };
  const failoverRole = failedMaster === undefined ? undefined : failoverRoleFor(failedMaster);
  const event = nodeEvent(
    change,
    content,
    failoverRole,
    isClusterDown ? LOG_PATTERNS.clusterDown : LOG_PATTERNS.clusterUp,
  );
  return { ...event, kind: 'cluster', reportedBy: node.name };
}

/**
 * Slots that a node has started to serve, grouped by their previous owner.
 * @param slotsByNode the slots each node was last known to own
 */
export function slotOwnershipEvents(
  change: NodeStateChange,
  slotsByNode: ReadonlyMap<string, readonly SlotRange[]>,
): ActivityEvent[] {
  const { node, snapshot, previousState: before, currentState: current } = change;
  const line = before.role === 'replica' ? LOG_PATTERNS.promoted : undefined;
  if (before.clusterState === undefined || current.role !== 'master') return [];
  let gainedSlots = subtractSlots(current.slots, before.slots);
  const events: ActivityEvent[] = [];
  const addMove = (from: string | undefined, movedSlots: readonly SlotRange[]) => {
    if (movedSlots.length === 0) return;
    const what =
      from === undefined
        ? activityEventText('moreSlots', node.name)
        : text('{0} → {1}', nodeNameFromId(from), node.name);
    const subject = `slots ${from} ${node.id}`;
    const nodes = from === undefined ? [node.id] : [from, node.id];
    const failoverRole: FailoverEventRole = { role: 'step', shard: shardIndexOf(snapshot, node.id) };
    const event = nodeEvent(change, eventContent(subject, 'moved', 'info', what), failoverRole, line);
    events.push({ ...event, kind: 'cluster', nodes, movedSlots });
  };
  for (const [from, slots] of slotsByNode) {
    if (from === node.id) continue;
    const takenSlots = intersectSlots(gainedSlots, slots);
    gainedSlots = subtractSlots(gainedSlots, takenSlots);
    addMove(from, takenSlots);
  }
  addMove(undefined, gainedSlots);
  return events;
}
