import { observedPartitionOf } from '../../core/model/health/sides';
import { adviceRemedy, type Remedy } from '../../core/model/rules/remedy';
import { evidenceLine, type Finding, type FindingRule, type RuleMatch } from '../../core/model/rules/rule';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { joinTexts } from '../../core/model/text';
import { requireContainer } from '../../core/model/topology';
import { manualAdviceOf, manualCommandsOf } from '../repair-plans/manual-steps';
import { findRepairRefusal } from '../repair-plans/plan-repair';
import { arrangeByCause } from './causes';
import { driftedAddress, misannounced } from './cluster/cluster-addresses';
import { busUnreachable, cutPeers } from './cluster/cluster-bus';
import {
  equalEpochs,
  leftoverClusterEntries,
  lostMajority,
  notInCluster,
  sameNodeId,
} from './cluster/cluster-membership';
import * as slotRules from './cluster/cluster-slots';
import { searchCutOff } from './cluster/modules';
import { openSlotsRule, strandedKeysRule } from './cluster/open-slots';
import { timeSeriesOneShard } from './cluster/time-series';
import * as containerRules from './containers/containers';
import { containerExited, containerRestarting, notListening } from './containers/exits';
import { machineStopped, machineUnresponsive, singlePointOfFailure } from './containers/machines';
import { MISSING_PARTS_RULES } from './containers/missing-parts';
import { partitioned } from './containers/partition';
import { sharedData } from './containers/shared-data';
import { runnableRules } from './inputs';
import * as readinessRules from './outlook/failover-readiness';
import { podNotChecked, podNotReady, podNotRunning, podsUnhealthy } from './pods/pods';
import { serviceMissesMaster } from './pods/services';
import { sentinelsWithMaster, slowLookups } from './replication/master-loss';
import {
  demotedMaster,
  masterLacksPassword,
  noMaster,
  twoMastersRule,
  upstreamDown,
} from './replication/masters';
import * as setupRules from './replication/never-connected';
import { announcesMaster, seenAtGateway } from './replication/replica-announcements';
import { replicaBehind, syncLoop } from './replication/replica-sync';
import * as replicationRules from './replication/replication';
import * as linkRules from './replication/replication-links';
import { mixedGroups } from './sentinel/foreign-sentinels';
import { unwritableFile } from './sentinel/sentinel-file';
import * as reachRules from './sentinel/sentinel-reach';
import * as settingRules from './sentinel/sentinel-settings';
import * as viewRules from './sentinel/sentinel-views';
import { staleReplicas, staleSentinels } from './sentinel/silent-peers';
import { blockedCommands, renamedSentinel } from './servers/blocked-commands';
import { settingsDiffer } from './servers/differing-settings';
import * as leftBehind from './servers/left-behind';
import { possibleFragment, serverDown, sharedAddress } from './servers/membership';
import * as connectionRules from './servers/refused-connections';
import { cannotSaveRule, memoryFull, writesDenied, writesPaused } from './servers/refused-writes';
import { unreadConfigRule } from './servers/unread-config';
import { wrongClients } from './servers/wrong-clients';

/**
 * Every rule, by what it is about. Among equally serious findings, the order here decides, and causes come before their
 * consequences: the first repair on offer should be the one that helps.
 */
