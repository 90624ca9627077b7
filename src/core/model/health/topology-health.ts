import {
  claimedSlotsOf,
  isMasterAccordingToPeers,
  reportsClusterDown,
  slotsAccordingToPeers,
} from '../cluster-facts';
import { awaitsManualSetup } from '../manual-mode';
import { shortNameList } from '../node-names';
import { deniesUsAccess, writeErrorCode } from '../poll-results/refusals';
import { mayNodeRunOutsideEngine } from '../rules/address-kind';
import { type Finding, repairableFindings, rootCausesIn } from '../rules/rule';
import { describeFindingGroup, groupSimilarFindings } from '../rules/symptoms';
import { countSlots, formatSlots } from '../slot-ranges';
import { slotOwners, slotsWithoutLiveMaster } from '../slots/slot-owners';
import type { Health, HealthLevel, NodeSnapshot, TopologySnapshot } from '../snapshot';
import { isReadOnly } from '../sources';
import { joinTexts, nameList, type Text, text } from '../text';
import {
  dataNodes,
  hasNoReplicaByChoice,
  masterOf,
  mastersOf,
  observedRole,
  rootMaster,
  sentinelNodes,
  topologyStructure,
} from '../topology';
import { describeMissingParts } from './describe-missing';
import { describePartition, partitionHeadline, partitionHurtsClients } from './describe-split';
import {
  awaitsFirstPollResult,
  awaitsFirstPollResults,
  createHealth,
  healthIfContainerNotRunning,
  isAboutToBecomeReplica,
  isNotResponding,
  isUnpolledWithoutProblem,
  nodeHealth,
  summarizeNodeProblems,
  worseHealthLevel,
} from './node-health';
import { observedPartitionOf } from './sides';

function replicationHealth(snapshot: TopologySnapshot): Health {
  const nodes = dataNodes(snapshot);
  const masters = nodes.filter((n) => observedRole(n) === 'master' && !isAboutToBecomeReplica(n, snapshot));
  const problems = summarizeNodeProblems(nodes, snapshot);
  const master = masters[0] ?? nodes.find((n) => isMasterAccordingToPeers(n, snapshot));
  if (!master) {
    const mayBeUp = nodes
      .map((n) => masterOf(n, snapshot))
      .some((one) => deniesUsAccess(one) || mayNodeRunOutsideEngine(one, snapshot));
    const texts = mayBeUp ? problems.texts : [text('No master is responding'), ...problems.texts];
    return createHealth('error', joinTexts(texts, '; ') ?? text(''));
  }
  if (masters.length > 1) {
    const names = nameList(masters.map((m) => m.name));
    return createHealth('error', text('{0} nodes claim to be master: {1}', masters.length, names));
  }
  const checkedNodes = nodes.filter((n) => n !== master && !isUnpolledWithoutProblem(n, snapshot));
  const syncedReplicas = checkedNodes.filter(
    (n) =>
      (rootMaster(n, snapshot) ?? masterOf(n, snapshot)) === master && nodeHealth(n, snapshot).level === 'ok',
  );
  const sentence =
    snapshot.nodes.length === 1 && snapshot.origin !== 'created'
      ? text('{0} is a single server: it has no replicas, and cluster mode is off', master.name)
      : checkedNodes.length === 0 && nodes.length > 1
        ? text('{0} is master', master.name)
        : text(
            '{0} is master; {1} of {2} replicas in sync',
            master.name,
            syncedReplicas.length,
            checkedNodes.length,
          );
  if (problems.texts.length === 0 && syncedReplicas.length < checkedNodes.length)
    return createHealth('warning', sentence);
  return createHealth(problems.level, joinTexts([sentence, ...problems.texts], '; '));
}

function sentinelsHealth(snapshot: TopologySnapshot): Health {
  const allSentinels = sentinelNodes(snapshot);
  const sentinels = allSentinels.filter((n) => !isUnpolledWithoutProblem(n, snapshot));
  if (sentinels.length === 0 && allSentinels.length > 0)
    return createHealth('ok', text('no sentinel was queried'));
  const healthy = sentinels.filter((n) => nodeHealth(n, snapshot).level === 'ok');
  // Sentinels in TILT mode may well name the same master.
  const agreement = sentinels.some(({ pollResult }) => pollResult.kind === 'sentinel' && pollResult.isInTilt)
    ? text('{0} of {1} sentinels can act', healthy.length, sentinels.length)
    : text('{0} of {1} sentinels agree', healthy.length, sentinels.length);
  if (healthy.length === sentinels.length) return createHealth('ok', agreement);
  const sentence = joinTexts([agreement, ...summarizeNodeProblems(sentinels, snapshot).texts], '; ');
  if (sentinels.every((n) => healthy.includes(n) || awaitsFirstPollResult(n)))
    return createHealth('pending', sentence);
  return {
    level: (sentinels.length - healthy.length) * 2 < allSentinels.length ? 'warning' : 'error',
    sentence,
  };
}

