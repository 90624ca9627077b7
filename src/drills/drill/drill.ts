import { drillEventsSince, MAX_ACTIVITY_ENTRIES } from '../../core/activity/activity-log';
import type { Application } from '../../core/application';
import type { ReportDocument } from '../../core/document';
import { assertActionPossible } from '../../core/model/conditions';
import { formatExactDuration } from '../../core/model/format';
import type { DrillProgramRun, DrillReport } from '../../core/model/observed/drill-report';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, type TextArg, text } from '../../core/model/text';
import { mastersOf } from '../../core/model/topology';
import { selectNode } from '../../core/select-node';
import { waitForPublishedPortsOrNotify } from '../../topologies/create/published-ports';
import { sharedContainerWarnings } from '../../topologies/node-actions/node-consequences';
import type { Proposal } from '../../topologies/proposal';
import { runOperation } from '../../topologies/run-operation';
import { parseFaultName } from '../faults/fault-names';
import { validateHoldLimitMs } from '../faults/fault-options';
import { faultTextsOf } from '../faults/faults';
import { findBaselineDrill } from './compare-drills';
import { drillComparisonDocument } from './drill-reports';
import {
  describeDrillOutcome,
  describeScriptFailure,
  isDrillAboutPrograms,
  longestWaitMs,
} from './drill-result';
import { type DrillPlan, remarksForAnyMaster } from './plan-drill';
import { planDrillOrThrow } from './prepare-drill';
import { type DrillScope, executeDrill } from './run-drill';
import type { Runbook } from './runbook';
import { runningDrills, withDrillTracker } from './running-drills';
import type { DrillProgramSources } from './with-programs/drill-observers';
import { programsGrade } from './with-programs/program-figures';

/** The most events kept in a report. More add nothing: a cluster that does not recover keeps repeating itself. */
const MAX_EVENTS = 100;

/** Names the other servers that a fault hits, because they run in the same container. */
export const sharedContainerDrillWarnings = (monitor: Application['monitor'], victim: NodeSnapshot): Text[] =>
  sharedContainerWarnings(monitor, [victim], (container, servers) =>
    text('This affects all servers in container {0}: {1}', container, servers),
  );

/** Adds the state of the program that was started for a drill to the drill's result. */
export type ProgramRunAttacher = <
  T extends Pick<DrillReport, 'at' | 'programs' | 'demotedEarly'> & { readonly lastedMs?: number },
>(
  result: T,
) => Promise<T & { readonly run: DrillProgramRun }>;

/** Runs a drill and records it in the activity, which keeps the report. @throws Failure, Cancelled */
export async function runDrill(
  app: Application,
  topology: TopologySnapshot,
  plan: DrillPlan,
  scope: DrillScope,
  addProgramRun?: ProgramRunAttacher,
): Promise<DrillReport> {
  const { monitor, activity } = app;
  const { victim } = plan;
  const title = text('Failure drill on {0}', plan.fault === 'none' ? topology.name : victim.name);
  const result = await runOperation(app, topology, { progressTitle: title }, scope, (lockedScope) =>
    runTrackedDrill(monitor, topology.id, plan, lockedScope),
  );
  await activity.whenIdle();
  const observedEvents = drillEventsSince(activity.latestEntries(topology.id, MAX_EVENTS), result.at);
  const events = [...result.events, ...observedEvents]
    .sort((a, b) => a.afterMs - b.afterMs)
    .slice(0, MAX_EVENTS);
  const report: DrillReport = { ...(addProgramRun ? await addProgramRun(result) : result), events };
  const hadImpact = isDrillAboutPrograms(report)
    ? programsGrade(report) !== 'passed'
    : longestWaitMs(result.felt) > 0 || result.felt.some(({ lost }) => lost !== 0);
  activity.addEvent(topology.id, {
    severity: hadImpact || describeScriptFailure(report) ? 'warning' : 'good',
    what: describeDrillOutcome(report),
    nodes: plan.fault === 'none' ? [] : [victim.id],
    drill: report,
  });
  await waitForPublishedPortsOrNotify(app, topology.id, scope);
  return report;
}

/** Runs a drill so that dashboards can show and cancel it. */
function runTrackedDrill(
  monitor: Application['monitor'],
  topologyId: string,
  { victim, fault, pausesInstead, holdMs }: DrillPlan,
  scope: DrillScope,
): Promise<DrillReport> {
  const initialState = { stage: 'preparing', fault, pausesInstead, victim: victim.name } as const;
  return runningDrills.track(topologyId, initialState, (tracker) => {
    const report = (statusLine: Text): void => {
      tracker.update({ currentStep: statusLine });
      scope.report(statusLine);
    };
    const trackedScope = { ...withDrillTracker(tracker, scope), report, updateRunningDrill: tracker.update };
    return executeDrill(monitor, topologyId, victim.id, fault, trackedScope, holdMs);
  });
}

