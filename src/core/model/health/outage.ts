import { clusterViewOf, isMasterAccordingToPeers, myselfEntryOf, reportsClusterDown } from '../cluster-facts';
import { formatDuration } from '../format';
import { awaitsManualSetup } from '../manual-mode';
import { shortPodStatus } from '../observed/pod-facts';
import { isUnpolledAndNotReportedDown } from '../poll-results/peer-reports';
import { deniesUsAccess, whyServerRejectsClients } from '../poll-results/refusals';
import { isMajority } from '../sizes';
import { formatSlots } from '../slot-ranges';
import { slotsWithoutLiveMaster } from '../slots/slot-owners';
import type { ContainerFacts, Health, NodeSnapshot, TopologySnapshot } from '../snapshot';
import { isReadOnly } from '../sources';
import { nameList, type Text, text } from '../text';
import {
  dataNodes,
  isNodeAtAddress,
  masterOf,
  observedRole,
  promotedNodeInSentinelView,
  promotedReplicaIn,
  type Shard,
  sentinelNodes,
  sentinelViewsOf,
  shardMasterOf,
  topologyStructure,
} from '../topology';
import { userActionTitle } from '../user-actions';
import { onlyItem } from '../util/collections';
import { areSentinelsWaitingToRetry, type FailoverProgress, failoversInProgress } from './failover-progress';
import { awaitsFirstPollResults, nodeHealth } from './node-health';

/** A state in which a master is gone and nothing serves its data, with the cause and the effect on clients. */
export interface Outage {
  readonly sentence: Text;
  /** The master that is gone; undefined if it cannot be identified or there are several. */
  readonly lostMaster: NodeSnapshot | undefined;
  /** The replica that is taking over, as soon as that is certain. */
  readonly successor: NodeSnapshot | undefined;
  /** Whether a failover is in progress that can succeed. */
  readonly isFailingOver: boolean;
  /** The nodes that have the missing data and do not respond. */
  readonly downNodes: readonly NodeSnapshot[];
  /** When the lost master stopped responding, ms since 1970. */
  readonly since: number | undefined;
  readonly cause: Text;
  readonly clientImpact: Text;
  readonly whatToDo: Text;
}

/** Undefined while clients can read and write everything, as far as the nodes report. */
export function outageOf(snapshot: TopologySnapshot): Outage | undefined {
  const nodes = dataNodes(snapshot);
  // A topology that is being created or is stopped as a whole is not an outage.
  if (snapshot.state !== 'complete' || !nodes.some(isResponding) || awaitsFirstPollResults(snapshot))
    return undefined;
  if (awaitsManualSetup(snapshot)) return undefined;
  if (snapshot.shape === 'cluster') return clusterOutage(snapshot);
  if (nodes.some((n) => observedRole(n) === 'master' || isMasterAccordingToPeers(n, snapshot)))
    return undefined;
  const lostMaster = findLostMaster(nodes, snapshot);
  if (deniesUsAccess(lostMaster)) return undefined;
  const canFailOver = nodes.some(canTakeOver) && canSentinelsFailOver(snapshot);
  const [failover] = canFailOver ? failoversInProgress(snapshot) : [];
  const successor = promotedReplica(snapshot);
  return {
    sentence: describeOutage(lostMaster, successor, failover),
    lostMaster,
    successor,
    isFailingOver: failover !== undefined,
    downNodes: downNodesAmong(nodes, snapshot),
    since: unresponsiveSince(lostMaster),
    cause: describeCause(lostMaster),
    clientImpact: text('Writes fail; replicas can still be read'),
    whatToDo: canFailOver
      ? sentinelAdvice(lostMaster, snapshot, failover)
      : manualRecoveryAdvice(lostMaster, snapshot),
  };
}

function clusterOutage(snapshot: TopologySnapshot): Outage | undefined {
  const unservedSlots = slotsWithoutLiveMaster(snapshot);
  const { shards } = topologyStructure(snapshot);
  const masterlessShards = shards.filter((s) => !shardMasterOf(s, snapshot));
  if (unservedSlots.length === 0) return undefined;
  const [shard] = masterlessShards;
  const lostMaster =
    masterlessShards.length === 1 && shard ? findLostMaster(shard.replicas, snapshot) : undefined;
  if (deniesUsAccess(lostMaster)) return undefined;
  const canElect = masterlessShards.length * 2 < shards.length;
  const candidates = masterlessShards.flatMap(({ replicas }) => replicas.filter(canTakeOver));
  const failovers = canElect && candidates.length > 0 ? failoversInProgress(snapshot) : [];
  const failover = failovers.find(({ masterName }) => masterName === lostMaster?.name);
  const downNodes = masterlessShards.flatMap(({ replicas }) => downNodesAmong(replicas, snapshot));
  const successor = failover && candidates.length === 1 ? candidates[0] : undefined;
  return {
    sentence:
      masterlessShards.length > 1
        ? text('{0} masters are down', masterlessShards.length)
        : lostMaster
          ? (describeWholeShardDown(lostMaster, shard, snapshot) ??
            describeOutage(lostMaster, successor, failover))
          : text('Slots {0} are not served', formatSlots(unservedSlots, 3)),
    lostMaster,
    successor,
    isFailingOver: failovers.length > 0,
    downNodes,
    since: unresponsiveSince(lostMaster),
    cause:
      masterlessShards.length > 1
        ? describeLostMasters(masterlessShards, snapshot)
        : shard
          ? describeCause(lostMaster)
          : text('No node owns these slots'),
    clientImpact: snapshot.nodes.some(reportsClusterDown)
      ? text('All commands fail: {0}', 'CLUSTERDOWN')
      : text('Commands for slots {0} fail', formatSlots(unservedSlots, 3)),
    whatToDo: clusterAdvice(lostMaster, candidates, canElect, failover),
  };
}

