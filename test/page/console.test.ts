import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { myselfEntryOf } from '../../src/core/model/cluster-facts';
import type { DataPollResult } from '../../src/core/model/snapshot';
import { text } from '../../src/core/model/text';
import { type ConsoleEntry, warningNote } from '../../src/learn/console/entry';
import type { PageSnapshot } from '../../src/protocol';
import { HANDOUT } from '../lab/handout';
import { loadAxe, violations } from './axe';
import { type Opened, pages } from './open-page';
import { answerConsole as answer, consoleCalls as callsOf } from './parts';
import { cluster } from './snapshots/cluster';
import { withNode } from './snapshots/replication';
import { sentinel } from './snapshots/sentinel';

const { open } = pages();
const ALL = { tags: ['long'] };

/** Plays a command's start and, if given, its end. */
async function play(o: Opened, line: string, end?: Partial<ConsoleEntry>): Promise<void> {
  const begun = {
    id: line,
    revision: 0,
    at: 1,
    by: 'user',
    node: 'orders-7000',
    line,
    state: 'running',
    reply: [],
  };
  await o.send({ kind: 'console', promptSuffixByNode: {}, entries: [begun] });
  if (end)
    await o.send({
      kind: 'console',
      promptSuffixByNode: {},
      entries: [{ ...begun, revision: 1, state: 'done', ...end }],
    });
}

const draft = ({ page }: Opened): Promise<string> => page.locator('#console-input').inputValue();

test('with the keyboard alone: open, choose a node, complete, run, hear the reply, recall, cancel and leave', async () => {
  const o = await open({ consoleLayout: { isHidden: true } });
  const { keyboard } = o.page;
  await o.show(cluster());
  expect(await o.page.locator('.console').count()).toBe(0);
  await o.page.getByRole('button', { name: 'Console', expanded: false }).press('Enter');
  await o.page.getByRole('button', { name: /^orders-7002:/ }).press('Enter');
  await answer(o, 'commands', [{ name: 'CLUSTER' }, { name: 'CLUSTER KEYSLOT', syntax: 'key' }]);
  for (const key of ['c', 'Tab', 'k', 'Tab', 'a']) await keyboard.press(key);
  expect(await o.page.locator('#console-hint').textContent()).toBe('CLUSTER KEYSLOT key');
  await keyboard.press('Enter');
  expect(await callsOf(o, 'run')).toMatchObject([
    { call: { node: 'orders/orders-7002', line: 'CLUSTER KEYSLOT a' } },
  ]);
  await play(o, 'CLUSTER KEYSLOT a', { reply: ['(integer) 15495'] });
  expect(await o.page.locator('#announcer p').last().textContent()).toBe('(integer) 15495');
  await play(o, 'AUTH •••');
  await keyboard.press('ArrowUp');
  expect(await draft(o)).toBe('CLUSTER KEYSLOT a');
  await keyboard.press('Escape');
  expect(await callsOf(o, 'cancel')).toHaveLength(1);
  for (const key of ['Tab', 'Tab', 'Tab', 'Enter']) await keyboard.press(key);
  expect(await o.page.locator(':focus[aria-expanded="false"]').textContent()).toBe('Console');
  expect(JSON.stringify(await o.page.evaluate(() => window.kept))).not.toContain('KEYSLOT');
  await o.close();
});

test('typed lines run in turn, and those after a failure return to the input', ALL, async () => {
  const o = await open({ kept: { isConsoleOpen: true } });
  await o.show(cluster());
  await o.page
    .getByRole('textbox', { name: 'Command for orders-7000' })
    .fill('PING\n# why\nSELECT 99\nDEL a');
  await o.page.keyboard.press('Enter');
  await answer(o, 'run', true);
  await answer(o, 'run', false);
  expect(await callsOf(o, 'run')).toMatchObject([
    { call: { line: 'PING' } },
    { call: { line: 'SELECT 99' } },
  ]);
  expect(await draft(o)).toBe('DEL a');
  await o.close();
});

