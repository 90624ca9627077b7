import { basename } from 'node:path';
import { env, window, workspace } from 'vscode';
import type { TimelineEntry } from '../../core/activity/entry';
import { MAX_ENTRIES } from '../../core/activity/timeline';
import { type Document, markdownText } from '../../core/document';
import { TopologyBusy } from '../../core/locks/topology-locks';
import { assertPossible } from '../../core/model/conditions';
import { errorMessage, Failure } from '../../core/model/failure';
import { FAULTS } from '../../core/model/observed/drill-report';
import { NEVER } from '../../core/model/operation-context';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { render, type Text, text } from '../../core/model/text';
import { bystanderWarnings, proposeDrill } from '../../drills/drill/drill';
import { drillDocument, programsDocument } from '../../drills/drill/drill-reports';
import type { DrillPlan } from '../../drills/drill/plan-drill';
import { planPossibleDrill } from '../../drills/drill/prepare-drill';
import { undoInterruptedDrill } from '../../drills/drill/undo-interrupted-drill';
import type { Command, CommandContext } from '../core/command-context';
import { chooseFileToSave, placeOf, writeChosenFile } from '../core/dialogs/chosen-files';
import { confirm, runWithProgress } from '../core/dialogs/confirm';
import { pickTopology } from '../core/dialogs/pick';
import { errorSentence, localize, t } from '../core/localize';
import { FailedAfterAnswers } from '../core/run-command';
import { isSelected } from '../core/tree/selection';
import { chooseDrill } from './choose-drill';
import { rememberedPrograms } from './choose-program';
import { breakableNodes, connectionOf, type DrillChoice, usualChoice, victimOf } from './drill-choice';
import { drillUserProgram, failedChoice } from './drill-program';
import { drillScript, lastScript } from './drill-script';
import { endpointInUse } from './endpoint';

const WHICH = text('Select a topology for the failure drill');

/**
 * Breaks a node while the user's program or test clients work, and opens the report. The second argument may specify the
 * fault, and then no program is started.
 */
export const drillCommand: Command = async (from, args) => {
  const [id, wanted] = args;
  const { context, topology } = await pickTopology(from, args, WHICH, 'switchable');
  const victim = topology.nodes.find((node) => node.id === id)?.id;
  const fault = FAULTS.find((one) => one === wanted);
  const usual = failedChoice(topology.id) ?? (await usualChoice(context.workspaceState, topology));
  if (!fault) {
    // A program is drilled on a master that it uses, whichever row is selected.
    const selected = usual.program ? undefined : breakableNodes(topology).find((node) => isSelected(node.id));
    return drillFromSummary(context, topology.id, { ...usual, victim: victim ?? selected?.id });
  }
  const choice = { ...usual, program: undefined, setback: undefined, fault, victim };
  if (!victim || endpointInUse(topology.id)) return drillFromSummary(context, topology.id, choice);
  await startDrill(context, topology.id, choice, true);
};

/** Repeats the drill of a program or script whose time is the second argument. Without one, it is the usual drill. */
export const drillProgramCommand: Command = async (from, args) => {
  const [, repeated] = args;
  if (typeof repeated !== 'number') return drillCommand(from, args.slice(0, 1));
  const { context, topology } = await pickTopology(from, args, WHICH, 'switchable');
  const { timeline, workspaceState } = context;
  const { id, shape } = topology;
  const isRepeated = ({ at }: { readonly at: number }): boolean => at === repeated;
  const { fault, script } =
    timeline
      .latest(id, MAX_ENTRIES)
      .flatMap(({ drill }) => drill ?? [])
      .find(isRepeated) ?? {};
  const program = rememberedPrograms(workspaceState).find(({ drills }) => drills.some(isRepeated));
  const known = program && { program, ...connectionOf(shape, program.drills.find(isRepeated)) };
  if (known && fault) return startDrill(context, id, { ...known, fault, victim: undefined }, true);
  const usual = failedChoice(id) ?? (await usualChoice(workspaceState, topology));
  const last = workspace.isTrusted ? lastScript(workspaceState) : undefined;
  const again = script && {
    program: undefined,
    script: last && basename(last) === script.name ? last : undefined,
  };
  await drillFromSummary(context, id, {
    ...usual,
    ...known,
    ...again,
    fault: fault ?? usual.fault,
    victim: undefined,
  });
};

/** @throws Failure, Cancelled */
async function drillFromSummary(context: CommandContext, id: string, first: DrillChoice): Promise<void> {
  const { monitor, workspaceState: state } = context;
  const topology = await monitor.query(id);
  assertPossible(topology, 'drill');
  let mustConfirm = true;
  const plan = async (choice: DrillChoice): Promise<DrillPlan> => {
    // The summary may have been open for a long time.
    const now = monitor.store.get(id) ?? topology;
    const planned = await planPossibleDrill(monitor, now, victimOf(now, choice), choice.fault);
    mustConfirm = needsConsent(context, now, planned);
    return planned;
  };
  const isEndpointInUse = endpointInUse(id) !== undefined;
  const choice = await chooseDrill({ topology, state, isEndpointInUse, plan }, first);
  await startDrill(context, id, choice, mustConfirm);
}

