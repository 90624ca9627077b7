// @module-tag long
import { expect, test } from 'vitest';
import type { ActivityEntry } from '../../src/core/model/activity-entry';
import { NO_CONSOLE, type Opened, pages } from './open-page';
import { button, calls, facts, node, sidePanel, throughputChart } from './parts';
import { failover, happened, many } from './snapshots/activity';
import { cluster } from './snapshots/cluster';
import { fullResync, wonByPriority } from './snapshots/explained';
import { fiveMinutes } from './snapshots/history';
import { NOW } from './snapshots/nodes';
import { replication, withNode } from './snapshots/replication';
import { midFailover, sentinel, sentinelNode, view } from './snapshots/sentinel';
import { locked, paused, stopped } from './snapshots/states';

const { open, shared } = pages();
const sentences = (o: Opened) => sidePanel(o).locator('.log > .entry > .what').allTextContents();
const labels = (o: Opened) =>
  sidePanel(o)
    .getByRole('toolbar')
    .getByRole('button')
    .evaluateAll((all) => all.map((e) => e.getAttribute('aria-label') ?? e.textContent));
const status = (o: Opened) => sidePanel(o).locator('.running');

test('what happened stands newest first, under its day, with its time', async () => {
  const o = await shared();
  await o.show(sentinel(), {}, { activity: happened });
  expect(await sentences(o)).toEqual([
    'sessions-6380 became master',
    'sessions verified',
    'error: the cluster is down',
    'sessions-sentinel-2: found sessions-sentinel-3',
    'warning: sessions-6379 → sessions-6380: a new master after 6.2 s',
    'sessions-6379 started',
  ]);
  expect(await sidePanel(o).locator('.day').allTextContents()).toEqual(['Today', '2026-11-21']);
  expect(await sidePanel(o).locator('time').first().textContent()).toBe('12:04');
  expect(await sidePanel(o).locator('time').first().getAttribute('title')).toBe('2026-11-22 12:04:27.000');
  expect(await o.offences()).toEqual([]);
});

test('a failover unfolds into its steps, with times after its cause; a pin of the chart leads to it', async () => {
  const o = await open();
  await o.show(sentinel(), {}, { history: fiveMinutes(sentinel()), activity: happened });
  const unfold = sidePanel(o).locator('.unfold');
  expect(await unfold.getAttribute('aria-expanded')).toBe('false');
  await throughputChart(o).locator('.pin').last().click();
  expect(await unfold.getAttribute('aria-expanded')).toBe('true');
  const steps = sidePanel(o).locator('.steps > li');
  expect(await steps.locator('.n').allTextContents()).toEqual([
    '+0 ms',
    '+5.04 s',
    '+5.16 s',
    '+6.24 s',
    '+6.91 s',
  ]);
  await expect.poll(() => steps.nth(3).textContent()).toContain('sessions-6380 became master');
  // A step more, and an entry less: the unfolded stays unfolded, the focus where it was.
  await unfold.focus();
  const steps6 = [...(failover.steps ?? []), { ...failover.steps?.[0], id: 'f.9', offsetMs: 125_000 }];
  await o.send({ kind: 'activity', changedEntries: [{ ...failover, steps: steps6 }], removedIds: ['b'] });
  await expect.poll(() => steps.locator('.n').last().textContent()).toBe('+2 min 5 s');
  expect(await sentences(o)).toHaveLength(5);
  expect(await o.page.evaluate(() => document.activeElement?.className)).toContain('unfold');
  await o.page.keyboard.press('Enter');
  expect(await steps.count()).toBe(0);
  await o.close();
});