const paste = ({ page }: Opened, pasted: string): Promise<void> =>
  page.locator('#console-input').evaluate((input: HTMLElement, data) => {
    const clipboardData = new DataTransfer();
    clipboardData.setData('text/plain', data);
    input.focus();
    input.dispatchEvent(new ClipboardEvent('paste', { clipboardData, cancelable: true }));
  }, pasted);

test.for([
  ['dark', 1024, 700],
  ['light', 1024, 700],
  ['hc-black', 676, 608],
] as const)(
  'a paste is reviewed, and runs on the nodes that it shows: %s',
  ALL,
  async ([theme, width, height]) => {
    const o = await open({ theme, width, height, kept: { isConsoleOpen: true } });
    await o.show(cluster());
    await o.page.locator('#console-input').focus();
    const listed = ['SET', 'CLUSTER', 'CLUSTER REPLICATE', 'CLUSTER ADDSLOTS', 'CLUSTER ADDSLOTSRANGE'];
    await answer(
      o,
      'commands',
      listed.map((name) => ({ name })),
    );
    const unknown = 'docker exec 8af7e096e16c redis-cli -a s3cret set a "<img src=x>"';
    await paste(
      o,
      [HANDOUT.pair, '# 槽', HANDOUT.slots, 'redis-server --requirepass s3cret', unknown].join('\n'),
    );
    await o.page.keyboard.press('Enter');
    expect(await o.page.locator('#console-hint').textContent()).toBe(
      'Cannot run yet: choose the node for 8af7e096e16c',
    );
    await o.page.screenshot({ path: `test-results/page/console-paste-${theme}.png` });
    expect(await o.page.locator('.paste').textContent()).toMatch(/^(?!.*s3cret).*<img src=x>/);
    await loadAxe(o);
    expect([...(await violations(o)), ...(await o.offences()), ...(await callsOf(o, 'run'))]).toEqual([]);

    await o.page.getByRole('combobox', { name: 'Node for 8af7e096e16c' }).selectOption('orders-7002');
    for (const box of await o.page.getByRole('checkbox', { name: /replicate|7002> CLUSTER/ }).all())
      await box.uncheck();
    await o.page.getByRole('button', { name: 'Run 3 commands' }).click();
    await answer(o, 'run', true);
    await play(o, 'CLUSTER ADDSLOTSRANGE 10921 16383', {
      state: 'failed',
      reply: ['(error) ERR Slot 10921 is already busy'],
    });
    await answer(o, 'run', false);
    await o.page.getByRole('button', { name: 'Review' }).waitFor();
    await o.page.screenshot({ path: `test-results/page/console-paused-${theme}.png` });
    await o.page.getByRole('button', { name: 'Review' }).click();
    await o.page.keyboard.press('Enter');
    expect((await callsOf(o, 'run')).map(({ call }) => call)).toMatchObject([
      { node: 'orders/orders-7000', line: 'CLUSTER ADDSLOTSRANGE 0 5460', isPasted: true },
      { node: 'orders/orders-7004', line: 'CLUSTER ADDSLOTSRANGE 10921 16383' },
      { node: 'orders/orders-7002', line: 'set a "<img src=x>"' },
    ]);
    await o.close();
  },
);

