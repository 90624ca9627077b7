import { eventsSince, MAX_ENTRIES } from '../../core/activity/timeline';
import type { Application } from '../../core/application';
import type { Document } from '../../core/document';
import { assertPossible } from '../../core/model/conditions';
import { exactDuration } from '../../core/model/format';
import type { DrillReport, ProgramRun } from '../../core/model/observed/drill-report';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, type TextArg, text } from '../../core/model/text';
import { selectNode } from '../../core/select-node';
import { settlePorts } from '../../topologies/create/published-ports';
import type { Proposal } from '../../topologies/proposal';
import { runOperation } from '../../topologies/run-operation';
import { sharedContainerWarnings } from '../../topologies/start-stop/node-consequences';
import { checkedFaultMs, faultNamed } from '../faults/fault-options';
import { faultWords } from '../faults/faults';
import { baselineFor } from './compare-drills';
import { comparisonDocument } from './drill-reports';
import { drillOutcome, isAboutPrograms, longestWait, scriptFailure } from './drill-result';
import type { DrillPlan } from './plan-drill';
import { planPossibleDrill } from './prepare-drill';
import { type DrillWork, drill } from './run-drill';
import type { Runbook } from './runbook';
import { runningDrills, trackedBy } from './running-drills';
import type { DrilledPrograms } from './with-programs/drill-observers';
import { programsGrade } from './with-programs/program-figures';

/** The most events kept in a report. More add nothing: a cluster that does not recover keeps repeating itself. */
const MAX_EVENTS = 100;

/** Names the other servers that a fault hits, because they run in the same container. */
export const bystanderWarnings = (monitor: Application['monitor'], victim: NodeSnapshot): Text[] =>
  sharedContainerWarnings(monitor, [victim], (container, servers) =>
    text('This affects all servers in container {0}: {1}', container, servers),
  );

/** Adds to the result of a drill how the program that was started for it is doing. */
export type FinishRun = <
  T extends Pick<DrillReport, 'at' | 'programs' | 'demotedEarly'> & { readonly lastedMs?: number },
>(
  result: T,
) => Promise<T & { readonly run: ProgramRun }>;

/** Runs a drill and records it in the timeline, which keeps the report. @throws Failure, Cancelled */
export async function runDrill(
  app: Application,
  topology: TopologySnapshot,
  plan: DrillPlan,
  work: DrillWork,
  finish?: FinishRun,
): Promise<DrillReport> {
  const { monitor, timeline } = app;
  const { victim } = plan;
  const doing = text('Failure drill on {0}', plan.fault === 'none' ? topology.name : victim.name);
  const result = await runOperation(app, topology, { doing }, work, (own) =>
    trackedDrill(monitor, topology.id, plan, own),
  );
  await timeline.dated();
  const observed = eventsSince(timeline.latest(topology.id, MAX_EVENTS), result.at);
  const events = [...result.events, ...observed].sort((a, b) => a.afterMs - b.afterMs).slice(0, MAX_EVENTS);
  const report: DrillReport = { ...(finish ? await finish(result) : result), events };
  const hurt = isAboutPrograms(report)
    ? programsGrade(report) !== 'passed'
    : longestWait(result.felt) > 0 || result.felt.some(({ lost }) => lost !== 0);
  timeline.note(topology.id, {
    severity: hurt || scriptFailure(report) ? 'warning' : 'good',
    what: drillOutcome(report),
    nodes: plan.fault === 'none' ? [] : [victim.id],
    drill: report,
  });
  await settlePorts(app, topology.id, work);
  return report;
}

