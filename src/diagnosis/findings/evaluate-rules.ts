import { observedPartitionOf } from '../../core/model/health/sides';
import { adviceRemedy, type Remedy } from '../../core/model/rules/remedy';
import {
  type Finding,
  type FindingRule,
  quotedEvidenceLine,
  type RuleMatch,
} from '../../core/model/rules/rule';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { joinTexts } from '../../core/model/text';
import { requireContainer } from '../../core/model/topology';
import { manualShellCommandsOf, manualStepsAdviceOf } from '../repair-plans/manual-steps';
import { findRepairRefusal } from '../repair-plans/plan-repair';
import { arrangeFindingsByCause } from './causes';
import { driftedAddressRule, wrongAnnouncedAddressRule } from './cluster/cluster-addresses';
import { busUnreachableRule, peersDisconnectedRule } from './cluster/cluster-bus';
import {
  equalEpochsRule,
  leftoverClusterEntriesRule,
  lostMajorityRule,
  notInClusterRule,
  sameNodeIdRule,
} from './cluster/cluster-membership';
import * as slotRules from './cluster/cluster-slots';
import { searchCannotReachMastersRule } from './cluster/modules';
import { openSlotsRule, strandedKeysRule } from './cluster/open-slots';
import { timeSeriesSeesOneShardRule } from './cluster/time-series';
import * as containerRules from './containers/containers';
import { containerExitedRule, containerRestartingRule, serverNotListeningRule } from './containers/exits';
import { machineStoppedRule, machineUnresponsiveRule, singlePointOfFailureRule } from './containers/machines';
import { MISSING_RESOURCE_RULES } from './containers/missing-resources';
import { networkPartitionedRule } from './containers/partition';
import { sharedDataFilesRule } from './containers/shared-data';
import { runnableRules } from './inputs';
import * as readinessRules from './outlook/failover-readiness';
import { podNotCheckedRule, podNotReadyRule, podNotRunningRule, podsUnhealthyRule } from './pods/pods';
import { serviceMissesMasterRule } from './pods/services';
import { sentinelsStopWithMasterRule, slowDnsLookupsRule } from './replication/master-loss';
import {
  demotedMasterRule,
  masterLacksPasswordRule,
  noMasterRule,
  twoMastersRule,
  upstreamDownRule,
} from './replication/masters';
import * as setupRules from './replication/never-connected';
import {
  replicaAnnouncesMasterAddressRule,
  replicaAppearsAtGatewayRule,
} from './replication/replica-announcements';
import { fullSyncLoopRule, replicaBehindRule } from './replication/replica-sync';
import * as replicationRules from './replication/replication';
import * as linkRules from './replication/replication-links';
import { mixedSentinelGroupsRule } from './sentinel/foreign-sentinels';
import { unwritableSentinelFileRule } from './sentinel/sentinel-file';
import * as reachRules from './sentinel/sentinel-reach';
import * as settingRules from './sentinel/sentinel-settings';
import * as viewRules from './sentinel/sentinel-views';
import { staleReplicasRule, staleSentinelsRule } from './sentinel/unresponsive-peers';
import { blockedCommandsRule, sentinelCommandRenamedRule } from './servers/blocked-commands';
import { settingsDifferRule } from './servers/differing-settings';
import * as leftBehind from './servers/interrupted-operations';
import {
  loadBalancedAddressRule,
  possiblyIncompleteTopologyRule,
  serverDownRule,
} from './servers/membership';
import * as connectionRules from './servers/refused-connections';
import { cannotSaveRule, memoryFullRule, writesDeniedRule, writesPausedRule } from './servers/refused-writes';
import { unreadConfigRule } from './servers/unread-config';
import { wrongClientKindRule } from './servers/wrong-clients';

/**
 * Every rule, by what it is about. Among equally serious findings, the order here decides, and causes come before their
 * consequences: the first repair on offer should be the one that helps.
 */