test.for([
  ['dark', 'en', 1440, 900],
  ['dark', 'en', 1024, 700],
  ['light', 'en', 1440, 900],
  ['light', 'en', 1024, 700],
  ['dark', 'zh-cn', 1440, 900],
  ['light', 'zh-cn', 1024, 700],
] as const)(
  'a setting for all sentinels is one row, and a command in doubt is ticked once it has a node: %s, %s, %i',
  ALL,
  async ([theme, lang, width, height]) => {
    const o = await open({ theme, lang, width, height, kept: { isConsoleOpen: true } });
    const name = `${theme}-${lang}-${width}`;
    await o.show(
      sentinel(),
      lang === 'en' ? {} : JSON.parse(readFileSync('l10n/bundle.l10n.zh-cn.json', 'utf8')),
    );
    await o.page.locator('#console-input').focus();
    await answer(o, 'commands', [{ name: 'GET' }, { name: 'REPLICAOF' }]);
    await play(o, 'GET greeting', { node: sentinel().nodes[0]?.name ?? '', reply: ['"你好，世界"'] });
    await o.page.screenshot({ path: `test-results/page/console-text-${name}.png` });
    const lines = [
      '127.0.0.1:6379> replicaof 192.168.1.10 6379',
      'redis-cli',
      '127.0.0.1:6379> get a',
      '$ vim sentinel.conf',
      'sentinel down-after-milliseconds mymaster 3000',
    ];
    await paste(o, lines.join('\n'));
    const rows = o.page.locator('.paste-commands li');
    await rows.first().waitFor();
    await o.page.screenshot({ path: `test-results/page/console-doubt-${name}.png` });
    expect(await rows.count()).toBe(3);
    expect(await rows.last().textContent()).toContain(lang === 'en' ? 'on all sentinels> ' : '所有哨兵> ');
    const box = rows.nth(1).getByRole('checkbox');
    expect(await box.isChecked()).toBe(false);
    await o.page.locator('.paste-questions .open select').selectOption({ index: 1 });
    await expect.poll(() => box.isChecked()).toBe(true);
    await o.close();
  },
);

test.for(['dark', 'hc-black'] as const)(
  'a paste warns of two masters, asks, and pauses for a stop: %s',
  ALL,
  async (theme) => {
    const o = await open({ theme, width: 1024, height: 700, kept: { isConsoleOpen: true } });
    await o.show(sentinel());
    const [first, second] = sentinel().nodes.map(({ name }) => name);
    await o.page.locator('#console-input').focus();
    await answer(o, 'commands', [{ name: 'GET' }, { name: 'REPLICAOF' }]);
    await paste(
      o,
      `${second}> replicaof no one\nRead it on the <b>other</b> replica:\nget a\ndocker stop ${first}\n${second}> get b`,
    );
    await o.page.getByText(`more than one master: ${first} · ${second}`).waitFor();
    expect(await o.page.getByRole('rowheader').allTextContents()).toEqual([
      expect.stringContaining('<b>other</b>'),
    ]);
    await o.page.screenshot({ path: `test-results/page/console-question-${theme}.png` });
    await loadAxe(o);
    expect(await violations(o)).toEqual([]);

    await o.page.keyboard.press('Enter');
    await answer(o, 'run', true);
    await o.page
      .locator('.paste-pause')
      .getByRole('button', { name: `Stop ${first}` })
      .waitFor();
    await o.page.screenshot({ path: `test-results/page/console-pause-${theme}.png` });
    expect([...(await violations(o)), ...(await o.offences())]).toEqual([]);
    expect(await callsOf(o, 'run')).toHaveLength(1);
    await o.close();
  },
);

test('a long reply shows its start, and the console can be resized and cleared', ALL, async () => {
  const o = await open({ width: 1024, height: 700, kept: { isConsoleOpen: true } });
  await o.show(cluster());
  const box = async (selector: string) =>
    (await o.page.locator(selector).last().boundingBox()) ?? { y: NaN, height: NaN };
  await play(o, 'PING', { reply: ['PONG'] });
  await play(o, 'INFO', { reply: Array.from({ length: 80 }, (_, i) => `field:${i}`) });
  expect(Math.abs((await box('.console-log li')).y - (await box('.console-log')).y)).toBeLessThan(2);

  const before = await box('.console');
  await o.page.mouse.move(500, before.y + before.height + 3);
  await o.page.mouse.down();
  await o.page.mouse.move(500, before.y + before.height + 100);
  await o.page.mouse.up();
  expect((await box('.console')).height).toBeCloseTo(before.height + 100, -1);
  for (let i = 0; i < 12; i++)
    await o.page.getByRole('separator', { name: 'Resize Console' }).press('ArrowDown');
  const { height } = await box('.console');
  expect(height).toBeLessThan(700);
  expect(await o.page.evaluate(() => window.kept)).toMatchObject({ console: { height: Math.round(height) } });

  await o.page.locator('#console-input').press('Control+l');
  expect(await o.page.locator('.console-log li').count()).toBe(0);
  await play(o, 'ROLE', { reply: ['1) "master"'] });
  await o.page.keyboard.type('clear\n');
  await o.page.keyboard.press('ArrowUp');
  expect([await o.page.locator('.console-log li').count(), await draft(o), await callsOf(o, 'run')]).toEqual([
    0,
    'ROLE',
    [],
  ]);
  await o.close();
});

