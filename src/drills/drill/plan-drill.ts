import { claimedSlotsOf } from '../../core/model/cluster-facts';
import { containerCapabilities } from '../../core/model/container-capabilities';
import { formatDuration, formatExactDuration } from '../../core/model/format';
import { allSentinelViews } from '../../core/model/health/node-health';
import { joinNames } from '../../core/model/node-names';
import { isPaused } from '../../core/model/node-presence';
import type { NodeRef } from '../../core/model/node-ref';
import { type ExpectedRecovery, FAULTS, type Fault } from '../../core/model/observed/drill-report';
import { isMajority } from '../../core/model/sizes';
import { openSlots } from '../../core/model/slots/slot-owners';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Persistence, sharesNetworkNamespace, type TopologyShape } from '../../core/model/spec';
import { joinTexts, type Text, type TextArg, text } from '../../core/model/text';
import { masterChosenBySentinels, observedRole, topologyStructure } from '../../core/model/topology';
import { toNodeRef } from '../../topologies/failover/failover-plan';
import { findBestSuccessor } from '../../topologies/failover/plan-failover';
import { failureDetectionMs } from '../../topologies/nodes/master-status';
import { shardOfNode } from '../../topologies/nodes/shard-roles';
import { DEFAULT_HOLD_LIMIT_MS } from '../faults/fault-options';
import { FAULT_DEFINITIONS, faultDisconnectsNode, faultTextsOf } from '../faults/faults';
import { runningNodesOnSameMachine } from '../faults/requirements';

/** What a drill will do: cause one fault while clients write. */
export interface DrillPlan {
  readonly shape: TopologyShape;
  readonly fault: Fault;
  readonly victim: NodeRef;
  readonly otherAffectedNodeIds: readonly string[];
  /** How the affected node keeps its data, according to its server. */
  readonly persistence: Persistence;
  /** The masters that clients write to, starting with the one the fault affects. */
  readonly mastersToWrite: readonly NodeRef[];
  readonly expectedRecovery: ExpectedRecovery;
  /** The fault ends after this time even if clients still cannot write, ms. */
  readonly maxFaultMs: number;
  /** How long the user's programs get to come back, ms. If a replica has taken over, the fault lasts for them. */
  readonly holdMs: number;
  /** A node that shares its network with the others cannot be disconnected alone. Paused, it is just as silent. */
  readonly pausesInstead: boolean;
  /** The facts that the user should know beforehand. They are also part of what `expectedRecovery` expects. */
  readonly remarks: readonly Text[];
  readonly steps: readonly Text[];
}

/** How many masters of a cluster get a client. Beyond the affected one, any master shows what happens to the rest. */
const MAX_WRITTEN_MASTERS = 3;

/** How long a fault lasts when no failover is expected. */
const BRIEF_FAULT_DURATION_MS = 5000;

/**
 * The time for the election, the promotion and clients finding the new master: a few seconds, more on a busy machine.
 */
const TAKEOVER_TIMEOUT_MS = 20_000;

/** The faults that are possible on a node; its container must be running. */
export function possibleFaults(node: NodeSnapshot, topology: TopologySnapshot): readonly Fault[] {
  if (!containerCapabilities(node).includes('pausable')) return [];
  return FAULTS.filter((fault) => !FAULT_DEFINITIONS[fault].whyImpossible?.(node, topology));
}

/**
 * Plans a drill, or returns why it is not possible.
 * @param persistence how the node keeps its data, according to its server
 * @param nodeTimeoutMs its `cluster-node-timeout` now, which may differ from the one it was created with
 */
