/** One operation shows one notification: a command's notices are collected, and shown when the command ends. */
import { render, type Text } from '../../../core/model/text';
import type { CommandContext } from '../command-context';
import type { Notice } from '../notice';
import { showNotices } from './inform';

/**
 * Makes a context whose notices wait until `flush` is called. Those that come later, for example from a button, are
 * shown at once.
 */
export function collectNotices(baseContext: CommandContext): {
  readonly context: CommandContext;
  readonly flush: (...finalNotices: Notice[]) => void;
} {
  let pendingNotices: Notice[] | undefined = [];
  const notify: CommandContext['notify'] = (message, options) => {
    if (pendingNotices) pendingNotices.push({ message, ...options });
    else showNotices(baseContext.log, [{ message, ...options }]);
  };
  const withCollectingNotify = (context: CommandContext): CommandContext => ({
    ...context,
    notify,
    contextForEngineOf: (id) => withCollectingNotify(context.contextForEngineOf(id)),
  });
  return {
    context: withCollectingNotify(baseContext),
    flush(...finalNotices) {
      showNotices(baseContext.log, [...(pendingNotices ?? []), ...finalNotices]);
      pendingNotices = undefined;
    },
  };
}

/** Entries about programs and nodes may follow that of the operation. */
const MAX_SEARCHED_ENTRIES = 50;

/**
 * Whether the user can see a result already: the dashboard is visible, and its activity lists the result as a success.
 */
export function isResultVisibleInDashboard(
  context: CommandContext,
  topologyId: string,
  result: Text,
): boolean {
  if (!context.isDashboardVisible(topologyId)) return false;
  const entries = context.activity.latestEntries(topologyId, MAX_SEARCHED_ENTRIES);
  const entry = entries.findLast(({ what }) => render(what) === render(result));
  return entry?.severity === 'good' || entry?.severity === 'info';
}

/** Shows the result of an operation in a notification, unless the user can see it already. */
export function notifyResultUnlessVisible(context: CommandContext, topologyId: string, result: Text): void {
  if (!isResultVisibleInDashboard(context, topologyId, result)) context.notify(result);
}