test('the arrow that unfolds an entry never stands on a line of its own', async () => {
  const o = await open();
  const texts = [
    'demo-6380 can reach the other nodes again.',
    'Now served by demo-7012',
    '节点又能连接其他节点了。',
  ];
  const activity = texts.map((key) => ({ ...failover, id: key, what: { key, args: [] } }));
  await o.show(sentinel(), {}, { activity });
  expect(await sidePanel(o).locator('.unfold').count()).toBe(3);
  const loneArrows = await sidePanel(o)
    .locator('.unfold')
    .evaluateAll((buttons: HTMLElement[]) =>
      buttons.flatMap((unfold) =>
        Array.from({ length: 100 }, (_, i) => 100 + 2 * i).flatMap((width) => {
          unfold.style.width = `${width}px`;
          const indent =
            Number(unfold.querySelector('.sign')?.getBoundingClientRect().left) -
            unfold.getBoundingClientRect().left;
          return indent > 8 ? [] : `${unfold.textContent} at ${width} px`;
        }),
      ),
    );
  expect(loneArrows).toEqual([]);
  await o.close();
});

test('an entry gives its reasons, and those of its steps, only once it is opened', async () => {
  const o = await open();
  await o.show(sentinel(), {}, { activity: [wonByPriority, fullResync] });
  const reasons = o.page.locator('p.below');
  expect(await reasons.count()).toBe(0);
  for (const entry of await sidePanel(o).locator('.unfold').all()) await entry.click();
  await expect
    .poll(async () => (await reasons.allTextContents()).join())
    .toContain('Its replica-priority is 10');
  expect((await reasons.allTextContents()).join()).toContain('refused a partial resynchronization');
  expect(await o.offences()).toEqual([]);
  await o.close();
});

test('each activity filter shows only the entries of its source, including those that are part of a failover', async () => {
  const o = await open();
  await o.show(sentinel(), {}, { activity: happened });
  const filters = sidePanel(o).getByRole('group', { name: 'Activity filter' });
  await button(sidePanel(o), 'Filter').click();
  const shown = async (label: string) => {
    await button(filters, label).click();
    expect(await button(filters, label).getAttribute('aria-pressed')).toBe('true');
    return (await sentences(o)).length;
  };
  expect(await shown('Failovers')).toBe(1);
  expect(await shown('Engine')).toBe(2);
  expect(await shown('Sentinels')).toBe(2);
  expect(await shown('Roles and slots')).toBe(3);
  expect(await shown('My Actions')).toBe(1);
  expect(await shown('All')).toBe(6);
  await o.show(cluster(), {}, { activity: [] });
  await expect.poll(() => sidePanel(o).textContent()).toContain('No events since monitoring started');
  expect(await button(filters, 'Sentinels').count()).toBe(0);
  await o.close();
});

test('the activity is copied as text with its steps; without a clipboard, the text is shown selected', async () => {
  const o = await open();
  await o.show(sentinel(), {}, { activity: happened });
  await o.page.evaluate(() => {
    const clipboard = { writeText: async (words: string) => void Object.assign(window, { copied: words }) };
    Object.defineProperty(navigator, 'clipboard', { configurable: true, value: clipboard });
  });
  await button(sidePanel(o), 'Copy as Text').click();
  await expect.poll(() => sidePanel(o).locator('.copy [role=status]').textContent()).toBe('Copied');
  const copied = await o.page.evaluate(() => (window as unknown as { copied: string }).copied);
  const lines = copied.split('\n');
  expect(lines[0]).toBe('2026-11-22 12:04:27.000  sessions-6380 became master');
  expect(lines.map((l) => l.trim())).toContain('+5.04 s  sessions-6379 is not responding');
  await o.page.evaluate(() => {
    const clipboard = { writeText: () => Promise.reject(new DOMException('no', 'NotAllowedError')) };
    Object.defineProperty(navigator, 'clipboard', { configurable: true, value: clipboard });
  });
  await button(sidePanel(o), 'Copy as Text').click();
  const area = sidePanel(o).locator('textarea');
  expect(await area.inputValue()).toBe(copied);
  await expect
    .poll(() => o.page.evaluate(() => String(getSelection())))
    .toContain('sessions-6380 became master');
  await button(sidePanel(o), 'Close').click();
  expect(await area.count()).toBe(0);
  expect(await o.offences()).toEqual([]);
  await o.close();
});

test('a hundred entries are in the document at most', async () => {
  const o = await shared();
  await o.show(sentinel(), {}, { activity: many(160) });
  expect(await sidePanel(o).locator('.entry').count()).toBe(100);
  await expect.poll(() => sidePanel(o).textContent()).toContain('60 older entries are hidden');
});

