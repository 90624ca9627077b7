// @module-tag long
import { expect, test } from 'vitest';
import type { MessageToPage, PageSnapshot } from '../../src/protocol';
import { diffPageSnapshots } from '../../src/ui/dashboard/page-feed';
import { growth, HALF_AN_HOUR } from './memory';
import { NO_CONSOLE, pages } from './open-page';
import { button, calls, node, shape, sidePanel } from './parts';
import { many } from './snapshots/activity';
import { cluster, hundredNodes } from './snapshots/cluster';
import { fiveMinutes } from './snapshots/history';
import { masterAnswer, NOW } from './snapshots/nodes';
import { replication, withNode } from './snapshots/replication';
import { linkDown, stopped } from './snapshots/states';
import { costs, later, secondsOf } from './update-costs';

const { open } = pages();

/** The message that tells of some nodes as they are in a snapshot. */
function update(snapshot: PageSnapshot, names: readonly string[], seconds = 1): MessageToPage {
  const nodes = snapshot.nodes.filter((n) => names.includes(n.name));
  const order = snapshot.nodes.map((n) => n.id);
  const { name, shape, state } = snapshot;
  return {
    kind: 'update',
    update: { revision: 1 + seconds, name, shape, state, changedNodes: nodes, allNodeIds: order },
    now: NOW + seconds * 1000,
    history: {},
  };
}

test('an update changes only what differs, and reuses all other elements', async () => {
  const o = await open();
  await o.show(replication());
  await o.page.evaluate(() => {
    for (const element of document.querySelectorAll('main *')) Object.assign(element, { marked: true });
  });
  await o.send(update(withNode(replication(), 'cache-6380', linkDown(3)), ['cache-6380']));
  await expect
    .poll(() => node(o, 'cache-6380').getAttribute('aria-label'))
    .toContain('disconnected from its master');
  const anew = await o.page.evaluate(
    () =>
      [...document.querySelectorAll('.node, .btn, .cell')].filter((e) => !(e as { marked?: boolean }).marked)
        .length,
  );
  expect(anew).toBe(0);
  await o.close();
});

test('only what changed is written to the document', async () => {
  const { page, show, send, close } = await open();
  const before = cluster();
  await show(before);
  await page.evaluate(() => {
    const written: string[] = [];
    Object.assign(window, { written });
    new MutationObserver((all) => {
      for (const m of all)
        written.push(
          m.type === 'characterData' ? (m.target.textContent ?? '') : `${m.type} ${m.attributeName}`,
        );
    }).observe(document.body, { subtree: true, childList: true, attributes: true, characterData: true });
  });
  const after = withNode(before, 'orders-7001', later);
  await send({ kind: 'update', update: diffPageSnapshots(before, after), now: NOW + 1000 });
  const written = await page.evaluate(() => (window as unknown as { written: string[] }).written);
  expect(written.sort()).toEqual(['offset 4,812,838']);
  await close();
});

test('focus and selection outlive updates, also when nodes change places', async () => {
  const o = await open(NO_CONSOLE);
  await o.show(replication());
  await node(o, 'cache-6381').click();
  await node(o, 'cache-6381').focus();
  const promoted = withNode(withNode(replication(), 'cache-6379', stopped), 'cache-6381', (n) => ({
    ...n,
    pollResult: masterAnswer(5_000_000, []),
  }));
  await o.send(update(promoted, ['cache-6379', 'cache-6381']));
  await expect
    .poll(() => o.page.locator('.node [data-node]').first().getAttribute('data-node'))
    .toBe('cache/cache-6381');
  expect(await o.page.evaluate(() => document.activeElement?.getAttribute('data-node'))).toBe(
    'cache/cache-6381',
  );
  await expect.poll(() => sidePanel(o).locator('h2').first().textContent()).toContain('cache-6381');
  await o.close();
});

test('when a focused button goes away, the focus goes to the selected node, in the diagram and in the table', async () => {
  for (const asTable of [false, true]) {
    const o = await open({ ...NO_CONSOLE, showsNodeTable: asTable });
    await o.show(replication());
    await node(o, 'cache-6380').click();
    await button(sidePanel(o), 'Stop').focus();
    await o.send(update(withNode(replication(), 'cache-6380', stopped), ['cache-6380']));
    const focused = await o.page.evaluate(() => document.activeElement?.getAttribute('data-node'));
    expect(focused, asTable ? 'table' : 'diagram').toBe('cache/cache-6380');
    await o.close();
  }
});