export function planDrill(
  snapshot: TopologySnapshot,
  node: NodeSnapshot,
  fault: Fault,
  persistence: Persistence,
  nodeTimeoutMs?: number,
  holdMs = DEFAULT_HOLD_LIMIT_MS,
): DrillPlan | Text {
  if (isPaused(node)) return text('{0} is paused', node.name);
  if (possibleFaults(node, snapshot).length === 0) return text('{0} is not running', node.name);
  const faultKind = FAULT_DEFINITIONS[fault];
  const obstacle = faultKind.whyImpossible?.(node, snapshot);
  if (obstacle) return obstacle;
  if (openSlots(snapshot).length > 0)
    return text('some slots are partly migrated: finish or undo the migration first');
  const isMaster = observedRole(node) === 'master';
  const objection = faultKind.whyHarmfulOrPointless?.({
    isMaster,
    persistence,
    hasOnlyCopy: hasTheOnlyCopy(snapshot, node),
  });
  if (objection) return objection;
  const outage = whyClientsCannotWrite(snapshot);
  if (outage) return outage;
  const neighbors = faultKind.affectsWholeMachine ? runningNodesOnSameMachine(node, snapshot.nodes) : [];
  // Clients notice the loss of a master most.
  const mainVictim = [node, ...neighbors].find((one) => observedRole(one) === 'master') ?? node;
  // A script may concern any master.
  const mastersToWrite = mastersToWriteTo(snapshot, mainVictim).slice(
    0,
    fault === 'none' ? undefined : MAX_WRITTEN_MASTERS,
  );
  const otherVictims = [node, ...neighbors].filter((one) => one !== mainVictim);
  const defaultRecovery = expectedRecoveryOf(
    withNodesDown(otherVictims, snapshot),
    mainVictim,
    nodeTimeoutMs,
  );
  const recovery =
    faultKind.expectedRecovery?.(mainVictim, defaultRecovery, snapshot.shape) ?? defaultRecovery;
  const { durationMs = BRIEF_FAULT_DURATION_MS } = faultKind;
  const maxFaultMs = recovery.kind === 'failover' ? recovery.silenceMs * 2 + TAKEOVER_TIMEOUT_MS : durationMs;
  const pausesInstead = faultDisconnectsNode(fault) && sharesNetworkNamespace(snapshot.spec);
  const remarks = [
    ...(pausesInstead ? [pausedInsteadRemark(node.name)] : []),
    ...mastersToWrite.flatMap(memoryLimitRemarks),
  ];
  const expectation =
    (remarks.length > 0 && joinTexts([recovery.expect, ...remarks], ' ')) || recovery.expect;
  const plan = {
    shape: snapshot.shape,
    fault,
    victim: toNodeRef(node),
    otherAffectedNodeIds: neighbors.map(({ id }) => id),
    persistence,
    mastersToWrite: mastersToWrite.map(toNodeRef),
    expectedRecovery: { ...recovery, expect: expectation },
    maxFaultMs,
    holdMs,
    pausesInstead,
    remarks,
  };
  return { ...plan, steps: describeSteps(plan) };
}

/** The remarks of a plan whose victim only stands in for a master that is chosen later. */
export const remarksForAnyMaster = (
  snapshot: TopologySnapshot,
  plan: DrillPlan,
  victimName: Text,
): Text[] => [
  ...(plan.pausesInstead ? [pausedInsteadRemark(victimName)] : []),
  ...writableMasters(snapshot).flatMap(memoryLimitRemarks),
];

const pausedInsteadRemark = (name: TextArg): Text =>
  text(
    'The nodes share one network, so {0} is paused instead of disconnected. To disconnect it, create the topology for clients in containers.',
    name,
  );

/** The memory that the keys of one client take in two minutes, at 200 keys a second. */
const DRILL_KEYS_BYTES = 4 * 1024 * 1024;

function memoryLimitRemarks({ name, pollResult }: NodeSnapshot): Text[] {
  if (pollResult.kind !== 'data') return [];
  const { maxMemory, usedMemory } = pollResult.server;
  if (maxMemory === 0 || usedMemory === undefined || maxMemory - usedMemory >= DRILL_KEYS_BYTES) return [];
  return [
    text(
      '{0} is close to its memory limit, so the drill’s writes may be refused or cause other keys to be evicted.',
      name,
    ),
  ];
}

/** The snapshot as if some of its nodes did not respond. */
const withNodesDown = (downNodes: readonly NodeSnapshot[], snapshot: TopologySnapshot): TopologySnapshot => ({
  ...snapshot,
  nodes: snapshot.nodes.map((node) =>
    downNodes.includes(node) ? { ...node, pollResult: { kind: 'notRunning', since: 0 } } : node,
  ),
});

/** Whether a node is a master without a replica that has its data. */
function hasTheOnlyCopy(snapshot: TopologySnapshot, node: NodeSnapshot): boolean {
  if (observedRole(node) !== 'master') return false;
  return !shardOfNode(snapshot, node.id)?.replicas.some(
    ({ pollResult }) =>
      pollResult.kind === 'data' &&
      pollResult.replication.role === 'replica' &&
      pollResult.replication.linkStatus === 'up',
  );
}

/** A drill can measure nothing if its clients cannot write even before the fault. */
export function whyClientsCannotWrite(snapshot: TopologySnapshot): Text | undefined {
  if (writableMasters(snapshot).length === 0)
    return text('no master is responding, so clients already cannot write');
  if (snapshot.shape === 'sentinel' && allSentinelViews(snapshot).length === 0)
    return text('no sentinel names a master, so clients already cannot write');
  return undefined;
}

