import { readExitReport } from '../../core/docker/containers/logs';
import { Failure, requireExisting, throwIfCancelled } from '../../core/model/failure';
import type { NodeRef } from '../../core/model/node-ref';
import type { OperationContext } from '../../core/model/operation-context';
import { describeRepair } from '../../core/model/rules/repair-text';
import type { Finding } from '../../core/model/rules/rule';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { observedRole, requireContainer } from '../../core/model/topology';
import { userAction } from '../../core/model/user-actions';
import type { Diagnoser, TopologyReader } from '../../core/monitor/roles';
import { cancelableDelay } from '../../core/wait';
import { ALL_RULES, evaluateNow } from '../findings/evaluate-rules';
import {
  type RecheckResult,
  recheckAfterRepair,
  repairSettleTimeMs,
  unintendedProblemsIn,
} from '../findings/repairs/remaining';
import { mastersIn } from '../findings/roles';
import { findingsFingerprint } from './plans/rounds';
import type { StepCondition } from './plans/step-condition';
import type { RepairContext, StepContext } from './repair-context';

/** The topology as its nodes report it now. @throws Failure */
export async function refreshExaminedTopology(
  { monitor, diagnostics }: RepairContext,
  topologyId: string,
): Promise<TopologySnapshot> {
  await monitor.queryNodes(topologyId);
  return requireExisting(diagnostics.examinedTopology(topologyId));
}

const CONDITION_POLL_INTERVAL_MS = 500;

/** After this time, the progress message names the obstacle: the caller's own time limit may be shorter than ours. */
const EXPLAIN_INTERVAL_MS = 10_000;

/** @throws Failure with what was last missing and why, or as soon as the step's node has exited; Cancelled */
export async function waitForCondition(
  context: StepContext,
  { id, name }: NodeRef,
  { what, describeUnmet, withinMs, repeatsBecause }: StepCondition,
  repeat: () => Promise<void>,
): Promise<void> {
  const { monitor, diagnostics } = context;
  const { signal, step } = context.operation;
  const topologyId = context.topology.id;
  const explain = async (): Promise<StepObstacle> => {
    await diagnostics.examine(topologyId);
    const topology = requireExisting(diagnostics.examinedTopology(topologyId));
    return findObstacle(id, topology, evaluateNow(topology, monitor.now()));
  };
  const deadline = performance.now() + withinMs;
  for (
    let explainAt = performance.now() + EXPLAIN_INTERVAL_MS;
    ;
    await cancelableDelay(CONDITION_POLL_INTERVAL_MS, signal)
  ) {
    throwIfCancelled(signal);
    const topology = await refreshExaminedTopology(context, topologyId);
    const unmetReason = describeUnmet(topology);
    if (unmetReason === undefined) return;
    const silentNode = topology.nodes.find((node) => node.id === id && !observedRole(node));
    const exitReason =
      silentNode && (await readExitReport(await monitor.connect(), requireContainer(silentNode).id, signal));
    if (exitReason)
      throw new Failure(text('{0}: its server exited', name), { why: exitReason, remedies: ['showLog'] });
    if (performance.now() >= deadline) {
      const { evidence, next } = await explain();
      throw new Failure(text('Timed out after {1} s: {0}', what, Math.round(withinMs / 1000)), {
        why: [unmetReason, ...evidence].join('; '),
        next,
        remedies: ['retry', 'showLog'],
      });
    }
    if (performance.now() >= explainAt) {
      step(text('Still waiting: {0}', repeatsBecause ?? (await explain()).what ?? unmetReason));
      if (repeatsBecause) await repeat();
      explainAt = performance.now() + EXPLAIN_INTERVAL_MS;
    }
  }
}

const MAX_EVIDENCE_LINES = 3;

/** A line of a log can be of any length. */
const MAX_LINE_LENGTH = 120;

const truncateLine = (line: string): string =>
  line.length > MAX_LINE_LENGTH ? `${line.slice(0, MAX_LINE_LENGTH)}…` : line;

interface StepObstacle {
  /** Undefined if no finding explains it. */
  readonly what?: Text;
  readonly evidence: readonly string[];
  readonly next: Text;
}

/** Why a step on a node has not had its effect, according to a new diagnosis. */
function findObstacle(
  nodeId: string,
  { nodes }: TopologySnapshot,
  findings: readonly Finding[],
): StepObstacle {
  const problems = unintendedProblemsIn(findings);
  const nearestProblem = problems.find((finding) => finding.nodes.includes(nodeId)) ?? problems[0];
  const cause = findings.find(({ id }) => id === nearestProblem?.causedBy) ?? nearestProblem;
  if (!cause) {
    const lastEntry = nodes.find(({ id }) => id === nodeId)?.evidence?.log?.at(-1);
    return {
      evidence: lastEntry ? [truncateLine(lastEntry.message)] : [],
      next: text(
        'No fault was found, so the node may only need more time. Use {0} to check.',
        userAction('showNodeLogs'),
      ),
    };
  }
  const { what, evidence, remedy } = cause;
  return {
    what,
    evidence: evidence
      .slice(0, MAX_EVIDENCE_LINES)
      .map(({ node, words }) => truncateLine(`${node}: ${words}`)),
    next: text(
      '{0}. {1}',
      what,
      remedy.kind === 'advice' ? remedy.text : describeRepair(remedy.repair, nodes),
    ),
  };
}

