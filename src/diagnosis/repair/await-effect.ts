import { exitReport } from '../../core/docker/containers/logs';
import { existing, Failure, throwIfCancelled } from '../../core/model/failure';
import type { NodeRef } from '../../core/model/node-ref';
import { repairText } from '../../core/model/rules/repair-text';
import type { Finding } from '../../core/model/rules/rule';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { containerOf, observedRole } from '../../core/model/topology';
import { userAction } from '../../core/model/user-actions';
import { rest } from '../../core/wait';
import { evaluateNow } from '../findings/evaluate-rules';
import { problemsIn } from '../findings/repairs/remaining';
import type { Condition } from './plans/repair-plan';
import type { RepairContext, StepContext } from './repair-context';

/** The topology as its nodes report it now. @throws Failure */
export async function seen(
  { monitor, diagnostics }: RepairContext,
  topologyId: string,
): Promise<TopologySnapshot> {
  await monitor.askAll(topologyId);
  return existing(diagnostics.examined(topologyId));
}

const LOOK_MS = 500;

/** After this time, the progress says what is in the way: the caller's own time limit may be shorter than ours. ms */
const EXPLAIN_MS = 10_000;

/** @throws Failure with what was last missing and why, or as soon as the step's node has exited; Cancelled */
export async function waitForCondition(
  context: StepContext,
  { id, name }: NodeRef,
  { what, lacks, withinMs, repeatsBecause }: Condition,
  repeat: () => Promise<void>,
): Promise<void> {
  const { monitor, diagnostics } = context;
  const { signal, step } = context.operation;
  const topologyId = context.topology.id;
  const explain = async (): Promise<Obstacle> => {
    await diagnostics.examine(topologyId);
    const topology = existing(diagnostics.examined(topologyId));
    return whyStuck(id, topology, evaluateNow(topology, monitor.now()));
  };
  const end = performance.now() + withinMs;
  for (let explainAt = performance.now() + EXPLAIN_MS; ; await rest(LOOK_MS, signal)) {
    throwIfCancelled(signal);
    const topology = await seen(context, topologyId);
    const lacking = lacks(topology);
    if (lacking === undefined) return;
    const silent = topology.nodes.find((node) => node.id === id && !observedRole(node));
    const exit = silent && (await exitReport(await monitor.connect(), containerOf(silent).id, signal));
    if (exit) throw new Failure(text('{0}: its server exited', name), { why: exit, remedies: ['showLog'] });
    if (performance.now() >= end) {
      const { evidence, next } = await explain();
      throw new Failure(text('Timed out after {1} s: {0}', what, Math.round(withinMs / 1000)), {
        why: [lacking, ...evidence].join('; '),
        next,
        remedies: ['retry', 'showLog'],
      });
    }
    if (performance.now() >= explainAt) {
      step(text('Still waiting: {0}', repeatsBecause ?? (await explain()).what ?? lacking));
      if (repeatsBecause) await repeat();
      explainAt = performance.now() + EXPLAIN_MS;
    }
  }
}

const MAX_LINES = 3;

/** A line of a log can be of any length. */
const MAX_LENGTH = 120;

const shortened = (line: string): string =>
  line.length > MAX_LENGTH ? `${line.slice(0, MAX_LENGTH)}…` : line;

interface Obstacle {
  /** Undefined if no finding explains it. */
  readonly what?: Text;
  readonly evidence: readonly string[];
  readonly next: Text;
}

/** Why a step on a node has not had its effect, according to a new diagnosis. */
function whyStuck(nodeId: string, { nodes }: TopologySnapshot, findings: readonly Finding[]): Obstacle {
  const problems = problemsIn(findings);
  const nearest = problems.find((finding) => finding.nodes.includes(nodeId)) ?? problems[0];
  const cause = findings.find(({ id }) => id === nearest?.causedBy) ?? nearest;
  if (!cause) {
    const lastEntry = nodes.find(({ id }) => id === nodeId)?.evidence?.log?.at(-1);
    return {
      evidence: lastEntry ? [shortened(lastEntry.message)] : [],
      next: text(
        'No fault was found, so the node may only need more time. Use {0} to check.',
        userAction('showNodeLogs'),
      ),
    };
  }
  const { what, evidence, remedy } = cause;
  return {
    what,
    evidence: evidence.slice(0, MAX_LINES).map(({ node, words }) => shortened(`${node}: ${words}`)),
    next: text('{0}. {1}', what, remedy.kind === 'advice' ? remedy.text : repairText(remedy.repair, nodes)),
  };
}
