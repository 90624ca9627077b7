import type { Locator } from 'playwright-core';
import { expect, test } from 'vitest';
import { NO_CONSOLE, type Opened, pages } from './open-page';
import { bar, button, calls, node, card as row, shape, sidePanel } from './parts';
import { cluster, hundredNodes } from './snapshots/cluster';
import { fiveMinutes, writing } from './snapshots/history';
import { ipOf, replicaAnswer } from './snapshots/nodes';
import { copying, replication, withNode } from './snapshots/replication';
import { midFailover, sentinel } from './snapshots/sentinel';
import { linkDown, onMachines, paused, stopped, unreachable } from './snapshots/states';

const { open, shared } = pages();
const selected = (o: Opened) => shape(o).locator('.node.sel [data-node]').getAttribute('data-node');

test('each node has its role, offset and lag in its row', async () => {
  const o = await shared();
  await o.show(cluster());
  expect(await row(o, 'orders-7000').textContent()).toMatch(
    /orders-7000master.*5,461 slots333,402 keysoffset 4,812,338412\/s/,
  );
  expect(await row(o, 'orders-7005').textContent()).toMatch(/12 B behindoffset 4,812,326/);
  await o.show(copying());
  expect(await row(o, 'cache-6380').textContent()).toContain('copying, 38 %');
  expect(await o.offences()).toEqual([]);
});

test('the state of each node is told by shape and in words', async () => {
  const o = await shared();
  let snapshot = withNode(replication(4), 'cache-6380', stopped);
  snapshot = withNode(snapshot, 'cache-6381', unreachable('connect ECONNREFUSED 172.30.4.13:6381'));
  snapshot = withNode(snapshot, 'cache-6382', linkDown(4));
  await o.show(withNode(snapshot, 'cache-6383', paused));
  const label = (name: string) => node(o, name).getAttribute('aria-label');
  expect(await shape(o).locator('.flow').count()).toBe(0);
  expect(await row(o, 'cache-6379').locator('.crown').count()).toBe(1);
  expect(await row(o, 'cache-6380').locator('.glyph.off svg').count()).toBe(1);
  expect(await label('cache-6380')).toBe('cache-6380: stopped (stopped)');
  expect(await row(o, 'cache-6381').locator('.glyph.error svg').count()).toBe(1);
  expect(await label('cache-6381')).toContain(
    'not responding: connect ECONNREFUSED 172.30.4.13:6381 (error)',
  );
  expect(await label('cache-6382')).toContain('disconnected from its master for 4.0 s (warning)');
  expect(await row(o, 'cache-6383').textContent()).toContain('paused');
});

test('in a Swarm, each node has its machine in its row and in the table', async () => {
  const o = await open();
  await o.show(onMachines(cluster(), 'machine-3'));
  expect(await row(o, 'orders-7000').textContent()).toMatch(/offset 4,812,338.*machine-1$/);
  expect(await row(o, 'orders-7001').textContent()).toMatch(/machine-2$/);
  expect(await row(o, 'orders-7003').textContent()).toContain('machine-3 is not responding');
  await button(shape(o), 'Show as Table').click();
  const cells = await shape(o).locator('tbody tr:first-child td').allInnerTexts();
  expect(cells).toContain('machine-1');
  await o.close();
});

test('dashes move while clients write, not for what the servers themselves send', async () => {
  const o = await shared();
  const snapshot = sentinel();
  for (const [bytesPerSecond, moving] of [
    [0, 0],
    [3 * 134 + 14, 0],
    [1000, 1],
  ] as const) {
    await o.show(snapshot, {}, { history: writing(fiveMinutes(snapshot), bytesPerSecond) });
    expect(await shape(o).locator('.dashes').count(), `${bytesPerSecond} B/s`).toBe(moving);
  }
});

