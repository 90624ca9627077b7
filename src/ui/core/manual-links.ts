import { Uri } from 'vscode';
import type { CommandId } from '../command-ids';
import { commandButton } from './dialogs/inform';
import { t } from './localize';
import type { NotificationButton } from './notice';

const HELP_COMMAND: CommandId = 'redisTopologyLab.help';

/**
 * The places in the manual that messages cite. A message spells one out in every language, which names the page on the
 * command line, and lets the editor add a link. manual.test.ts finds a message that cites another.
 */
export const CITED_MANUAL_SECTIONS: readonly string[] = [
  'bitnami.md',
  'exercises.md#what-an-exercise-may-do',
  'findings.md',
  'outside-docker.md#permissions',
];

export const citedManualSection = (message: string): string | undefined =>
  CITED_MANUAL_SECTIONS.find((section) => message.includes(section));

/** A link that opens a section of the manual. A link to the file itself would show its Markdown source. */
export const manualLink = (section: string): Uri =>
  Uri.from({ scheme: 'command', path: HELP_COMMAND, query: JSON.stringify([section]) });

/** The button for a message that cites the manual; none for other messages. */
export function manualButtons(message: string): NotificationButton[] {
  const section = citedManualSection(message);
  return section ? [commandButton(t('Open Manual'), HELP_COMMAND, section)] : [];
}
