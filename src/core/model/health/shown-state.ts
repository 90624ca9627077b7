import { isSlow } from '../answers/slow-nodes';
import { shortNameList } from '../node-names';
import { type Finding, oncePerSnapshot } from '../rules/rule';
import type { Health, Level, NodeSnapshot, TopologySnapshot } from '../snapshot';
import { joinTexts, type Text, text } from '../text';
import type { Shard } from '../topology';
import { areMastersExplained, explainNode, explainsFinding, hasFailed, isBeingRemoved } from './explained';
import { isSilent, troubles, worse } from './node-health';
import { healthDuring, type Outage, outageOf } from './outage';
import { splitOf } from './sides';
import { diagnosedHealth, seriousIn, topologyHealth } from './topology-health';

/** A topology as the tree, the status bar and the dashboard show it: without what its operations explain. */
export interface ShownState {
  readonly health: Health;
  readonly findings: readonly Finding[];
  /** The operation that is shown in place of the health; undefined if there is none, or a problem matters more. */
  readonly doing?: Text;
  /** Whether the health would be another without the operations. */
  readonly isExplained: boolean;
}

export const isAlarm = (level: Level): boolean => level === 'warning' || level === 'error';

/**
 * A topology for the views, in which a slow node keeps its place and its last answer, and is marked. Nothing may be
 * planned from it without asking the nodes again.
 */
export const asShown = oncePerSnapshot((snapshot: TopologySnapshot): TopologySnapshot => {
  const nodes = snapshot.nodes.map((node): NodeSnapshot => {
    const { answer } = node;
    if (answer.kind !== 'unreachable' || !isSlow(node, snapshot) || explainNode(node, snapshot)) return node;
    return { ...node, isSlow: true, answer: answer.unanswered?.last ?? { kind: 'pending' } };
  });
  return nodes.some((node) => node.isSlow) ? { ...snapshot, nodes } : snapshot;
});

/** Whether an operation is under way, and explains any master or slot that is out of order. */
export const isInTransition = oncePerSnapshot(
  (snapshot: TopologySnapshot): boolean =>
    snapshot.activities !== undefined &&
    (snapshot.state === 'creating' ||
      isBeingRemoved(snapshot) ||
      (snapshot.state === 'complete' && !splitOf(snapshot) && areMastersExplained(snapshot))),
);

/** What an outage promises, such as a failover, may not hold behind a partition, which is shown instead. */
export const shownOutage = oncePerSnapshot((snapshot: TopologySnapshot): Outage | undefined =>
  isInTransition(snapshot) || splitOf(snapshot) ? undefined : outageOf(snapshot),
);

export function shownNodeHealth(node: NodeSnapshot, snapshot: TopologySnapshot): Health {
  const sentence = node.isSlow ? text('slow to reply') : explainNode(node, snapshot);
  return sentence ? { level: 'pending', sentence } : healthDuring(shownOutage(snapshot), node, snapshot);
}

/** Whether it is no fault if a shard has no master now. */
export const awaitsMaster = ({ replicas }: Shard, snapshot: TopologySnapshot): boolean =>
  (isInTransition(snapshot) || replicas.some((node) => node.isSlow)) &&
  !replicas.some((node) => hasFailed(node, snapshot));

/** @param snapshot from {@link asShown} */
export function shownState(snapshot: TopologySnapshot, all: readonly Finding[]): ShownState {
  const state =
    stateOfPartitioning(snapshot, all) ?? stateDuringOperations(snapshot, withoutHealed(snapshot, all));
  const slow = snapshot.nodes.filter((node) => node.isSlow);
  if (slow.length === 0 || state.doing || snapshot.state !== 'complete') return state;
  const hasProblem =
    splitOf(snapshot) !== undefined ||
    seriousIn(state.findings).length > 0 ||
    snapshot.nodes.some(
      (node) => hasFailed(node, snapshot) || isAlarm(shownNodeHealth(node, snapshot).level),
    );
  if (hasProblem) return state;
  // An old answer confirms nothing, and that it contradicts newer ones is no problem.
  const sentence = text('{0}: {1}', shortNameList(slow), text('slow to reply'));
  return { health: { level: 'pending', sentence }, findings: state.findings, isExplained: true };
}

/** Findings may be a round behind the snapshot, so the one about a partition would outlast its heal. */
function withoutHealed(snapshot: TopologySnapshot, all: readonly Finding[]): readonly Finding[] {
  return snapshot.partition ? all : withoutPartition(all);
}

function withoutPartition(all: readonly Finding[]): readonly Finding[] {
  const partition = all.find(({ rule }) => rule === 'partitioned');
  return partition ? all.filter(({ id, causedBy }) => (causedBy ?? id) !== partition.id) : all;
}

/** While a cut is being made or healed, nobody can say which nodes reach each other, so the operation is shown instead. */
function stateOfPartitioning(snapshot: TopologySnapshot, all: readonly Finding[]): ShownState | undefined {
  const doing = snapshot.partition?.isUnfinished && snapshot.activities?.at(-1)?.doing;
  if (!doing) return undefined;
  return {
    health: { level: 'pending', sentence: doing },
    findings: withoutPartition(all),
    doing,
    isExplained: true,
  };
}

function stateDuringOperations(snapshot: TopologySnapshot, all: readonly Finding[]): ShownState {
  const { activities = [], nodes } = snapshot;
  const running = activities.findLast(({ endedAt }) => endedAt === undefined);
  const activity = running ?? activities.at(-1);
  const plain = { health: diagnosedHealth(snapshot, all), findings: all, isExplained: false };
  if (!activity || !isInTransition(snapshot)) return plain;
  const hidden = new Set(all.filter((f) => explainsFinding(f, snapshot)).map(({ id }) => id));
  const findings = hidden.size === 0 ? all : all.filter(({ id, causedBy }) => !hidden.has(causedBy ?? id));
  const others = nodes.filter((node) => !explainNode(node, snapshot));
  const unwell = others.filter((node) => isSilent(node) || isAlarm(shownNodeHealth(node, snapshot).level));
  const isExplained =
    isBeingRemoved(snapshot) ||
    hidden.size > 0 ||
    others.length < nodes.length ||
    (topologyHealth(snapshot).level === 'error' &&
      !unwell.some((node) => node.intended === 'sentinel' || !isSilent(node)));
  if (!isExplained && (!running || isAlarm(plain.health.level))) return plain;
  const [worst] = seriousIn(findings);
  const trouble = troubles(unwell, snapshot);
  const sentence = joinTexts([...(worst ? [worst.what] : []), ...trouble.texts], '; ');
  const { doing } = activity;
  if (!sentence) return { health: { level: 'pending', sentence: doing }, findings, doing, isExplained };
  const level = worse(trouble.level, worst?.severity === 'error' ? 'error' : 'warning');
  return { health: { level, sentence }, findings, isExplained };
}
