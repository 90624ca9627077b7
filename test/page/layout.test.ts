// @module-tag long
import { readFileSync } from 'node:fs';
import type { Locator } from 'playwright-core';
import { describe, expect, test } from 'vitest';
import type { Finding } from '../../src/core/model/rules/rule';
import { text } from '../../src/core/model/text';
import { nodeAddressOf } from '../../src/core/model/topology';
import { cutOffTexts, outOfView } from './cut-off';
import { type Opened, pages } from './open-page';
import { bar, button, calls, header, shape, sidePanel } from './parts';
import { takeover } from './snapshots/activity';
import { cluster, clusterFailover } from './snapshots/cluster';
import { fiveMinutes } from './snapshots/history';
import { measured } from './snapshots/migration';
import { NOW } from './snapshots/nodes';
import { replication, withNode } from './snapshots/replication';
import { midFailover, sentinel } from './snapshots/sentinel';
import { stopped } from './snapshots/states';
import { THEMES } from './themes';

const { open } = pages();

/** What windows of 1440×900 and 1024×700 leave to the page beside a tree that is 300 px wide. */
const LARGE = { width: 1082, height: 796 };
const SMALL = { width: 660, height: 596 };

const CHINESE: Record<string, string> = JSON.parse(readFileSync('l10n/bundle.l10n.zh-cn.json', 'utf8'));

const edges = (part: Locator): Promise<DOMRect> => part.evaluate((it) => it.getBoundingClientRect().toJSON());

async function expectBelowDiagram(o: Opened, part: Locator): Promise<void> {
  const [diagram, its] = [await edges(shape(o)), await edges(part)];
  expect(its.top).toBeGreaterThan(diagram.bottom);
  expect(its.width).toBeGreaterThan(diagram.width * 0.9);
  expect(await outOfView(part)).toEqual([]);
}

const unresolved: Finding = {
  id: 'unresolved',
  rule: 'unresolved',
  subjectKey: 'sessions',
  severity: 'error',
  what: text(
    'sessions-sentinel-1, sessions-sentinel-2, sessions-sentinel-3 cannot resolve the host name “master”',
  ),
  why: text(
    'When a container stops, Docker no longer resolves its host name. Each failed DNS lookup blocks the server, which can keep sentinels in TILT mode, where they never start a failover.',
  ),
  nodes: [],
  evidence: [1, 2, 3].map((n) => ({
    node: `sessions-sentinel-${n}`,
    content: "Failed to resolve hostname 'master'",
  })),
  remedy: {
    kind: 'advice',
    text: text('Give the master a fixed IP address, and let the sentinels monitor that.'),
  },
  since: NOW,
};