test('an unchanged activity is not drawn again', { tags: ['long'] }, async () => {
  const o = await open();
  await o.show(sentinel());
  const reads = await o.page.evaluate(
    (json) => {
      let count = 0;
      const changed = JSON.parse(json).map((entry: { what: unknown }) => ({
        ...entry,
        get what() {
          count++;
          return entry.what;
        },
      }));
      return [{ kind: 'activity', changedEntries: changed }, { kind: 'engine' }].map((data) => {
        count = 0;
        window.dispatchEvent(new MessageEvent('message', { data }));
        return count;
      });
    },
    JSON.stringify(many(160)),
  );
  expect(await sidePanel(o).locator('.entry').count()).toBe(100);
  expect(reads[0]).toBeGreaterThanOrEqual(100);
  expect(reads[1]).toBe(0);
  await o.close();
});

test('a failover that is under way has its stages on top', async () => {
  const o = await shared();
  await o.show(sentinel(), {}, { activity: happened });
  expect(await sidePanel(o).locator('[aria-current=step]').count()).toBe(0);
  await o.show(midFailover(), {}, { activity: happened });
  await expect
    .poll(() => sidePanel(o).locator('section').first().textContent())
    .toContain('Failover of sessions-6379');
  await expect
    .poll(() => sidePanel(o).locator('[aria-current=step]').textContent())
    .toContain('redirect the other replicas');
  expect(await sidePanel(o).locator('li.done').count()).toBe(4);
});

test('the chart has a gap where nobody watched, but not between two slow rounds', async () => {
  const snapshot = replication();
  const linesOf = async (secondsAgo: readonly number[], gapAt?: number) => {
    const at = secondsAgo.map((seconds) => NOW - seconds * 1000);
    const series = { at, value: secondsAgo.map((seconds) => (seconds === gapAt ? null : 400)) };
    const history = { [snapshot.nodes[0]?.id ?? '']: { bytesPerSecond: series, opsPerSecond: series } };
    const o = await shared();
    await o.show(snapshot, {}, { history });
    const path = await throughputChart(o).locator('.area .line').getAttribute('d');
    return path?.match(/M/g)?.length;
  };
  // A point stands for two seconds.
  expect(await linesOf([17, 13, 9, 5])).toBe(1);
  expect(await linesOf([125, 65, 5]), 'the longest poll interval').toBe(1);
  expect(await linesOf([19, 17, 16.999, 7, 5], 16.999)).toBe(2);
});

test('the side panel shows a node’s facts, and the actions that its state allows', async () => {
  const o = await open();
  const snapshot = replication();
  await o.show(snapshot, {}, { history: fiveMinutes(snapshot) });
  await node(o, 'cache-6379').click();
  expect(await labels(o)).toEqual([
    'Open redis-cli',
    'Show Logs',
    'Copy Address',
    'Stop',
    'Restart',
    'Pause',
    'More actions',
  ]);
  expect(await facts(o)).toMatchObject({
    Role: 'master',
    State: 'responding',
    Address: expect.stringMatching(/^[\d.]+:6379$/),
    'On this machine': '127.0.0.1:6379',
    Offset: '4,812,338',
    Keys: '12,481',
    Backlog: expect.stringMatching(/^a replica can be offline for up to 5\d s without a full sync$/),
  });
  await node(o, 'cache-6381').click();
  expect(await facts(o)).toMatchObject({
    Role: 'replica of cache-6379',
    Offset: '4,811,109',
    Lag: '1.2 KB (acknowledged 1 s ago)',
  });
  expect(await sidePanel(o).locator('canvas').getAttribute('aria-label')).toContain(
    'cache-6381 lagged behind',
  );
  await o.show(withNode(snapshot, 'cache-6381', stopped));
  expect(await labels(o)).toEqual(['Show Logs', 'Start', 'More actions']);
  await o.show(withNode(snapshot, 'cache-6381', paused));
  expect(await labels(o)).toEqual(['Show Logs', 'Unpause', 'More actions']);
  await o.show({ ...withNode(snapshot, 'cache-6381', locked), origin: 'discovered' });
  expect(await labels(o)).toContain('Enter Password…');
  await button(sidePanel(o), 'Back to activity').click();
  await expect.poll(() => sidePanel(o).textContent()).toContain('Activity');
  expect(await o.offences()).toEqual([]);
  await o.close();
});

