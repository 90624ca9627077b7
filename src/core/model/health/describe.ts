import { claimedSlotsOf, clusterViewOf } from '../cluster-facts';
import { formatBytes, formatCount } from '../format';
import { shortNodeName } from '../node-names';
import { type PeerReport, peerReportOn } from '../poll-results/peer-reports';
import { whyServerRejectsClients } from '../poll-results/refusals';
import type { Finding } from '../rules/rule';
import { countRoles, type RoleCounts } from '../sizes';
import { countSlots, formatSlots, type SlotRange } from '../slot-ranges';
import type { ContainerState, HealthLevel, NodeSnapshot, PollResult, TopologySnapshot } from '../snapshot';
import { dataNodeCount, nodeCount, type TopologyShape } from '../spec';
import { type Text, text } from '../text';
import { lagBytes, masterOf, observedRole, replicationOf } from '../topology';
import {
  describeWhyNotPolled,
  healthIfContainerNotRunning,
  healthWithoutDuration,
  nodeHealth,
} from './node-health';
import { outageToDisplay } from './shown-state';
import { observedPartitionOf } from './sides';
import { seriousFindings } from './topology-health';

/** Describes a node in a few words: its current role and the one number that matters for it. */
export function describeNode(node: NodeSnapshot, snapshot: TopologySnapshot, { withLag = true } = {}): Text {
  if (node.isSlow) return text('slow to reply');
  const health = withLag ? nodeHealth(node, snapshot) : healthWithoutDuration(nodeHealth(node, snapshot));
  const role = observedRole(node);
  const report = peerReportOn(node, snapshot);
  if (report?.isUp) return text('{0} · {1}', describePeerReport(report), health.sentence);
  if (role === undefined || healthIfContainerNotRunning(node)) return health.sentence;
  if (role === 'sentinel')
    return health.level === 'ok' ? text('sentinel') : text('sentinel · {0}', health.sentence);
  if (role === 'master') {
    if (health.level !== 'ok') return text('master · {0}', health.sentence);
    return describeMaster(node, (slots) => text('master · slots {0}', formatSlots(slots)));
  }
  const master = masterOf(node, snapshot);
  const masterName = master?.name ?? masterAddress(node);
  if (!withLag && health.sentence.key === '{0} behind') return text('replica of {0} · lagging', masterName);
  if (health.level !== 'ok') return text('replica of {0} · {1}', masterName, health.sentence);
  const lag = withLag ? lagBytes(node, snapshot) : undefined;
  return lag === undefined
    ? text('replica of {0}', masterName)
    : text('replica of {0} · lag {1}', masterName, formatBytes(lag));
}

function describePeerReport({ role, slots = [] }: PeerReport): Text {
  if (role !== 'master') return role === 'replica' ? text('replica') : text('sentinel');
  return slots.length > 0 ? text('master · slots {0}', formatSlots(slots)) : text('master');
}

function describeMaster(node: NodeSnapshot, describeWithSlots: (slots: readonly SlotRange[]) => Text): Text {
  if (!clusterViewOf(node)) return text('master');
  const slots = claimedSlotsOf(node);
  return slots.length > 0 ? describeWithSlots(slots) : text('master · no slots');
}

function masterAddress(node: NodeSnapshot): string {
  const replication = replicationOf(node);
  return replication?.role === 'replica' ? `${replication.masterHost}:${replication.masterPort}` : '?';
}

/** The states of a container that are errors, without the details that its health gives. */
const FAILED_STATES: Readonly<Partial<Record<ContainerState, Text>>> = {
  restarting: text('keeps restarting'),
  exited: text('exited'),
  dead: text('dead'),
};

/** A node's state in very few words, if it is unusual; undefined if all is well or the node has not been asked yet. */
export function describeUnusualNodeState(node: NodeSnapshot): Text | undefined {
  if (node.isSlow) return text('slow to reply');
  const health = healthIfContainerNotRunning(node);
  if (health?.level === 'error' && node.container) return FAILED_STATES[node.container.state];
  if (health) return health.sentence;
  return whyServerRejectsClients(node)
    ? text('rejects clients')
    : (describeWhyNotPolled(node) ?? describeUnusualPollResult(node.pollResult));
}

function describeUnusualPollResult(pollResult: PollResult): Text | undefined {
  if (pollResult.kind === 'unreachable') {
    if (pollResult.reason === 'loading') return text('loading data');
    if (pollResult.reason === 'cutOff') return text('cut off');
    return pollResult.reason === 'auth' ? text('password required') : text('not responding');
  }
  if (pollResult.kind !== 'data' || pollResult.replication.role !== 'replica') return undefined;
  const { syncInProgress, fullSyncProgress: sync, linkStatus: link } = pollResult.replication;
  if (syncInProgress) {
    const total = sync?.totalBytes;
    // A replica reports this also while its master refuses it.
    if (total === 'preparing') return text('waiting for its master');
    return typeof total === 'number'
      ? text('copying, {0} %', Math.floor(((sync?.readBytes ?? 0) / total) * 100))
      : text('copying');
  }
  return link === 'down' ? text('disconnected') : undefined;
}

