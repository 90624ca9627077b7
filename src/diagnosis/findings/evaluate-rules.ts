import { splitOf } from '../../core/model/health/sides';
import { advise, type Remedy } from '../../core/model/rules/remedy';
import { evidenceLine, type Finding, type Match, type Rule } from '../../core/model/rules/rule';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { joinTexts } from '../../core/model/text';
import { containerOf } from '../../core/model/topology';
import { adviceOf, commandsOf } from '../repair/plans/by-hand';
import { repairRefusal } from '../repair/plans/plan-repair';
import { arrangeByCause } from './causes';
import { driftedAddress, misannounced } from './cluster/cluster-addresses';
import { cutPeers, deafBus } from './cluster/cluster-bus';
import { equalEpochs, leftovers, lostMajority, sameNodeId, strangers } from './cluster/cluster-membership';
import * as slotRules from './cluster/cluster-slots';
import { searchCutOff, timeSeriesOneShard } from './cluster/modules';
import { openSlotsRule, strandedKeysRule } from './cluster/open-slots';
import * as containerRules from './containers/containers';
import { exited, notListening, restarting } from './containers/exits';
import { machineAway, machineStopped, vitalMachine } from './containers/machines';
import { MISSING_PARTS } from './containers/missing-parts';
import { partitioned } from './containers/partition';
import { sharedData } from './containers/shared-data';
import { expectedFindings } from './expected-in-exercise';
import { runnableRules } from './inputs';
import * as readinessRules from './outlook/failover-readiness';
import { podNotChecked, podNotReady, podNotRunning, podsUnwell } from './pods/pods';
import { serviceMissesMaster } from './pods/services';
import { sentinelsWithMaster, slowLookups } from './replication/master-loss';
import {
  demotedMaster,
  masterLacksPassword,
  noMaster,
  twoMasters,
  upstreamAway,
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
import { possibleFragment, serverDown, sharedAddress } from './servers/identity';
import * as leftBehind from './servers/left-behind';
import * as connectionRules from './servers/refused-connections';
import { cannotSave, memoryFull, writesDenied, writesPaused } from './servers/refused-writes';
import { unreadConfig } from './servers/unread-config';
import { wrongClients } from './servers/wrong-clients';

/**
 * Every rule, by what it is about. Among equally serious findings, the order here decides, and causes come before their
 * consequences: the first repair on offer should be the one that helps.
 */
export const RULES: Readonly<Record<string, readonly Rule[]>> = {
  containers: [
    ...MISSING_PARTS,
    leftBehind.unfinishedCreation,
    leftBehind.unfinishedAddition,
    leftBehind.unfinishedChange,
    partitioned,
    leftBehind.setAside,
    exited,
    restarting,
    notListening,
    containerRules.modulesTwice,
    containerRules.outOfMemory,
    containerRules.portTaken,
    containerRules.hanging,
    containerRules.paused,
    containerRules.cutOff,
    containerRules.endingCertificate,
    containerRules.foreignCertificate,
    containerRules.noVolume,
    unreadConfig,
    sharedData,
  ],
  pods: [podNotRunning, podNotReady, podNotChecked, serviceMissesMaster, podsUnwell],
  machines: [machineAway, machineStopped, vitalMachine],
  clients: [
    connectionRules.loopbackOnly,
    connectionRules.protectedMode,
    connectionRules.noUser,
    connectionRules.tooManyClients,
    connectionRules.busyScript,
    connectionRules.loading,
    cannotSave,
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
    deafBus,
    cutPeers,
    strangers,
    lostMajority,
    slotRules.ownerAway,
    slotRules.unassignedSlots,
    slotRules.twoOwners,
    slotRules.viewsDiffer,
    openSlotsRule,
    strandedKeysRule,
    slotRules.refusesAll,
    equalEpochs,
    leftovers,
    slotRules.bareMaster,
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
    viewRules.ghostFailover,
    settingRules.noCandidate,
    settingRules.noQuorum,
    settingRules.oddTimes,
    settingRules.quorumTooLarge,
    staleSentinels,
    staleReplicas,
    settingRules.tilt,
    settingRules.tooFewSentinels,
    viewRules.twoAddresses,
    viewRules.unmonitoredName,
    unwritableFile,
  ],
  replication: [
    replicationRules.chainedReplica,
    demotedMaster,
    replicationRules.differingImages,
    replicationRules.forgetfulMaster,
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
    twoMasters,
    replicationRules.unlimitedMemory,
    upstreamAway,
    replicationRules.writableReplica,
  ],
  failover: [
    leftBehind.heldBack,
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

export const ALL_RULES = Object.values(RULES).flat();

/** Findings of a single snapshot, including those that may resolve by themselves. Pure. @param now ms since 1970 */
export function evaluateNow(
  snapshot: TopologySnapshot,
  now: number,
  rules: readonly Rule[] = ALL_RULES,
): readonly Finding[] {
  const atOnce = rules.map((rule) => ({ ...rule, afterMs: 0 }));
  return evaluateRules(snapshot, new Map(), now, atOnce).findings;
}

/** When each problem was first seen without interruption since, in ms, by finding id. */
export type FirstSeen = ReadonlyMap<string, number>;

interface Evaluation {
  /** The worst cause first, each followed by its symptoms. */
  readonly findings: readonly Finding[];
  /** Pass this in with the next snapshot. */
  readonly since: FirstSeen;
}

/**
 * Finds problems that have persisted for as long as their rule requires. A single snapshot yields only rules with
 * `afterMs: 0`.
 * @param since the `since` of the previous evaluation; empty if the topology was not watched in between
 */
export function evaluateRules(
  snapshot: TopologySnapshot,
  since: FirstSeen,
  now: number,
  rules: readonly Rule[] = ALL_RULES,
): Evaluation {
  const seen = new Map<string, number>();
  const findings: Finding[] = [];
  const due = new Set<string>();
  const expected = expectedFindings(snapshot);
  for (const rule of runnableRules(applicable(rules, snapshot), snapshot)) {
    if (expected.includes(rule.id)) continue;
    for (const found of rule.find(snapshot)) {
      const id = `${rule.id}/${found.about}`;
      const first = since.get(id) ?? now;
      seen.set(id, first);
      if (now - first >= rule.afterMs) due.add(id);
      const { severity = rule.severities[0] } = found;
      const evidence = withoutRepeats(withStoppedNodes(found, snapshot));
      findings.push({ ...found, evidence, severity, id, rule: rule.id, since: first });
    }
  }
  const isExplained = findings.some(({ rule, severity }) => rule !== podsUnwell.id && severity !== 'info');
  const told = isExplained ? findings.filter(({ rule }) => rule !== podsUnwell.id) : findings;
  return {
    findings: arrangeByCause(told, due).map((f) => ({ ...f, ...possibleNow(f.remedy, snapshot) })),
    since: seen,
  };
}

/** A rule that compares pairs of nodes quotes a node once for each pair. */
const withoutRepeats = (lines: Match['evidence']): Match['evidence'] =>
  lines.filter(
    (line, i) => lines.findIndex(({ node, words }) => node === line.node && words === line.words) === i,
  );

/** If starting nodes would help, that they are stopped is evidence too. */
function withStoppedNodes({ evidence, remedy }: Match, { nodes }: TopologySnapshot): Match['evidence'] {
  const ids = remedy.kind === 'action' && remedy.repair.kind === 'startNodes' ? remedy.repair.nodes : [];
  const unmentioned = nodes.filter(
    ({ id, name }) => ids.includes(id) && !evidence.some(({ node }) => node === name),
  );
  return [
    ...evidence,
    ...unmentioned.slice(0, 3).map((node) => evidenceLine(node, containerOf(node).status)),
  ];
}

/** Replaces a repair that would currently be refused with the refusal's own advice and commands. */
function possibleNow(remedy: Remedy, snapshot: TopologySnapshot): Pick<Match, 'remedy' | 'commands'> {
  const refusal = remedy.kind === 'action' && repairRefusal(remedy.repair, snapshot);
  if (!refusal) return { remedy };
  const commands = commandsOf(refusal, snapshot);
  const next = adviceOf(refusal, commands);
  const separator = refusal.why.key.endsWith('.') ? ' ' : '. ';
  const advice = next ? joinTexts([refusal.why, next], separator) : refusal.why;
  return { remedy: advise(advice), ...(commands.length > 0 && { commands }) };
}

/**
 * An unfinished topology has no other finding than that, and a partial one only those about what it lacks.
 * One in which nothing runs has only those that say why. During a partition, the rules about the links between nodes
 * would blame their settings, and offer repairs that do harm.
 */
function applicable(rules: readonly Rule[], snapshot: TopologySnapshot): readonly Rule[] {
  const { state, nodes } = snapshot;
  const among = (some: readonly Rule[]): Rule[] =>
    rules.filter(({ id }) => some.some((one) => one.id === id));
  if (state !== 'complete')
    return among(state === 'partial' ? MISSING_PARTS : [leftBehind.unfinishedCreation]);
  if (splitOf(snapshot))
    return [
      RULES.containers ?? [],
      RULES.machines ?? [],
      RULES.clients ?? [],
      [replicationRules.tooFewGoodReplicas],
    ].flatMap(among);
  const isStopped = nodes.every((n) => n.container?.state === 'exited' || n.container?.state === 'created');
  if (!isStopped) return rules;
  const ifFatal = nodes.some(({ evidence }) => evidence?.fatalLine) ? [containerRules.portTaken] : [];
  return [
    MISSING_PARTS,
    [leftBehind.setAside, exited, containerRules.modulesTwice, containerRules.outOfMemory],
    ifFatal,
  ].flatMap(among);
}