export const RULES_BY_CATEGORY: Readonly<Record<string, readonly FindingRule[]>> = {
  containers: [
    ...MISSING_RESOURCE_RULES,
    leftBehind.unfinishedCreationRule,
    leftBehind.unfinishedAdditionRule,
    leftBehind.unfinishedChangeRule,
    networkPartitionedRule,
    leftBehind.containerSetAsideRule,
    containerExitedRule,
    containerRestartingRule,
    serverNotListeningRule,
    containerRules.modulesLoadedTwiceRule,
    containerRules.outOfMemoryRule,
    containerRules.portTakenRule,
    containerRules.serverHangsRule,
    containerRules.containerPausedRule,
    containerRules.cutOffFromNetworkRule,
    containerRules.expiringCertificateRule,
    containerRules.certificateMissesAddressRule,
    containerRules.noVolumeRule,
    unreadConfigRule,
    sharedDataFilesRule,
  ],
  pods: [podNotRunningRule, podNotReadyRule, podNotCheckedRule, serviceMissesMasterRule, podsUnhealthyRule],
  machines: [machineUnresponsiveRule, machineStoppedRule, singlePointOfFailureRule],
  clients: [
    connectionRules.loopbackOnlyRule,
    connectionRules.protectedModeRule,
    connectionRules.noEnabledUserRule,
    connectionRules.tooManyClientsRule,
    connectionRules.busyScriptRule,
    connectionRules.serverLoadingRule,
    cannotSaveRule,
    memoryFullRule,
    writesPausedRule,
    writesDeniedRule,
    connectionRules.noAnnouncedHostnameRule,
    wrongClientKindRule,
  ],
  setup: [
    setupRules.clusterNeverCreatedRule,
    // Repaired first: sentinels with one id would not find each other at the right address either.
    setupRules.sameSentinelIdRule,
    setupRules.sentinelOtherNetworkRule,
    setupRules.sentinelWrongAddressRule,
    setupRules.sentinelsNotDiscoveredRule,
    setupRules.linkToLoopbackRule,
    replicaAnnouncesMasterAddressRule,
    replicaAppearsAtGatewayRule,
    masterLacksPasswordRule,
    possiblyIncompleteTopologyRule,
    loadBalancedAddressRule,
    serverDownRule,
  ],
  // First membership, then slot ownership, then the consequences.
  cluster: [
    sameNodeIdRule,
    driftedAddressRule,
    wrongAnnouncedAddressRule,
    busUnreachableRule,
    peersDisconnectedRule,
    notInClusterRule,
    lostMajorityRule,
    slotRules.slotOwnerDownRule,
    slotRules.unassignedSlotsRule,
    slotRules.twoSlotOwnersRule,
    slotRules.slotViewsDifferRule,
    openSlotsRule,
    strandedKeysRule,
    slotRules.clusterRejectsAllCommandsRule,
    equalEpochsRule,
    leftoverClusterEntriesRule,
    slotRules.masterWithoutReplicaRule,
    slotRules.unevenReplicasRule,
    slotRules.unreachableRedirectionRule,
    searchCannotReachMastersRule,
    timeSeriesSeesOneShardRule,
  ],
  sentinel: [
    mixedSentinelGroupsRule,
    viewRules.idleSentinelRule,
    viewRules.sentinelsDisagreeOnMasterRule,
    viewRules.masterNamesDifferRule,
    settingRules.sentinelCannotLogInRule,
    reachRules.sentinelsMonitorReplicaRule,
    reachRules.unresolvedHostnameRule,
    reachRules.sentinelCannotReachRule,
    reachRules.unreachableReplicaRule,
    viewRules.failoverOfLiveMasterRule,
    settingRules.noPromotableReplicaRule,
    settingRules.noQuorumRule,
    settingRules.unusualSentinelTimeoutsRule,
    settingRules.quorumTooLargeRule,
    staleSentinelsRule,
    staleReplicasRule,
    settingRules.sentinelInTiltRule,
    settingRules.tooFewSentinelsRule,
    viewRules.twoMasterAddressesRule,
    viewRules.settingForUnmonitoredMasterRule,
    unwritableSentinelFileRule,
  ],
  replication: [
    replicationRules.chainedReplicaRule,
    demotedMasterRule,
    replicationRules.differingImagesRule,
    replicationRules.masterWithoutPersistenceRule,
    linkRules.linkOtherNetworkRule,
    linkRules.linkProtectedModeRule,
    linkRules.linkToUnknownServerRule,
    linkRules.replicationLoopRule,
    linkRules.linkToItselfRule,
    linkRules.linkUnexplainedRule,
    linkRules.linkWithoutPasswordRule,
    linkRules.linkWrongPasswordRule,
    linkRules.linkWrongPortRule,
    replicationRules.mixedVersionsRule,
    noMasterRule,
    replicationRules.loadsOutdatedDataAtRestartRule,
    replicaBehindRule,
    replicationRules.smallBacklogRule,
    linkRules.syncFailsRule,
    fullSyncLoopRule,
    replicationRules.tooFewGoodReplicasRule,
    twoMastersRule,
    replicationRules.unlimitedMemoryRule,
    upstreamDownRule,
    replicationRules.writableReplicaRule,
  ],
  failover: [
    leftBehind.promotionStillBlockedRule,
    blockedCommandsRule,
    readinessRules.loginFailsAfterFailoverRule,
    readinessRules.writesRejectedAfterFailoverRule,
    readinessRules.failoverDisabledRule,
    readinessRules.shortNodeTimeoutRule,
    readinessRules.noReplicaRule,
    readinessRules.tooFewMastersRule,
    sentinelCommandRenamedRule,
    sentinelsStopWithMasterRule,
    slowDnsLookupsRule,
    settingsDifferRule,
  ],
};

