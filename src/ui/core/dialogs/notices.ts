/** One operation shows one notification: a command's notices are collected, and shown when the command ends. */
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