/** A data node's role in a tree row, with a master's slots or a replica's master; undefined if it has not reported one. */
export function describeRoleInRow(node: NodeSnapshot, snapshot: TopologySnapshot): Text | undefined {
  const role = observedRole(node);
  if (role === 'master') return describeMaster(node, (slots) => text('master · {0}', formatSlots(slots, 2)));
  if (role !== 'replica') return undefined;
  const master = masterOf(node, snapshot);
  if (!master) return text('replica of {0}', masterAddress(node));
  const isNamedByPort = master.name === `${snapshot.name}-${master.port}`;
  return text('replica of {0}', isNamedByPort ? String(master.port) : shortNodeName(master, snapshot));
}

/** A node's description in a narrow table: its role, a master's slots, and its state if that is unusual. */
export function describeNodeInRow(node: NodeSnapshot): Text | undefined {
  const unusualState = describeUnusualNodeState(node);
  const role = observedRole(node);
  if (role === 'master') {
    if (unusualState && node.isSlow) return text('master · {0}', unusualState);
    return describeMaster(node, (slots) => text('master · {0} slots', formatCount(countSlots(slots))));
  }
  if (role === 'replica') return unusualState ? text('replica · {0}', unusualState) : text('replica');
  return unusualState;
}

/**
 * A topology in the few words for which a tree row has room: its shape or, if it is not healthy, its state.
 * @param level its health, findings included
 * @param operationTitle the operation that is shown in place of its health
 */
export function describeTopologyInRow(
  snapshot: TopologySnapshot,
  level: HealthLevel,
  findings: readonly Finding[],
  operationTitle?: Text,
): Text {
  if (level === 'ok') return text('{0} · {1} nodes', SHAPE_NAMES[snapshot.shape], snapshot.nodes.length);
  if (snapshot.state === 'creating' && !(operationTitle && snapshot.manualMode)) return text('being created');
  if (operationTitle) return shortOperationTitle(operationTitle, snapshot.name);
  if (snapshot.state !== 'complete') return text('incomplete');
  if (level === 'off') return text('stopped');
  if (level === 'pending' && snapshot.nodes.some((node) => node.isSlow)) return text('slow to reply');
  if (level === 'pending') return snapshot.manualMode?.progress ?? text('not checked yet');
  const partition = observedPartitionOf(snapshot);
  if (partition) return partition.rivalMasters.length > 0 ? text('split brain') : text('partitioned');
  const outage = outageToDisplay(snapshot);
  if (outage) {
    if (outage.isFailingOver) return text('failing over');
    return snapshot.shape === 'cluster' ? text('slots not served') : text('no master');
  }
  const seriousCount = seriousFindings(findings).length;
  if (seriousCount === 0) return text('needs attention');
  return seriousCount === 1 ? text('1 finding') : text('{0} findings', seriousCount);
}

const SHAPE_NAMES: Readonly<Record<TopologyShape, Text>> = {
  replication: text('Replication'),
  sentinel: text('Sentinel'),
  cluster: text('Cluster'),
};

/** A topology's shape and nodes in full words: "Cluster: 3 masters, 3 replicas". */
export function describeShapeAndRoleCounts(snapshot: TopologySnapshot): Text {
  if (snapshot.nodes.length === 0) return text('incomplete');
  const { masters, replicas, sentinels } = roleCountsToShow(snapshot);
  const name = SHAPE_NAMES[snapshot.shape];
  return snapshot.shape === 'sentinel'
    ? text('{0}: {1} masters, {2} replicas, {3} sentinels', name, masters, replicas, sentinels)
    : text('{0}: {1} masters, {2} replicas', name, masters, replicas);
}

/** The short form, which programs read in the results of tools and commands: "cluster 3+3", "sentinel 1+2+3", "replication 1+2". */
export function describeShapeCompactly(snapshot: TopologySnapshot): Text {
  if (snapshot.nodes.length === 0) return text('incomplete');
  const { masters, replicas, sentinels } = roleCountsToShow(snapshot);
  const sizes = `${masters}+${replicas}`;
  if (snapshot.shape === 'sentinel') return text('sentinel {0}', `${sizes}+${sentinels}`);
  return snapshot.shape === 'cluster' ? text('cluster {0}', sizes) : text('replication {0}', sizes);
}

/** The planned sizes until creation is complete, then the actual ones. */
function roleCountsToShow(snapshot: TopologySnapshot): RoleCounts {
  const { spec, state } = snapshot;
  if (!spec || state === 'complete') return countRoles(snapshot);
  const masters = spec.shape === 'cluster' ? spec.masters : 1;
  const dataNodes = dataNodeCount(spec);
  return { masters, replicas: dataNodes - masters, sentinels: nodeCount(spec) - dataNodes };
}

/** Short titles, by the template of an operation's title that names its topology. */
const SHORT_TITLES: Readonly<Record<string, Text>> = {
  'Backing up the data of {0}': text('Backing up'),
  'Bringing up {0}': text('Starting'),
  'Changing {0}': text('Changing'),
  'Failover of {0}': text('Failover'),
  'Finishing the migration in {0}': text('Finishing the migration'),
  'Importing data into {0}': text('Importing data'),
  'Moving slots in {0}': text('Moving slots'),
  'Restoring data into {0}': text('Restoring data'),
  'Undoing the migration in {0}': text('Undoing the migration'),
};

/** An operation as it is shown beside the name of its topology, which it need not repeat. */
function shortOperationTitle(operationTitle: Text, topologyName: string): Text {
  if (operationTitle.key === 'Removing {0}' && operationTitle.args[0] === topologyName)
    return text('Removing');
  return SHORT_TITLES[operationTitle.key] ?? operationTitle;
}
