import { listBackups } from '../../core/docker/volumes/volumes';
import { containerCapabilities, startableNodes } from '../../core/model/capabilities';
import { Failure, warnOnError } from '../../core/model/failure';
import { type Text, text } from '../../core/model/text';
import type { EngineMonitor } from '../../core/monitor/engine-monitor';
import { RejectedLine } from '../../topologies/create/rejected-line';
import { finishInterruptedTopology } from '../../topologies/up/bring-up';
import { proposeCreation, proposeTopologyRemoval } from '../../topologies/up/propose-creation';
import type { CommandContext, CommandHandler } from '../core/command-context';
import { confirm, runWithProgress } from '../core/dialogs/confirm';
import { offerDashboard, offerPassword } from '../core/dialogs/inform';
import { chooseEngine, pickShownTopology, pickTopology } from '../core/dialogs/pick';
import { withNotificationProgress, withViewProgress } from '../core/dialogs/progress';
import { joinNames, t } from '../core/localize';
import { FailedAfterAnswers } from '../core/run-command';
import { runNodeAction } from './nodes';
import type { WizardDraft } from './wizard/draft';
import { runWizard, type WizardCorrection } from './wizard/wizard';

/**
 * Runs the wizard and creates the topology. The user can cancel at any point, and nothing is left behind. The arguments
 * are ignored: VS Code passes the focused row to the button above the tree, whatever it is.
 */
export const createTopologyCommand: CommandHandler = async (baseContext) =>
  createTopologyHere(await chooseEngine(baseContext, []), []);

/** Does the same on the engine on whose row it was invoked. */
export const createTopologyHere: CommandHandler = async (context) => {
  await context.monitor.connect();
  await askAndCreate(context);
};

async function askAndCreate(context: CommandContext, correction?: WizardCorrection): Promise<void> {
  await createFromDraft(context, await runWizard(context.monitor, context.log, correction));
}

async function createFromDraft(context: CommandContext, draft: WizardDraft): Promise<void> {
  const { log } = context;
  const { spec, password, machines } = draft;
  // The wizard has shown what is created.
  const { run } = await proposeCreation(context, spec, password, undefined, { machines });
  const id = await runWithProgress(context, t('Creating {0}', spec.name), run).catch((error: unknown) => {
    if (!(error instanceof Failure)) throw error;
    throw new FailedAfterAnswers(error, {
      retry: () =>
        error instanceof RejectedLine
          ? askAndCreate(context, { draft, invalidAnswer: 'lines' })
          : createFromDraft(context, draft),
      chooseImage: () => askAndCreate(context, { draft, invalidAnswer: 'image' }),
      choosePorts: () => askAndCreate(context, { draft, invalidAnswer: 'ports' }),
    });
  });
  context.reveal(id).catch(warnOnError(log, 'after creation'));
  const offers = [offerDashboard(id), ...(spec.auth === 'none' ? [] : [offerPassword(id)])];
  context.notify(text('{0} is ready.', spec.name), { offers });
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
  await confirm(
    {
      ...proposal,
      remarks: [...proposal.remarks, ...backupRemarks],
      brief: [...(proposal.brief ?? []), ...backupRemarks],
    },
    t('Remove'),
  );
  await withViewProgress(context.log, proposal.run);
};

/** A topology's backups belong to the engine and must be deleted separately. */
async function keptBackupRemarks(monitor: EngineMonitor, topologyId: string): Promise<Text[]> {
  const { saved: backups } = await listBackups(await monitor.connect());
  const names = backups.filter(({ topology }) => topology.id === topologyId).map(({ name }) => name);
  return names.length === 0 ? [] : [text('Its backups are kept: {0}', joinNames(names))];
}

/** Lists and queries everything on all engines again. Reconnects to those that were lost. */
export const refresh: CommandHandler = ({ log, sessions }) =>
  withViewProgress(log, async () => {
    await Promise.all([
      sessions.addressSession?.monitor.refresh(),
      ...sessions.all.map(({ monitor }) => refreshOrReconnect(monitor)),
    ]);
  });

/** Does the same for the engine on whose row it was invoked. */
export const refreshEngine: CommandHandler = ({ monitor, log }) =>
  withViewProgress(log, () => refreshOrReconnect(monitor));

const refreshOrReconnect = (monitor: EngineMonitor) =>
  monitor.store.engine.kind === 'ready' ? monitor.refresh() : monitor.reconnect();

/** Starts all stopped nodes of a topology, and rebuilds those that were removed. */
export const startAll: CommandHandler = async (baseContext, args) => {
  const prompt = text('Select a topology to start');
  const { context, topology } = await pickTopology(baseContext, args, prompt, 'startableAll');
  const nodes = startableNodes(topology);
  const chosenNodes = nodes.map((node) => ({ node, topology }));
  await runNodeAction(context, 'start', chosenNodes);
};

export const stopAll: CommandHandler = async (baseContext, args) => {
  const prompt = text('Select a topology to stop');
  const { context, topology } = await pickTopology(baseContext, args, prompt, 'stoppableAll');
  const nodes = topology.nodes.filter((node) => containerCapabilities(node).includes('stoppable'));
  const chosenNodes = nodes.map((node) => ({ node, topology }));
  await runNodeAction(context, 'stop', chosenNodes);
};

export const openDashboard: CommandHandler = async (baseContext, args) => {
  baseContext.openDashboard((await pickShownTopology(baseContext, args, text('Select a topology'))).id);
};