test('from each sentinel a band leads to the node that it calls master', async () => {
  const o = await shared();
  await o.show(sentinel());
  /** For each band, the cards that are level with its start and with its end. */
  const joined = () =>
    shape(o)
      .locator('.calls .band')
      .evaluateAll((bands: SVGPathElement[]) =>
        bands.map((band) => {
          const [, start, end] = /^M0 (\S+)C.* (\S+)V/.exec(band.getAttribute('d') ?? '') ?? [];
          const cardAt = (column: string, y: number): number =>
            [...document.querySelectorAll(`${column} .node`)].findIndex((card) => {
              const { top, bottom } = card.getBoundingClientRect();
              const onPage = new DOMPoint(0, y + 2).matrixTransform(band.getScreenCTM() ?? undefined).y;
              return top <= onPage && onPage <= bottom;
            });
          return `${cardAt('.watchmen', Number(start))}→${cardAt('.data', Number(end))}`;
        }),
      );
  await expect.poll(joined).toEqual(['0→0', '1→0', '2→0']);
  await o.show(midFailover());
  await expect.poll(joined).toEqual(['0→0', '1→1', '2→0']);
  expect(await shape(o).locator('.calls .band.down').count()).toBe(2);
});

test('a click or Enter opens a node in the side panel, arrow keys move between nodes, Escape leads back', async () => {
  const o = await open(NO_CONSOLE);
  await o.show(cluster());
  await row(o, 'orders-7003').click();
  expect(await selected(o)).toBe('orders/orders-7003');
  await expect.poll(() => sidePanel(o).locator('h2').first().textContent()).toContain('orders-7003');
  expect(await shape(o).locator('[data-node][tabindex="0"]').count()).toBe(1);
  await node(o, 'orders-7003').focus();
  const after = async (key: string) => {
    await o.page.keyboard.press(key);
    return o.page.evaluate(() => document.activeElement?.getAttribute('data-node'));
  };
  expect(await after('ArrowUp')).toBe('orders/orders-7002');
  expect(await after('ArrowRight')).toBe('orders/orders-7004');
  expect(await after('ArrowDown')).toBe('orders/orders-7005');
  expect(await after('Home')).toBe('orders/orders-7000');
  expect(await after('End')).toBe('orders/orders-7005');
  await o.page.keyboard.press('Enter');
  expect(await selected(o)).toBe('orders/orders-7005');
  await o.page.keyboard.press('Escape');
  await expect.poll(() => sidePanel(o).locator('h2').first().textContent()).toContain('Activity');
  await o.close();
});

test('a node has the menu of its row in the tree, by right-click and by its button', async () => {
  const o = await open(NO_CONSOLE);
  await o.show(cluster());
  await o.page.evaluate(() => {
    const menus: unknown[] = [];
    Object.assign(window, { menus });
    // What the editor does with the event.
    window.addEventListener('contextmenu', (event) => {
      const context = (event.target as Element)
        .closest('[data-vscode-context]')
        ?.getAttribute('data-vscode-context');
      menus.push(JSON.parse(context ?? 'null'));
      event.preventDefault();
    });
  });
  const opened = () =>
    o.page.evaluate(() => (window as unknown as { menus: Record<string, unknown>[] }).menus.at(-1));
  await row(o, 'orders-7001').click({ button: 'right' });
  expect(await opened()).toMatchObject({
    redisNode: 'orders/orders-7001',
    redisCan: expect.stringContaining('stoppable'),
  });
  await row(o, 'orders-7002').hover();
  await button(row(o, 'orders-7002'), 'More actions on orders-7002').click();
  expect(await opened()).toMatchObject({
    redisNode: 'orders/orders-7002',
    redisCan: expect.stringContaining('drainable'),
  });
  await button(o.page.locator('.bar'), 'More actions').click();
  expect(await opened()).toMatchObject({
    redisTopology: 'orders',
    redisCan: expect.stringMatching(/^(?!.*canAddShard).*removable/),
  });
  await button(o.page.locator('.bar'), 'Add').click();
  expect(await opened()).toMatchObject({ redisTopology: 'orders', redisCan: 'canAddShard canAddReplica' });
  await row(o, 'orders-7002').hover();
  await button(row(o, 'orders-7002'), 'Open redis-cli on orders-7002').click();
  expect((await calls(o)).at(-1)).toMatchObject({ node: 'orders/orders-7002', action: 'openCli' });
  // None of them opens the node as well.
  expect(await shape(o).locator('.sel').count()).toBe(0);
  await o.close();
});

test('a shard keeps its tint whoever is its master', async () => {
  const o = await shared();
  await o.show(cluster());
  const tints = () =>
    shape(o)
      .locator('.shard')
      .evaluateAll((all) => all.map((e) => /o\d/.exec(e.className)?.[0]));
  const before = await tints();
  await o.show(withNode(cluster(), 'orders-7000', stopped));
  expect(await tints()).toEqual(before);
});