describe.each([
  ['en', {}],
  ['zh-cn', CHINESE],
])('in %s', (lang, translations) => {
  test('at 1440×900, findings use the room below the diagram, and leave it to the console', async () => {
    const o = await open({ ...LARGE, lang });
    await o.show(sentinel(), translations, { activity: [takeover] });
    await o.send({ kind: 'findings', findings: [unresolved] });
    await header(o).locator('button[aria-pressed]').click();
    const findings = sidePanel(o).locator('.findings');
    await expectBelowDiagram(o, findings);
    expect(await outOfView(sidePanel(o).locator('.activity .steps li'))).toEqual([]);
    await bar(o).locator('[aria-expanded]').click();
    expect((await edges(findings)).left).toBeGreaterThan((await edges(shape(o))).right);
    await o.close();
  });

  test('at 1440×900 without the console, the steps of a failover are below the diagram, also beside a node’s details', async () => {
    const o = await open({ ...LARGE, lang, consoleLayout: { isHidden: true } });
    const steps = sidePanel(o).locator('.steps');
    await o.show(midFailover(), translations);
    await expectBelowDiagram(o, steps);
    await o.send({ kind: 'open', detailsNodeId: 'sessions/sessions-6379' });
    await expectBelowDiagram(o, steps);
    await o.show(sentinel(), translations, { activity: [takeover] });
    await expectBelowDiagram(o, steps);
    await sidePanel(o).locator('h2 .btn').first().click();
    await expectBelowDiagram(o, steps);
    await o.close();
  });

  test.each([3, 4])('at 1024×700, %i shards are in one row and in view', async (masters) => {
    const o = await open({ ...SMALL, lang });
    await o.show(cluster({ masters }), translations);
    const shards = shape(o).locator('.shard');
    const tops = await shards.evaluateAll((all) => all.map((it) => it.getBoundingClientRect().top));
    expect(tops).toEqual(Array(masters).fill(tops[0]));
    expect(await outOfView(shards)).toEqual([]);
    expect(await cutOffTexts(o)).toEqual([]);
    await o.close();
  });

  test.each([
    ['with', SMALL.width],
    ['without', 960],
  ])('at 1024×700 %s the tree, the whole form to move slots is in view', async (_, width) => {
    const o = await open({ ...SMALL, width, lang });
    await o.show(cluster(), translations);
    await o.send({ kind: 'open', form: 'reshard' });
    const question = async () => (await calls(o)).find(({ name }) => name === 'estimateMigration');
    await expect.poll(question).toBeDefined();
    await o.send({ kind: 'reply', id: (await question())?.id, result: { ok: true, value: measured() } });
    const parts = o.page.locator('.ribbon, .migration :is(h2, .field, #move-count, .sum, summary, .btn)');
    expect(await parts.count()).toBeGreaterThan(9);
    expect(await outOfView(parts)).toEqual([]);
    await o.close();
  });
});

const consoleOf = ({ page }: Opened): Locator => page.locator('.console');

describe.each([
  ['replication', replication(), withNode(replication(), 'cache-6379', stopped)],
  ['sentinel', sentinel(), midFailover()],
  ['cluster', cluster(), clusterFailover()],
])('%s', (_, healthy, failing) => {
  test('at 1440×900, the console is below the diagram, and both stay in view when the master fails', async () => {
    const o = await open(LARGE);
    await o.show(healthy);
    await expectBelowDiagram(o, consoleOf(o));
    await o.show(failing, {}, { history: fiveMinutes(failing) });
    await expectBelowDiagram(o, consoleOf(o));
    expect(await outOfView(o.page.locator('.shape .node, .steps li'))).toEqual([]);
    await o.close();
  });

  test('every card shows its address', async () => {
    const o = await open(SMALL);
    await o.show(healthy);
    const addresses = shape(o).locator('.address');
    expect((await addresses.allTextContents()).sort()).toEqual(healthy.nodes.map(nodeAddressOf).sort());
    expect(await outOfView(addresses)).toEqual([]);
    await o.close();
  });
});

test('the console is hidden when the window gets too small, unless it has been typed in', async () => {
  const o = await open(LARGE);
  await o.show(sentinel());
  await o.page.setViewportSize(SMALL);
  await consoleOf(o).waitFor({ state: 'detached' });
  await o.page.setViewportSize(LARGE);
  await o.page.locator('#console-input').fill('ROLE');
  await o.page.setViewportSize(SMALL);
  await o.show(sentinel());
  expect(await o.page.locator('#console-input:focus').inputValue()).toBe('ROLE');
  await o.close();
});

test('the console follows the selection in the tree, unless a command has been begun', async () => {
  const o = await open(LARGE);
  await o.show(sentinel());
  await o.send({ kind: 'open', detailsNodeId: 'sessions/sessions-6380' });
  await o.page.getByRole('textbox', { name: 'Command for sessions-6380' }).fill('ROLE');
  await o.send({ kind: 'selected', node: 'sessions/sessions-6381' });
  expect(await consoleOf(o).locator('select').inputValue()).toBe('sessions/sessions-6380');
  await o.close();
});

