import { basename } from 'node:path';
import { env, window, workspace } from 'vscode';
import { MAX_ACTIVITY_ENTRIES } from '../../core/activity/activity-log';
import { type ReportDocument, renderMarkdown } from '../../core/document';
import type { ActivityEntry } from '../../core/model/activity-entry';
import { assertActionPossible } from '../../core/model/conditions';
import { errorMessage, Failure } from '../../core/model/failure';
import { FAULTS } from '../../core/model/observed/drill-report';
import { NEVER_ABORTED } from '../../core/model/operation-context';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { render, type Text, text } from '../../core/model/text';
import { TopologyBusyFailure } from '../../core/sessions/topology-locks';
import { proposeDrill, sharedContainerDrillWarnings } from '../../drills/drill/drill';
import { drillReportDocument, programImpactDocument } from '../../drills/drill/drill-reports';
import type { DrillPlan } from '../../drills/drill/plan-drill';
import { planDrillOrThrow } from '../../drills/drill/prepare-drill';
import { undoInterruptedDrill } from '../../drills/drill/undo-interrupted-drill';
import type { CommandContext, CommandHandler } from '../core/command-context';
import { chooseFileToSave, displayPathOf, writeFileToUri } from '../core/dialogs/chosen-files';
import { confirmInDialog, runWithProgressAndLossPrompt } from '../core/dialogs/confirm';
import { pickTopology } from '../core/dialogs/pick';
import { errorSentence, localize, t } from '../core/localize';
import { ResumableFailure } from '../core/run-command';
import { isSelectedInTree } from '../core/tree/selection';
import { askForDrillChoice } from './choose-drill';
import { readRememberedPrograms } from './choose-program';
import {
  breakableNodes,
  chosenVictim,
  connectionChoiceOfEarlierDrill,
  type DrillChoice,
  defaultDrillChoice,
  withVictimDecided,
} from './drill-choice';
import { lastFailedDrillChoice, runDrillWithUserProgram } from './drill-program';
import { lastDrillScriptPath, runDrillWithScript } from './drill-script';
import { findEndpointWithPrograms } from './endpoint';

const TOPOLOGY_PROMPT = text('Select a topology for the failure drill');

/**
 * Breaks a node while the user's program or test clients work, and opens the report. The second argument may specify the
 * fault, and then no program is started.
 */
export const drillCommand: CommandHandler = async (baseContext, args) => {
  const [id, faultArgument] = args;
  const { context, topology } = await pickTopology(baseContext, args, TOPOLOGY_PROMPT, 'drillable');
  const victimId = topology.nodes.find((node) => node.id === id)?.id;
  const fault = FAULTS.find((one) => one === faultArgument);
  const defaultChoice =
    lastFailedDrillChoice(topology.id) ?? (await defaultDrillChoice(context.workspaceState, topology));
  if (!fault) {
    // A program is drilled on a master that it uses, whichever row is selected.
    const selectedNode = defaultChoice.program
      ? undefined
      : breakableNodes(topology).find((node) => isSelectedInTree(node.id));
    return showSummaryAndRunDrill(context, topology.id, {
      ...defaultChoice,
      victimId: victimId ?? selectedNode?.id,
    });
  }
  const choice = { ...defaultChoice, program: undefined, startProblem: undefined, fault, victimId };
  if (!victimId || findEndpointWithPrograms(topology.id))
    return showSummaryAndRunDrill(context, topology.id, choice);
  await startDrill(context, topology.id, choice, true);
};