interface CheckContext {
  readonly monitor: Pick<TopologyReader, 'now' | 'queryNodes' | 'relist'> & {
    readonly store: Pick<TopologyReader['store'], 'topologies'>;
  };
  readonly diagnostics: Pick<Diagnoser, 'diagnose'>;
}

const RECHECK_INTERVAL_MS = 1000;

/** The effects of a repair take a moment to reach all nodes. */
const MIN_GRACE_MS = 3000;

/** How long a problem has to last after a repair to need a repair of its own. */
const graceMsOf = (rule: string): number =>
  Math.max(MIN_GRACE_MS, ALL_RULES.find(({ id }) => id === rule)?.afterMs ?? 0);

const masterIdsKeyOf = (topology: TopologySnapshot): string =>
  mastersIn(topology)
    .map(({ node }) => node.id)
    .join();

/** The repairs that may follow a check, which can then end before everything has settled. */
export interface RepairFollowUp {
  /** Another repair is planned already, for which it is enough that the repaired findings are gone. */
  readonly isNextRepairPlanned?: boolean;
  /** Whether repairing goes on with one of these problems, which have lasted too long to pass by themselves. */
  readonly canContinueWith?: (
    lastingFindings: readonly Finding[],
    topology: TopologySnapshot,
  ) => Promise<boolean>;
}

/**
 * Examines all nodes again after a repair, until nothing is wrong or what is wrong has had time to go away.
 * @throws Failure, Cancelled
 */
export async function checkRepair(
  { monitor, diagnostics }: CheckContext,
  topologyBefore: TopologySnapshot,
  repaired: readonly Finding[],
  { isNextRepairPlanned, canContinueWith }: RepairFollowUp,
  { signal, step }: OperationContext,
): Promise<RecheckResult> {
  step(text('Checking the result'));
  const startedAt = monitor.now();
  const unrelated = evaluateNow(topologyBefore, startedAt).filter(
    ({ id, causedBy }) => !repaired.some((one) => [id, causedBy].includes(one.id)),
  );
  let firstSeen = new Map<string, number>();
  let offeredKey = '';
  let firstMasters: string | undefined;
  let failoverAt: number | undefined;
  let reportedKey: string | undefined;
  for (;;) {
    await Promise.all(
      topologyIdsHoldingNodesOf(topologyBefore, monitor.store.topologies).map((id) => monitor.queryNodes(id)),
    );
    // The new answers decide which nodes still belong together.
    await monitor.relist();
    const examination = requireExisting(await diagnostics.diagnose(topologyBefore.id, signal));
    const result = recheckAfterRepair(topologyBefore, examination.topology, examination.findings, repaired);
    const areRepairedGone = !result.remaining.some(({ id }) => repaired.some((one) => one.id === id));
    const isDone = isNextRepairPlanned ? areRepairedGone : result.resolved;
    // Sentinels that leave TILT mode may still fail over, which then needs its own time to settle.
    firstMasters ??= masterIdsKeyOf(examination.topology);
    if (masterIdsKeyOf(examination.topology) !== firstMasters) failoverAt ??= monitor.now();
    if (isDone || monitor.now() - (failoverAt ?? startedAt) >= repairSettleTimeMs(result, unrelated))
      return result;
    const now = monitor.now();
    const previousFirstSeen = firstSeen;
    firstSeen = new Map(result.remaining.map(({ id }) => [id, previousFirstSeen.get(id) ?? now]));
    const lastingFindings = result.remaining.filter(
      ({ id, rule }) => now - (firstSeen.get(id) ?? now) >= graceMsOf(rule),
    );
    if (canContinueWith && areRepairedGone && findingsFingerprint(lastingFindings) !== offeredKey) {
      offeredKey = findingsFingerprint(lastingFindings);
      if (await canContinueWith(lastingFindings, examination.topology)) return result;
    }
    const obstacle = result.remaining[0]?.what ?? result.unchecked[0];
    if (obstacle && obstacle.key !== reportedKey) step(text('Still waiting: {0}', obstacle));
    reportedKey = obstacle?.key;
    await cancelableDelay(RECHECK_INTERVAL_MS, signal);
  }
}

/**
 * The ids of the topology and of any other in which its nodes have ended up, such as a sentinel that was queried before
 * it knew its master.
 */
function topologyIdsHoldingNodesOf(
  topologyBefore: TopologySnapshot,
  topologies: readonly TopologySnapshot[],
): string[] {
  const containerIdsOf = (topology: TopologySnapshot | undefined): string[] =>
    topology?.nodes.flatMap(({ container }) => container?.id ?? []) ?? [];
  const remainingIds = containerIdsOf(topologies.find(({ id }) => id === topologyBefore.id));
  const movedIds = containerIdsOf(topologyBefore).filter((id) => !remainingIds.includes(id));
  const otherTopologies = topologies.filter((one) => containerIdsOf(one).some((id) => movedIds.includes(id)));
  return [topologyBefore.id, ...otherTopologies.map(({ id }) => id)];
}
