import { StatusBarAlignment, window } from 'vscode';
import { Cancelled } from '../../core/model/failure';
import { text } from '../../core/model/text';
import { watchProgramsUntilNextFailure } from '../../drills/programs/programs';
import { summarizePrograms } from '../../drills/programs/programs-outcome';
import type { CommandId } from '../command-ids';
import type { CommandHandler } from '../core/command-context';
import { showInfoNotification } from '../core/dialogs/inform';
import { pickTopology } from '../core/dialogs/pick';
import { localize, t } from '../core/localize';

const WATCH_COMMAND: CommandId = 'redisTopologyLab.watchPrograms';

/** The controllers that end the watches of this window, by topology id. */
const watchControllersByTopologyId = new Map<string, AbortController>();

/** Stops the watch of a topology. @returns whether there was one */
function stopWatch(topologyId: unknown): boolean {
  const controller = watchControllersByTopologyId.get(String(topologyId));
  controller?.abort();
  return controller !== undefined;
}

/**
 * Watches the programs that use a topology until its next failure, and reports how they coped. Called again, it stops.
 * Meanwhile there is an item in the status bar.
 */
export const watchProgramsCommand: CommandHandler = async (baseContext, args) => {
  // A watch can also be stopped while its topology cannot be found, for example because the engine is unreachable.
  if (stopWatch(args[0])) return;
  const prompt = text('Select a topology to watch the programs that use it');
  const { context, topology } = await pickTopology(baseContext, args, prompt, 'running');
  const { id, name } = topology;
  if (stopWatch(id)) return;
  const controller = new AbortController();
  watchControllersByTopologyId.set(id, controller);
  const item = window.createStatusBarItem(WATCH_COMMAND, StatusBarAlignment.Left);
  item.name = t('Watch My Programs');
  item.text = `$(eye) ${name}`;
  item.tooltip = t(
    'Watching the programs that use {0} until the topology’s next failure. Click to stop.',
    name,
  );
  item.command = { command: WATCH_COMMAND, title: item.name, arguments: [id] };
  item.show();
  try {
    const { at, programs } = await watchProgramsUntilNextFailure(context, topology, controller.signal);
    const showReportButton = {
      title: t('Show Report'),
      run: () => context.openDashboard(id, { drillFaultAt: at }),
    };
    showInfoNotification(
      context.log,
      t('{0}: {1}', name, localize(summarizePrograms(programs))),
      showReportButton,
    );
  } catch (error) {
    if (!(error instanceof Cancelled)) throw error;
    window.setStatusBarMessage(t('No longer watching the programs that use {0}', name), 3000);
  } finally {
    item.dispose();
    watchControllersByTopologyId.delete(id);
  }
};
