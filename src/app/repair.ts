import type { Check } from '../domain/checks';
import type { FailoverStep } from '../domain/failover/failover-plan';
import { Failure } from '../domain/failure';
import { evaluateNow } from '../domain/findings/evaluate-rules';
import { type RepairableFinding, repairableFindings } from '../domain/findings/rule';
import type { OperationContext } from '../domain/operation-context';
import { repairedText } from '../domain/repair/repair';
import { type Planned, type RepairPlan, type ResolveConflict, shownStep } from '../domain/repair/repair-plan';
import type { TopologySnapshot } from '../domain/snapshot';
import { joinTexts, render, type Text, text } from '../domain/text';
import { checkFindingResolved, prepareRepair, runRepair } from '../operations/repair/run-repair';
import { verifyTopology as verify } from '../operations/verify/verify-topology';
import type { Application } from './application';
import { runOperation } from './run-operation';

/** A plan's steps, as shown before anything is sent. */
export const shownSteps = ({ steps }: RepairPlan): FailoverStep[] =>
  steps.map((step) => ({ what: step.what, node: step.node.name, commands: shownStep(step) }));

/** Plans the repair of a finding from the topology's current state. Changes nothing. @throws Failure */
export const planRepair = (
  app: Application,
  topologyId: string,
  finding: RepairableFinding,
): Promise<Planned> => prepareRepair(app, topologyId, finding.remedy.repair);

/** A finding, and how it would be repaired now. */
export interface FindingPlan {
  /** Includes the evidence that the finding is based on. */
  readonly examined: TopologySnapshot;
  readonly finding: RepairableFinding;
  readonly plan: RepairPlan;
}

/**
 * Plans the repair of a finding for a caller that cannot be asked to choose. Changes nothing.
 * @param way the repair to use, counted from 1, if there are several
 * @throws Failure listing what can be repaired, or the repairs to choose from
 */
export async function planForFinding(
  app: Application,
  topologyId: string,
  findingId: string,
  way: number | undefined,
): Promise<FindingPlan> {
  const { monitor, diagnostics } = app;
  await diagnostics.examine(topologyId);
  const examined = diagnostics.examined(topologyId);
  if (!examined) throw new Failure(text('This topology no longer exists.'));
  const found = evaluateNow(examined, monitor.now());
  const repairable = repairableFindings(found);
  const finding = repairable.find((f) => f.id === findingId);
  if (!finding) {
    const still = found.find((f) => f.id === findingId);
    if (still?.remedy.kind === 'advice')
      throw new Failure(text('This cannot be repaired now: {0}', still.remedy.text));
    const ids = repairable.map((f) => f.id).join(', ');
    throw new Failure(text('This problem no longer exists.'), {
      why: `repairable now: ${ids || 'nothing'}`,
    });
  }
  const planned = await planRepair(app, topologyId, finding);
  return { examined, finding, plan: chosen(planned, way) };
}

function chosen(planned: Planned, way: number | undefined): RepairPlan {
  if (planned.kind === 'repair') return planned;
  if (planned.kind === 'cannot')
    throw new Failure(text('This cannot be repaired now: {0}', planned.why), { next: planned.next });
  const picked = way === undefined ? undefined : planned.ways[way - 1];
  if (picked) return picked.plan;
  const ways = planned.ways.map(({ label }, i) => `${i + 1}: ${render(label)}`).join('; ');
  throw new Failure(planned.question, { why: `“way” says which: ${ways}` });
}

/**
 * Carries out the agreed plan and checks that the finding is gone.
 * @param decide chooses which of two values of a key to keep
 * @returns what was done
 * @throws Failure, Cancelled
 */
export async function repairFinding(
  app: Application,
  topology: TopologySnapshot,
  finding: RepairableFinding,
  plan: RepairPlan,
  operation: OperationContext,
  decide: ResolveConflict,
): Promise<Text> {
  const means = { ...app, decide };
  const done = repairedText(
    plan.repair,
    plan.steps.map(({ node }) => node.name),
  );
  const ended = () => ({ severity: 'good' as const, what: done });
  const shown = {
    doing: text('Repairing {0}', topology.name),
    entry: { nodes: finding.nodes, gathers: [], ended },
  };
  await runOperation(app, topology, shown, operation, async (own) => {
    await runRepair(means, topology.id, plan, own);
    await checkFindingResolved(means, topology.id, finding, own);
  });
  await app.monitor.relist();
  await app.monitor.askAll(topology.id);
  return done;
}

/**
 * Checks that a topology works, and records the result in its timeline.
 * @param writes whether test keys may be written
 * @throws Failure, Cancelled
 */
export async function verifyTopology(
  { monitor, timeline }: Application,
  topology: TopologySnapshot,
  writes: boolean,
  operation: OperationContext,
): Promise<readonly Check[]> {
  const checks = await verify(monitor, topology.id, operation, writes);
  const failed = checks.filter((check) => check.outcome === 'failed');
  const severity = failed.length === 0 ? 'good' : 'error';
  timeline.note(topology.id, { severity, what: verdict(checks, failed), nodes: [] });
  return checks;
}

function verdict(checks: readonly Check[], failed: readonly Check[]): Text {
  const which = joinTexts(
    failed.map((check) => check.what),
    ', ',
  );
  return which
    ? text('Verified: {0} of {1} checks failed: {2}', failed.length, checks.length, which)
    : text('Verified: all {0} checks passed', checks.length);
}
