import { globSync } from 'node:fs';
import { expect, test } from 'vitest';
import { readText, root, sourceFiles } from '../../../fixtures/offline/project-files';
import { commandsOf } from '../../../start/readme';

/** A package runner without `--no-install`, also in JSON or Python, or an installation by name. */
const DOWNLOADS =
  /\b(npx|bunx|dlx|npm (exec|x|i|install|add)|(yarn|pnpm) add)\b(?![^\n]*--no-install)[^\n`]{0,24}[\s"']redis-topology-lab(?![\w-])/;

test.each([
  'npx redis-topology-lab ls',
  'npx -y redis-topology-lab@latest',
  '"command": "npx", "args": ["redis-topology-lab", "mcp"]',
  'npm install --save-dev redis-topology-lab',
])('%s would download the package', (command) => {
  expect(command).toMatch(DOWNLOADS);
});

test('no page or message has a command that could download a stranger’s package of our name', () => {
  const pages = globSync(['*.md', '*.json', '{docs,.github}/**/*.{md,js,json,yml}'], { cwd: root });
  const files = [...pages, ...sourceFiles('src', 'webview-ui')];
  expect(files.filter((file) => DOWNLOADS.test(readText(file)))).toEqual([]);
});

test('only the README has the commands that install, which test/start runs', () => {
  const blocks = commandsOf('Install');
  expect(commandsOf('安装', 'docs/README.zh-cn.md')).toEqual(blocks);
  expect(blocks).toHaveLength(2);
  for (const page of ['docs/ci.md', 'docs/tutorial.md']) {
    expect(readText(page), page).toContain('](../README.md#install)');
    expect(readText(page), page).not.toContain('npm pack');
  }
});
