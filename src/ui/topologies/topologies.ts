import { listBackups } from '../../core/docker/volumes/volumes';
import { capabilities, startableNodes } from '../../core/model/capabilities';
import { Failure, warnOf } from '../../core/model/failure';
import { type Text, text } from '../../core/model/text';
import type { EngineMonitor } from '../../core/monitor/engine-monitor';
import { finishTopology } from '../../topologies/create/bring-up';
import { proposeCreation, proposeRemoval } from '../../topologies/create/propose-creation';
import { RejectedLine } from '../../topologies/create/rejected-line';
import type { Command, CommandContext } from '../core/command-context';
import { confirm, runWithProgress } from '../core/dialogs/confirm';
import { offerDashboard, offerPassword } from '../core/dialogs/inform';
import { chooseEngine, pickShownTopology, pickTopology } from '../core/dialogs/pick';
import { withNotificationProgress, withViewProgress } from '../core/dialogs/progress';
import { joinNames, t } from '../core/localize';
import { FailedAfterAnswers } from '../core/run-command';
import { actOn } from './nodes';
import type { Draft } from './wizard/draft';
import { type Correction, runWizard } from './wizard/wizard';

/**
 * Runs the wizard and creates the topology. The user can cancel at any point, and nothing is left behind. The arguments
 * are ignored: VS Code passes the focused row to the button above the tree, whatever it is.
 */
export const createTopologyCommand: Command = async (from) =>
  createTopologyHere(await chooseEngine(from, []), []);

/** Does the same on the engine on whose row it was invoked. */
export const createTopologyHere: Command = async (context) => {
  await context.monitor.connect();
  await askAndCreate(context);
};

async function askAndCreate(context: CommandContext, correction?: Correction): Promise<void> {
  await create(context, await runWizard(context.monitor, context.log, correction));
}

async function create(context: CommandContext, draft: Draft): Promise<void> {
  const { log } = context;
  const { spec, password, machines } = draft;
  // The wizard has shown what is created.
  const { run } = await proposeCreation(context, spec, password, undefined, { machines });
  const id = await runWithProgress(context, t('Creating {0}', spec.name), run).catch((error: unknown) => {
    if (!(error instanceof Failure)) throw error;
    throw new FailedAfterAnswers(error, {
      retry: () =>
        error instanceof RejectedLine
          ? askAndCreate(context, { draft, wrong: 'lines' })
          : create(context, draft),
      chooseImage: () => askAndCreate(context, { draft, wrong: 'image' }),
      choosePorts: () => askAndCreate(context, { draft, wrong: 'ports' }),
    });
  });
  context.reveal(id).catch(warnOf(log, 'after creation'));
  const offers = [offerDashboard(id), ...(spec.auth === 'none' ? [] : [offerPassword(id)])];
  context.notify(text('{0} is ready.', spec.name), { offers });
}

/** Finishes a topology whose creation was interrupted because its window closed or the engine stopped. */
export const finishTopologyCommand: Command = async (from, args) => {
  const which = text('Select a topology to finish creating');
  const { context, topology } = await pickTopology(from, args, which, 'finishable');
  await withNotificationProgress(context.log, t('Finishing {0}', topology.name), true, (operation) =>
    finishTopology(context, topology, operation),
  );
};

/** Removes a topology with all its data, after listing what will be deleted. */
export const removeTopologyCommand: Command = async (from, args) => {
  const which = text('Select a topology to remove');
  const { context, topology } = await pickTopology(from, args, which, 'removable');
  const proposal = proposeRemoval(context, topology);
  const stays = await whatStays(context.monitor, topology.id);
  await confirm(
    { ...proposal, remarks: [...proposal.remarks, ...stays], brief: [...(proposal.brief ?? []), ...stays] },
    t('Remove'),
  );
  await withViewProgress(context.log, proposal.run);
};

/** A topology's backups belong to the engine and must be deleted separately. */
async function whatStays(monitor: EngineMonitor, topologyId: string): Promise<Text[]> {
  const { saved: backups } = await listBackups(await monitor.connect());
  const names = backups.filter(({ topology }) => topology.id === topologyId).map(({ name }) => name);
  return names.length === 0 ? [] : [text('Its backups are kept: {0}', joinNames(names))];
}

/** Lists and queries everything on all engines again. Reconnects to those that were lost. */
export const refresh: Command = ({ log, sessions }) =>
  withViewProgress(log, async () => {
    await Promise.all([
      sessions.addresses?.monitor.refresh(),
      ...sessions.all.map(({ monitor }) => again(monitor)),
    ]);
  });

/** Does the same for the engine on whose row it was invoked. */
export const refreshEngine: Command = ({ monitor, log }) => withViewProgress(log, () => again(monitor));

const again = (monitor: EngineMonitor) =>
  monitor.store.engine.kind === 'ready' ? monitor.refresh() : monitor.reconnect();

/** Starts all stopped nodes of a topology, and rebuilds those that were removed. */
export const startAll: Command = async (from, args) => {
  const which = text('Select a topology to start');
  const { context, topology } = await pickTopology(from, args, which, 'startableAll');
  const nodes = startableNodes(topology);
  const chosen = nodes.map((node) => ({ node, topology }));
  await actOn(context, 'start', chosen);
};

export const stopAll: Command = async (from, args) => {
  const which = text('Select a topology to stop');
  const { context, topology } = await pickTopology(from, args, which, 'stoppableAll');
  const nodes = topology.nodes.filter((node) => capabilities(node).includes('stoppable'));
  const chosen = nodes.map((node) => ({ node, topology }));
  await actOn(context, 'stop', chosen);
};

export const openDashboard: Command = async (from, args) => {
  from.openDashboard((await pickShownTopology(from, args, text('Select a topology'))).id);
};