test.for(['dark', 'light'] as const)(
  'node ids are annotated with names and escaped bytes with text, and a subscription can be stopped: %s',
  ALL,
  async (theme) => {
    const o = await open({ theme, width: 1024, height: 700, kept: { isConsoleOpen: true } });
    const { nodes } = cluster();
    await o.show(cluster());
    const ids = nodes.map((node) => myselfEntryOf(node)?.id);
    const reply = [`${ids[1]} 172.18.0.3:7001@17001 slave ${ids[0]} 0 1 connected`];
    await play(o, 'CLUSTER NODES', { reply });
    await play(o, 'KEYS *', { reply: [String.raw`1) "\xe4\xbd\xa0\xe5\xa5\xbd"`, '2) "b"'] });
    await play(o, 'SUBSCRIBE news', {
      state: 'running',
      stream: { dropped: 2 },
      reply: ['1) "message"', '2) "news"', '3) "hi"'],
    });
    const notes = await o.page
      .locator('[data-note]')
      .evaluateAll((all) => all.map((one) => one.getAttribute('data-note')));
    expect(notes).toEqual(['orders-7001', 'orders-7000', '你好']);
    expect(await o.page.locator('.console pre').first().textContent()).toBe(reply[0]);
    await o.page.locator('#console-input').fill('cluster replicate ');
    for (const key of ['Tab', 'Tab']) await o.page.keyboard.press(key);
    expect(await draft(o)).toBe(`cluster replicate ${ids[2]}`);
    await o.page.screenshot({ path: `test-results/page/console-replies-${theme}.png` });
    await o.page.locator('.console').getByRole('button', { name: 'Stop' }).click();
    expect(await callsOf(o, 'stop')).toMatchObject([{ call: { entry: 'SUBSCRIBE news' } }]);
    await o.close();
  },
);

test(
  'a command opens the console on a node, with what was not sent before the page was discarded',
  ALL,
  async () => {
    const o = await open();
    await o.show(cluster());
    await o.send({ kind: 'open', consoleNodeId: 'orders/orders-7002' });
    await answer(o, 'replay', 'GET a');
    expect(await o.page.getByRole('textbox', { name: 'Command for orders-7002' }).inputValue()).toBe('GET a');
    await o.close();
  },
);

test.for([
  ['dark', 1100],
  ['light', 676],
  ['hc-black', 420],
] as const)(
  'replies stay text, and the key’s way is marked and accessible: %s, %i px',
  ALL,
  async ([theme, width]) => {
    const o = await open({ theme, width, height: 800, kept: { isConsoleOpen: true } });
    await o.show(cluster());
    const note = warningNote(text('{0}', 'Why.'), { name: 'orders-7002' }, 'TYPE a');
    await play(o, 'LPOP a', { state: 'failed', reply: ['<img src=x>'.repeat(20)], isCut: true, note });
    const stops = [
      { node: 'orders-7000', seen: 'redirected' },
      { node: 'orders-7004', seen: 'stored' },
      { node: 'orders-7005', seen: 'behind' },
    ] as const;
    await play(o, 'SET a 1', { reply: ['OK'], path: { key: 'a', slot: 15495, stops } });
    expect(await o.page.locator('.key-mark').allTextContents()).toEqual([
      '1redirected',
      '2has the key',
      '3has not caught up',
    ]);
    expect(await o.page.locator('.readout').textContent()).toContain('slot 15495');
    expect(await o.page.locator('.console pre').first().textContent()).toContain('<img src=x>');
    await o.page.getByRole('button', { name: 'Type on orders-7002: TYPE a' }).click();
    expect(await o.page.getByRole('textbox', { name: 'Command for orders-7002' }).inputValue()).toBe(
      'TYPE a',
    );
    await o.page.screenshot({ path: `test-results/page/console-${theme}.png` });
    await loadAxe(o);
    expect([...(await violations(o)), ...(await o.offences())]).toEqual([]);
    await o.close();
  },
);

