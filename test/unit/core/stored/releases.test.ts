import { expect, test } from 'vitest';
import { readText, sourceFiles } from '../../../fixtures/offline/project-files';

/** “Earlier versions” without “of Redis” or the like are ours. */
const NAMES_RELEASE =
  /\b(?:versions?|releases?|up to|since|before|from) 1\.\d\b(?! m?s\b| to 1\.\d m?s\b)|\b1\.\d\.0\b(?!\.)|\bearlier (?:versions|releases)\b(?! of\b)/i;

/** These mean the versions of Node.js. */
const ABOUT_OTHERS = ['src/cli/core/compile-cache.ts'];

test('only the readers of stored data name a release', () => {
  const files = sourceFiles('src', 'webview-ui').filter(
    (file) => !file.includes('/stored/') && !ABOUT_OTHERS.includes(file),
  );
  const lines = files.flatMap((file) =>
    readText(file)
      .split('\n')
      .flatMap((line, i) => (NAMES_RELEASE.test(line) ? `${file}:${i + 1} ${line.trim()}` : [])),
  );
  expect(lines).toEqual([]);
});
