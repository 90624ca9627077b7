import { StatusBarAlignment, window } from 'vscode';
import { Cancelled } from '../../core/model/failure';
import { text } from '../../core/model/text';
import { watchPrograms } from '../../drills/programs/programs';
import { programsOutcome } from '../../drills/programs/programs-outcome';
import type { CommandId } from '../command-ids';
import type { Command } from '../core/command-context';
import { inform } from '../core/dialogs/inform';
import { pickTopology } from '../core/dialogs/pick';
import { localize, t } from '../core/localize';

const COMMAND: CommandId = 'redisTopologyLab.watchPrograms';

/** What ends the watches of this window, by topology id. */
const watches = new Map<string, AbortController>();

/** Stops the watch of a topology. @returns whether there was one */
function stopWatch(topologyId: unknown): boolean {
  const running = watches.get(String(topologyId));
  running?.abort();
  return running !== undefined;
}

/**
 * Watches the programs that use a topology until its next failure, and reports how they coped. Called again, it stops.
 * Meanwhile there is an item in the status bar.
 */
export const watchProgramsCommand: Command = async (from, args) => {
  // A watch can also be stopped while its topology cannot be found, for example because the engine is unreachable.
  if (stopWatch(args[0])) return;
  const which = text('Select a topology to watch the programs that use it');
  const { context, topology } = await pickTopology(from, args, which, 'verifiable');
  const { id, name } = topology;
  if (stopWatch(id)) return;
  const ending = new AbortController();
  watches.set(id, ending);
  const item = window.createStatusBarItem(COMMAND, StatusBarAlignment.Left);
  item.name = t('Watch My Programs');
  item.text = `$(eye) ${name}`;
  item.tooltip = t(
    'Watching the programs that use {0} until the topology’s next failure. Click to stop.',
    name,
  );
  item.command = { command: COMMAND, title: item.name, arguments: [id] };
  item.show();
  try {
    const { at, programs } = await watchPrograms(context, topology, ending.signal);
    const showReport = { title: t('Show Report'), run: () => context.openDashboard(id, { drill: at }) };
    inform(context.log, t('{0}: {1}', name, localize(programsOutcome(programs))), showReport);
  } catch (error) {
    if (!(error instanceof Cancelled)) throw error;
    window.setStatusBarMessage(t('No longer watching the programs that use {0}', name), 3000);
  } finally {
    item.dispose();
    watches.delete(id);
  }
};
