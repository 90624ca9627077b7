import { getOrCreate } from '../../core/model/util/cache';
import { hasWorked } from '../../learn/console/entry';
import { type Confirm, ConsoleSession } from '../../learn/console/session';
import type { ConsoleCall } from '../../protocol';
import type { CommandContext } from '../core/command-context';
import { confirm } from '../core/dialogs/confirm';
import { t } from '../core/localize';

/** The consoles of open dashboards, by topology id. */
const sessions = new Map<string, ConsoleSession>();

/** A dialog does not return the focus to a webview. */
const askIn =
  (context: CommandContext, topologyId: string): Confirm =>
  (title, remarks) =>
    confirm({ title, remarks, lines: [] }, t('Run Command')).finally(() => context.openDashboard(topologyId));

/** @throws Failure */
export async function runConsoleCall(
  context: CommandContext,
  topologyId: string,
  call: ConsoleCall,
): Promise<unknown> {
  const session = getOrCreate(
    sessions,
    topologyId,
    () => new ConsoleSession(context, topologyId, askIn(context, topologyId)),
  );
  switch (call.action) {
    case 'replay':
      return session.replay();
    case 'keep':
      return session.keepUnsent(call.unsent);
    case 'commands':
      return session.commands(call.node);
    case 'run':
      return hasWorked(await session.run(call.node, call.line, call));
    case 'cancel':
      return session.cancel(call.node);
    case 'stop':
      return session.stopStream(call.entry);
    case 'close':
      sessions.delete(topologyId);
      return session.close();
  }
}
