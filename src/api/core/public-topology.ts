import { nextStartToJson } from '../../compose/projects/next-start-json';
import { claimedSlotsOf } from '../../core/model/cluster-facts';
import { type ObservedPartition, observedPartitionOf } from '../../core/model/health/sides';
import { topologyHealth } from '../../core/model/health/topology-health';
import {
  CLIENT_ORIGINS,
  type ClientAccess,
  type ClientAccessVerdict,
} from '../../core/model/observed/client-access';
import type { FailoverCondition, UncheckedInput } from '../../core/model/rules/examination';
import { describeRepair } from '../../core/model/rules/repair-text';
import { type Finding, nodeIdsOf } from '../../core/model/rules/rule';
import type { Health, NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { render, type Text, type Translate } from '../../core/model/text';
import { hostOf, lagBytes, masterOf, observedRole } from '../../core/model/topology';
import { describeClientAccess } from '../../diagnosis/client-access/client-access';
import type { RepairOutcome } from '../../diagnosis/repair/repair';
import { findingKind, findingShortName } from '../../diagnosis/repair-plans/finding-name';
import type { FailoverOutcome } from '../../topologies/failover/failover-plan';
import type { ReshardOutcome } from '../../topologies/slots/migration';

// Converts our model to the plain data that other programs get through the extension's API and the command line's JSON.
// It stays stable when our own types change.

export function toPublicTopology(
  topology: TopologySnapshot,
  engineName: string,
  { level, sentence }: Health = topologyHealth(topology),
  translate?: Translate,
) {
  const partition = observedPartitionOf(topology);
  return {
    id: topology.id,
    name: topology.name,
    engine: engineName,
    shape: topology.shape,
    ...toPublicManagedFlag(topology),
    health: { level, sentence: render(sentence, translate) },
    nodes: topology.nodes.map((node) => toPublicNode(node, topology)),
    ...(partition && { partition: toPublicPartition(partition) }),
  };
}

function toPublicPartition(partition: ObservedPartition) {
  const smallerFirst = partition.sides.toSorted((a, b) => a.nodes.length - b.nodes.length);
  const sides = smallerFirst.map(({ nodes, masters, nodesSeenAsDown: down }) => ({
    nodeIds: nodeIdsOf(nodes),
    masterIds: nodeIdsOf(masters),
    downIds: nodeIdsOf(down),
  }));
  return { since: new Date(partition.since).toISOString(), sides };
}

function toPublicNode(node: NodeSnapshot, topology: TopologySnapshot) {
  const { id, name, container, pod, port, pollResult } = node;
  return {
    id,
    name,
    role: observedRole(node),
    masterId: masterOf(node, topology)?.id,
    lagBytes: lagBytes(node, topology),
    slots: observedRole(node) === 'master' ? claimedSlotsOf(node) : [],
    unreachable: pollResult.kind === 'unreachable' ? pollResult.cause : undefined,
    ...(pollResult.kind === 'notAsked' && {
      notAsked: { reason: pollResult.reason, cause: pollResult.cause },
    }),
    // Programs may read this field of every node.
    container: container
      ? { id: container.id, name: container.name, image: container.image, state: container.state }
      : { id: '', name, image: '', state: 'absent' as const },
    ...(pod && {
      pod: {
        name: pod.name,
        namespace: pod.namespace,
        container: pod.container,
        status: pod.status,
        restarts: pod.restartCount,
      },
    }),
    address: { host: hostOf(node), port },
    publishedPort: container?.publishedPort,
  };
}

export const toPublicManagedFlag = ({ origin }: TopologySnapshot) => ({ managed: origin === 'created' });

export function toPublicFinding(
  { id, severity, what, why, remedy, evidence, nodes, causedBy, shellCommands: commands }: Finding,
  allNodes: readonly NodeSnapshot[],
  translate?: Translate,
) {
  return {
    id,
    name: findingShortName({ id, nodes }),
    kind: findingKind({ id }),
    severity,
    what: render(what, translate),
    why: render(why, translate),
    remedy: render(
      remedy.kind === 'advice' ? remedy.text : describeRepair(remedy.repair, allNodes),
      translate,
    ),
    evidence: evidence.map(({ node, content: words }) => ({ node, text: words })),
    nodeIds: nodes,
    causedBy,
    commands,
    repairable: remedy.kind === 'action',
  };
}

export const toPublicCheckGaps = (gaps: readonly UncheckedInput[], translate?: Translate) =>
  gaps.map(({ input, reason, nodeIds: nodes, rules }) => ({
    input,
    reason: render(reason, translate),
    nodeIds: nodes,
    rules,
  }));

export const toPublicFailoverConditions = (conditions: readonly FailoverCondition[], translate?: Translate) =>
  conditions.map(({ id, description: what, outcome, reason, findingIds: findings }) => ({
    id,
    what: render(what, translate),
    outcome,
    reason: reason && render(reason, translate),
    findingIds: findings,
  }));

const toPublicAccessVerdict = (
  { canConnect: pollResult, reason, suggestedFix: cure }: ClientAccessVerdict,
  translate: Translate | undefined,
) => ({
  answer: pollResult,
  reason: reason && render(reason, translate),
  cure: cure && {
    ...cure,
    notes: renderAll(cure.notes, translate),
    alternative: render(cure.alternative, translate),
  },
});

export function toPublicClientAccess(access: ClientAccess, translate?: Translate) {
  const { localHostName: machine, host, remote } = access;
  // If this machine can connect but other machines, to which the ports are published, are sent astray, that is reported
  // as the limit of the yes.
  const failsOnlyForRemoteClients =
    host.canConnect === 'yes' && !host.reason && remote.canConnect === 'no' && !remote.isIntentionallyClosed;
  const remoteLimitation = failsOnlyForRemoteClients && {
    reason: describeClientAccess(access, 'remote'),
    suggestedFix: remote.suggestedFix,
  };
  return {
    machine,
    ...toPublicAccessVerdict({ ...host, ...remoteLimitation }, translate),
    places: Object.fromEntries(
      CLIENT_ORIGINS.map((clientOrigin) => [
        clientOrigin,
        {
          ...toPublicAccessVerdict(access[clientOrigin], translate),
          tried: access[clientOrigin].wasConnectionTried,
        },
      ]),
    ),
  };
}

const renderAll = (texts: readonly Text[], translate: Translate | undefined): string[] =>
  texts.map((one) => render(one, translate));

export function toPublicFailoverResult(
  { from, to, writesPausedMs, lostBytes, remarks = [] }: FailoverOutcome,
  translate?: Translate,
) {
  return { from, to, pausedMs: writesPausedMs, lostBytes, notes: renderAll(remarks, translate) };
}

export function toPublicReshardResult(
  { outcome, slotsMoved, keysMoved, tookMs, remarks }: ReshardOutcome,
  translate?: Translate,
) {
  return { outcome, slotsMoved, keysMoved, tookMs, notes: renderAll(remarks, translate) };
}

export function toPublicRepairResult(result: RepairOutcome, translate?: Translate) {
  return {
    resolved: result.isResolved,
    summary: render(result.summary, translate),
    repaired: result.repaired.map(({ finding }) => render(finding.what, translate)),
    remaining: result.remainingProblems.map((finding) =>
      toPublicFinding(finding, result.examinedTopology.nodes, translate),
    ),
    unchecked: renderAll(result.problemsWithoutFinding, translate),
    edits: renderAll([...(result.nextStartPrediction?.edits ?? []), ...result.manualEdits], translate),
    notes: renderAll(result.remarks, translate),
    changedFiles: result.changedFiles,
    ...(result.nextStartPrediction && { nextStart: nextStartToJson(result.nextStartPrediction, translate) }),
  };
}