/** Compares a drill that has just run with an earlier one on the same topology. */
export function compareWithEarlierDrill(
  { activity }: Application,
  { id, name }: TopologySnapshot,
  report: DrillReport,
): ReportDocument {
  const earlierDrill = findBaselineDrill(
    report,
    activity.latestEntries(id, MAX_ACTIVITY_ENTRIES).flatMap(({ drill }) => drill ?? []),
  );
  return earlierDrill
    ? drillComparisonDocument(name, earlierDrill, report)
    : { heading: name, introduction: [text('There is no earlier drill to compare with.')], sections: [] };
}

export interface DrillProposalRequest {
  /** The first master if omitted. */
  readonly node?: string | undefined;
  /** `kill` if omitted, unless there is a script. */
  readonly fault?: string | undefined;
  /** How long the user's programs get to come back, ms. */
  readonly holdMs?: number | undefined;
  readonly addProgramRun?: ProgramRunAttacher;
  /** What the confirmation calls the node, if that is only chosen later. */
  readonly victimName?: Text | undefined;
}

/**
 * Plans a failure drill.
 * @param programSources the forwarder or endpoint that the programs' connections pass, if any
 * @param runbook not a part of the request, which assistants write
 * @throws Failure
 */
export async function proposeDrill(
  app: Application,
  topology: TopologySnapshot,
  { node, fault, holdMs, addProgramRun: finish, victimName }: DrillProposalRequest,
  programSources?: DrillProgramSources,
  runbook?: Runbook,
): Promise<Proposal<DrillReport>> {
  assertActionPossible(topology, 'drill');
  const victim = selectNode(topology, node);
  const plan = await planDrillOrThrow(
    app.monitor,
    topology,
    victim,
    runbook && fault === undefined ? 'none' : parseFaultName(fault ?? 'kill'),
    validateHoldLimitMs(holdMs),
  );
  const steps = runbook ? stepsWithScript(runbook, plan) : plan.steps;
  // The plan's steps and expectation name its victim, which is only a stand-in if the node is chosen later.
  const planRemarks = victimName
    ? remarksForAnyMaster(topology, plan, victimName)
    : [...plan.remarks, plan.expectedRecovery.expect];
  const possibleVictims = victimName ? mastersOf(topology) : [victim];
  const containerWarnings = possibleVictims.flatMap((one) => sharedContainerDrillWarnings(app.monitor, one));
  return {
    title: drillQuestion(plan, victimName),
    remarks: [
      ...(plan.fault === 'none' ? [] : containerWarnings),
      ...planRemarks,
      ...drillWarnings(plan, topology.name),
    ],
    stepLines: victimName ? [] : steps,
    run: (operation, report = operation.reportStep) =>
      runDrill(app, topology, plan, { ...operation, report, programSources, runbook }, finish),
  };
}

/** The script follows the step that begins the fault, or replaces it. */
function stepsWithScript({ name, timeoutMs }: Runbook, { steps, fault }: DrillPlan): Text[] {
  const scriptStep = text('Running {0}, for {1} at most', name, formatExactDuration(timeoutMs));
  return fault === 'none' ? steps.with(1, scriptStep) : steps.toSpliced(2, 0, scriptStep);
}

/** The time from the moment that a master is considered down until the test clients have written for a while again. */
const TYPICAL_TAKEOVER_DURATION_MS = 5000;

/** Such as "Freeze demo-6381 for about 10 s?" */
function drillQuestion(plan: DrillPlan, victim: TextArg = plan.victim.name): Text {
  const { expectedRecovery: rescue, maxFaultMs } = plan;
  const durationMs =
    rescue.kind === 'failover' ? rescue.silenceMs + TYPICAL_TAKEOVER_DURATION_MS : maxFaultMs;
  return faultTextsOf(plan).confirmationQuestion(victim, `${Math.round(durationMs / 1000)} s`);
}

/** Who is affected, and why it may take longer than the question says. */
const drillWarnings = ({ expectedRecovery: rescue, holdMs }: DrillPlan, topologyName: string): Text[] => [
  text('This failure drill affects everyone who uses {0}.', topologyName),
  ...(rescue.kind === 'failover' && holdMs > 0
    ? [
        text(
          'The fault is extended by up to {0} if one of your programs does not switch to the new master.',
          formatExactDuration(holdMs),
        ),
      ]
    : []),
];