test('up to a dozen shards show every node with its offset, in several rows if need be', async () => {
  const o = await open({ width: 900 });
  for (const masters of [4, 12]) {
    await o.show(cluster({ masters }));
    const rows = await shape(o).locator('.node').allTextContents();
    expect(rows).toHaveLength(masters * 2);
    expect(rows.filter((row) => !row.includes('offset 4,812,3'))).toEqual([]);
    const isCutOff = (line: Element) => line.scrollWidth > line.clientWidth;
    const lines = await shape(o).locator('.node .more').elementHandles();
    for (const line of lines)
      expect(await line.evaluate(isCutOff), (await line.textContent()) ?? '').toBe(false);
  }
  expect(await o.offences()).toEqual([]);
  await o.close();
});

test('a hundred nodes are a tile for each shard, and the side panel shows the nodes of the one that is chosen', {
  tags: ['long'],
}, async () => {
  const o = await open();
  const snapshot = hundredNodes();
  await o.show(snapshot, {}, { history: fiveMinutes(snapshot) });
  expect(await shape(o).locator('.tile').count()).toBe(50);
  await node(o, 'grid-7002').click();
  expect(
    await sidePanel(o)
      .locator('.node [data-node]')
      .evaluateAll((all) => all.map((e) => e.getAttribute('data-node'))),
  ).toEqual(['grid/grid-7002', 'grid/grid-7003']);
  await sidePanel(o).locator('[data-node="grid/grid-7003"]').click();
  await expect.poll(() => sidePanel(o).locator('h2').first().textContent()).toContain('grid-7003');
  await o.close();
});

test('what the side panel shows and how the picture is seen outlive a page that is made anew', async () => {
  const o = await open();
  await o.show(cluster());
  expect(await o.page.evaluate(() => window.kept)).toEqual({
    topologyId: 'orders',
    selected: undefined,
    asTable: false,
    consoleNode: 'orders/orders-7000',
  });
  await row(o, 'orders-7004').click();
  await node(o, 'orders-7004').press('Enter');
  await button(shape(o), 'Show as Table').click();
  const kept = await o.page.evaluate(() => window.kept);
  await o.close();
  const again = await open({ kept });
  await again.show(cluster());
  await expect.poll(() => sidePanel(again).locator('h2').first().textContent()).toContain('orders-7004');
  expect(await shape(again).locator('tbody tr').count()).toBe(6);
  await again.close();
});

test('a form for moving slots outlives a page that is made anew, with what was typed', async () => {
  const o = await open();
  await o.show(cluster());
  await button(bar(o), 'Move Slots…').click();
  const count = (page: Opened) => sidePanel(page).locator('#move-count input');
  await count(o).fill('2345');
  // VS Code keeps JSON.
  const kept = await o.page.evaluate(() => JSON.parse(JSON.stringify(window.kept)));
  await o.close();
  const again = await open({ kept });
  await again.show(cluster());
  await expect.poll(() => count(again).inputValue()).toBe('2345');
  await again.close();
});

test('the choice of the table view carries over to the next dashboard, until it is changed', async () => {
  const o = await open({ ...NO_CONSOLE, showsNodeTable: true });
  await o.show(cluster());
  expect(await shape(o).locator('tbody tr').count()).toBe(6);
  await button(shape(o), 'Show as Table').click();
  expect(await shape(o).locator('tbody tr').count()).toBe(0);
  expect((await o.sent()).at(-1)).toEqual({ kind: 'showTable', asTable: false });
  await o.close();
});

