import * as vscode from 'vscode';

/** Opens a Markdown document rendered, or as text if the user has disabled VS Code's Markdown support. */
export async function showMarkdown(uri: vscode.Uri): Promise<void> {
  const document = await vscode.workspace.openTextDocument(uri);
  if (vscode.extensions.getExtension('vscode.markdown-language-features'))
    await vscode.commands.executeCommand('vscode.openWith', uri, 'vscode.markdown.preview.editor');
  else await vscode.window.showTextDocument(document);
}
