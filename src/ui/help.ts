import { existsSync } from 'node:fs';
import { commands, env, Uri } from 'vscode';
import type { CommandContext } from './core/command-context';

/**
 * Shows a page of the manual in VS Code's Markdown preview.
 * @param target such as `faq.md#section`. Anything else, such as the row that a menu passes, opens the first page.
 */
export async function openManual(
  { extensionUri }: Pick<CommandContext, 'extensionUri'>,
  target?: unknown,
): Promise<void> {
  const isChinese = env.language === 'zh-cn';
  // The table of contents has no translation: README.zh-cn.md is that of the repository's README.
  const firstPage = isChinese ? 'guide' : 'README';
  const [, name = firstPage, fragment = ''] = /^(\w[\w.-]*)\.md(?:#(.*))?$/.exec(String(target)) ?? [];
  const pageUri = (page: string): Uri => Uri.joinPath(extensionUri, 'docs', `${page}.md`);
  const translation = pageUri(`${name}.zh-cn`);
  // A translation has other anchors.
  const showsTranslation =
    isChinese && fragment === '' && name !== 'README' && existsSync(translation.fsPath);
  await commands.executeCommand(
    'markdown.showPreview',
    showsTranslation ? translation : pageUri(name).with({ fragment }),
  );
}