/** Runs a drill and opens its report. If it fails, Try Again leads to the summary. @throws Failure, Cancelled */
async function startDrill(
  context: CommandContext,
  id: string,
  choice: DrillChoice,
  mustConfirm: boolean,
): Promise<void> {
  const { program, script } = choice;
  try {
    const topology = await context.monitor.query(id);
    const at = program
      ? await drillUserProgram(context, topology, { ...choice, program }, mustConfirm)
      : script
        ? await drillScript(context, topology, { ...choice, script }, mustConfirm)
        : await drillTestClients(context, topology, choice, mustConfirm);
    context.openDashboard(id, { drill: at });
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    throw new FailedAfterAnswers(error, {
      retry: () => drillFromSummary(context, id, (program && failedChoice(id)) ?? choice),
    });
  }
}

/** @returns when the fault began @throws Failure, Cancelled */
async function drillTestClients(
  context: CommandContext,
  topology: TopologySnapshot,
  choice: DrillChoice,
  mustConfirm: boolean,
): Promise<number> {
  const { fault, oldConnections } = choice;
  const node = victimOf(topology, choice);
  const endpoint = endpointInUse(topology.id);
  const through = endpoint && { endpoint, oldConnections };
  const proposal = await proposeDrill(context, topology, { node: node.id, fault }, through);
  if (mustConfirm) await confirm(proposal, t('Start'));
  context.openDashboard(topology.id);
  return (await runWithProgress(context, t('Failure drill on {0}', node.name), proposal.run)).at;
}

/** Copies a report as Markdown. @param at when the drill's fault or the event began, which identifies it. @throws Failure */
export async function copyReport(context: CommandContext, topologyId: string, at: number): Promise<void> {
  await env.clipboard.writeText(reportOf(context, topologyId, at).content);
  window.setStatusBarMessage(t('Copied the report'), 3000);
}

/** Saves a report to a file of the user's choice. @throws Failure, Cancelled */
export async function saveReport(context: CommandContext, topologyId: string, at: number): Promise<void> {
  const { name, content } = reportOf(context, topologyId, at);
  const target = await chooseFileToSave(name, { filters: { Markdown: ['md'] } });
  await writeChosenFile(target, content, 0o644);
  window.setStatusBarMessage(t('Saved {0}', placeOf(target)), 5000);
}

function reportOf({ monitor, timeline }: CommandContext, topologyId: string, at: number) {
  const topology = monitor.store.get(topologyId)?.name;
  const isIt = ({ drill, programs }: TimelineEntry) => (drill ?? programs)?.at === at;
  const { drill, programs } = timeline.latest(topologyId, MAX_ENTRIES).find(isIt) ?? {};
  const began = new Date(at).toISOString().slice(0, 16).replace(/\D/g, '-');
  const written = (name: string, report: Document) => ({
    name: `${topology}-${name}-${began}.md`,
    content: markdownText(report, localize),
  });
  if (topology !== undefined && drill) return written('drill', drillDocument(topology, drill));
  if (topology !== undefined && programs) return written('programs', programsDocument(topology, programs));
  throw new Failure(text('This report no longer exists.'));
}

/** Ids of the interrupted drills that this window has already handled. */
const lookedAfter = new Set<string>();

/** Undoes the faults of drills whose windows were closed, and tells the user. */
export async function undoInterruptedDrills(context: CommandContext): Promise<void> {
  const { monitor, log } = context;
  const operation = { signal: NEVER, step: (step: Text) => log.info(render(step)) };
  for (const drill of monitor.store.interruptedDrills) {
    const name = monitor.store.findNode(drill.node)?.node.name;
    if (name === undefined || lookedAfter.has(drill.id)) continue;
    lookedAfter.add(drill.id);
    try {
      const done = await undoInterruptedDrill(context, drill, operation);
      if (done) void window.showInformationMessage(localize(done));
    } catch (error) {
      // Most likely another window is already cleaning up. If not, the next list of containers leads here again.
      if (error instanceof TopologyBusy) {
        lookedAfter.delete(drill.id);
        continue;
      }
      const what = text('{0} could not be restored after an interrupted failure drill', name);
      log.error(`${render(what)}: ${errorMessage(error)}`);
      void window.showErrorMessage(t('{0}: {1}', localize(what), errorSentence(error)));
    }
  }
}

/**
 * Whether a dialog has to follow the summary: for servers that somebody else has started, and for what the summary has no
 * room for, such as keys that may be evicted.
 */
export function needsConsent(
  { monitor }: CommandContext,
  topology: TopologySnapshot,
  { victim, remarks }: DrillPlan,
): boolean {
  const node = topology.nodes.find(({ id }) => id === victim.id);
  const hasBystanders = node !== undefined && bystanderWarnings(monitor, node).length > 0;
  return topology.origin !== 'created' || remarks.length > 0 || hasBystanders;
}
