import { commands, window } from 'vscode';
import { errorMessage } from '../../../domain/failure';
import type { Log } from '../../../domain/log';
import { t } from '../../localize';
import type { CommandId, SHOW_PROBLEMS } from '../command-ids';
import { runChosen } from './run-chosen';

/** A button of a notification. */
export interface Offer {
  readonly title: string;
  readonly run: () => unknown;
}

/**
 * Shows a notification and runs the action of the button that is clicked. Returns immediately, so that the command can
 * end.
 */
export function inform(log: Log, message: string, ...offers: readonly Offer[]): void {
  window
    .showInformationMessage(message, ...offers)
    .then(runChosen)
    .then(undefined, (error: unknown) => log.error(`notification: ${errorMessage(error)}`));
}

/** A button that runs a command. */
export const offerCommand = (
  title: string,
  id: CommandId | typeof SHOW_PROBLEMS,
  ...args: readonly unknown[]
): Offer => ({
  title,
  run: () => commands.executeCommand(id, ...args),
});

/** Explains why clients of a recreated topology can no longer log in. */
export const newPasswordNote = (): string =>
  t('The topology has a new password, so clients that use an earlier one are rejected (WRONGPASS).');

/** A button that copies the applications' password, for notifications that mention it. */
export const offerPassword = (topologyId: string): Offer =>
  offerCommand(t('Copy Password'), 'redisTopologyLab.copyPassword', topologyId, 'app');