/** Says that a master's replicas are down too; undefined if it has none, or one responds. */
function describeWholeShardDown(
  lostMaster: NodeSnapshot,
  shard: Shard | undefined,
  snapshot: TopologySnapshot,
): Text | undefined {
  const replicas = shard?.replicas.filter((n) => n !== lostMaster) ?? [];
  if (replicas.length === 0 || downNodesAmong(replicas, snapshot).length < replicas.length) return undefined;
  return replicas.length === 1
    ? text('{0} and its replica are both down', lostMaster.name)
    : text('{0} and all its replicas are down', lostMaster.name);
}

/** Whether a node is a replica that an automatic failover may promote. */
function canTakeOver(node: NodeSnapshot): boolean {
  const { pollResult } = node;
  if (pollResult.kind !== 'data' || pollResult.replication.role !== 'replica') return false;
  const { priority, linkDownSeconds } = pollResult.replication;
  // A cluster does not elect a replica that has not been connected since it started, which reports -1.
  return pollResult.cluster
    ? !myselfEntryOf(node)?.flags.includes('nofailover') && linkDownSeconds !== -1
    : priority !== 0;
}

/** A failover needs the quorum, and the votes of a majority of all sentinels. */
function canSentinelsFailOver(snapshot: TopologySnapshot): boolean {
  const sentinels = sentinelNodes(snapshot);
  const views = sentinels.flatMap(({ pollResult }) =>
    pollResult.kind === 'sentinel' && !pollResult.isInTilt ? pollResult.masterViews.slice(0, 1) : [],
  );
  return (
    isMajority(views.length, sentinels.length) &&
    views.some(({ ckquorumReply: quorumVerdict }) => quorumVerdict.startsWith('OK'))
  );
}

/** A node's health as views show it: being stopped is an error if that causes an outage. */
export function healthDuringOutage(
  outage: Outage | undefined,
  node: NodeSnapshot,
  snapshot: TopologySnapshot,
): Health {
  const health = nodeHealth(node, snapshot);
  return health.level === 'off' && outage?.downNodes.includes(node) ? { ...health, level: 'error' } : health;
}

function describeLostMasters(masterlessShards: readonly Shard[], snapshot: TopologySnapshot): Text {
  const lostMasters = masterlessShards.flatMap((shard) => findLostMaster(shard.replicas, snapshot) ?? []);
  const unresponsiveMachines = lostMasters.map(({ container }) =>
    container?.isMachineUnreachable ? container?.machine : undefined,
  );
  const [machine, ...others] = new Set(unresponsiveMachines);
  if (machine !== undefined && others.length === 0) return text('The machine {0} is not responding', machine);
  const names = lostMasters.map(({ name }) => name);
  return names.length > 3
    ? text('Not responding: {0} and {1} more', nameList(names.slice(0, 2)), names.length - 2)
    : text('Not responding: {0}', nameList(names));
}

const isResponding = ({ pollResult }: NodeSnapshot): boolean => pollResult.kind === 'data';

const downNodesAmong = (nodes: readonly NodeSnapshot[], snapshot: TopologySnapshot): NodeSnapshot[] =>
  nodes.filter((n) => !isResponding(n) && !isUnpolledAndNotReportedDown(n, snapshot));

/** The silent node that others report as their master, otherwise the one created as master. */
function findLostMaster(
  nodes: readonly NodeSnapshot[],
  snapshot: TopologySnapshot,
): NodeSnapshot | undefined {
  const downNodes = downNodesAmong(nodes, snapshot);
  const reportedMaster = nodes.map((n) => masterOf(n, snapshot)).find((m) => m && downNodes.includes(m));
  const owners = snapshot.nodes
    .map(clusterViewOf)
    .find(Boolean)
    ?.peers.filter(({ slots }) => slots.length > 0);
  const owner = downNodes.find((n) => owners?.some(({ ip, port }) => isNodeAtAddress(n, ip, port)));
  return reportedMaster ?? owner ?? downNodes.find((n) => n.intendedRole === 'master') ?? onlyItem(downNodes);
}

/** The replica that the leading sentinel has chosen. */
const promotedReplica = (snapshot: TopologySnapshot): NodeSnapshot | undefined =>
  promotedNodeInSentinelView(snapshot.nodes.flatMap(sentinelViewsOf).find(promotedReplicaIn), snapshot);