test('a read-only action can run while another action is in progress', async () => {
  const o = await open(NO_CONSOLE);
  await o.show(replication());
  await node(o, 'cache-6380').click();
  await button(sidePanel(o), 'Stop').click();
  await button(sidePanel(o), 'Stop').click({ force: true });
  await node(o, 'cache-6380').hover();
  await button(shape(o), 'Open redis-cli on cache-6380').click();
  expect((await calls(o)).map((call) => 'action' in call && call.action)).toEqual(['stop', 'openCli']);
  await o.close();
});

test('an update that names a node we never saw makes the page ask for everything', async () => {
  const { show, send, sent, close } = await open();
  await show(replication());
  const more = replication(3);
  await send(update(more, []));
  expect((await sent()).filter((m) => m.kind === 'ready')).toHaveLength(2);
  await close();
});

test('an update that omits an unchanged cluster view keeps the previous one', async () => {
  const { page, show, send, sent, close } = await open();
  await show(cluster());
  const after = withNode(cluster(), 'orders-7002', later).nodes.filter((n) => n.name === 'orders-7002');
  const nodes = after.map((n) => ({ ...n, pollResult: { ...n.pollResult, cluster: 'same' } }));
  const order = cluster().nodes.map((n) => n.id);
  const message = (order: string[]) => ({
    kind: 'update',
    update: {
      revision: 2,
      name: 'orders',
      shape: 'cluster',
      state: 'complete',
      changedNodes: nodes,
      allNodeIds: order,
    },
    now: NOW + 1000,
  });
  await send(message(order));
  await expect.poll(() => page.locator('.says').textContent()).toContain('All slots served');
  expect(await page.locator('.node', { hasText: '4,812,850' }).count()).toBeGreaterThan(0);
  await show(replication());
  await send(message([...replication().nodes.map((n) => n.id), 'orders/orders-7002']));
  expect((await sent()).filter((m) => m.kind === 'ready')).toHaveLength(2);
  await close();
});

test('a node that is no longer in the order is no longer shown', async () => {
  const { page, show, send, close } = await open();
  await show(replication(2));
  await send(update(replication(1), []));
  expect(await page.locator('.node').count()).toBe(2);
  await close();
});

test('a change of state is announced once, not again with every update', async () => {
  const { page, show, send, close } = await open();
  await show(replication());
  await page.evaluate(() => {
    const said: string[] = [];
    Object.assign(window, { said });
    const at = document.querySelector('.says[role=status]') as HTMLElement;
    new MutationObserver(() => said.push(at.textContent ?? '')).observe(at, {
      subtree: true,
      characterData: true,
    });
  });
  for (const seconds of [1, 2, 3]) {
    const down = withNode(replication(), 'cache-6379', stopped);
    await send(update(down, ['cache-6379'], seconds));
  }
  expect(await page.evaluate(() => (window as unknown as { said: string[] }).said)).toEqual([
    'cache-6379 is down',
  ]);
  await close();
});

test('an update of a hundred nodes costs little script', {
  tags: ['long'],
  timeout: 120_000,
}, async () => {
  const { page, show, close } = await open({ reducedMotion: false });
  const first = hundredNodes();
  await show(first, {}, { history: fiveMinutes(first), activity: many(200) });
  const messages = secondsOf(first, 40);
  const took = await costs(page, messages);
  const [best = 0, median = 0] = [took[2], took[20]];
  process.stdout.write(
    `update of 100 nodes: ${best.toFixed(1)} ms of scripting at best, ${median.toFixed(1)} ms median (goal 8)\n`,
  );
  // Others may have the machine meanwhile: what it costs undisturbed is near the best.
  expect(best).toBeLessThan(8);
  await close();
});

test('half an hour of updates leaves memory where it was', { tags: ['long'], timeout: 120_000 }, async () => {
  const { page, show, close } = await open();
  await show(cluster());
  const { heapKb, domNodes } = await growth(page, cluster());
  process.stdout.write(`${HALF_AN_HOUR} updates: heap ${heapKb.toFixed(0)} KB, DOM ${domNodes} nodes more\n`);
  expect(heapKb).toBeLessThan(512);
  expect(domNodes).toBeLessThan(50);
  await close();
});