function writableMasters(snapshot: TopologySnapshot): NodeSnapshot[] {
  const masters = topologyStructure(snapshot).shards.flatMap(({ master }) => master ?? []);
  return snapshot.shape === 'cluster'
    ? masters.filter((master) => claimedSlotsOf(master).length > 0)
    : masters;
}

function mastersToWriteTo(snapshot: TopologySnapshot, node: NodeSnapshot): NodeSnapshot[] {
  // Clients follow the sentinels, so they never reach another node that also calls itself master.
  const reportedMaster = snapshot.shape === 'sentinel' && masterChosenBySentinels(snapshot);
  if (reportedMaster) return [reportedMaster];
  const shardMaster = shardOfNode(snapshot, node.id)?.master;
  return writableMasters(snapshot).sort((a, b) => Number(b === shardMaster) - Number(a === shardMaster));
}

function describeSteps(plan: Omit<DrillPlan, 'steps'>): Text[] {
  const { fault, victim, mastersToWrite, expectedRecovery: recovery, maxFaultMs, holdMs } = plan;
  const { describeBeginStep: begin, describeEndStep: end } = faultTextsOf(plan);
  const names = joinNames(mastersToWrite);
  const limit = formatDuration(maxFaultMs);
  const whenRecovered = FAULT_DEFINITIONS[fault].keepsServing
    ? text('as soon as a replica has taken over, after {0} at the latest', limit)
    : text('as soon as clients can write again, after {0} at the latest', limit);
  const endCondition = recovery.kind === 'failover' ? whenRecovered : text('after {0}', limit);
  return [
    text('Writing small keys to {0} continuously, as a program would', names),
    begin(victim.name),
    ...(end ? [text('{0}: {1}', end(victim.name), endCondition)] : []),
    ...(recovery.kind === 'failover' && holdMs > 0
      ? [
          text(
            'If your programs use the topology, they get up to {0} to switch to the new master before the fault is undone',
            formatExactDuration(holdMs),
          ),
        ]
      : []),
    text('Checking that every acknowledged write is still there, then deleting the keys'),
  ];
}

/** The servers' defaults, for when the actual values are unknown: sentinel.c (30 s), cluster_legacy.h (15 s). */
const DEFAULT_DETECTION_TIMEOUT_MS = { sentinel: 30_000, cluster: 15_000 };

const noRecoveryNeeded = (expectation: Text): ExpectedRecovery => ({ kind: 'unneeded', expect: expectation });

/** Predicts what happens when a node is gone for more than a moment. */
export function expectedRecoveryOf(
  snapshot: TopologySnapshot,
  node: NodeSnapshot,
  nodeTimeoutMs?: number,
): ExpectedRecovery {
  const role = observedRole(node);
  if (role === 'sentinel')
    return noRecoveryNeeded(
      text('Clients should not notice: a sentinel only tells them where the master is.'),
    );
  if (role === 'replica')
    return noRecoveryNeeded(
      text('Clients that write should not notice, because the master does not depend on its replica.'),
    );
  const why = whyNoTakeover(snapshot, node);
  if (why) return { kind: 'none', expect: text('No replica takes over: {0}.', why) };
  const defaultMs = DEFAULT_DETECTION_TIMEOUT_MS[snapshot.shape === 'cluster' ? 'cluster' : 'sentinel'];
  const failureDetectionDelayMs = nodeTimeoutMs ?? failureDetectionMs(snapshot) ?? defaultMs;
  const expectation = text(
    'Once {0} has not responded for {1}, a replica should take over within a few seconds.',
    node.name,
    formatDuration(failureDetectionDelayMs),
  );
  return { kind: 'failover', expect: expectation, silenceMs: failureDetectionDelayMs };
}

function whyNoTakeover(snapshot: TopologySnapshot, master: NodeSnapshot): Text | undefined {
  if (snapshot.shape === 'replication') return text('there are no sentinels, and this is not a cluster');
  const shard = shardOfNode(snapshot, master.id);
  if (!shard || !findBestSuccessor(shard, snapshot))
    return text('{0} has no replica that could take over', master.name);
  if (snapshot.shape === 'sentinel') {
    const { sentinels } = topologyStructure(snapshot);
    const verdicts = allSentinelViews(snapshot).map(({ view }) => view.ckquorumReply);
    return isMajority(verdicts.length, sentinels.length) &&
      verdicts.some((verdict) => verdict.startsWith('OK'))
      ? undefined
      : text('the sentinels cannot reach their quorum');
  }
  const { shards } = topologyStructure(snapshot);
  const otherMasterCount = shards.filter((s) => s.master && s.master.id !== master.id).length;
  return isMajority(otherMasterCount, shards.length)
    ? undefined
    : text('too few masters would be left to elect a replica');
}
