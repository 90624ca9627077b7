import * as vscode from 'vscode';
import { type ReportDocument, renderMarkdown } from '../../core/document';
import { localize, t } from './localize';

const REPORT_SCHEME = 'redis-topology';

/** Serves the text of reports, which are read-only and never change. They do not survive a reload of the window. */
export const registerReportProvider = (): vscode.Disposable =>
  vscode.workspace.registerTextDocumentContentProvider(REPORT_SCHEME, {
    provideTextDocumentContent: (uri) =>
      markdownByUri.get(uri.toString()) ??
      `${t('This report is no longer available. Run its command again.')}\n`,
  });

/** Reports cannot be generated again, so their text is kept. Beyond this number the oldest are dropped. */
const MAX_REPORTS = 20;

const markdownByUri = new Map<string, string>();

/** Opens a report, such as the result of a verification, as a read-only document. */
export async function showReport(title: string, report: ReportDocument): Promise<void> {
  const uri = vscode.Uri.from({
    scheme: REPORT_SCHEME,
    authority: 'report',
    path: `/${title}.md`,
    query: String(Date.now()),
  });
  markdownByUri.set(uri.toString(), renderMarkdown(report, localize));
  const [oldest] = markdownByUri.keys();
  if (markdownByUri.size > MAX_REPORTS && oldest !== undefined) markdownByUri.delete(oldest);
  await showMarkdown(uri);
}

/** Opens a Markdown document rendered, or as text if the user has disabled VS Code's Markdown support. */
export async function showMarkdown(uri: vscode.Uri): Promise<void> {
  const document = await vscode.workspace.openTextDocument(uri);
  if (vscode.extensions.getExtension('vscode.markdown-language-features'))
    await vscode.commands.executeCommand('vscode.openWith', uri, 'vscode.markdown.preview.editor');
  else await vscode.window.showTextDocument(document);
}
