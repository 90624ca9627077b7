// Whatever a menu, a button or the manual names is found under that name, in the Command Palette or in a menu.
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { readJson, readText, root } from '../../../fixtures/offline/project-files';
import { templateCalls } from '../../project/manifest/templates';

interface Entry {
  readonly command?: string;
  readonly when?: string;
}

const { commands, menus } = readJson<{
  contributes: { commands: { command: string; title: string }[]; menus: Record<string, Entry[]> };
}>('package.json').contributes;

const { commandPalette = [], ...otherMenus } = menus;

const isHidden = (id: string): boolean =>
  commandPalette.some(({ command, when }) => command === id && when === 'false');

const bundle = readJson<Record<string, string>>('l10n/bundle.l10n.zh-cn.json');

const literally = (words: string): string => words.replace(/[.*+?^${}()|[\]\\]/g, '\\$&');

/** As VS Code matches: a part of the label, or the beginnings of its words in their order. */
function matches(typed: string, label: string): boolean {
  const words = typed.split(' ').map((word) => `(?<![^\\s(（])${literally(word)}`);
  return label.toLowerCase().includes(typed.toLowerCase()) || new RegExp(words.join('.*'), 'i').test(label);
}

const withoutDots = (title: string): string => title.replace('…', '');

/** Bold words of the manual that name no action, or a control of the page or dialog that the text is about. */
const CONTROLS = [
  ...['Redis Topologies', 'Console', 'Review', 'Send to Terminal', 'Hint', 'Show Commands', 'Edit Text'],
  ...[
    'Run Again',
    'Begin Again',
    'Show Findings',
    'Try Again',
    'Compare',
    'Apply',
    'Undo',
    'Recording',
    'Tested',
    'Partly tested',
    'Expected',
  ],
];

const pages = ['README.md', ...readdirSync(join(root, 'docs')).map((name) => `docs/${name}`)].filter(
  (page) => page.endsWith('.md') && !/reference|architecture/.test(page),
);

describe.each([
  ['English', 'package.nls.json', (name: string) => name, /\*\*([A-Z][^*\n]*[^*\s.,:])\*\*/g],
  ['Chinese', 'package.nls.zh-cn.json', (name: string) => bundle[name] ?? name, /“([^”\n]+…)”/g],
])('in %s', (language, file, translate, inManual) => {
  const texts = readJson<Record<string, string>>(file);
  const titleOf = (id: string): string =>
    texts[commands.find(({ command }) => command === id)?.title.slice(1, -1) ?? ''] ?? '';
  const offered = commands.filter(({ command }) => !isHidden(command)).map(({ command }) => titleOf(command));
  /** VS Code sorts its matches by their labels, however well they match. */
  const found = (name: string): string[] =>
    offered.filter((title) => matches(withoutDots(name), title)).sort((a, b) => a.localeCompare(b));
  const inMenus = Object.values(otherMenus)
    .flat()
    .flatMap(({ command }) => (command ? titleOf(command) : []));
  const unfound = (names: readonly string[]): string[] =>
    names.filter((name) => ![...offered, ...inMenus].some((title) => matches(withoutDots(name), title)));

  test('each command of the palette is the first match of its title', () => {
    expect(offered.filter((title) => found(title)[0] !== title)).toEqual([]);
  });

  test('the buttons of the dashboard and the actions that advice names are found', () => {
    const names = ['webview-ui/widgets/action-labels.ts', 'src/core/model/user-actions.ts']
      .flatMap((source) => templateCalls(readText(source)))
      .flatMap(({ template }) => template ?? []);
    // These belong to a question or a report that is open.
    const isPartOfOther = /^(?:Accept the Loss|Try Again|Copy as Markdown|Save as File|the |one of)| under /;
    expect(names.length).toBeGreaterThan(50);
    expect(unfound(names.filter((name) => !isPartOfOther.test(name)).map(translate))).toEqual([]);
  });

  test('each command that the manual names is found', () => {
    const names = pages
      .filter((page) => page.includes('zh-cn') === (language === 'Chinese'))
      .flatMap((page) => [...readText(page).matchAll(inManual)].map(([, name = '']) => name));
    expect(names.length).toBeGreaterThan(20);
    expect(unfound(names.filter((name) => ![...CONTROLS, '更多选项…'].includes(name)))).toEqual([]);
  });
});