test('the next dashboard has the console as the user left it', async () => {
  const o = await open(LARGE);
  const next = async (): Promise<Opened> => {
    const consoleLayout = (await o.sent()).findLast((one) => one.kind === 'consoleLayout');
    const other = await open({ ...LARGE, consoleLayout });
    await other.show(cluster());
    return other;
  };
  await o.show(sentinel());
  const height = Math.round((await edges(consoleOf(o))).height) + 34;
  await o.page.getByRole('separator', { name: 'Resize Console' }).press('ArrowDown');
  const resized = await next();
  for (const one of [o, resized]) expect((await edges(consoleOf(one))).height).toBe(height);
  await button(consoleOf(o), 'Hide Console').click();
  const hidden = await next();
  for (const one of [o, hidden]) expect(await consoleOf(one).count()).toBe(0);
  for (const one of [o, resized, hidden]) await one.close();
});

test('at 1024×700, the port of a node is not broken across lines', async () => {
  const o = await open(SMALL);
  const longer = JSON.stringify(sentinel()).replaceAll('172.30.4.', '192.168.176.1');
  await o.show(JSON.parse(longer), undefined, { activity: [takeover] });
  const linesOfPorts = await shape(o)
    .locator('.address')
    .evaluateAll((all) =>
      all.map(({ lastChild: text }) => {
        const port = new Range();
        port.setStart(text as Text, (text as Text).data.lastIndexOf(':'));
        port.setEndAfter(text as Text);
        return port.getClientRects().length;
      }),
    );
  expect(linesOfPorts).toEqual([1, 1, 1, 1, 1, 1]);
  await o.close();
});

test('Failover, Move Slots and Connect are the last to lose their labels', async () => {
  const o = await open();
  await o.show(cluster());
  const labelsAt = async (width: number): Promise<string[]> => {
    await o.page.setViewportSize({ width, height: SMALL.height });
    return bar(o)
      .locator('.btn > span')
      .evaluateAll((all) => all.filter((it) => it.clientWidth > 1).map((it) => it.textContent ?? ''));
  };
  expect(await labelsAt(760)).toEqual(['Failover…', 'Move Slots…', 'Failure Drill…', 'Connect…']);
  expect(await labelsAt(580)).toEqual(['Failover…', 'Move Slots…', 'Connect…']);
  await o.close();
});

test('a long name on the button that starts a node leaves the other buttons in view', async () => {
  const o = await open(SMALL);
  const name = 'orders-of-customers-in-the-north-and-their-payments';
  await o.show(withNode(cluster({ name }), `${name}-7001`, stopped));
  await button(bar(o), `Start ${name}-7001`).waitFor();
  expect(await outOfView(bar(o).locator('.btn'))).toEqual([]);
  await o.close();
});

test.each(THEMES)('each of six shards has a color of its own in %s', async (theme) => {
  const o = await open({ theme });
  await o.show(cluster({ masters: 6 }));
  const colors = await shape(o)
    .locator('.shard')
    .evaluateAll((shards) =>
      shards.map((shard) => {
        const pen = new OffscreenCanvas(1, 1).getContext('2d') as OffscreenCanvasRenderingContext2D;
        pen.fillStyle = getComputedStyle(shard).getPropertyValue('--o');
        pen.fillRect(0, 0, 1, 1);
        return [...pen.getImageData(0, 0, 1, 1).data.slice(0, 3)];
      }),
    );
  // After a rebalance, any two may be neighbors in the ribbon.
  const distances = colors.flatMap((one, i) =>
    colors.slice(i + 1).map((other) => Math.hypot(...one.map((part, at) => part - (other[at] ?? 0)))),
  );
  expect(distances).toHaveLength(15);
  expect(Math.min(...distances)).toBeGreaterThan(75);
  // In gray, red, green and blue are about equal.
  for (const rgb of colors) expect(Math.max(...rgb) - Math.min(...rgb), String(rgb)).toBeGreaterThan(80);
  await o.close();
});
