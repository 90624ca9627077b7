import { posix } from 'node:path';
import { forPackage, type Published } from './markdown.mjs';

const EXTENSION_PAGE = 'media/extension-page.md';

/** The extension's page takes the name of the repository's README, to which the manual links. */
const INTRODUCTION = 'docs/introduction.md';

/** The drawing that follows a picture, and stands in for it. */
const DRAWING = /^```text\n[\s\S]*?^```\n\n/m;

/**
 * The Markdown files of the VSIX, by their paths in it.
 *
 * The Extensions view loads pictures only over HTTPS: its sanitizer removes relative and `data:` sources, and vsce
 * refuses them. A build that is not published therefore shows a drawing in text. That view follows no relative links
 * either, whereas the Markdown preview, which shows the manual, does both.
 * @param files what .vscodeignore lets in
 */
export function vsixPages(
  files: readonly string[],
  read: (file: string) => string,
  published?: Published,
): Map<string, string> {
  const manualFiles = files.filter((file) => file.startsWith('docs/'));
  const targets = {
    ...Object.fromEntries(manualFiles.map((file) => [file, posix.relative('docs', file)])),
    'README.md': posix.basename(INTRODUCTION),
  };
  const manualPage = (page: string): string => forPackage(read(page), page, targets, published);
  const extensionPage = published ? read(EXTENSION_PAGE).replace(DRAWING, '') : read(EXTENSION_PAGE);
  return new Map([
    ['README.md', forPackage(extensionPage, EXTENSION_PAGE, {}, published)],
    ['CHANGELOG.md', forPackage(read('CHANGELOG.md'), 'CHANGELOG.md', {}, published)],
    [INTRODUCTION, manualPage('README.md')],
    ...manualFiles.filter((file) => file.endsWith('.md')).map((page) => [page, manualPage(page)] as const),
  ]);
}
