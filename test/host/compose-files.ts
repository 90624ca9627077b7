import { strict as assert } from 'node:assert';
import { mkdirSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import {
  type CodeAction,
  CodeActionKind,
  commands,
  type Diagnostic,
  languages,
  Range,
  type TextDocument,
  Uri,
  WorkspaceEdit,
  window,
  workspace,
} from 'vscode';
import { eventually } from './eventually';

/** Its replica follows itself, on line 6. */
export const BROKEN = `services:
  master:
    image: redis:8.0
  replica:
    image: redis:8.0
    command: redis-server --replicaof 127.0.0.1 6379
`;

/** A Compose project in a new folder of the workspace, which is never started. */
export class ComposeFiles {
  readonly folder = mkdtempSync(join(workspace.workspaceFolders?.[0]?.uri.fsPath ?? '', 'project-'));

  constructor(files: Readonly<Record<string, string | Buffer>>) {
    for (const [name, content] of Object.entries(files)) this.write(name, content);
  }

  uri(name: string): Uri {
    return Uri.file(join(this.folder, name));
  }

  write(name: string, content: string | Buffer): void {
    mkdirSync(dirname(this.uri(name).fsPath), { recursive: true });
    writeFileSync(this.uri(name).fsPath, content);
  }

  onDisk(name: string): string {
    return readFileSync(this.uri(name).fsPath, 'utf8');
  }

  async open(name = 'compose.yaml'): Promise<TextDocument> {
    return (await window.showTextDocument(this.uri(name), { preview: false })).document;
  }

  /** Replaces some text without saving. */
  async type(name: string, old: string, typed: string): Promise<void> {
    const document = await workspace.openTextDocument(this.uri(name));
    const at = document.getText().indexOf(old);
    const edit = new WorkspaceEdit();
    edit.replace(
      document.uri,
      new Range(document.positionAt(at), document.positionAt(at + old.length)),
      typed,
    );
    assert.ok(await workspace.applyEdit(edit));
  }

  /** Waits until these are the project's problems, each as `file:line rule`. */
  async shows(...expected: string[]): Promise<void> {
    const shown = (): string =>
      this.marks()
        .map(
          ({ name, mark }) =>
            `${name}:${mark.range.start.line + 1} ${(typeof mark.code === 'object' ? mark.code.value : mark.code) ?? (mark.message.startsWith('Not saved') ? 'unsaved' : 'unreadable')}`,
        )
        .sort()
        .join(', ');
    await eventually(`the problems [${expected}]`, () => shown() === expected.join(', '), { instead: shown });
  }

  marks(): { readonly name: string; readonly uri: Uri; readonly mark: Diagnostic }[] {
    return languages
      .getDiagnostics()
      .filter(([{ fsPath }]) => fsPath.startsWith(this.folder))
      .flatMap(([uri, marks]) =>
        marks.map((mark) => ({ name: uri.fsPath.slice(this.folder.length + 1), uri, mark })),
      );
  }

  /** The code actions on the first problem. */
  async actions(kind = CodeActionKind.QuickFix): Promise<CodeAction[]> {
    const [first] = this.marks();
    assert.ok(first, 'there is no problem');
    await workspace.openTextDocument(first.uri);
    return commands.executeCommand<CodeAction[]>(
      'vscode.executeCodeActionProvider',
      first.uri,
      first.mark.range,
      kind.value,
    );
  }

  /** @returns a function that chooses it */
  async offered(title: string, kind?: CodeActionKind): Promise<() => Promise<unknown>> {
    const all = await this.actions(kind);
    const command = all.find((one) => one.title.includes(title))?.command;
    assert.ok(command, `no ${title} among ${all.map((one) => one.title).join(' | ')}`);
    return async () => commands.executeCommand(command.command, ...(command.arguments ?? []));
  }

  async choose(title: string, kind?: CodeActionKind): Promise<void> {
    await (await this.offered(title, kind))();
  }
}

/** Discards what is unsaved. */
export async function closeEditors(): Promise<void> {
  // The editor has unsaved documents of its own, such as settings.json while it migrates a setting.
  const unsaved = workspace.textDocuments.filter(
    ({ isDirty, uri }) => isDirty && !uri.path.endsWith('/User/settings.json'),
  );
  for (const document of unsaved) {
    await window.showTextDocument(document);
    await commands.executeCommand('workbench.action.revertAndCloseActiveEditor');
  }
  await commands.executeCommand('workbench.action.closeAllEditors');
}
