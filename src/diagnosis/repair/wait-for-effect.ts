import { readExitReport } from '../../core/docker/containers/logs';
import { Failure, requireTopologyExists, throwIfCancelled } from '../../core/model/failure';
import type { NodeRef } from '../../core/model/node-ref';
import { describeRepair } from '../../core/model/rules/repair-text';
import type { Finding } from '../../core/model/rules/rule';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { observedRole, requireContainer } from '../../core/model/topology';
import { userActionTitle } from '../../core/model/user-actions';
import { cancelableDelay } from '../../core/wait';
import { evaluateRulesWithoutDelay } from '../findings/evaluate-rules';
import { unintendedProblemsIn } from '../findings/repairs/recheck';
import type { StepCondition } from '../repair-plans/step-condition';
import type { RepairContext, RepairStepContext } from './repair-context';

/** The topology as its nodes report it now. @throws Failure */
export async function refreshExaminedTopology(
  { monitor, diagnostics }: RepairContext,
  topologyId: string,
): Promise<TopologySnapshot> {
  await monitor.queryNodes(topologyId);
  return requireTopologyExists(diagnostics.topologyWithEvidence(topologyId));
}

const CONDITION_POLL_INTERVAL_MS = 500;

/** After this time, the progress message names the obstacle: the caller's own time limit may be shorter than ours. */
const EXPLAIN_INTERVAL_MS = 10_000;

/** @throws Failure with what was last missing and why, or as soon as the step's node has exited; Cancelled */
export async function waitForStepCondition(
  context: RepairStepContext,
  { id, name }: NodeRef,
  { what, describeUnmet, timeoutMs: withinMs, repeatReason: repeatsBecause }: StepCondition,
  repeatStep: () => Promise<void>,
): Promise<void> {
  const { monitor, diagnostics } = context;
  const { signal, reportStep: step } = context.operation;
  const topologyId = context.topology.id;
  const diagnoseObstacle = async (): Promise<StepObstacle> => {
    await diagnostics.examine(topologyId);
    const topology = requireTopologyExists(diagnostics.topologyWithEvidence(topologyId));
    return findObstacle(id, topology, evaluateRulesWithoutDelay(topology, monitor.now()));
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
    const unresponsiveNode = topology.nodes.find((node) => node.id === id && !observedRole(node));
    const exitReason =
      unresponsiveNode &&
      (await readExitReport(await monitor.connect(), requireContainer(unresponsiveNode).id, signal));
    if (exitReason)
      throw new Failure(text('{0}: its server exited', name), { why: exitReason, remedies: ['showLog'] });
    if (performance.now() >= deadline) {
      const { evidence, next } = await diagnoseObstacle();
      throw new Failure(text('Timed out after {1} s: {0}', what, Math.round(withinMs / 1000)), {
        why: [unmetReason, ...evidence].join('; '),
        next,
        remedies: ['retry', 'showLog'],
      });
    }
    if (performance.now() >= explainAt) {
      step(text('Still waiting: {0}', repeatsBecause ?? (await diagnoseObstacle()).cause ?? unmetReason));
      if (repeatsBecause) await repeatStep();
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
  readonly cause?: Text;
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
        userActionTitle('showNodeLogs'),
      ),
    };
  }
  const { what, evidence, remedy } = cause;
  return {
    cause: what,
    evidence: evidence
      .slice(0, MAX_EVIDENCE_LINES)
      .map(({ node, content: words }) => truncateLine(`${node}: ${words}`)),
    next: text(
      '{0}. {1}',
      what,
      remedy.kind === 'advice' ? remedy.text : describeRepair(remedy.repair, nodes),
    ),
  };
}