export const RULES_BY_CATEGORY: Readonly<Record<string, readonly FindingRule[]>> = {
  containers: [
    ...MISSING_PARTS_RULES,
    leftBehind.unfinishedCreation,
    leftBehind.unfinishedAddition,
    leftBehind.unfinishedChange,
    partitioned,
    leftBehind.containerSetAside,
    containerExited,
    containerRestarting,
    notListening,
    containerRules.modulesTwice,
    containerRules.outOfMemory,
    containerRules.portTaken,
    containerRules.serverHangs,
    containerRules.containerPaused,
    containerRules.cutOffFromNetwork,
    containerRules.expiringCertificate,
    containerRules.certificateMissesAddress,
    containerRules.noVolume,
    unreadConfigRule,
    sharedData,
  ],
  pods: [podNotRunning, podNotReady, podNotChecked, serviceMissesMaster, podsUnhealthy],
  machines: [machineUnresponsive, machineStopped, singlePointOfFailure],
  clients: [
    connectionRules.loopbackOnly,
    connectionRules.protectedMode,
    connectionRules.noUser,
    connectionRules.tooManyClients,
    connectionRules.busyScript,
    connectionRules.serverLoading,
    cannotSaveRule,
    memoryFull,
    writesPaused,
    writesDenied,
    connectionRules.noHostname,
    wrongClients,
  ],
  setup: [
    setupRules.clusterNeverCreated,
    // Repaired first: sentinels with one id would not find each other at the right address either.
    setupRules.sameSentinelId,
    setupRules.sentinelOtherNetwork,
    setupRules.sentinelWrongAddress,
    setupRules.sentinelsApart,
    setupRules.linkToLoopback,
    announcesMaster,
    seenAtGateway,
    masterLacksPassword,
    possibleFragment,
    sharedAddress,
    serverDown,
  ],
  // First membership, then slot ownership, then the consequences.
  cluster: [
    sameNodeId,
    driftedAddress,
    misannounced,
    busUnreachable,
    cutPeers,
    notInCluster,
    lostMajority,
    slotRules.slotOwnerDown,
    slotRules.unassignedSlots,
    slotRules.twoOwners,
    slotRules.viewsDiffer,
    openSlotsRule,
    strandedKeysRule,
    slotRules.refusesAll,
    equalEpochs,
    leftoverClusterEntries,
    slotRules.masterWithoutReplica,
    slotRules.unevenReplicas,
    slotRules.unreachableRedirection,
    searchCutOff,
    timeSeriesOneShard,
  ],
  sentinel: [
    mixedGroups,
    viewRules.idleSentinel,
    viewRules.mastersDiffer,
    viewRules.namesDiffer,
    settingRules.noAuthPass,
    reachRules.monitorsReplica,
    reachRules.unresolvedName,
    reachRules.sentinelCannotReach,
    reachRules.unreachableReplica,
    viewRules.failoverOfLiveMaster,
    settingRules.noCandidate,
    settingRules.noQuorum,
    settingRules.sentinelTimeouts,
    settingRules.quorumTooLarge,
    staleSentinels,
    staleReplicas,
    settingRules.sentinelInTilt,
    settingRules.tooFewSentinels,
    viewRules.twoAddresses,
    viewRules.unmonitoredName,
    unwritableFile,
  ],
  replication: [
    replicationRules.chainedReplica,
    demotedMaster,
    replicationRules.differingImages,
    replicationRules.masterWithoutPersistence,
    linkRules.linkOtherNetwork,
    linkRules.linkProtectedMode,
    linkRules.linkRefused,
    linkRules.linkRing,
    linkRules.linkToItself,
    linkRules.linkUnexplained,
    linkRules.linkWithoutPassword,
    linkRules.linkWrongPassword,
    linkRules.linkWrongPort,
    replicationRules.mixedVersions,
    noMaster,
    replicationRules.outdatedAtStart,
    replicaBehind,
    replicationRules.smallBacklog,
    linkRules.syncFails,
    syncLoop,
    replicationRules.tooFewGoodReplicas,
    twoMastersRule,
    replicationRules.unlimitedMemory,
    upstreamDown,
    replicationRules.writableReplica,
  ],
  failover: [
    leftBehind.failoverHeld,
    blockedCommands,
    readinessRules.failoverLogin,
    readinessRules.failoverWrites,
    readinessRules.failoverDisabled,
    readinessRules.shortNodeTimeout,
    readinessRules.noReplica,
    readinessRules.tooFewMasters,
    renamedSentinel,
    sentinelsWithMaster,
    slowLookups,
    settingsDiffer,
  ],
};

export const ALL_RULES = Object.values(RULES_BY_CATEGORY).flat();

/** Findings of a single snapshot, including those that may resolve by themselves. Pure. @param now ms since 1970 */
export function evaluateNow(
  snapshot: TopologySnapshot,
  now: number,
  rules: readonly FindingRule[] = ALL_RULES,
): readonly Finding[] {
  const undelayedRules = rules.map((rule) => ({ ...rule, afterMs: 0 }));
  return evaluateRules(snapshot, new Map(), now, undelayedRules).findings;
}

/** When each problem was first seen without interruption since, in ms, by finding id. */
export type FirstSeen = ReadonlyMap<string, number>;

interface RuleEvaluation {
  /** The worst cause first, each followed by its symptoms. */
  readonly findings: readonly Finding[];
  /** Pass this in with the next snapshot. */
  readonly since: FirstSeen;
}