test('the table has every node with its numbers; it is sorted by any of them and copied as Markdown', async () => {
  const o = await open();
  await o.show(cluster());
  await button(shape(o), 'Show as Table').click();
  const cells = (i: number) => shape(o).locator('tbody tr').nth(i).locator('th, td').allInnerTexts();
  expect(await cells(1)).toEqual([
    expect.stringContaining('orders-7001'),
    'replica',
    'in sync',
    '172.30.4.12:7001',
    '7001',
    '4,812,326',
    '0 B',
    '93.7 MB',
    'Valkey 9.1.2',
    expect.stringMatching(/^[0-9a-f]{12}$/),
  ]);
  await shape(o).locator('thead button', { hasText: 'Lag' }).click();
  await shape(o).locator('thead button', { hasText: 'Lag' }).click();
  expect((await cells(0))[0]).toContain('orders-7005');
  expect(await shape(o).locator('th[aria-sort=descending]').textContent()).toContain('Lag');
  await o.page.evaluate(() => {
    const clipboard = { writeText: async (words: string) => void Object.assign(window, { copied: words }) };
    Object.defineProperty(navigator, 'clipboard', { configurable: true, value: clipboard });
  });
  await button(shape(o), 'Copy as Markdown').click();
  const copied = await o.page.evaluate(() => (window as unknown as { copied: string }).copied.split('\n'));
  expect(copied[0]).toMatch(/^\| Node \| Role \| State \| /);
  expect(copied[2]).toContain('| orders-7005 | replica |');
  await expect.poll(() => shape(o).textContent()).toContain('Copied');
  expect(await o.offences()).toEqual([]);
  await o.close();
});

test('a replica of a replica is indented beneath it, and says whose it is', async () => {
  const o = await shared();
  const answer = replicaAnswer(ipOf(2), 6381, 100);
  await o.show(withNode(replication(), 'cache-6380', (n) => ({ ...n, pollResult: answer })));
  expect(await shape(o).locator('.name').allTextContents()).toEqual([
    'cache-6379',
    'cache-6381',
    'cache-6380',
  ]);
  expect(await row(o, 'cache-6380').textContent()).toContain('replica of cache-6381');
  expect(await row(o, 'cache-6381').locator('.role').textContent()).toBe('replica');
  const left = async (name: string) => (await node(o, name).boundingBox())?.x ?? 0;
  expect(await left('cache-6380')).toBeGreaterThan((await left('cache-6381')) + 20);
  await o.page.screenshot({ path: 'test-results/page/chain.png' });
});

test('a stopped node is started from its card', async () => {
  const o = await open(NO_CONSOLE);
  await o.show(withNode(sentinel(), 'sessions-6380', stopped));
  await o.page.screenshot({ path: 'test-results/page/stopped-card.png' });
  await button(shape(o), 'Start Node').click();
  expect(await calls(o)).toMatchObject([{ name: 'node', node: 'sessions/sessions-6380', action: 'start' }]);
  expect(await shape(o).locator('.sel').count()).toBe(0);
  await o.close();
});

test.each([676, 1092])('every card says master or replica at a width of %i', async (width) => {
  const o = await open({ width, height: 810 });
  await o.show(cluster({ masters: 4 }));
  const roles = await o.page.locator('.shape .role').all();
  expect(roles).toHaveLength(8);
  for (const role of roles) {
    const isOnFirstLine = await role.evaluate(
      (it) => it.getBoundingClientRect().top - (it.parentElement?.getBoundingClientRect().top ?? 0) < 10,
    );
    expect([await role.isVisible(), isOnFirstLine]).toEqual([true, true]);
  }
  await o.close();
});

/** Whether a click in the middle of an element would reach it without scrolling. */
const isInSight = (part: Locator): Promise<boolean> =>
  part.evaluate((element) => {
    const { x, y, width, height } = element.getBoundingClientRect();
    return element.contains(document.elementFromPoint(x + width / 2, y + height / 2));
  });

// The page's sizes in windows of 1024×700 and 1440×900, with the side bar open.
test.each([
  [676, 610, false],
  [676, 610, true],
  [1092, 810, true],
])(
  'what a click opens is in sight at %i×%i, console: %s',
  { tags: ['long'] },
  async (width, height, isConsoleOpen) => {
    const o = await open({ width, height, kept: { isConsoleOpen } });
    await o.show(cluster(), {}, { history: fiveMinutes(cluster()) });
    await node(o, 'orders-7000').click();
    expect(await isInSight(sidePanel(o).locator('.node-name'))).toBe(true);
    await button(bar(o), 'Move Slots…').click();
    await expect.poll(() => isInSight(sidePanel(o).locator('.migration .primary'))).toBe(true);
    await o.page.screenshot({ path: `test-results/page/form-${width}-${isConsoleOpen}.png` });
    await o.close();
  },
);