/** Health of the topology as a whole, in one sentence. */
export function topologyHealth(snapshot: TopologySnapshot): Health {
  const { level, sentence } = healthOfCheckedNodes(snapshot);
  const unpolledNodes = snapshot.nodes.filter((n) => isUnpolledWithoutProblem(n, snapshot));
  const [first] = unpolledNodes;
  if (!first) return createHealth(level, sentence);
  if (unpolledNodes.length === snapshot.nodes.length)
    return createHealth(
      'warning',
      text('No server could be queried: {0}', nodeHealth(first, snapshot).sentence),
    );
  return createHealth(
    level,
    text('{0} ({1} of {2} nodes not checked)', sentence, unpolledNodes.length, snapshot.nodes.length),
  );
}

function healthOfCheckedNodes(snapshot: TopologySnapshot): Health {
  const partition = observedPartitionOf(snapshot);
  if (partition) {
    const { texts } = summarizeNodeProblems(snapshot.nodes.filter(isNotResponding), snapshot);
    const level =
      !awaitsFirstPollResults(snapshot) && partitionHurtsClients(partition, snapshot) ? 'error' : 'warning';
    return createHealth(level, joinTexts([describePartition(partition), ...texts], '; '));
  }
  const baseHealth = baseHealthOf(snapshot);
  const progress = snapshot.manualMode?.progress;
  if (progress && (baseHealth.level === 'ok' || (awaitsManualSetup(snapshot) && baseHealth.level !== 'off')))
    return operationInProgressHealth(snapshot, progress);
  const rejectsWrites = mastersOf(snapshot).some(
    ({ pollResult }) => 'server' in pollResult && writeErrorCode(pollResult.server),
  );
  if (baseHealth.level === 'warning' && rejectsWrites) return createHealth('error', baseHealth.sentence);
  // An error may be premature: a master that seems to be missing may be the node that has not answered yet.
  return baseHealth.level === 'error' && awaitsFirstPollResults(snapshot)
    ? createHealth('pending', text('Checking its nodes'))
    : baseHealth;
}

/** A topology on which the user is still at work is neither healthy nor broken. Mistakes in it are left to the findings. */
function operationInProgressHealth(snapshot: TopologySnapshot, progress: Text): Health {
  const { level, texts } = summarizeNodeProblems(snapshot.nodes.filter(isNotResponding), snapshot);
  return createHealth(worseHealthLevel('pending', level), joinTexts([progress, ...texts], '; '));
}

function baseHealthOf(snapshot: TopologySnapshot): Health {
  if (snapshot.state === 'creating') return createHealth('pending', text('Being created'));
  const { name, missingParts: missing, nodes } = snapshot;
  if (
    missing &&
    (missing.isNetworkMissing ||
      missing.isNetworkHolderMissing ||
      !nodes.some((n) => n.container?.state === 'running'))
  )
    return createHealth('error', describeMissingParts(name, missing));
  if (snapshot.nodes.length === 0) return createHealth('warning', text('Only its network or volumes remain'));
  if (snapshot.state === 'incomplete') return createHealth('warning', text('Its creation was not finished'));
  if (snapshot.state === 'partial')
    return createHealth('warning', text('Some of its containers are missing'));
  if (
    snapshot.nodes.every((n) => ['off', 'pending'].includes(healthIfContainerNotRunning(n)?.level ?? 'ok'))
  ) {
    const count = snapshot.nodes.length;
    return createHealth(
      'off',
      count === 1 ? text('Its node is stopped') : text('All {0} nodes are stopped', count),
    );
  }
  if (snapshot.nodes.every((n) => n.pollResult.kind === 'pending'))
    return createHealth('pending', text('Checking its nodes'));
  switch (snapshot.shape) {
    case 'replication':
      return replicationHealth(snapshot);
    case 'sentinel': {
      const dataNodeHealth = replicationHealth(snapshot);
      const sentinelGroupHealth = sentinelsHealth(snapshot);
      return createHealth(
        worseHealthLevel(dataNodeHealth.level, sentinelGroupHealth.level),
        joinTexts([dataNodeHealth.sentence, sentinelGroupHealth.sentence], '; '),
      );
    }
    case 'cluster':
      return clusterHealth(snapshot);
  }
}

