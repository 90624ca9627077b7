import { shortNameList } from '../node-names';
import { isNodeSlow } from '../poll-results/slow-nodes';
import { type Finding, oncePerSnapshot } from '../rules/rule';
import type { Health, HealthLevel, NodeSnapshot, TopologySnapshot } from '../snapshot';
import { joinTexts, type Text, text } from '../text';
import type { Shard } from '../topology';
import {
  areMasterProblemsExplainedByOperations,
  explainNodeSymptomByOperations,
  hasFailedUnexpectedly,
  isFindingExplainedByOperations,
  isTopologyBeingRemoved,
} from './explained';
import { isNotResponding, summarizeNodeProblems, worseHealthLevel } from './node-health';
import { healthDuringOutage, type Outage, outageOf } from './outage';
import { observedPartitionOf } from './sides';
import { seriousFindings, topologyHealth, topologyHealthWithFindings } from './topology-health';

/**
 * A topology as the tree, the status bar and the dashboard show it: without the symptoms that its operations explain.
 */
export interface TopologyDisplayState {
  readonly health: Health;
  readonly findings: readonly Finding[];
  /** The operation that is shown in place of the health; undefined if there is none, or a problem matters more. */
  readonly operationTitle?: Text;
  /** Whether the health would be different without the operations. */
  readonly areSymptomsExpected: boolean;
}

export const isWarningOrError = (level: HealthLevel): boolean => level === 'warning' || level === 'error';

/**
 * A topology for the views, in which a slow node keeps its place and its last poll result, and is marked. Nothing may be
 * planned from it without asking the nodes again.
 */
export const toDisplaySnapshot = oncePerSnapshot((snapshot: TopologySnapshot): TopologySnapshot => {
  const nodes = snapshot.nodes.map((node): NodeSnapshot => {
    const { pollResult } = node;
    if (
      pollResult.kind !== 'unreachable' ||
      !isNodeSlow(node, snapshot) ||
      explainNodeSymptomByOperations(node, snapshot)
    )
      return node;
    return { ...node, isSlow: true, pollResult: pollResult.unanswered?.last ?? { kind: 'pending' } };
  });
  return nodes.some((node) => node.isSlow) ? { ...snapshot, nodes } : snapshot;
});

/** Whether an operation is under way, and explains any master or slot that is out of order. */
export const isInOperationTransition = oncePerSnapshot(
  (snapshot: TopologySnapshot): boolean =>
    snapshot.runningOperations !== undefined &&
    (snapshot.state === 'creating' ||
      isTopologyBeingRemoved(snapshot) ||
      (snapshot.state === 'complete' &&
        !observedPartitionOf(snapshot) &&
        areMasterProblemsExplainedByOperations(snapshot))),
);

/** What an outage promises, such as a failover, may not hold behind a partition, which is shown instead. */
export const outageToDisplay = oncePerSnapshot((snapshot: TopologySnapshot): Outage | undefined =>
  isInOperationTransition(snapshot) || observedPartitionOf(snapshot) ? undefined : outageOf(snapshot),
);

export function nodeHealthToDisplay(node: NodeSnapshot, snapshot: TopologySnapshot): Health {
  const sentence = node.isSlow ? text('slow to reply') : explainNodeSymptomByOperations(node, snapshot);
  return sentence
    ? { level: 'pending', sentence }
    : healthDuringOutage(outageToDisplay(snapshot), node, snapshot);
}

/** Whether it is no fault if a shard has no master now. */
export const isMissingMasterExpected = ({ replicas }: Shard, snapshot: TopologySnapshot): boolean =>
  (isInOperationTransition(snapshot) || replicas.some((node) => node.isSlow)) &&
  !replicas.some((node) => hasFailedUnexpectedly(node, snapshot));

