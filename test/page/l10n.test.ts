import { readdirSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { pages } from './open-page';
import { happened } from './snapshots/activity';
import { cluster, movingSlots } from './snapshots/cluster';
import { fiveMinutes } from './snapshots/history';
import { midFailover, sentinel } from './snapshots/sentinel';

const { open } = pages();
const CHINESE = {
  Cluster: '集群',
  Keys: '键',
  'replica of {0} · lag {1}': '{0} 的从节点 · 落后 {1}',
  'All slots served, all replicas in sync': '所有槽均有服务',
};

test('the page speaks the language that it is given, and English where a translation is missing', async () => {
  const { page, show, offences, close } = await open({ lang: 'zh-cn' });
  await show(cluster(), CHINESE);
  await expect.poll(() => page.locator('.facts').textContent()).toBe('集群 · Valkey 9.1.2 · default');
  await expect.poll(() => page.locator('.says').textContent()).toBe('所有槽均有服务');
  expect(await page.locator('.node .name').nth(1).getAttribute('aria-label')).toContain(
    'orders-7000 的从节点 · 落后 0 B',
  );
  expect(await page.locator('.cell dt').allTextContents()).toEqual(expect.arrayContaining(['键', 'Memory']));
  expect(await offences()).toEqual([]);
  await close();
});

test('the whole Chinese bundle fits, wide and narrow', async () => {
  for (const [width, look] of [
    [1100, 'chinese'],
    [400, 'chinese-narrow'],
  ] as const) {
    const { page, show, offences, close } = await open({ lang: 'zh-cn', width });
    for (const [name, snapshot] of Object.entries({ cluster: movingSlots(), sentinel: midFailover() })) {
      await show(snapshot, bundle(), { history: fiveMinutes(snapshot), activity: happened });
      await page.locator('.unfold').first().click();
      const overflow = await page.evaluate(() => document.documentElement.scrollWidth - innerWidth);
      expect(overflow, `${name} ${look}`).toBeLessThanOrEqual(0);
      await page.screenshot({ path: `test-results/page/${name}-${look}.png`, fullPage: true });
    }
    expect(await offences()).toEqual([]);
    await close();
  }
});

test('no string for the user goes past t()', async () => {
  const { page, show, close } = await open();
  const templates = sources().flatMap((code) =>
    [...code.matchAll(/\bt\(\s*'((?:[^'\\]|\\.)*)'/g)].map((m) => m[1] ?? ''),
  );
  expect(templates.length).toBeGreaterThan(100);
  const marked = Object.fromEntries(templates.map((template) => [template, `¤${template}`]));
  const snapshots = { cluster: cluster(), sentinel: sentinel() };
  for (const [name, snapshot] of Object.entries(snapshots)) {
    await show(snapshot, marked, { history: fiveMinutes(snapshot), activity: happened });
    const bare = await page.evaluate(() =>
      [...document.querySelectorAll('h2, thead th, dt, .btn span, summary, .filters button, label')]
        .map((e) => e.lastChild?.textContent ?? '')
        .filter((words) => words !== '' && !words.startsWith('¤') && !/^(orders|sessions)-/.test(words)),
    );
    expect(bare, name).toEqual([]);
  }
  await close();
});

test('every template is a literal, the first argument of t()', () => {
  for (const code of sources()) {
    const called = [...code.matchAll(/(?<![\w.])t\(\s*(\S)/g)].map((m) => m[1]);
    expect(called.filter((c) => c !== "'")).toEqual([]);
  }
});

/** The shipped translations. */
function bundle(): Record<string, string> {
  return JSON.parse(readFileSync('l10n/bundle.l10n.zh-cn.json', 'utf8')) as Record<string, string>;
}

function sources(): string[] {
  return readdirSync('webview-ui', { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.ts') && file !== 'l10n.ts')
    .map((file) => readFileSync(`webview-ui/${file}`, 'utf8'));
}