export const ALL_RULES = Object.values(RULES_BY_CATEGORY).flat();

/** Findings of a single snapshot, including those that may resolve by themselves. Pure. @param now ms since 1970 */
export function evaluateRulesWithoutDelay(
  snapshot: TopologySnapshot,
  now: number,
  rules: readonly FindingRule[] = ALL_RULES,
): readonly Finding[] {
  const undelayedRules = rules.map((rule) => ({ ...rule, reportAfterMs: 0 }));
  return evaluateRules(snapshot, new Map(), now, undelayedRules).findings;
}

/** When each problem was first seen without interruption since, in ms, by finding id. */
export type FirstSeenByFindingId = ReadonlyMap<string, number>;

interface RuleEvaluation {
  /** The worst cause first, each followed by its symptoms. */
  readonly findings: readonly Finding[];
  /** Pass this in with the next snapshot. */
  readonly firstSeenByFindingId: FirstSeenByFindingId;
}

/**
 * Finds problems that have persisted for as long as their rule requires. A single snapshot yields only rules with
 * `afterMs: 0`.
 * @param previousFirstSeen the `firstSeen` of the previous evaluation; empty if the topology was not watched in between
 */
export function evaluateRules(
  snapshot: TopologySnapshot,
  previousFirstSeen: FirstSeenByFindingId,
  now: number,
  rules: readonly FindingRule[] = ALL_RULES,
): RuleEvaluation {
  const firstSeen = new Map<string, number>();
  const findings: Finding[] = [];
  const reportableIds = new Set<string>();
  const expectedRuleIds = snapshot.manualMode?.expectedRuleIds ?? [];
  for (const rule of runnableRules(applicableRules(rules, snapshot), snapshot)) {
    if (expectedRuleIds.includes(rule.id)) continue;
    for (const match of rule.find(snapshot)) {
      const id = `${rule.id}/${match.subjectKey}`;
      const firstSeenAt = previousFirstSeen.get(id) ?? now;
      firstSeen.set(id, firstSeenAt);
      if (now - firstSeenAt >= rule.reportAfterMs) reportableIds.add(id);
      const { severity = rule.severities[0] } = match;
      const evidence = withoutRepeats(evidenceWithStoppedNodes(match, snapshot));
      findings.push({ ...match, evidence, severity, id, rule: rule.id, since: firstSeenAt });
    }
  }
  const hasSpecificFinding = findings.some(
    ({ rule, severity }) => rule !== podsUnhealthyRule.id && severity !== 'info',
  );
  const reportedFindings = hasSpecificFinding
    ? findings.filter(({ rule }) => rule !== podsUnhealthyRule.id)
    : findings;
  return {
    findings: arrangeFindingsByCause(reportedFindings, reportableIds).map((f) => ({
      ...f,
      ...replaceRefusedRepair(f.remedy, snapshot),
    })),
    firstSeenByFindingId: firstSeen,
  };
}