/** Runs a drill so that dashboards can show and cancel it. */
function trackedDrill(
  monitor: Application['monitor'],
  topologyId: string,
  { victim, fault, pausesInstead, holdMs }: DrillPlan,
  work: DrillWork,
): Promise<DrillReport> {
  const begun = { stage: 'preparing', fault, pausesInstead, victim: victim.name } as const;
  return runningDrills.track(topologyId, begun, (tracker) => {
    const report = (activity: Text): void => {
      tracker.update({ activity });
      work.report(activity);
    };
    const tracked = { ...trackedBy(tracker, work), report, show: tracker.update };
    return drill(monitor, topologyId, victim.id, fault, tracked, holdMs);
  });
}

/** Compares a drill that has just run with an earlier one on the same topology. */
export function compareWithEarlier(
  { timeline }: Application,
  { id, name }: TopologySnapshot,
  report: DrillReport,
): Document {
  const earlier = baselineFor(
    report,
    timeline.latest(id, MAX_ENTRIES).flatMap(({ drill }) => drill ?? []),
  );
  return earlier
    ? comparisonDocument(name, earlier, report)
    : { heading: name, lead: [text('There is no earlier drill to compare with.')], sections: [] };
}

export interface DrillRequest {
  /** The first master if omitted. */
  readonly node?: string | undefined;
  /** `kill` if omitted, unless there is a script. */
  readonly fault?: string | undefined;
  /** How long the user's programs get to come back, ms. */
  readonly holdMs?: number | undefined;
  readonly finish?: FinishRun;
  /** What the question calls the node, if another one may be chosen later. */
  readonly victimName?: Text | undefined;
}

/**
 * Plans a failure drill.
 * @param through what the programs' connections pass, if anything
 * @param runbook not a part of the request, which assistants write
 * @throws Failure
 */
export async function proposeDrill(
  app: Application,
  topology: TopologySnapshot,
  { node, fault, holdMs, finish, victimName }: DrillRequest,
  through?: DrilledPrograms,
  runbook?: Runbook,
): Promise<Proposal<DrillReport>> {
  assertPossible(topology, 'drill');
  const victim = selectNode(topology, node);
  const plan = await planPossibleDrill(
    app.monitor,
    topology,
    victim,
    runbook && fault === undefined ? 'none' : faultNamed(fault ?? 'kill'),
    checkedFaultMs(holdMs),
  );
  return {
    title: drillQuestion(plan, victimName),
    remarks: [
      ...(plan.fault === 'none' ? [] : bystanderWarnings(app.monitor, victim)),
      ...plan.remarks,
      plan.rescue.expect,
      ...drillWarnings(plan, topology.name),
    ],
    lines: runbook ? stepsWith(runbook, plan) : plan.steps,
    run: (operation, report = operation.step) =>
      runDrill(app, topology, plan, { ...operation, report, through, runbook }, finish),
  };
}

/** The script follows the step that begins the fault, or replaces it. */
function stepsWith({ name, limitMs }: Runbook, { steps, fault }: DrillPlan): Text[] {
  const running = text('Running {0}, for {1} at most', name, exactDuration(limitMs));
  return fault === 'none' ? steps.with(1, running) : steps.toSpliced(2, 0, running);
}

/** From the moment that a master is considered down until the test clients have written for a while again. ms */
const USUAL_TAKEOVER_MS = 5000;

/** Such as "Freeze demo-6381 for about 10 s?" */
function drillQuestion(plan: DrillPlan, victim: TextArg = plan.victim.name): Text {
  const { rescue, atMostMs } = plan;
  const ms = rescue.kind === 'failover' ? rescue.silenceMs + USUAL_TAKEOVER_MS : atMostMs;
  return faultWords(plan).ask(victim, `${Math.round(ms / 1000)} s`);
}

/** Who is affected, and why it may take longer than the question says. */
const drillWarnings = ({ rescue, holdMs }: DrillPlan, topology: string): Text[] => [
  text('This failure drill affects everyone who uses {0}.', topology),
  ...(rescue.kind === 'failover' && holdMs > 0
    ? [
        text(
          'The fault is extended by up to {0} if one of your programs does not switch to the new master.',
          exactDuration(holdMs),
        ),
      ]
    : []),
];
