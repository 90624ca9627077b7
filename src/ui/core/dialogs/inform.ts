import { commands, window } from 'vscode';
import { errorMessage } from '../../../core/model/failure';
import type { Log } from '../../../core/model/log';
import { type Text, text } from '../../../core/model/text';
import type { CommandId, MANAGE_TRUST_COMMAND, SHOW_PROBLEMS_COMMAND } from '../../command-ids';
import { localize, t } from '../localize';
import type { Notice, NotificationButton } from '../notice';

/** Shows notices as one notification, with the gravest severity and all their buttons. Returns immediately. */
export function showNotices(log: Log, notices: readonly Notice[]): void {
  if (notices.length === 0) return;
  const message = notices.map(({ message: what }) => what).reduce(joinSentences);
  const buttons = new Map(
    notices.flatMap(({ buttons = [] }) => buttons).map((button) => [button.title, button]),
  );
  const hasSeverity = (expected: Notice['severity']): boolean =>
    notices.some(({ severity }) => severity === expected);
  const kind = hasSeverity('error') ? 'Error' : hasSeverity('warning') ? 'Warning' : 'Information';
  window[`show${kind}Message`](localize(message), ...buttons.values())
    .then(runClickedButton)
    .then(undefined, (error: unknown) => log.error(`notification: ${errorMessage(error)}`));
}

const joinSentences = (first: Text, second: Text): Text =>
  /[.!?。！？]$/.test(localize(first)) ? text('{0} {1}', first, second) : text('{0}. {1}', first, second);

/**
 * Shows a notification at once, and runs the action of the button that is clicked. The result of an operation goes to
 * the context's `notify` instead.
 */
export function showInfoNotification(
  log: Log,
  message: string,
  ...buttons: readonly NotificationButton[]
): void {
  showNotices(log, [{ message: text('{0}', message), buttons }]);
}

export const commandButton = (
  title: string,
  id: CommandId | typeof SHOW_PROBLEMS_COMMAND | typeof MANAGE_TRUST_COMMAND,
  ...args: readonly unknown[]
): NotificationButton => ({
  title,
  run: () => commands.executeCommand(id, ...args),
});

export const openDashboardButton = (topologyId: unknown): NotificationButton =>
  commandButton(t('Open Dashboard'), 'redisTopologyLab.openDashboard', topologyId);

/** Explains why clients of a recreated topology can no longer log in. */
export const newPasswordNote = (): Text =>
  text('The topology has a new password, so clients that use an earlier one are rejected (WRONGPASS).');

/** A button that copies the applications' password, for notifications that mention it. */
export const copyPasswordButton = (topologyId: string): NotificationButton =>
  commandButton(t('Copy Password'), 'redisTopologyLab.copyPassword', topologyId, 'app');

/**
 * When a notification closes, VS Code returns the focus to the dashboard 50 ms later, by a message (webviewElement.ts,
 * _doFocus). That would take the keyboard from a list that has opened meanwhile. No event tells when it has happened.
 */
const FOCUS_RETURN_DELAY_MS = 300;

/** Runs the action of the button that has closed a notification, if one has. */
async function runClickedButton(button: NotificationButton | undefined): Promise<void> {
  if (!button) return;
  await new Promise((resolve) => setTimeout(resolve, FOCUS_RETURN_DELAY_MS));
  await button.run();
}
