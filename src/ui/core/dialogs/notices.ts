/** One operation shows one notification: what a command has to tell is collected, and shown when the command ends. */
import { render, type Text } from '../../../core/model/text';
import type { CommandContext } from '../command-context';
import { type Notice, showNotices } from './inform';

/**
 * Makes a context whose notices wait until `end` is called. Those that come later, for example from a button, are shown
 * at once.
 */
export function collectNotices(base: CommandContext): {
  readonly context: CommandContext;
  readonly end: (...last: Notice[]) => void;
} {
  let waiting: Notice[] | undefined = [];
  const notify: CommandContext['notify'] = (what, more) => {
    if (waiting) waiting.push({ what, ...more });
    else showNotices(base.log, [{ what, ...more }]);
  };
  const collecting = (context: CommandContext): CommandContext => ({
    ...context,
    notify,
    at: (id) => collecting(context.at(id)),
  });
  return {
    context: collecting(base),
    end(...last) {
      showNotices(base.log, [...(waiting ?? []), ...last]);
      waiting = undefined;
    },
  };
}

/** Entries about programs and nodes may follow that of the operation. */
const RECENT_ENTRIES = 50;

/** Whether the user has a result in sight already: its dashboard is visible, and the activity has it as a success. */
export function isToldInActivity(context: CommandContext, topologyId: string, result: Text): boolean {
  if (!context.isDashboardVisible(topologyId)) return false;
  const entries = context.timeline.latest(topologyId, RECENT_ENTRIES);
  const entry = entries.findLast(({ what }) => render(what) === render(result));
  return entry?.severity === 'good' || entry?.severity === 'info';
}

/** Tells the result of an operation, unless the user has it in sight already. */
export function tellResult(context: CommandContext, topologyId: string, result: Text): void {
  if (!isToldInActivity(context, topologyId, result)) context.notify(result);
}
