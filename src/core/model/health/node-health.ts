import { hasMetClusterPeer } from '../cluster-facts';
import { formatBytes, formatDuration } from '../format';
import { awaitsManualSetup } from '../manual-mode';
import { shortNameList } from '../node-names';
import { shortPodStatus } from '../observed/pod-facts';
import { peerReportOn } from '../poll-results/peer-reports';
import { whyServerRejectsClients, writeErrorCode } from '../poll-results/refusals';
import type {
  Health,
  HealthLevel,
  NodeSnapshot,
  NotAskedReason,
  SentinelPollResult,
  SentinelView,
  ServerFacts,
  TopologySnapshot,
  UnreachablePollResult,
} from '../snapshot';
import { masterNameOf } from '../spec';
import { type Text, type TextArg, text } from '../text';
import {
  isNodeAtAddress,
  masterChosenBySentinels,
  masterOf,
  nodeNameAt,
  observedRole,
  sentinelViewsOf,
} from '../topology';
import { groupBy, mostCommon } from '../util/collections';
import { deepEqual } from '../util/deep-equal';
import { hasMasterAcrossPartition } from './describe-split';
import { isInReplicationLoop } from './replica-chains';
import { fullSyncState, sustainedLagBytes } from './replica-progress';
import { isOnCutOffSide, observedPartitionOf, successorAcrossPartition } from './sides';

export const createHealth = (level: HealthLevel, sentence: Text): Health => ({ level, sentence });

/** Health of a node whose container is not running; undefined if it runs. */
export function healthIfContainerNotRunning(node: NodeSnapshot): Health | undefined {
  if (node.pod && node.pod.state !== 'running')
    return createHealth('error', text('{0}', shortPodStatus(node.pod)));
  if (!node.container) return undefined;
  const { state, status } = node.container;
  switch (state) {
    case 'running':
      return undefined;
    case 'paused':
      return createHealth('warning', text('paused'));
    case 'restarting':
      return createHealth('error', text('keeps restarting ({0})', status));
    case 'created':
      return createHealth('off', text('never started'));
    case 'removing':
      return createHealth('pending', text('being removed'));

    case 'dead':
      return createHealth('error', text('dead: the engine could not remove it'));
    case 'exited':
      return isStoppedExitStatus(status)
        ? createHealth('off', text('stopped'))
        : createHealth('error', text('exited unexpectedly: {0}', status));
  }
}

/** Whether a container's status is that of success, SIGKILL or SIGTERM. */
export const isStoppedExitStatus = (status: string): boolean => /^Exited \((0|137|143)\)/.test(status);

function unreachableHealth(
  { reason, cause, failure }: UnreachablePollResult,
  tls: NodeSnapshot['tls'],
): Health {
  if (failure) return createHealth('error', failureText(failure));
  if (reason === 'trust') {
    const what = text('TLS connection failed: {0}', cause);
    return createHealth('error', failureText({ what, why: undefined, next: tls && CERTIFICATE_ADVICE }));
  }
  if (reason === 'cutOff') return createHealth('error', text('cut off from its network'));
  if (reason === 'loading') return createHealth('warning', text('loading data'));
  if (reason === 'auth') return createHealth('error', text('authentication required: {0}', cause));
  return createHealth('error', text('not responding: {0}', cause));
}

const CERTIFICATE_ADVICE = text(
  'The node’s own configuration determines which certificates it trusts. Check tls-ca-cert-file and tls-auth-clients there.',
);

function failureText({ what, why, next }: NonNullable<UnreachablePollResult['failure']>): Text {
  const message = why === undefined ? what : text('{0}: {1}', what, why);
  return next === undefined ? message : text('{0}. {1}', message, next);
}

export const awaitsFirstPollResult = (node: NodeSnapshot): boolean =>
  node.pollResult.kind === 'pending' && !healthIfContainerNotRunning(node);

/** Whether some servers have been found but have not answered yet, so that little can be said about the topology. */
export const awaitsFirstPollResults = ({ nodes }: TopologySnapshot): boolean =>
  nodes.some(awaitsFirstPollResult);

/** Health of one node, judged by its last poll result. */
export function nodeHealth(node: NodeSnapshot, snapshot: TopologySnapshot): Health {
  const healthFromContainer = healthIfContainerNotRunning(node);
  if (healthFromContainer) return healthFromContainer;
  const healthFromPoll = pollResultHealth(node, snapshot);
  return (observedRole(node) && healthInPartition(node, healthFromPoll, snapshot)) ?? healthFromPoll;
}

