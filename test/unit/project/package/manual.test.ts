import { statSync } from 'node:fs';
import { join, posix } from 'node:path';
import { listFiles, PackageManager } from '@vscode/vsce';
import { beforeAll, expect, test } from 'vitest';
import { vsixPages } from '../../../../scripts/build/vsix-pages';
import { CITED_MANUAL_SECTIONS, citedManualSection } from '../../../../src/ui/core/manual-links';
import { readJson, readText, root, sourceFiles } from '../../../fixtures/offline/project-files';

let files: string[];
let pages: Map<string, string>;
beforeAll(async () => {
  files = await listFiles({ cwd: root, packageManager: PackageManager.None });
  pages = vsixPages(files, readText);
}, 60_000);

const anchorsOf = (markdown: string): string[] =>
  (markdown.match(/(?<=^#+ ).+/gm) ?? []).map((heading) =>
    heading
      .toLowerCase()
      .replace(/[^\p{L}\p{N} _-]/gu, '')
      .replaceAll(' ', '-'),
  );

/** @param target a path from docs/, with or without an anchor */
function isInVsix(target: string): boolean {
  const [name = '', anchor] = target.split('#');
  const file = posix.join('docs', name);
  if (anchor !== undefined) return anchorsOf(pages.get(file) ?? '').includes(anchor);
  return pages.has(file) || files.includes(file);
}

test.each([...CITED_MANUAL_SECTIONS, 'README.md', 'guide.zh-cn.md', 'lint.md#master-address'])(
  '%s, which the extension opens, is in the VSIX',
  (section) => expect(isInVsix(section)).toBe(true),
);

test('every link and picture of the manual leads to something in the VSIX', () => {
  const targets = [...pages]
    .filter(([page]) => page.startsWith('docs/'))
    .flatMap(([page, markdown]) =>
      [...markdown.matchAll(/\]\((?!https?:)([^)\s]+)\)/g)].map(([, target = '']) =>
        target.startsWith('#') ? posix.basename(page) + target : target,
      ),
    );
  expect(targets).toEqual(expect.arrayContaining(['pictures/split-brain.png', 'introduction.md#install']));
  expect(targets.filter((target) => !isInVsix(target))).toEqual([]);
});

test('no sentence leads to a picture that the VSIX leaves out', () => {
  const dangling = [...pages].flatMap(([page, markdown]) =>
    (markdown.match(/^.*[:：](?=\n{3})/gm) ?? []).map((line) => `${page}: ${line}`),
  );
  expect(dangling).toEqual([]);
});

test.each(['docs/guide.md', 'docs/guide.zh-cn.md'])('%s begins with links to all its sections', (page) => {
  const [opening = ''] = readText(page).split('\n## ');
  const sections = readText(page).match(/^## .+/gm) ?? [];
  expect(opening.match(/(?<=\]\(#)[^)]+/g)).toEqual(anchorsOf(sections.join('\n')));
});

test('a message that mentions the manual names a section, in Chinese too', () => {
  const chinese = readJson<Record<string, string>>('l10n/bundle.l10n.zh-cn.json');
  const calls = sourceFiles('src', 'webview-ui').flatMap((file) => [
    ...readText(file).matchAll(/\b(?:t|text)\(\s*'([^'\n]*(?:\b[tT]he manual\b|\w\.md\b)[^'\n]*)'/g),
  ]);
  expect(calls).not.toEqual([]);
  for (const [, template = ''] of calls) {
    expect(citedManualSection(template), template).toBeDefined();
    expect(citedManualSection(chinese[template] ?? template), template).toBe(citedManualSection(template));
  }
});

test('the manual stays small', () => {
  const sizes = files
    .filter((file) => file.startsWith('docs/'))
    .map((file) => statSync(join(root, file)).size);
  expect(sizes.reduce((sum, size) => sum + size, 0)).toBeLessThan(2_000_000);
});

test('the extension’s page begins with a picture that the Extensions view can show, and then the first clicks', () => {
  const local = pages.get('README.md')?.trim();
  expect(local).toMatch(/^```text\n[^#]+## Your first three clicks/);
  expect(local).not.toMatch(/\]\(|npm /);
  const release = vsixPages(files, readText, { url: 'https://example.com/lab', tag: 'v1' }).get('README.md');
  expect(release).toMatch(/^!\[.+\]\(https:\/\/example.com\/lab\/raw\/v1\/docs\/pictures\/failover.png\)\n/);
  expect(release).not.toContain('```');
});

test('the extension’s page names commands by their titles', () => {
  const page = pages.get('README.md') ?? '';
  const titles = ['package.nls.json', 'package.nls.zh-cn.json'].flatMap((file) =>
    Object.values(readJson<Record<string, string>>(file)),
  );
  const named = [...page.matchAll(/\*\*(.+?)\*\*|“(.+?)”/g)].flatMap(([, bold, quoted]) =>
    (bold ?? quoted ?? '').split(': '),
  );
  // The wizard's choice of Sentinel is no command.
  expect(named.filter((name) => !titles.includes(name) && name !== '哨兵')).toEqual([]);
});