/** Health of a cluster: are all slots served, do the nodes agree, does every master have a replica in sync? */
function clusterHealth(snapshot: TopologySnapshot): Health {
  const unservedSlots = slotsWithoutLiveMaster(snapshot);
  const { disputedSlots: disputed } = slotOwners(snapshot);
  const servingShards = topologyStructure(snapshot).shards.filter(
    (s) => s.master && claimedSlotsOf(s.master).length > 0,
  );
  const problems = summarizeNodeProblems(snapshot.nodes, snapshot);
  if (unservedSlots.length > 0) {
    const message = text(
      '{0} of 16384 slots are not served: {1}',
      countSlots(unservedSlots),
      formatSlots(unservedSlots),
    );
    return createHealth('error', joinTexts([message, ...problems.texts], '; '));
  }
  if (disputed.length > 0)
    return createHealth('error', text('Nodes disagree about the owner of slots {0}', formatSlots(disputed)));
  const nodesReportingClusterDown = snapshot.nodes.filter(reportsClusterDown);
  if (nodesReportingClusterDown.length > 0)
    return createHealth(
      'error',
      text('{0} reports that the cluster is down', shortNameList(nodesReportingClusterDown)),
    );
  const masterCount =
    servingShards.length + snapshot.nodes.filter((n) => slotsAccordingToPeers(n, snapshot)?.length).length;
  const servedText =
    masterCount === 1
      ? text('All 16384 slots are served by one master')
      : text('All 16384 slots are served by {0} masters', masterCount);
  const shardsWithoutSyncedReplica = servingShards.filter(
    (s) => !s.replicas.some((r) => observedRole(r) === 'replica' && nodeHealth(r, snapshot).level === 'ok'),
  );
  const expectsReplicas = snapshot.nodes.some((n) => n.intendedRole === 'replica');
  const shardsMissingReplica = shardsWithoutSyncedReplica.filter(
    ({ master, replicas }) =>
      !(master && hasNoReplicaByChoice(master, snapshot)) &&
      !replicas.some((r) => isUnpolledWithoutProblem(r, snapshot) || awaitsFirstPollResult(r)),
  );
  if (expectsReplicas && shardsMissingReplica.length > 0) {
    const names = shortNameList(shardsMissingReplica.flatMap((s) => s.master ?? []));
    // The problem comes first, because the status bar has room only for the beginning.
    const parts = [
      text('No replica is in sync for {0}', names),
      ...problems.texts,
      text('all 16384 slots are served'),
    ] as const;
    return createHealth('warning', joinTexts(parts, '; '));
  }
  if (problems.texts.length > 0)
    return createHealth(problems.level, joinTexts([servedText, ...problems.texts], '; '));
  const haveAllReplicas =
    expectsReplicas && shardsWithoutSyncedReplica.length === 0 && masterCount === servingShards.length;
  return createHealth(
    'ok',
    haveAllReplicas ? text('{0}; every master has a replica in sync', servedText) : servedText,
  );
}

/** Findings of severity `info` do not affect the health, and symptoms add nothing to their cause. */
export const seriousFindings = (findings: readonly Finding[]): Finding[] =>
  rootCausesIn(findings).filter((f) => f.severity !== 'info');

/** Whether we can repair something that is more than a suggestion. */
export const needsRepair = (topology: TopologySnapshot, findings: readonly Finding[]): boolean =>
  !isReadOnly(topology) && repairableFindings(findings).some(({ severity }) => severity !== 'info');

/** The worst of the findings that affect a node's health level. Only a root cause makes it an error. */
function worstFindingOn(
  nodeId: string,
  findings: readonly Finding[],
): { level: HealthLevel; finding?: Finding } {
  // The health of each node already says what a partition does to it.
  const nodeFindings = findings.filter(
    ({ rule, severity, nodes }) => severity !== 'info' && rule !== 'partitioned' && nodes.includes(nodeId),
  );
  const error = nodeFindings.find(({ severity, causedBy }) => severity === 'error' && !causedBy);
  if (error) return { level: 'error', finding: error };
  return nodeFindings.length > 0 ? { level: 'warning', finding: nodeFindings[0] } : { level: 'ok' };
}