/** Repeats the drill of a program or script whose time is the second argument. Without one, it is the usual drill. */
export const repeatProgramDrillCommand: CommandHandler = async (baseContext, args) => {
  const [, drillTime] = args;
  if (typeof drillTime !== 'number') return drillCommand(baseContext, args);
  const { context, topology } = await pickTopology(baseContext, args, TOPOLOGY_PROMPT, 'drillable');
  const { activity, workspaceState } = context;
  const { id, shape } = topology;
  const isRequestedDrill = ({ at }: { readonly at: number }): boolean => at === drillTime;
  const { fault, script } =
    activity
      .latestEntries(id, MAX_ACTIVITY_ENTRIES)
      .flatMap(({ drill }) => drill ?? [])
      .find(isRequestedDrill) ?? {};
  const program = readRememberedPrograms(workspaceState).find(({ drills }) => drills.some(isRequestedDrill));
  const programChoice = program && {
    program,
    ...connectionChoiceOfEarlierDrill(shape, program.drills.find(isRequestedDrill)),
  };
  if (programChoice && fault)
    return startDrill(context, id, { ...programChoice, fault, victimId: undefined }, true);
  const defaultChoice = lastFailedDrillChoice(id) ?? (await defaultDrillChoice(workspaceState, topology));
  const lastScriptPath = workspace.isTrusted ? lastDrillScriptPath(workspaceState) : undefined;
  const scriptChoice = script && {
    program: undefined,
    scriptPath: lastScriptPath && basename(lastScriptPath) === script.name ? lastScriptPath : undefined,
  };
  await showSummaryAndRunDrill(context, id, {
    ...defaultChoice,
    ...programChoice,
    ...scriptChoice,
    fault: fault ?? defaultChoice.fault,
    victimId: undefined,
  });
};

/** @throws Failure, Cancelled */
async function showSummaryAndRunDrill(
  context: CommandContext,
  id: string,
  initialChoice: DrillChoice,
): Promise<void> {
  const { monitor, workspaceState } = context;
  const topology = await monitor.queryNodesOrThrow(id);
  assertActionPossible(topology, 'drill');
  let mustConfirm = true;
  const planDrill = async (choice: DrillChoice): Promise<DrillPlan> => {
    // The summary may have been open for a long time.
    const currentTopology = monitor.store.get(id) ?? topology;
    const drillPlan = await planDrillOrThrow(
      monitor,
      currentTopology,
      chosenVictim(currentTopology, choice),
      choice.fault,
    );
    mustConfirm = needsDrillConfirmation(context, currentTopology, drillPlan);
    return drillPlan;
  };
  const isEndpointInUse = findEndpointWithPrograms(id) !== undefined;
  const choice = await askForDrillChoice(
    { topology, workspaceState, isEndpointInUse, planDrill },
    initialChoice,
  );
  await startDrill(context, id, choice, mustConfirm);
}

/** Runs a drill and opens its report. If it fails, Try Again leads to the summary. @throws Failure, Cancelled */
async function startDrill(
  context: CommandContext,
  id: string,
  choice: DrillChoice,
  mustConfirm: boolean,
): Promise<void> {
  const { program, scriptPath: script } = choice;
  try {
    const topology = await context.monitor.queryNodesOrThrow(id);
    const decided = withVictimDecided(topology, choice);
    const drillTime = program
      ? await runDrillWithUserProgram(context, topology, { ...decided, program }, mustConfirm)
      : script
        ? await runDrillWithScript(context, topology, { ...decided, scriptPath: script }, mustConfirm)
        : await runDrillWithTestClients(context, topology, decided, mustConfirm);
    context.openDashboard(id, { drillFaultAt: drillTime });
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    throw new ResumableFailure(error, {
      retry: () => showSummaryAndRunDrill(context, id, (program && lastFailedDrillChoice(id)) ?? choice),
    });
  }
}

/** @returns when the fault began @throws Failure, Cancelled */
async function runDrillWithTestClients(
  context: CommandContext,
  topology: TopologySnapshot,
  choice: DrillChoice,
  mustConfirm: boolean,
): Promise<number> {
  const { fault, oldConnections } = choice;
  const node = chosenVictim(topology, choice);
  const endpoint = findEndpointWithPrograms(topology.id);
  const endpointOptions = endpoint && { endpoint, oldConnectionsMode: oldConnections };
  const proposal = await proposeDrill(context, topology, { node: node.id, fault }, endpointOptions);
  if (mustConfirm) await confirmInDialog(proposal, t('Start'));
  context.openDashboard(topology.id);
  return (await runWithProgressAndLossPrompt(context, t('Failure drill on {0}', node.name), proposal.run)).at;
}

