import { readdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { readJson, readText, root } from '../../../fixtures/offline/project-files';
import { type Manifest, referencePage, type Texts } from './reference-page';

/** The anchor that GitHub and VS Code give a heading. */
const anchorOf = (heading: string): string =>
  heading
    .replace(/^#+ /, '')
    .toLowerCase()
    .replace(/[^\p{L}\p{N} _-]/gu, '')
    .replaceAll(' ', '-');

const manifest = readJson<Manifest>('package.json');
const texts = readJson<Texts>('package.nls.json');

describe('docs/reference.md', () => {
  it('is up to date with the manifest; option -u updates it', async () => {
    await expect(referencePage(manifest, texts)).toMatchFileSnapshot('../../../../docs/reference.md');
  });

  it('leaves no placeholder, no link that works in the editor only, and no empty meaning', () => {
    const page = referencePage(manifest, texts);
    expect(page).not.toMatch(/%[\w.]+%|\(command:|undefined/);
    expect(page).toContain('`redisTopologyLab.pollInterval` | `1000` |');
  });

  it('fails for a command that is in no section', () => {
    const { contributes } = manifest;
    const more = [...contributes.commands, { command: 'redisTopologyLab.new', title: '%command.new%' }];
    const grown = { contributes: { ...contributes, commands: more } };
    expect(() => referencePage(grown, texts)).toThrow('redisTopologyLab.new');
  });
});

describe.each([
  'README.md',
  'docs/README.zh-cn.md',
  'docs/guide.md',
  'docs/guide.zh-cn.md',
  'docs/start.zh-cn.md',
  'docs/faq.md',
  '.github/CONTRIBUTING.md',
])('%s', (page) => {
  const told = readText(page);

  it('names only settings and commands that there are', () => {
    const named = told.match(/redisTopologyLab\.[\w.]*\w/g) ?? [];
    const known = referencePage(manifest, texts);
    for (const name of named) expect(known).toContain(`\`${name}\``);
  });

  it('names commands by titles that they have', () => {
    const inChinese = page.includes('zh-cn');
    const words = Object.values(readJson<Texts>(`package.nls${inChinese ? '.zh-cn' : ''}.json`));
    // In bold, but for the words that a paragraph begins with; in Chinese in quotation marks, as bold does not work there.
    const titles = inChinese ? /“([^”\n]+…)”/g : /\*\*([^*\s][^*\n]*[^*\s.])\*\*/g;
    const ofTheWizard = '更多选项…';
    for (const [, title = ''] of told.matchAll(titles)) expect([...words, ofTheWizard]).toContain(title);
  });
});

const pages = readdirSync(join(root, 'docs')).filter((name) => name.endsWith('.md'));

it('docs/README.md lists every page', () => {
  const index = readText('docs/README.md');
  expect(pages.filter((name) => !index.includes(`](${name})`))).toEqual(['README.md']);
});

const outsideDocs = [
  'README.md',
  'CHANGELOG.md',
  '.github/CONTRIBUTING.md',
  'test/README.md',
  'test/search/README.md',
];

it.each([...outsideDocs, ...pages.map((name) => `docs/${name}`)])(
  '%s links to files and headings that exist',
  (page) => {
    for (const [, target, anchor] of readText(page).matchAll(/\]\((?!https?:)([^)#]*)#?([^)]*)\)/g)) {
      const file = target ? join(dirname(page), target) : page;
      const headings = readText(file).match(/^#+ .+/gm) ?? [];
      if (anchor) expect(headings.map(anchorOf), `${file}#${anchor}`).toContain(anchor);
    }
  },
);

describe.each([
  ['README.md', 'docs/README.zh-cn.md'],
  ['docs/guide.md', 'docs/guide.zh-cn.md'],
])('%s in Chinese', (original, translation) => {
  const english = readText(original);
  const chinese = readText(translation);

  it('has the sections, pictures and names of the English one', () => {
    const shape = (told: string) => told.match(/^#+(?= )|^!(?=\[)|^\|(?= )|^- |^\d\. /gm);
    const names = (told: string) => new Set(told.replace(/```[\s\S]*?```/g, '').match(/`[^`\n]+`/g));
    expect(shape(chinese)).toEqual(shape(english));
    expect(names(chinese)).toEqual(names(english));
  });
});
