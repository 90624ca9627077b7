/** In a WSL, SSH or container window, an extension that is installed only on the laptop runs there, without the project's files. */
import { commands, Disposable, type ExtensionContext, type Uri, window, workspace } from 'vscode';
import { type Text, text } from '../../core/model/text';
import type { EngineSessions } from '../../core/sessions/engine-sessions';
import { localize, t } from './localize';

/** Only an extension on the local side of a remote window sees this scheme. */
export const isRemoteUri = ({ scheme }: Uri): boolean => scheme === 'vscode-remote';

export const hasRemoteFolder = (): boolean =>
  workspace.workspaceFolders?.some(({ uri }) => isRemoteUri(uri)) === true;

export const RUNS_LOCALLY_MESSAGE: Text = text(
  'Topology Lab runs on your own machine, not where this window’s files are. It shows your own machine’s Docker, checks no Compose files here, and finds no programs for drills. To change that, open its page under Extensions, and install it on the remote side too.',
);

const NOTICE_SHOWN_KEY = 'toldOfRemoteWindow';

/** Shows {@link RUNS_LOCALLY_MESSAGE} once, when a Compose file is opened or an engine is first used. */
export function explainRemoteWindow(
  { globalState, extension }: ExtensionContext,
  sessions: EngineSessions,
): Disposable {
  let wasNoticeShown = globalState.get<boolean>(NOTICE_SHOWN_KEY, false);
  const showNoticeOnce = async (): Promise<void> => {
    if (wasNoticeShown) return;
    wasNoticeShown = true;
    await globalState.update(NOTICE_SHOWN_KEY, true);
    if (await window.showInformationMessage(localize(RUNS_LOCALLY_MESSAGE), t('Show Extension')))
      await commands.executeCommand('extension.open', extension.id);
  };
  const onDocumentOpened = ({ uri }: { readonly uri: Uri }): void => {
    if (isRemoteUri(uri) && /compose[^/]*\.ya?ml$/i.test(uri.path)) void showNoticeOnce();
  };
  for (const document of workspace.textDocuments) onDocumentOpened(document);
  return Disposable.from(
    workspace.onDidOpenTextDocument(onDocumentOpened),
    new Disposable(sessions.subscribe(() => void (hasRemoteFolder() && showNoticeOnce()))),
  );
}