test('a button calls the extension and keeps the focus while its action runs; an error stays until it is tried again', async () => {
  const o = await open(NO_CONSOLE);
  await o.show(replication());
  await node(o, 'cache-6379').click();
  await button(sidePanel(o), 'Stop').focus();
  await o.page.keyboard.press('Enter');
  expect(await calls(o)).toEqual([{ id: 1, name: 'node', node: 'cache/cache-6379', action: 'stop' }]);
  await expect.poll(() => status(o).textContent()).toContain('Stop: in progress');
  expect(await button(sidePanel(o), 'Restart').getAttribute('aria-disabled')).toBe('true');
  expect(await o.page.evaluate(() => document.activeElement?.textContent)).toBe('Stop');
  await button(sidePanel(o), 'Restart').click({ force: true });
  expect(await calls(o)).toHaveLength(1);
  const message = 'cache-6379: No such container: 982552ec1789';
  const remedies = [{ id: 7, title: 'Show Log' }];
  await o.send({ kind: 'reply', id: 1, result: { ok: false, message, remedies } });
  await expect.poll(() => status(o).textContent()).toContain(`Stop failed: ${message}`);
  await node(o, 'cache-6380').click();
  await expect.poll(() => status(o).textContent()).toBe('');
  await node(o, 'cache-6379').click();
  await button(sidePanel(o), 'Show Log').click();
  expect((await o.sent()).at(-1)).toEqual({ kind: 'call', id: 2, call: { name: 'remedy', id: 7 } });
  await expect.poll(() => status(o).textContent()).toBe('');
  await button(sidePanel(o), 'Stop').click();
  await o.send({ kind: 'reply', id: 3, result: { ok: true } });
  await expect.poll(() => status(o).textContent()).toBe('');
  expect(await o.offences()).toEqual([]);
  await o.close();
});

test.each([
  ['goes to the selected node', true],
  ['stays elsewhere in the editor', false],
])('when the focused button disappears, the focus %s', async (_, inPage) => {
  const o = await open(NO_CONSOLE);
  await o.show(replication());
  await node(o, 'cache-6380').click();
  await button(sidePanel(o), 'Stop').focus();
  await o.page.evaluate((value) => {
    document.hasFocus = () => value;
  }, inPage);
  await o.show(withNode(replication(), 'cache-6380', stopped));
  const focused = () => o.page.evaluate(() => document.activeElement?.getAttribute('data-node') ?? '');
  await expect.poll(focused).toMatch(inPage ? /cache-6380$/ : /^$/);
  await o.close();
});

test('an action is not said to be in progress while the editor asks about it', async () => {
  const o = await open(NO_CONSOLE);
  await o.show(replication());
  await node(o, 'cache-6379').click();
  await button(sidePanel(o), 'Stop').click();
  await expect.poll(() => status(o).textContent()).toContain('Stop: in progress');
  await o.send({ kind: 'asking', isAsking: true });
  await expect.poll(() => o.page.locator('.running').textContent()).toBe('');
  await o.send({ kind: 'asking', isAsking: false });
  await expect.poll(() => status(o).textContent()).toContain('Stop: in progress');
  await o.close();
});

test('the page waits for a command as long as the extension works on it, and calls silence no failure', async () => {
  const o = await open({ ...NO_CONSOLE, clock: true });
  await o.show(replication());
  await node(o, 'cache-6379').click();
  await button(sidePanel(o), 'Stop').click();
  for (let seconds = 0; seconds < 300; seconds += 20) {
    await o.page.clock.runFor(20_000);
    await o.send({ kind: 'working', id: 1 });
  }
  await expect.poll(() => status(o).textContent()).toContain('Stop: in progress');
  // A machine that was asleep.
  await o.page.clock.fastForward(3_600_000);
  await expect.poll(() => status(o).textContent()).toContain('Stop: in progress');
  await o.page.clock.runFor(30_000);
  await expect.poll(() => status(o).textContent()).toContain('Stop: still waiting');
  await o.send({ kind: 'reply', id: 1, result: { ok: true } });
  expect(await o.page.locator('.running').textContent()).toBe('');
  expect(await o.offences()).toEqual([]);
  await o.close();
});

