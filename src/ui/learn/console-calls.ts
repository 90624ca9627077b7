import { getOrCreate } from '../../core/model/util/collections';
import { hasEntrySucceeded } from '../../learn/console/entry';
import { type ConfirmCommand, ConsoleSession } from '../../learn/console-session/session';
import type { ConsoleCall } from '../../protocol';
import type { CommandContext } from '../core/command-context';
import { confirmInDialog } from '../core/dialogs/confirm';
import { t } from '../core/localize';

/** The consoles of open dashboards, by topology id. */
const consoleSessions = new Map<string, ConsoleSession>();

/** A dialog does not return the focus to a webview. */
const confirmFromDashboard =
  (context: CommandContext, topologyId: string): ConfirmCommand =>
  (title, remarks) =>
    confirmInDialog({ title, remarks, stepLines: [] }, t('Run Command')).finally(() =>
      context.openDashboard(topologyId),
    );

/** @throws Failure */
export async function runConsoleCall(
  context: CommandContext,
  topologyId: string,
  call: ConsoleCall,
): Promise<unknown> {
  const session = getOrCreate(
    consoleSessions,
    topologyId,
    () => new ConsoleSession(context, topologyId, confirmFromDashboard(context, topologyId)),
  );
  switch (call.action) {
    case 'replay':
      return session.resendEntriesAndGetInput();
    case 'keep':
      return session.saveUnsentInput(call.unsent);
    case 'commands':
      return session.listCommands(call.node);
    case 'run':
      return hasEntrySucceeded(await session.run(call.node, call.line, call));
    case 'cancel':
      return session.cancel(call.node);
    case 'stop':
      return session.stopStream(call.entry);
    case 'close':
      consoleSessions.delete(topologyId);
      return session.close();
  }
}
