/** In a WSL, SSH or container window, an extension that is installed only on the laptop runs there, without the project's files. */
import { commands, Disposable, type ExtensionContext, type Uri, window, workspace } from 'vscode';
import { type Text, text } from '../../core/model/text';
import type { EngineSessions } from '../../core/monitor/engine-sessions';
import { localize, t } from './localize';

/** Only an extension on the local side of a remote window sees this scheme. */
export const isRemote = ({ scheme }: Uri): boolean => scheme === 'vscode-remote';

export const hasRemoteFolder = (): boolean =>
  workspace.workspaceFolders?.some(({ uri }) => isRemote(uri)) === true;

export const RUNS_LOCALLY: Text = text(
  'Topology Lab runs on your own machine, not where this window’s files are. It shows your own machine’s Docker, checks no Compose files here, and finds no programs for drills. To change that, open its page under Extensions, and install it on the remote side too.',
);

const TOLD = 'toldOfRemoteWindow';

/** Says that once, when a Compose file is opened or an engine is first used. */
export function explainRemoteWindow(
  { globalState, extension }: ExtensionContext,
  sessions: EngineSessions,
): Disposable {
  let isTold = globalState.get<boolean>(TOLD, false);
  const tell = async (): Promise<void> => {
    if (isTold) return;
    isTold = true;
    await globalState.update(TOLD, true);
    if (await window.showInformationMessage(localize(RUNS_LOCALLY), t('Show Extension')))
      await commands.executeCommand('extension.open', extension.id);
  };
  const look = ({ uri }: { readonly uri: Uri }): void => {
    if (isRemote(uri) && /compose[^/]*\.ya?ml$/i.test(uri.path)) void tell();
  };
  for (const document of workspace.textDocuments) look(document);
  return Disposable.from(
    workspace.onDidOpenTextDocument(look),
    new Disposable(sessions.subscribe(() => void (hasRemoteFolder() && tell()))),
  );
}
