// @module-tag long
import { readFileSync } from 'node:fs';
import type { Locator } from 'playwright-core';
import { describe, expect, test } from 'vitest';
import { cutOffTexts, outOfView } from './cut-off';
import { type Opened, pages } from './open-page';
import { header, shape } from './parts';
import { sentinel } from './snapshots/sentinel';
import { LONG_NAME, STORIES, type } from './snapshots/stories';

const { open } = pages();

/** What editor windows leave to the page beside the tree, which is 300 px wide, or a quarter of a new window. */
const PAGES = {
  '800×600': { width: 442, height: 500 },
  '900×600': { width: 542, height: 500 },
  'a new 900×600': { width: 617, height: 500 },
  '1280×800': { width: 922, height: 700 },
  '1440×900': { width: 1082, height: 796 },
};

const CHINESE: Record<string, string> = JSON.parse(readFileSync('l10n/bundle.l10n.zh-cn.json', 'utf8'));
const WITH_CONSOLE = { isConsoleOpen: true };

const heightOf = (part: Locator): Promise<number> => part.evaluate((it) => it.clientHeight);

/** Parts that overlap or scroll by themselves, cards with empty space, and long names in sentences. */
const flaws = ({ page }: Opened): Promise<string[]> =>
  page.evaluate((name) => {
    const all = (selector: string): Element[] =>
      [...document.querySelectorAll(selector)].filter((it) => it.getBoundingClientRect().height > 0);
    const parts = all(
      '.header .cell > dd > *, .node, .ribbon, .console, .plot, .connected, .exercise, .activity, .field, .migration > .strip',
    );
    const overlaps = parts.flatMap((one, i) =>
      parts.slice(i + 1).flatMap((other) => {
        const a = one.getBoundingClientRect();
        const b = other.getBoundingClientRect();
        const isApart =
          a.right <= b.left + 1 || b.right <= a.left + 1 || a.bottom <= b.top + 1 || b.bottom <= a.top + 1;
        return isApart || one.contains(other) ? [] : `${one.className} overlaps ${other.className}`;
      }),
    );
    const scrolling = all('.cols, .stage, .side-panel')
      .filter((it) => getComputedStyle(it).overflowY !== 'visible' && it.scrollHeight > it.clientHeight + 1)
      .map((it) => `${it.className} is cut`);
    const hollow = all('.node')
      .filter((card) => {
        const lines = all('.top, .more').filter((line) => card.contains(line));
        return card.getBoundingClientRect().bottom - (lines.at(-1)?.getBoundingClientRect().bottom ?? 0) > 8;
      })
      .map((card) => `${card.textContent} has empty space`);
    const wordy = all('.says, .told dd, .shape h2, .more, .entry, .field, .sent, .exercise').flatMap(
      (part) => {
        const texts = document.createTreeWalker(part, NodeFilter.SHOW_TEXT);
        while (texts.nextNode()) {
          const { textContent, parentElement } = texts.currentNode;
          if (
            textContent?.includes(`${name}-`) &&
            parentElement &&
            getComputedStyle(parentElement).fontSize !== '0px'
          )
            return `${textContent} has the topology’s name`;
        }
        return [];
      },
    );
    const wide = document.documentElement.scrollWidth > innerWidth ? ['the page is too wide'] : [];
    return [...overlaps, ...scrolling, ...hollow, ...wordy, ...wide];
  }, LONG_NAME);

/** Resizes the page, and waits until what it measures has been drawn. */
async function resize({ page }: Opened, size: { width: number; height: number }): Promise<void> {
  await page.setViewportSize(size);
  await page.evaluate(() => new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done))));
}

describe.each([
  ['en', 'dark', {}],
  ['zh-cn', 'light', CHINESE],
] as const)('in %s and %s', (lang, theme, translations) => {
  test.each(Object.entries(STORIES))('%s can be read in every window', async (_, story) => {
    const o = await open({ lang, theme, kept: WITH_CONSOLE });
    await story(o, translations);
    for (const [window, size] of Object.entries(PAGES)) {
      await resize(o, size);
      expect.soft([...(await flaws(o)), ...(await cutOffTexts(o))], window).toEqual([]);
    }
    expect(await o.offences()).toEqual([]);
    await o.close();
  });

  test('at 800×600, the fields and the button of Move Slots are in view with the slots', async () => {
    const o = await open({ ...PAGES['800×600'], lang, theme, kept: WITH_CONSOLE });
    await STORIES.form(o, translations);
    const parts = o.page.locator('.ribbon, .node.master, .migration :is(.field, #move-count, .btn)');
    await expect.poll(() => outOfView(parts)).toEqual([]);
    await o.close();
  });
});