/** A node's health level including its findings, which is the same in every view. */
export const nodeLevelWithFindings = (
  nodeId: string,
  nodeLevel: HealthLevel,
  findings: readonly Finding[],
): HealthLevel => worseHealthLevel(nodeLevel, worstFindingOn(nodeId, findings).level);

/** Like {@link nodeLevelWithFindings}, with a sentence: that of the finding, if the node itself seems healthy. */
export function nodeHealthWithFindings(
  nodeId: string,
  baseHealth: Health,
  findings: readonly Finding[],
): Health {
  const finding = baseHealth.level === 'ok' ? worstFindingOn(nodeId, findings).finding : undefined;
  const sentence = finding?.messageWithoutNodes ?? finding?.what ?? baseHealth.sentence;
  return { level: nodeLevelWithFindings(nodeId, baseHealth.level, findings), sentence };
}

/**
 * Whether a finding is about a node. A node that only its peers remember appears in their evidence, under its address.
 */
export const isMentionedInFindings = (
  findings: readonly Finding[],
  { id, name, pollResult }: NodeSnapshot,
): boolean =>
  findings.some(
    ({ severity, nodes, evidence }) =>
      severity !== 'info' &&
      (nodes.includes(id) ||
        (pollResult.kind === 'notAsked' &&
          evidence.some(({ content: words }) => words.startsWith(`${name} `)))),
  );

/** Health of a topology including its findings, in one sentence: the worst problem, and how many others there are. */
export function topologyHealthWithFindings(snapshot: TopologySnapshot, findings: readonly Finding[]): Health {
  const baseHealth = topologyHealth(snapshot);
  const [worstGroup, ...otherGroups] = groupSimilarFindings(seriousFindings(findings), snapshot.nodes);
  if (observedPartitionOf(snapshot)) {
    // The snapshot tells the partition better than its finding does, which may be a round behind.
    const others = seriousFindings(findings).filter(({ rule }) => rule !== 'partitioned');
    const level = others.some(({ severity }) => severity === 'error') ? 'error' : baseHealth.level;
    return others.length > 0
      ? createHealth(level, withProblemCount(baseHealth.sentence, others.length))
      : baseHealth;
  }
  if (!worstGroup || isStaleFinding(worstGroup[0], baseHealth.level) || snapshot.state !== 'complete')
    return baseHealth;
  const level = worstGroup[0].severity === 'error' ? 'error' : 'warning';
  // An error that no finding explains yet comes first.
  if (baseHealth.level === 'error' && level !== 'error')
    return createHealth('error', withProblemCount(baseHealth.sentence, otherGroups.length + 1));
  const unmentionedNodes = snapshot.nodes.filter((node) => !isMentionedInFindings(findings, node));
  const worstText = describeFindingGroup(worstGroup, snapshot.nodes);
  const withCount = otherGroups.length > 0 ? withProblemCount(worstText, otherGroups.length) : worstText;
  // Readers look for what is counted among the findings. No finding names a node that is merely stopped, for example.
  const sentence = joinTexts([withCount, ...summarizeNodeProblems(unmentionedNodes, snapshot).texts], '; ');
  return createHealth(worseHealthLevel(baseHealth.level, level), sentence);
}

const withProblemCount = (sentence: Text, count: number): Text =>
  text('{0} (and {1} other problems)', sentence, count);

/**
 * Findings remain for a moment after a topology was stopped. They are stale then, except those that say why it stopped.
 */
const isStaleFinding = ({ rule }: Finding, level: HealthLevel): boolean =>
  level === 'off' && rule !== 'exited' && rule !== 'out-of-memory';

/** {@link topologyHealthWithFindings}, reduced to the worst problem. */
export function shortDiagnosis(snapshot: TopologySnapshot, findings: readonly Finding[]): Text {
  const partition = observedPartitionOf(snapshot);
  if (partition) return partitionHeadline(partition);
  const [worst, ...more] = seriousFindings(findings);
  const { level, sentence } = topologyHealth(snapshot);
  if (!worst || isStaleFinding(worst, level) || (level === 'error' && worst.severity !== 'error'))
    return sentence;
  return more.length === 0 ? worst.what : withProblemCount(worst.what, more.length);
}