function describeOutage(
  lostMaster: NodeSnapshot | undefined,
  successor: NodeSnapshot | undefined,
  failover: FailoverProgress | undefined,
): Text {
  if (!lostMaster) return text('No master is responding');
  if (successor) return text('{0} is down, {1} is taking over', lostMaster.name, successor.name);
  return failover
    ? text('{0} is down, a replica is taking over', lostMaster.name)
    : text('{0} is down', lostMaster.name);
}

function unresponsiveSince(node: NodeSnapshot | undefined): number | undefined {
  const pollResult = node?.pollResult;
  return pollResult?.kind === 'notRunning' || pollResult?.kind === 'unreachable'
    ? pollResult.since
    : undefined;
}

/** The exit code of a container that has exited, from the engine's status. */
export const containerExitCode = (container: ContainerFacts | undefined): string | undefined =>
  /^Exited \((\d+)\)/.exec(container?.status ?? '')?.[1];

function describeCause(lostMaster: NodeSnapshot | undefined): Text {
  if (!lostMaster) return text('No node reports that it is the master');
  const { container, pollResult } = lostMaster;
  const code = containerExitCode(container);
  if (lostMaster.pod && lostMaster.pod.state !== 'running')
    return text('{0}', shortPodStatus(lostMaster.pod));
  if (container?.state === 'paused') return text('Paused');
  if (code !== undefined) return text('Exited with code {0}', code);
  if (container?.disconnectedFromNetwork !== undefined) return text('Cut off from its network');
  if (container?.isMachineUnreachable)
    return text('Its machine {0} is not responding', container?.machine ?? '');
  if (pollResult.kind === 'unreachable') return text('Not responding: {0}', pollResult.cause);
  return container ? text('Its container is not running') : text('The other nodes cannot reach it');
}

const manualRecoveryAdvice = (lostMaster: NodeSnapshot | undefined, snapshot: TopologySnapshot): Text =>
  isReadOnly(snapshot)
    ? text('See the findings for how to repair it')
    : lostMaster
      ? text('{0}, or use {1}', bringBackAdvice(lostMaster), userActionTitle('failover'))
      : text('Promote a replica with {0}', userActionTitle('failover'));

/** Advice on how to make a lost master respond again. */
function bringBackAdvice(node: NodeSnapshot): Text {
  const { name, container, pollResult } = node;
  if (whyServerRejectsClients(node) || (pollResult.kind === 'unreachable' && pollResult.reason === 'loading'))
    return text('Wait for {0}', name);
  if (!container) return text('See the findings for how to repair it');
  if (container?.isMachineUnreachable) return text('Start the machine {0}', container?.machine ?? '');
  if (container?.disconnectedFromNetwork !== undefined) return text('Reconnect {0} to its network', name);
  if (container?.state === 'paused') return text('Unpause {0}', name);
  return container?.state === 'running' ? text('Restart {0}', name) : text('Start {0}', name);
}

function sentinelAdvice(
  lostMaster: NodeSnapshot | undefined,
  snapshot: TopologySnapshot,
  failover: FailoverProgress | undefined,
): Text {
  if (failover) return text('Wait: the sentinels are promoting a replica');
  if (areSentinelsWaitingToRetry(snapshot))
    return text(
      'Sentinels retry only after twice failover-timeout. {0}',
      manualRecoveryAdvice(lostMaster, snapshot),
    );
  return text(
    'Wait: the sentinels start a failover after {0} without a reply',
    formatDuration(sentinelDetectionTimeMs(snapshot)),
  );
}

/** After how much silence the first sentinel considers the master down, and finds its quorum of others that do. */
export function sentinelDetectionTimeMs(snapshot: TopologySnapshot): number {
  const views = snapshot.nodes.flatMap((node) => sentinelViewsOf(node).slice(0, 1));
  const times = views.map(({ downAfterMs }) => downAfterMs).sort((a, b) => a - b);
  const agreementTimes = views.map(({ downAfterMs, quorum }) =>
    Math.max(downAfterMs, times[quorum - 1] ?? times.at(-1) ?? 0),
  );
  return agreementTimes.length > 0 ? Math.min(...agreementTimes) : 0;
}

function clusterAdvice(
  lostMaster: NodeSnapshot | undefined,
  candidates: readonly NodeSnapshot[],
  canElect: boolean,
  failover: FailoverProgress | undefined,
): Text {
  if (!lostMaster) return text('See the findings for how to repair it');
  if (candidates.length === 0 || !canElect) return bringBackAdvice(lostMaster);
  return failover
    ? text('Wait: the other masters are electing a replica')
    : text('Wait: a replica takes over after the node timeout');
}

/** Whether a sentinel reports that the master is down, on its own or with a quorum. */
export const reportsMasterDown = (node: NodeSnapshot): boolean =>
  sentinelViewsOf(node).some(({ flags }) => flags.some((flag) => /^[so]_down$/.test(flag)));