test('a sentinel has its own view, with what differs from the majority', async () => {
  const o = await open(NO_CONSOLE);
  await o.show(sentinel());
  await node(o, 'sessions-sentinel-1').click();
  expect(await facts(o)).toMatchObject({
    Master: '172.30.4.11:6379 sessions-6379',
    Replicas: '2',
    Sentinels: '3',
    Quorum: '2',
    'Last hello': '1.0 s ago',
    'Quorum check': 'OK 3 usable Sentinels. Quorum and failover authorization can be reached',
  });
  await o.show(midFailover());
  await node(o, 'sessions-sentinel-2').click();
  expect((await facts(o)).Master).toBe('172.30.4.12:6380 others report 172.30.4.11:6379');
  const own = view({ self: 0 });
  const late = own.otherSentinels.map((s, i) =>
    i === 1 ? { ...s, msSinceLastHello: 34_210, flags: ['s_down', 'sentinel'] } : s,
  );
  await o.show(
    withNode(sentinel(), 'sessions-sentinel-1', () => sentinelNode(0, [{ ...own, otherSentinels: late }])),
  );
  await node(o, 'sessions-sentinel-1').click();
  expect(await facts(o)).toMatchObject({
    Sentinels: '3 (1 down) others report 3',
    'Last hello': '34.2 s ago from sessions-sentinel-3',
  });
  await o.close();
});

test('what happened to a node stands beneath its facts', async () => {
  const o = await open(NO_CONSOLE);
  const about = (id: string, nodes: readonly string[]): ActivityEntry => ({
    ...(happened[0] as ActivityEntry),
    id,
    nodes,
  });
  await o.show(
    replication(),
    {},
    { activity: [about('a', ['cache/cache-6380']), about('b', ['cache/cache-6381'])] },
  );
  await node(o, 'cache-6380').click();
  expect(await sentences(o)).toHaveLength(1);
  await o.close();
});

test('an error can be closed, and outlasts neither the next success nor two minutes', {
  tags: ['long'],
}, async () => {
  const o = await open({ ...NO_CONSOLE, clock: true });
  await o.show(replication());
  const what = { key: `Changed the version of all nodes. ${'Details follow. '.repeat(20)}`, args: [] };
  const success = { id: 'done', at: 1, kind: 'operation', severity: 'good', what, nodes: [] };
  const ends = [
    () => button(sidePanel(o), 'Close').click(),
    () => o.send({ kind: 'activity', changedEntries: [success] }),
    () => o.page.clock.runFor(120_000),
  ];
  for (const [i, end] of ends.entries()) {
    await o.page.getByRole('button', { name: 'Failover…' }).click();
    await o.send({ kind: 'reply', id: i + 1, result: { ok: false, message: 'no replica' } });
    expect(await status(o).textContent()).toContain('Failover failed: no replica');
    await end();
    expect(await o.page.locator('.running').textContent()).toBe('');
  }
  await sidePanel(o)
    .getByRole('button', { name: /all nodes(\. Details follow){4}…$/ })
    .click();
  expect(await o.page.locator('.entry').textContent()).toContain(what.key);
  await o.close();
});

test('a node’s details follow the selection in the tree, and so does their Stop button', async () => {
  const o = await open();
  await o.show(cluster());
  const name = sidePanel(o).locator('.node-name');
  await o.send({ kind: 'selected', node: 'orders/orders-7000' });
  expect(await name.count()).toBe(0);
  await o.send({ kind: 'open', detailsNodeId: 'orders/orders-7000' });
  await o.send({ kind: 'selected', node: 'orders/orders-7002' });
  expect(await name.textContent()).toContain('orders-7002');
  await button(sidePanel(o), 'Stop').click();
  expect((await calls(o)).at(-1)).toMatchObject({ node: 'orders/orders-7002', action: 'stop' });
  await o.close();
});