/** Undefined if there is no partition, or if the node's own poll result says more. */
function healthInPartition(
  node: NodeSnapshot,
  healthFromPoll: Health,
  snapshot: TopologySnapshot,
): Health | undefined {
  const partition = observedPartitionOf(snapshot);
  if (!partition) return undefined;
  const successor = successorAcrossPartition(node, partition);
  if (successor) return createHealth('error', text('does not know that {0} replaced it', successor.name));
  if (hasMasterAcrossPartition(node, partition, snapshot))
    return createHealth('warning', text('cut off from its master'));
  if (sentinelViewsOf(node)[0]?.ckquorumReply.startsWith('NOQUORUM'))
    return createHealth('warning', text('too few sentinels on its side'));
  return healthFromPoll.level === 'ok' && isOnCutOffSide(node, partition)
    ? createHealth('warning', text('cut off'))
    : undefined;
}

function pollResultHealth(node: NodeSnapshot, snapshot: TopologySnapshot): Health {
  const { pollResult } = node;
  switch (pollResult.kind) {
    case 'pending':
    case 'notRunning':
      return createHealth('pending', text('not checked yet'));
    case 'notAsked':
      return healthReportedByPeers(node, NOT_POLLED_TEXTS[pollResult.reason], snapshot);
    case 'unreachable':
      return whyServerRejectsClients(node)
        ? createHealth('error', text('rejects clients: {0}', pollResult.cause))
        : unreachableHealth(pollResult, node.tls);
    case 'sentinel':
      return sentinelHealth(pollResult, snapshot);
    case 'data': {
      if (pollResult.cluster?.state === 'fail' && awaitsManualSetup(snapshot))
        return createHealth('pending', describeJoinProgress(node, snapshot));
      // The node itself works. The error is with those that are missing, and with the topology.
      if (pollResult.cluster?.state === 'fail') return createHealth('warning', text('cluster down'));
      const replication = pollResult.replication;
      if (replication.role === 'master') return masterHealth(node, pollResult.server, snapshot);
      if (replication.syncInProgress && fullSyncState(node, snapshot) !== 'unlisted')
        return createHealth('warning', text('synchronizing with the master'));
      if (replication.linkStatus === 'up') return linkedReplicaHealth(node, snapshot);
      const downSeconds = replication.linkDownSeconds;
      // Servers report -1 if there never was a link.
      if (downSeconds === undefined || downSeconds < 0)
        return createHealth('warning', text('not connected to its master yet'));
      return downSeconds === 0
        ? createHealth('warning', text('disconnected from its master'))
        : createHealth(
            'warning',
            text('disconnected from its master for {0}', formatDuration(downSeconds * 1000)),
          );
    }
  }
}

/** A node's health without the seconds that it has lasted, for texts that must stay the same while nothing happens. */
export function healthWithoutDuration(original: Health): Health {
  const hasDuration = original.sentence.key === 'disconnected from its master for {0}';
  return hasDuration ? createHealth(original.level, text('disconnected from its master')) : original;
}

const NOT_POLLED_TEXTS: Readonly<Record<NotAskedReason, Text>> = {
  elsewhere: text('not on this engine'),
  noPod: text('not a pod of this namespace'),
  outOfReach: text('not reachable from here'),
  noConsent: text('the password was not sent to it'),
  noLogin: text('needs another login'),
  untrusted: text('a certificate was rejected'),
};

/** Undefined for a node that was asked. */
export const describeWhyNotPolled = ({ pollResult }: NodeSnapshot): Text | undefined =>
  pollResult.kind === 'notAsked' ? NOT_POLLED_TEXTS[pollResult.reason] : undefined;

/** A node that was not asked never counts as healthy, and counts as unhealthy only if the other nodes say so. */
function healthReportedByPeers(node: NodeSnapshot, why: Text, snapshot: TopologySnapshot): Health {
  const report = peerReportOn(node, snapshot);
  if (report?.isUp === false)
    return createHealth('error', text('the other nodes cannot reach it ({0})', why));
  return report?.isMasterLinkUp === false
    ? createHealth('warning', text('disconnected from its master'))
    : createHealth('pending', why);
}

/** Whether all that can be said about a node is that it was not asked. That is no problem. */
export const isUnpolledWithoutProblem = (node: NodeSnapshot, snapshot: TopologySnapshot): boolean =>
  node.pollResult.kind === 'notAsked' && nodeHealth(node, snapshot).level === 'pending';