test(
  'in a small window, the Sentinel exercise has its nodes and its step above the console',
  ALL,
  async () => {
    const o = await open({ width: 676, height: 608 });
    await o.show({ ...sentinel(), exercise: { shape: 'sentinel', done: 2 } });
    await o.page.screenshot({ path: 'test-results/page/console-sentinel.png' });
    const bottoms = await o.page
      .locator('.node, .exercise [aria-current] .strip')
      .evaluateAll((all) => all.map((one) => one.getBoundingClientRect().bottom));
    expect(bottoms).toHaveLength(7);
    expect(Math.max(...bottoms)).toBeLessThan((await o.page.locator('.console').boundingBox())?.y ?? 0);
    await o.close();
  },
);

test(
  'servers watched by address have no console and no actions, and say what was not checked',
  ALL,
  async () => {
    const o = await open({ kept: { isConsoleOpen: true } });
    const nodes = cluster().nodes.map(({ container, ...node }, i) => ({
      ...node,
      host: container?.ip,
      pollResult: i === 2 ? ({ kind: 'notAsked', reason: 'outOfReach' } as const) : node.pollResult,
    }));
    await o.show({ ...cluster(), origin: 'address', nodes });
    await o.send({ kind: 'notChecked', what: text('{0}', 'Not checked: logs') });
    await o.page.getByRole('button', { name: /^orders-7002:/ }).click();
    await o.page.screenshot({ path: 'test-results/page/by-address.png' });
    expect(await o.page.locator('.says').textContent()).toContain('5 of 6 nodes could be queried');
    expect(await o.page.locator('.bar .btn').allTextContents()).toEqual(['Copy Diagnostics']);
    expect(await o.page.locator('.console, .stage-actions, .tools .btn, .glyph.pending').count()).toBe(0);
    await o.page.keyboard.press('Escape');
    expect(await o.page.locator('.not-checked').textContent()).toBe('Not checked: logs');
    await o.close();
  },
);

const withAnswer = (change: (answer: DataPollResult) => DataPollResult): PageSnapshot =>
  withNode(cluster(), 'orders-7000', (node) => ({
    ...node,
    pollResult: change(node.pollResult as DataPollResult),
  }));

test('no card says that it has a key after a resynchronization, a restart, a slot move or a restore', async () => {
  const o = await open({ kept: { isConsoleOpen: true } });
  const restoring = { doing: text('{0}', 'Restoring'), effects: { loads: ['orders/orders-7000'] }, since: 0 };
  const changes = {
    resynchronization: withAnswer((now) => ({
      ...now,
      replication: { ...now.replication, replicationId: 'other' },
    })),
    restart: withAnswer((now) => ({ ...now, server: { ...now.server, runId: 'other' } })),
    move: cluster({
      slots: [
        [[10, 5460]],
        [
          [0, 9],
          [5461, 10922],
        ],
        [[10923, 16383]],
      ],
    }),
    restore: { ...cluster(), runningOperations: [restoring] },
  };
  const path = { key: 'a', slot: 5, stops: [{ node: 'orders-7000', seen: 'stored' }] } as const;
  const marks = () => o.page.locator('.key-mark').allTextContents();
  for (const [what, changed] of Object.entries(changes)) {
    await o.show(cluster());
    await play(o, `SET a ${what}`, { reply: ['OK'], path });
    await o.show(withAnswer((now) => ({ ...now, server: { ...now.server, keyCount: 7 } })));
    expect(await marks(), what).toEqual(['1has the key']);
    await o.show(changed);
    expect(await marks(), what).toEqual([]);
    await o.show(cluster());
    expect(await marks(), what).toEqual([]);
  }
  await o.close();
});