/**
 * Finds problems that have persisted for as long as their rule requires. A single snapshot yields only rules with
 * `afterMs: 0`.
 * @param previousFirstSeen the `firstSeen` of the previous evaluation; empty if the topology was not watched in between
 */
export function evaluateRules(
  snapshot: TopologySnapshot,
  previousFirstSeen: FirstSeen,
  now: number,
  rules: readonly FindingRule[] = ALL_RULES,
): RuleEvaluation {
  const firstSeen = new Map<string, number>();
  const findings: Finding[] = [];
  const dueIds = new Set<string>();
  const expectedRuleIds = snapshot.manual?.expectedRuleIds ?? [];
  for (const rule of runnableRules(applicableRules(rules, snapshot), snapshot)) {
    if (expectedRuleIds.includes(rule.id)) continue;
    for (const match of rule.find(snapshot)) {
      const id = `${rule.id}/${match.about}`;
      const firstSeenAt = previousFirstSeen.get(id) ?? now;
      firstSeen.set(id, firstSeenAt);
      if (now - firstSeenAt >= rule.afterMs) dueIds.add(id);
      const { severity = rule.severities[0] } = match;
      const evidence = withoutRepeats(withStoppedNodes(match, snapshot));
      findings.push({ ...match, evidence, severity, id, rule: rule.id, since: firstSeenAt });
    }
  }
  const hasSpecificFinding = findings.some(
    ({ rule, severity }) => rule !== podsUnhealthy.id && severity !== 'info',
  );
  const reportedFindings = hasSpecificFinding
    ? findings.filter(({ rule }) => rule !== podsUnhealthy.id)
    : findings;
  return {
    findings: arrangeByCause(reportedFindings, dueIds).map((f) => ({
      ...f,
      ...replaceRefusedRepair(f.remedy, snapshot),
    })),
    since: firstSeen,
  };
}

/** A rule that compares pairs of nodes quotes a node once for each pair. */
const withoutRepeats = (lines: RuleMatch['evidence']): RuleMatch['evidence'] =>
  lines.filter(
    (line, i) => lines.findIndex(({ node, words }) => node === line.node && words === line.words) === i,
  );

/** If starting nodes would help, their stopped state is evidence too. */
function withStoppedNodes(
  { evidence, remedy }: RuleMatch,
  { nodes }: TopologySnapshot,
): RuleMatch['evidence'] {
  const ids = remedy.kind === 'action' && remedy.repair.kind === 'startNodes' ? remedy.repair.nodes : [];
  const unmentioned = nodes.filter(
    ({ id, name }) => ids.includes(id) && !evidence.some(({ node }) => node === name),
  );
  return [
    ...evidence,
    ...unmentioned.slice(0, 3).map((node) => evidenceLine(node, requireContainer(node).status)),
  ];
}

/** Replaces a repair that would currently be refused with the refusal's own advice and commands. */
function replaceRefusedRepair(
  remedy: Remedy,
  snapshot: TopologySnapshot,
): Pick<RuleMatch, 'remedy' | 'commands'> {
  const refusal = remedy.kind === 'action' && findRepairRefusal(remedy.repair, snapshot);
  if (!refusal) return { remedy };
  const commands = manualCommandsOf(refusal, snapshot);
  const next = manualAdviceOf(refusal, commands);
  const separator = refusal.why.key.endsWith('.') ? ' ' : '. ';
  const advice = next ? joinTexts([refusal.why, next], separator) : refusal.why;
  return { remedy: adviceRemedy(advice), ...(commands.length > 0 && { commands }) };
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
    return selectRules(state === 'partial' ? MISSING_PARTS_RULES : [leftBehind.unfinishedCreation]);
  if (observedPartitionOf(snapshot))
    return [
      RULES_BY_CATEGORY.containers ?? [],
      RULES_BY_CATEGORY.machines ?? [],
      RULES_BY_CATEGORY.clients ?? [],
      [replicationRules.tooFewGoodReplicas],
    ].flatMap(selectRules);
  const isStopped = nodes.every((n) => n.container?.state === 'exited' || n.container?.state === 'created');
  if (!isStopped) return rules;
  const fatalErrorRules = nodes.some(({ evidence }) => evidence?.fatalLine) ? [containerRules.portTaken] : [];
  return [
    MISSING_PARTS_RULES,
    [leftBehind.containerSetAside, containerExited, containerRules.modulesTwice, containerRules.outOfMemory],
    fatalErrorRules,
  ].flatMap(selectRules);
}