/** How far the user has got with a cluster node. */
function describeJoinProgress(node: NodeSnapshot, { nodes }: TopologySnapshot): Text {
  const others = nodes.filter((other) => other.id !== node.id);
  const knownPeerCount = others.filter((other) => hasMetClusterPeer(node, other)).length;
  return knownPeerCount < others.length
    ? text('knows {0} of {1} other nodes', knownPeerCount, others.length)
    : text('joined');
}

function masterHealth(node: NodeSnapshot, server: ServerFacts, snapshot: TopologySnapshot): Health {
  if (isAboutToBecomeReplica(node, snapshot))
    return createHealth('warning', text('will become a replica shortly'));
  const refusal = writeErrorCode(server);
  return refusal
    ? createHealth('error', text('rejects writes ({0})', refusal))
    : createHealth('ok', text('master'));
}

function linkedReplicaHealth(node: NodeSnapshot, snapshot: TopologySnapshot): Health {
  // Elsewhere, a finding reports the loop once it has lasted: replies from the middle of a failover can look like one.
  if (awaitsManualSetup(snapshot) && isInReplicationLoop(node, snapshot))
    return createHealth('warning', text('in a loop of replicas'));
  const lag = sustainedLagBytes(node, snapshot);
  if (lag !== undefined) return createHealth('warning', text('{0} behind', formatBytes(lag)));
  // The link to a master that is gone may look intact for some seconds.
  return createHealth('ok', isNotResponding(masterOf(node, snapshot)) ? text('responding') : text('in sync'));
}

/** Whether a node claims to be master while sentinels list it as a replica of another. They reconfigure it in seconds. */
export function isBeingDemotedBySentinels(node: NodeSnapshot, snapshot: TopologySnapshot): boolean {
  if (snapshot.shape !== 'sentinel' || observedRole(node) !== 'master') return false;
  if ((masterChosenBySentinels(snapshot) ?? node) === node) return false;
  return snapshot.nodes.some(
    ({ pollResult }) =>
      pollResult.kind === 'sentinel' &&
      !pollResult.isInTilt &&
      pollResult.masterViews[0]?.replicas.some(({ ip, port }) => isNodeAtAddress(node, ip, port)),
  );
}

/** For this long after its start, the sentinels may still consider a node down. */
const START_GRACE_SECONDS = 5;

/**
 * Whether the sentinels can also reach a node that {@link isBeingDemotedBySentinels}. Behind a partition, it stays a
 * master.
 */
export function isAboutToBecomeReplica(node: NodeSnapshot, snapshot: TopologySnapshot): boolean {
  if (
    !isBeingDemotedBySentinels(node, snapshot) ||
    successorAcrossPartition(node, observedPartitionOf(snapshot))
  )
    return false;
  const uptime = 'server' in node.pollResult ? node.pollResult.server.uptimeSeconds : undefined;
  if ((uptime ?? Infinity) < START_GRACE_SECONDS) return true;
  const listedReplicas = snapshot.nodes.flatMap((one) => sentinelViewsOf(one)[0]?.replicas ?? []);
  return listedReplicas.some(
    ({ ip, port, flags }) => isNodeAtAddress(node, ip, port) && !flags.includes('s_down'),
  );
}

/** Whether a node was found not to respond, unlike one that has not been asked yet. */
export const isNotResponding = (node: NodeSnapshot | undefined): boolean =>
  node?.pollResult.kind === 'unreachable' || node?.pollResult.kind === 'notRunning';

const MAX_LISTED_PROBLEMS = 2;

/** A message without the advice that may follow it. */
const firstSentence = (message: Text): TextArg =>
  message.key === '{0}. {1}' ? (message.args[0] ?? message) : message;

/** The nodes with problems, the worst kinds as "names: problem", and how serious that is for the topology. */
export function summarizeNodeProblems(
  nodes: readonly NodeSnapshot[],
  snapshot: TopologySnapshot,
): { level: HealthLevel; texts: Text[] } {
  const unhealthy = nodes
    .filter((n) => !isUnpolledWithoutProblem(n, snapshot))
    .map((node) => ({ n: node, health: healthWithoutDuration(nodeHealth(node, snapshot)) }))
    .filter(({ health }) => health.level !== 'ok')
    .sort((a, b) => severityOf(b.health.level) - severityOf(a.health.level));
  // Nodes with the same kind of problem share the text of the first one.
  const groups = groupBy(
    unhealthy,
    ({ n, health }) => `${health.sentence.key} ${n.pollResult.kind === 'unreachable' && n.pollResult.reason}`,
  );
  const texts = groups.slice(0, MAX_LISTED_PROBLEMS).map(([first, ...more]) => {
    const sentence = firstSentence(first.health.sentence);
    const identical = more.filter(({ health }) => deepEqual(firstSentence(health.sentence), sentence));
    const line = text('{0}: {1}', shortNameList([first, ...identical].map(({ n }) => n)), sentence);
    const similar = more.filter((one) => !identical.includes(one)).map(({ n }) => n);
    return similar.length === 0 ? line : text('{0} (likewise {1})', line, shortNameList(similar));
  });
  const omittedCount = groups.slice(MAX_LISTED_PROBLEMS).flat().length;
  if (omittedCount > 0) texts.push(text('{0} more', omittedCount));
  if (unhealthy.length === 0) return { level: 'ok', texts };
  if (unhealthy.every(({ health }) => health.level === 'pending')) return { level: 'pending', texts };
  return { level: 'warning', texts };
}