/** A rule that compares pairs of nodes quotes a node once for each pair. */
const withoutRepeats = (lines: RuleMatch['evidence']): RuleMatch['evidence'] =>
  lines.filter(
    (line, i) =>
      lines.findIndex(({ node, content: words }) => node === line.node && words === line.content) === i,
  );

/** If starting nodes would help, their stopped state is evidence too. */
function evidenceWithStoppedNodes(
  { evidence, remedy }: RuleMatch,
  { nodes }: TopologySnapshot,
): RuleMatch['evidence'] {
  const ids = remedy.kind === 'action' && remedy.repair.kind === 'startNodes' ? remedy.repair.nodes : [];
  const nodesWithoutEvidence = nodes.filter(
    ({ id, name }) => ids.includes(id) && !evidence.some(({ node }) => node === name),
  );
  return [
    ...evidence,
    ...nodesWithoutEvidence
      .slice(0, 3)
      .map((node) => quotedEvidenceLine(node, requireContainer(node).status)),
  ];
}

/** Replaces a repair that would currently be refused with the refusal's own advice and commands. */
function replaceRefusedRepair(
  remedy: Remedy,
  snapshot: TopologySnapshot,
): Pick<RuleMatch, 'remedy' | 'shellCommands'> {
  const refusal = remedy.kind === 'action' && findRepairRefusal(remedy.repair, snapshot);
  if (!refusal) return { remedy };
  const commands = manualShellCommandsOf(refusal, snapshot);
  const next = manualStepsAdviceOf(refusal, commands);
  const separator = refusal.why.key.endsWith('.') ? ' ' : '. ';
  const advice = next ? joinTexts([refusal.why, next], separator) : refusal.why;
  return { remedy: adviceRemedy(advice), ...(commands.length > 0 && { shellCommands: commands }) };
}

/**
 * An unfinished topology has no other finding than that, and a partial one only those about what it lacks.
 * One in which nothing runs has only those that say why. During a partition, the rules about the links between nodes
 * would blame their settings, and offer repairs that do harm.
 */
function applicableRules(rules: readonly FindingRule[], snapshot: TopologySnapshot): readonly FindingRule[] {
  const { state, nodes } = snapshot;
  const selectRules = (wantedRules: readonly FindingRule[]): FindingRule[] =>
    rules.filter(({ id }) => wantedRules.some((one) => one.id === id));
  if (state !== 'complete')
    return selectRules(state === 'partial' ? MISSING_RESOURCE_RULES : [leftBehind.unfinishedCreationRule]);
  if (observedPartitionOf(snapshot))
    return [
      RULES_BY_CATEGORY.containers ?? [],
      RULES_BY_CATEGORY.machines ?? [],
      RULES_BY_CATEGORY.clients ?? [],
      [replicationRules.tooFewGoodReplicasRule],
    ].flatMap(selectRules);
  const isStopped = nodes.every((n) => n.container?.state === 'exited' || n.container?.state === 'created');
  if (!isStopped) return rules;
  const fatalErrorRules = nodes.some(({ evidence }) => evidence?.fatalLine)
    ? [containerRules.portTakenRule]
    : [];
  return [
    MISSING_RESOURCE_RULES,
    [
      leftBehind.containerSetAsideRule,
      containerExitedRule,
      containerRules.modulesLoadedTwiceRule,
      containerRules.outOfMemoryRule,
    ],
    fatalErrorRules,
  ].flatMap(selectRules);
}
