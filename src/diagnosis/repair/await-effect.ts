import { exitReport } from '../../core/docker/containers/logs';
import { existing, Failure, throwIfCancelled } from '../../core/model/failure';
import type { NodeRef } from '../../core/model/node-ref';
import type { OperationContext } from '../../core/model/operation-context';
import { repairText } from '../../core/model/rules/repair-text';
import type { Finding } from '../../core/model/rules/rule';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { containerOf, observedRole } from '../../core/model/topology';
import { userAction } from '../../core/model/user-actions';
import type { Diagnoser, TopologyReader } from '../../core/monitor/roles';
import { rest } from '../../core/wait';
import { ALL_RULES, evaluateNow } from '../findings/evaluate-rules';
import { problemsIn, type Recheck, recheck, settlingTime } from '../findings/repairs/remaining';
import { mastersIn } from '../findings/roles';
import { stateOf } from './plans/rounds';
import type { Condition } from './plans/step-condition';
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

interface CheckContext {
  readonly monitor: Pick<TopologyReader, 'now' | 'askAll' | 'relist'> & {
    readonly store: Pick<TopologyReader['store'], 'topologies'>;
  };
  readonly diagnostics: Pick<Diagnoser, 'diagnose'>;
}

const INTERVAL_MS = 1000;

/** What a repair has set in motion takes a moment to reach all nodes. ms */
const MIN_GRACE_MS = 3000;

/** How long a problem has to last after a repair to need one of its own, ms. */
const graceMs = (rule: string): number =>
  Math.max(MIN_GRACE_MS, ALL_RULES.find(({ id }) => id === rule)?.afterMs ?? 0);

const mastersOf = (topology: TopologySnapshot): string =>
  mastersIn(topology)
    .map(({ node }) => node.id)
    .join();

/** What comes after a check, which may then end before everything has settled. */
export interface Sequel {
  /** Another repair is planned already, for which it is enough that the repaired findings are gone. */
  readonly isPlanned?: boolean;
  /** Whether repairing goes on with one of these problems, which have lasted too long to pass by themselves. */
  readonly goesOnWith?: (lasting: readonly Finding[], examined: TopologySnapshot) => Promise<boolean>;
}

/**
 * Examines all nodes again after a repair, until nothing is wrong or what is wrong has had time to go away.
 * @throws Failure, Cancelled
 */
export async function checkRepair(
  { monitor, diagnostics }: CheckContext,
  before: TopologySnapshot,
  repaired: readonly Finding[],
  { isPlanned, goesOnWith }: Sequel,
  { signal, step }: OperationContext,
): Promise<Recheck> {
  step(text('Checking the result'));
  const start = monitor.now();
  const unrelated = evaluateNow(before, start).filter(
    ({ id, causedBy }) => !repaired.some((one) => [id, causedBy].includes(one.id)),
  );
  let firstSeen = new Map<string, number>();
  let offered = '';
  let firstMasters: string | undefined;
  let failoverAt: number | undefined;
  let reported: string | undefined;
  for (;;) {
    await Promise.all(homesOf(before, monitor.store.topologies).map((id) => monitor.askAll(id)));
    // The new answers decide which nodes still belong together.
    await monitor.relist();
    const now = existing(await diagnostics.diagnose(before.id, signal));
    const result = recheck(before, now.topology, now.findings, repaired);
    const areGone = !result.remaining.some(({ id }) => repaired.some((one) => one.id === id));
    const isDone = isPlanned ? areGone : result.resolved;
    // Sentinels that leave TILT mode may still fail over, which then needs its own time to settle.
    firstMasters ??= mastersOf(now.topology);
    if (mastersOf(now.topology) !== firstMasters) failoverAt ??= monitor.now();
    if (isDone || monitor.now() - (failoverAt ?? start) >= settlingTime(result, unrelated)) return result;
    const at = monitor.now();
    const earlier = firstSeen;
    firstSeen = new Map(result.remaining.map(({ id }) => [id, earlier.get(id) ?? at]));
    const lasting = result.remaining.filter(
      ({ id, rule }) => at - (firstSeen.get(id) ?? at) >= graceMs(rule),
    );
    if (goesOnWith && areGone && stateOf(lasting) !== offered) {
      offered = stateOf(lasting);
      if (await goesOnWith(lasting, now.topology)) return result;
    }
    const obstacle = result.remaining[0]?.what ?? result.unchecked[0];
    if (obstacle && obstacle.key !== reported) step(text('Still waiting: {0}', obstacle));
    reported = obstacle?.key;
    await rest(INTERVAL_MS, signal);
  }
}

/** The topology, and those to which its nodes have strayed, like a sentinel that was looked at before it knew its master. */
function homesOf(before: TopologySnapshot, all: readonly TopologySnapshot[]): string[] {
  const containersOf = (topology: TopologySnapshot | undefined): string[] =>
    topology?.nodes.flatMap(({ container }) => container?.id ?? []) ?? [];
  const kept = containersOf(all.find(({ id }) => id === before.id));
  const strayed = containersOf(before).filter((id) => !kept.includes(id));
  const others = all.filter((one) => containersOf(one).some((id) => strayed.includes(id)));
  return [before.id, ...others.map(({ id }) => id)];
}
