import { posix } from 'node:path';
import { env, Uri, window, workspace } from 'vscode';
import { servePageTemporarily } from '../../learn/report/serve-page';
import { defaultDialogFolder } from './dialogs/chosen-files';
import { t } from './localize';
import { isRemoteUri } from './remote-window';

/**
 * Offers to show a saved report in the browser. The page is served, because a browser cannot read the files of a remote
 * machine, whereas `openExternal` forwards its ports.
 */
export async function offerToOpenReport(storageFolder: string, file: Uri, html: string): Promise<void> {
  const hint = t(
    'To print the report or save it as a PDF, open {0} in a browser.',
    posix.basename(file.path),
  );
  if (!(await window.showInformationMessage(hint, t('Open')))) return;
  // On the local side of a remote window, our port would be taken for the remote machine's.
  if ([file, defaultDialogFolder()].some(isRemoteUri)) await openLocalCopy(storageFolder, html);
  else await env.openExternal(Uri.parse(await servePageTemporarily(html)));
}

async function openLocalCopy(folder: string, html: string): Promise<void> {
  const page = Uri.joinPath(Uri.file(folder), 'report.html');
  await workspace.fs.writeFile(page, new TextEncoder().encode(html));
  // On Windows, `openExternal` fails unless the whole path is ASCII, and this one contains the user's name.
  if (process.platform !== 'win32' || /^\p{ASCII}*$/u.test(page.fsPath)) {
    await env.openExternal(page);
    return;
  }
  const advice = t(
    'VS Code cannot open a path with these characters. Paste it into your browser’s address bar: {0}',
    page.fsPath,
  );
  if (await window.showInformationMessage(advice, t('Copy'))) await env.clipboard.writeText(page.fsPath);
}
