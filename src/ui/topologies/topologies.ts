import { listBackups } from '../../core/docker/volumes/volumes';
import { startableNodes } from '../../core/model/capabilities';
import { containerCapabilities } from '../../core/model/container-capabilities';
import { Failure, warnOnError } from '../../core/model/failure';
import { type Text, text } from '../../core/model/text';
import type { EngineMonitor } from '../../core/monitor/engine-monitor';
import { RejectedConfigLineFailure } from '../../topologies/create/rejected-line';
import { finishInterruptedTopology } from '../../topologies/up/bring-up';
import { proposeTopologyCreation, proposeTopologyRemoval } from '../../topologies/up/propose-creation';
import type { CommandContext, CommandHandler } from '../core/command-context';
import { confirmInDialog, runWithProgressAndLossPrompt } from '../core/dialogs/confirm';
import { copyPasswordButton, openDashboardButton } from '../core/dialogs/inform';
import { chooseEngine, pickTopology, pickTopologyToRead } from '../core/dialogs/pick';
import { withNotificationProgress, withViewProgress } from '../core/dialogs/progress';
import { joinNames, t } from '../core/localize';
import { ResumableFailure } from '../core/run-command';
import { confirmAndRunNodeAction } from './nodes';
import type { WizardDraft } from './wizard/draft';
import { runCreationWizard, type WizardCorrection } from './wizard/wizard';

/**
 * Runs the wizard and creates the topology. The user can cancel at any point, and nothing is left behind. The arguments
 * are ignored: VS Code passes the focused row to the button above the tree, whatever it is.
 */
export const createTopologyCommand: CommandHandler = async (baseContext) =>
  createTopologyOnEngineCommand(await chooseEngine(baseContext, []), []);

/** Runs the wizard and creates the topology on the engine on whose row the command was invoked. */
export const createTopologyOnEngineCommand: CommandHandler = async (context) => {
  await context.monitor.connect();
  await askAndCreate(context);
};

async function askAndCreate(context: CommandContext, correction?: WizardCorrection): Promise<void> {
  await createFromDraft(context, await runCreationWizard(context.monitor, context.log, correction));
}

async function createFromDraft(context: CommandContext, draft: WizardDraft): Promise<void> {
  const { log } = context;
  const { spec, password, machines } = draft;
  // The wizard has shown what is created.
  const { run } = await proposeTopologyCreation(context, spec, password, undefined, { machines });
  const id = await runWithProgressAndLossPrompt(context, t('Creating {0}', spec.name), run).catch(
    (error: unknown) => {
      if (!(error instanceof Failure)) throw error;
      throw new ResumableFailure(error, {
        retry: () =>
          error instanceof RejectedConfigLineFailure
            ? askAndCreate(context, { draft, invalidAnswer: 'lines' })
            : createFromDraft(context, draft),
        chooseImage: () => askAndCreate(context, { draft, invalidAnswer: 'image' }),
        choosePorts: () => askAndCreate(context, { draft, invalidAnswer: 'ports' }),
      });
    },
  );
  context.revealInTree(id).catch(warnOnError(log, 'after creation'));
  const buttons = [openDashboardButton(id), ...(spec.auth === 'none' ? [] : [copyPasswordButton(id)])];
  context.notify(text('{0} is ready.', spec.name), { buttons });
}

/** Finishes a topology whose creation was interrupted because its window closed or the engine stopped. */
export const finishTopologyCommand: CommandHandler = async (baseContext, args) => {
  const prompt = text('Select a topology to finish creating');
  const { context, topology } = await pickTopology(baseContext, args, prompt, 'finishable');
  await withNotificationProgress(context.log, t('Finishing {0}', topology.name), true, (operation) =>
    finishInterruptedTopology(context, topology, operation),
  );
};

/** Removes a topology with all its data, after listing what will be deleted. */
export const removeTopologyCommand: CommandHandler = async (baseContext, args) => {
  const prompt = text('Select a topology to remove');
  const { context, topology } = await pickTopology(baseContext, args, prompt, 'removable');
  const proposal = proposeTopologyRemoval(context, topology);
  const backupRemarks = await keptBackupRemarks(context.monitor, topology.id);
  await confirmInDialog(
    {
      ...proposal,
      remarks: [...proposal.remarks, ...backupRemarks],
      disruptionSummary: [...(proposal.disruptionSummary ?? []), ...backupRemarks],
    },
    t('Remove'),
  );
  await withViewProgress(context.log, proposal.run);
};

/** A topology's backups belong to the engine and must be deleted separately. */
async function keptBackupRemarks(monitor: EngineMonitor, topologyId: string): Promise<Text[]> {
  const { completed: backups } = await listBackups(await monitor.connect());
  const names = backups.filter(({ topology }) => topology.id === topologyId).map(({ name }) => name);
  return names.length === 0 ? [] : [text('These backups will be kept: {0}', joinNames(names))];
}

/** Lists and queries everything on all engines again. Reconnects to those that were lost. */
export const refreshAllEnginesCommand: CommandHandler = ({ log, engineSessions: sessions }) =>
  withViewProgress(log, async () => {
    await Promise.all([
      sessions.watchedAddressSession?.monitor.refresh(),
      ...sessions.all.map(({ monitor }) => refreshOrReconnect(monitor)),
    ]);
  });

/**
 * Lists and queries everything again on the engine on whose row the command was invoked, or reconnects to that engine.
 */
export const refreshEngineCommand: CommandHandler = ({ monitor, log }) =>
  withViewProgress(log, () => refreshOrReconnect(monitor));

const refreshOrReconnect = (monitor: EngineMonitor) =>
  monitor.store.engineStatus.kind === 'ready' ? monitor.refresh() : monitor.reconnect();

/** Starts all stopped nodes of a topology, and rebuilds those that were removed. */
export const startAllNodesCommand: CommandHandler = async (baseContext, args) => {
  const prompt = text('Select a topology to start');
  const { context, topology } = await pickTopology(baseContext, args, prompt, 'startableAll');
  const nodes = startableNodes(topology);
  const chosenNodes = nodes.map((node) => ({ node, topology }));
  await confirmAndRunNodeAction(context, 'start', chosenNodes);
};

export const stopAllNodesCommand: CommandHandler = async (baseContext, args) => {
  const prompt = text('Select a topology to stop');
  const { context, topology } = await pickTopology(baseContext, args, prompt, 'stoppableAll');
  const nodes = topology.nodes.filter((node) => containerCapabilities(node).includes('stoppable'));
  const chosenNodes = nodes.map((node) => ({ node, topology }));
  await confirmAndRunNodeAction(context, 'stop', chosenNodes);
};

export const openDashboardCommand: CommandHandler = async (baseContext, args) => {
  baseContext.openDashboard((await pickTopologyToRead(baseContext, args, text('Select a topology'))).id);
};