test('the console is as tall as its content, up to the edge of the window', async () => {
  const o = await open(PAGES['1280×800']);
  await STORIES.healthy(o, {});
  const pane = o.page.locator('.console');
  const empty = await heightOf(pane);
  expect(empty).toBeLessThan(90);
  await type(o, 3);
  expect(await heightOf(pane)).toBeGreaterThan(empty + 60);
  expect(await o.page.locator('.console-log').evaluate((log) => log.scrollHeight - log.clientHeight)).toBe(0);
  await type(o, 30);
  await expect
    .poll(() => pane.evaluate((it) => innerHeight - it.getBoundingClientRect().bottom))
    .toBeLessThan(20);
  expect(await outOfView(o.page.locator('.header, .node, .console'))).toEqual([]);
  await o.close();
});

test('at 1280×800, four shards, the console and the chart are in view together', async () => {
  const o = await open({ ...PAGES['1280×800'], kept: WITH_CONSOLE });
  await STORIES['four shards'](o, {});
  expect(await outOfView(o.page.locator('.node, .console, .throughput-chart'))).toEqual([]);
  await o.close();
});

test.each(['900×600', 'a new 900×600', '1280×800'] as const)(
  'in a lesson at %s, the chart and the programs leave the console six lines below all nodes',
  async (window) => {
    const o = await open(PAGES[window]);
    await STORIES.lesson(o, {});
    expect(await o.page.locator('.throughput-chart, .connected').count()).toBe(2);
    await expect.poll(() => outOfView(o.page.locator('.node, .console'))).toEqual([]);
    expect(await heightOf(o.page.locator('.console-log'))).toBeGreaterThanOrEqual(6 * 19);
    await o.close();
  },
);

test('four shards have their bands in every window, and hues that are far apart', async () => {
  const o = await open();
  await STORIES['four shards'](o, {});
  for (const size of Object.values(PAGES)) {
    await resize(o, size);
    await expect.poll(() => shape(o).locator('.bands .band').count(), { message: `${size.width}` }).toBe(4);
  }
  const hues = await shape(o)
    .locator('.shard')
    .evaluateAll((shards: HTMLElement[]) =>
      shards.map((shard) => {
        shard.style.color = 'oklch(from var(--o) l c h)';
        return Number(/([\d.]+)\)$/.exec(getComputedStyle(shard).color)?.[1]);
      }),
    );
  const angles = hues.flatMap((one, i) =>
    hues.slice(i + 1).map((other) => 180 - Math.abs(180 - Math.abs(one - other))),
  );
  expect(Math.min(...angles)).toBeGreaterThan(60);
  await o.close();
});

test('the bars of the keys have a scale', async () => {
  const o = await open();
  await STORIES['four shards'](o, {});
  expect(await shape(o).locator('.heat-scale').allTextContents()).toEqual(['Scale: 0 to 184 keys per slot']);
  await o.close();
});

test.each(['stopped', 'stopped cluster'] as const)(
  'the nodes of a %s topology are drawn as stopped, not as failed',
  async (story) => {
    const o = await open();
    await STORIES[story](o, {});
    expect(await shape(o).locator('.node .right').allInnerTexts()).toEqual(Array(6).fill('stopped'));
    expect(await shape(o).locator('.down, .glyph, .ribbon, .more .btn').count()).toBe(0);
    expect(await shape(o).textContent()).not.toContain('exit code');
    await o.close();
  },
);

test('a sentence that is copied or read out has the whole name of its node', async () => {
  const o = await open();
  await STORIES.killed(o, {});
  const copied = await header(o)
    .locator('.says')
    .evaluate((says) => {
      getSelection()?.selectAllChildren(says);
      return getSelection()?.toString().trim();
    });
  expect(copied).toBe(`${LONG_NAME}-6379 is down`);
  expect(await header(o).getByRole('status').ariaSnapshot()).toContain(copied);
  await o.close();
});

test('the buttons of a sentinel leave its number in view', async () => {
  const o = await open({ ...PAGES['1280×800'], kept: WITH_CONSOLE });
  await o.show(sentinel());
  const card = o.page.locator('.watchmen .node').first();
  // The console's mark takes room too.
  await card.click();
  expect(await cutOffTexts(o)).toEqual([]);
  const [name, tools] = await Promise.all(
    ['.name', '.tools'].map((part) => card.locator(part).boundingBox()),
  );
  expect((name?.x ?? 0) + (name?.width ?? 0)).toBeLessThanOrEqual(tools?.x ?? -1);
  await o.close();
});