/** @param snapshot from {@link toDisplaySnapshot} */
export function displayStateOf(
  snapshot: TopologySnapshot,
  allFindings: readonly Finding[],
): TopologyDisplayState {
  const state =
    stateOfPartitioning(snapshot, allFindings) ??
    stateDuringOperations(snapshot, withoutHealedPartition(snapshot, allFindings));
  const slowNodes = snapshot.nodes.filter((node) => node.isSlow);
  if (slowNodes.length === 0 || state.operationTitle || snapshot.state !== 'complete') return state;
  const hasProblem =
    observedPartitionOf(snapshot) !== undefined ||
    seriousFindings(state.findings).length > 0 ||
    snapshot.nodes.some(
      (node) =>
        hasFailedUnexpectedly(node, snapshot) || isWarningOrError(nodeHealthToDisplay(node, snapshot).level),
    );
  if (hasProblem) return state;
  // An old poll result confirms nothing, and that it contradicts newer ones is no problem.
  const sentence = text('{0}: {1}', shortNameList(slowNodes), text('slow to reply'));
  return { health: { level: 'pending', sentence }, findings: state.findings, areSymptomsExpected: true };
}

/** Findings may be a round behind the snapshot, so the one about a partition would outlast its heal. */
function withoutHealedPartition(
  snapshot: TopologySnapshot,
  allFindings: readonly Finding[],
): readonly Finding[] {
  return snapshot.partition ? allFindings : withoutPartitionFindings(allFindings);
}

function withoutPartitionFindings(allFindings: readonly Finding[]): readonly Finding[] {
  const partition = allFindings.find(({ rule }) => rule === 'partitioned');
  return partition
    ? allFindings.filter(({ id, causedBy }) => (causedBy ?? id) !== partition.id)
    : allFindings;
}

/** While a cut is being made or healed, nobody can say which nodes reach each other, so the operation is shown instead. */
function stateOfPartitioning(
  snapshot: TopologySnapshot,
  allFindings: readonly Finding[],
): TopologyDisplayState | undefined {
  const operationTitle = snapshot.partition?.isUnfinished && snapshot.runningOperations?.at(-1)?.doing;
  if (!operationTitle) return undefined;
  return {
    health: { level: 'pending', sentence: operationTitle },
    findings: withoutPartitionFindings(allFindings),
    operationTitle,
    areSymptomsExpected: true,
  };
}

function stateDuringOperations(
  snapshot: TopologySnapshot,
  allFindings: readonly Finding[],
): TopologyDisplayState {
  const { runningOperations = [], nodes } = snapshot;
  const unfinishedOperation = runningOperations.findLast(({ endedAt }) => endedAt === undefined);
  const operation = unfinishedOperation ?? runningOperations.at(-1);
  const unexplainedState = {
    health: topologyHealthWithFindings(snapshot, allFindings),
    findings: allFindings,
    areSymptomsExpected: false,
  };
  if (!operation || !isInOperationTransition(snapshot)) return unexplainedState;
  const explainedIds = new Set(
    allFindings.filter((f) => isFindingExplainedByOperations(f, snapshot)).map(({ id }) => id),
  );
  const findings =
    explainedIds.size === 0
      ? allFindings
      : allFindings.filter(({ id, causedBy }) => !explainedIds.has(causedBy ?? id));
  const unexplainedNodes = nodes.filter((node) => !explainNodeSymptomByOperations(node, snapshot));
  const unhealthyNodes = unexplainedNodes.filter(
    (node) => isNotResponding(node) || isWarningOrError(nodeHealthToDisplay(node, snapshot).level),
  );
  const isExplained =
    isTopologyBeingRemoved(snapshot) ||
    explainedIds.size > 0 ||
    unexplainedNodes.length < nodes.length ||
    (topologyHealth(snapshot).level === 'error' &&
      !unhealthyNodes.some((node) => node.intendedRole === 'sentinel' || !isNotResponding(node)));
  if (!isExplained && (!unfinishedOperation || isWarningOrError(unexplainedState.health.level)))
    return unexplainedState;
  const [worstFinding] = seriousFindings(findings);
  const problems = summarizeNodeProblems(unhealthyNodes, snapshot);
  const sentence = joinTexts([...(worstFinding ? [worstFinding.what] : []), ...problems.texts], '; ');
  const { doing } = operation;
  if (!sentence)
    return {
      health: { level: 'pending', sentence: doing },
      findings,
      operationTitle: doing,
      areSymptomsExpected: isExplained,
    };
  const level = worseHealthLevel(problems.level, worstFinding?.severity === 'error' ? 'error' : 'warning');
  return { health: { level, sentence }, findings, areSymptomsExpected: isExplained };
}