const LEVELS_BY_SEVERITY: readonly HealthLevel[] = ['ok', 'pending', 'off', 'warning', 'error'];

function severityOf(level: HealthLevel): number {
  return LEVELS_BY_SEVERITY.indexOf(level);
}

export function worseHealthLevel(a: HealthLevel, b: HealthLevel): HealthLevel {
  return severityOf(a) >= severityOf(b) ? a : b;
}

/** What every responding sentinel reports about the topology's master. */
export function allSentinelViews(snapshot: TopologySnapshot): { node: string; view: SentinelView }[] {
  return snapshot.nodes.flatMap((n) => sentinelViewsOf(n).map((view) => ({ node: n.name, view })));
}

const masterAddressIn = ({ masterIp, masterPort }: SentinelView): string => `${masterIp}:${masterPort}`;

/** The master address that most responding sentinels report. */
const mostReportedMasterAddress = ({ nodes }: TopologySnapshot): string | undefined =>
  mostCommon(nodes.flatMap(sentinelViewsOf).map(masterAddressIn));

/**
 * The name under which most sentinels monitor the topology's master. If none answers, the name that we
 * configured or saw earlier; undefined if the snapshot has neither.
 */
export function knownMasterName({ nodes, spec }: TopologySnapshot): string | undefined {
  const names = nodes.flatMap(sentinelViewsOf).map(({ masterName }) => masterName);
  return (
    mostCommon(names) ??
    (spec ? masterNameOf(spec) : mostCommon(nodes.flatMap((node) => node.monitoredMasterNames ?? [])))
  );
}

/** {@link knownMasterName}, or else the topology's name as a guess. */
export const monitoredMasterName = (snapshot: TopologySnapshot): string =>
  knownMasterName(snapshot) ?? snapshot.name;

/** Health of one sentinel, judged by its own poll result. */
function sentinelHealth(pollResult: SentinelPollResult, snapshot: TopologySnapshot): Health {
  const [view] = pollResult.masterViews;
  if (awaitsManualSetup(snapshot) && !view?.ckquorumReply.startsWith('OK'))
    return createHealth('pending', view ? text('no quorum yet') : text('not monitoring yet'));
  if (!view) return createHealth('warning', text('does not monitor any master'));
  if (pollResult.isInTilt) return createHealth('warning', text('in TILT mode: takes no action'));
  if (masterAddressIn(view) !== mostReportedMasterAddress(snapshot)) {
    const name = nodeNameAt(snapshot, view.masterIp, view.masterPort);
    return createHealth('warning', text('reports a different master: {0}', name));
  }
  if (view.failoverState) return createHealth('warning', describeFailoverState(view.failoverState));
  const showsQuorum = !pollResult.refusedCommand && !snapshot.manualMode?.findingsObstacle;
  if (showsQuorum && !view.ckquorumReply.startsWith('OK'))
    return createHealth('error', text('{0}', view.ckquorumReply));
  if (view.flags.includes('o_down')) return createHealth('warning', text('master is down, others agree'));
  if (view.flags.includes('s_down')) return createHealth('warning', text('considers the master down'));
  return createHealth('ok', showsQuorum ? text('quorum reachable') : text('responding'));
}

/** What a sentinel is doing in each state of its failover (sentinel.c, sentinelFailoverStateStr). */
const FAILOVER_STATE_TEXTS = new Map([
  ['wait_start', text('waiting for votes')],
  ['select_slave', text('choosing a replica')],
  ['send_slaveof_noone', text('promoting a replica')],
  ['wait_promotion', text('promoting a replica')],
  ['reconf_slaves', text('redirecting replicas')],
  ['update_config', text('finishing the failover')],
]);

const describeFailoverState = (state: string): Text =>
  FAILOVER_STATE_TEXTS.get(state) ?? text('failing over: {0}', state);