/**
 * Copies a report as Markdown.
 * @param drillTime when the drill's fault or the event began, which identifies the report.
 * @throws Failure
 */
export async function copyDrillReport(
  context: CommandContext,
  topologyId: string,
  drillTime: number,
): Promise<void> {
  await env.clipboard.writeText(buildReportFile(context, topologyId, drillTime).content);
  window.setStatusBarMessage(t('Copied the report'), 3000);
}

/** Saves a report to a file of the user's choice. @throws Failure, Cancelled */
export async function saveDrillReport(
  context: CommandContext,
  topologyId: string,
  drillTime: number,
): Promise<void> {
  const { name, content } = buildReportFile(context, topologyId, drillTime);
  const target = await chooseFileToSave(name, { filters: { Markdown: ['md'] } });
  await writeFileToUri(target, content, 0o644);
  window.setStatusBarMessage(t('Saved {0}', displayPathOf(target)), 5000);
}

function buildReportFile({ monitor, activity }: CommandContext, topologyId: string, drillTime: number) {
  const topologyName = monitor.store.get(topologyId)?.name;
  const isRequestedEntry = ({ drill, programs }: ActivityEntry) => (drill ?? programs)?.at === drillTime;
  const { drill, programs } =
    activity.latestEntries(topologyId, MAX_ACTIVITY_ENTRIES).find(isRequestedEntry) ?? {};
  const timestamp = new Date(drillTime).toISOString().slice(0, 16).replace(/\D/g, '-');
  const toFile = (name: string, report: ReportDocument) => ({
    name: `${topologyName}-${name}-${timestamp}.md`,
    content: renderMarkdown(report, localize),
  });
  if (topologyName !== undefined && drill) return toFile('drill', drillReportDocument(topologyName, drill));
  if (topologyName !== undefined && programs)
    return toFile('programs', programImpactDocument(topologyName, programs));
  throw new Failure(text('This report no longer exists.'));
}

/** Ids of the interrupted drills that this window has already handled. */
const handledDrillIds = new Set<string>();

/** Undoes the faults of drills whose windows were closed, and tells the user. */
export async function undoInterruptedDrills(context: CommandContext): Promise<void> {
  const { monitor, log } = context;
  const operation = { signal: NEVER_ABORTED, reportStep: (step: Text) => log.info(render(step)) };
  for (const drill of monitor.store.interruptedDrills) {
    const name = monitor.store.findNode(drill.node)?.node.name;
    if (name === undefined || handledDrillIds.has(drill.id)) continue;
    handledDrillIds.add(drill.id);
    try {
      const summary = await undoInterruptedDrill(context, drill, operation);
      if (summary) void window.showInformationMessage(localize(summary));
    } catch (error) {
      // Most likely another window is already cleaning up. If not, the next list of containers leads here again.
      if (error instanceof TopologyBusyFailure) {
        handledDrillIds.delete(drill.id);
        continue;
      }
      const message = text('{0} could not be restored after an interrupted failure drill', name);
      log.error(`${render(message)}: ${errorMessage(error)}`);
      void window.showErrorMessage(t('{0}: {1}', localize(message), errorSentence(error)));
    }
  }
}

/**
 * Whether a dialog has to follow the summary: for servers that somebody else has started, and for what the summary has no
 * room for, such as keys that may be evicted.
 */
export function needsDrillConfirmation(
  { monitor }: CommandContext,
  topology: TopologySnapshot,
  { victim, remarks }: DrillPlan,
): boolean {
  const node = topology.nodes.find(({ id }) => id === victim.id);
  const sharesContainer = node !== undefined && sharedContainerDrillWarnings(monitor, node).length > 0;
  return topology.origin !== 'created' || remarks.length > 0 || sharesContainer;
}
