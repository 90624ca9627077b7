import { setTimeout as sleep } from 'node:timers/promises';
import type { Page } from 'playwright-core';
import { parseClusterNodes } from '../../src/core/model/parse/cluster-nodes';
import type { ClusterPeer } from '../../src/core/model/snapshot';
import { MAX_CONSOLE_ENTRIES } from '../../src/learn/console/entry';
import type { MessageToPage, PageSnapshot } from '../../src/protocol';
import type { BenchResult, BenchRow } from '../lab/bench-row';
import { median } from '../lab/median';
import type { Say } from '../lab/say';
import { type Opened, type Pages, startPages } from '../page/browse';
import { growth, HALF_AN_HOUR } from '../page/memory';
import { many } from '../page/snapshots/activity';
import { cluster, hundredNodes, thousandNodes } from '../page/snapshots/cluster';
import { fiveMinutes, writing } from '../page/snapshots/history';
import { costs, secondsOf } from '../page/update-costs';

const PARSES = 40;
const PAINTS = 5;
/** Of a thousand nodes fewer: their messages are large. */
const UPDATES = { few: 10, many: 60 } as const;

const WATCHED_S = 30;
/** Updates before the measurement, during which what moves in a page that was just opened comes to rest. */
const OPENED_S = 15;

/** What the page costs: reading and showing very many nodes, a second's update, and half an hour of them. */
export async function run(say: Say): Promise<BenchResult> {
  const rows: BenchRow[] = [row('CLUSTER NODES of 1,000 nodes, parsed', parsing(), 'ms', 16, PARSES)];
  const pages = await startPages();
  try {
    // First: a browser that has shown a thousand nodes cleans up for minutes.
    for (const [what, writes, bytesIn, most] of [
      // Without writes, only the PING that a master sends to its replicas every ten seconds advances the offsets.
      ['idle', 0, (second: number) => (second % 10 === 0 ? 14 : 0), 2],
      // As under sentinels, whose hello messages are replicated.
      ['idle, offsets change every second', 0, () => 512, 2],
      ['with writes', 18_600, () => 18_600, 10],
    ] as const) {
      const messages = secondsOf(cluster(), OPENED_S + WATCHED_S, bytesIn).map((message) =>
        message.kind === 'update' ? { ...message, history: writing(message.history, writes) } : message,
      );
      const share = await withPage(pages, cluster(), ({ page }) => watching(page, messages));
      rows.push(row(`${what}, 6 nodes, page process`, share, '% of a core', most, WATCHED_S));
      say(`${what}: watched`);
    }
    for (const [what, make, paint, update, runs] of [
      ['6 nodes', cluster, 300, 4, UPDATES.many],
      ['100 nodes', hundredNodes, 600, 8, UPDATES.many],
      ['1,000 nodes, folded', thousandNodes, 2000, 80, UPDATES.few],
    ] as const) {
      const snapshot = make();
      rows.push(row(`first paint, ${what}`, await firstPaint(pages, snapshot), 'ms', paint, PAINTS));
      const script = await updating(pages, snapshot, runs);
      rows.push(row(`update, ${what}`, script, 'ms of script', update, runs));
      say(`${what}: painted and updated`);
    }
    rows.push(
      row('update, 6 nodes, console full', await updatingConsole(pages), 'ms of script', 4, UPDATES.many),
    );
    const { heapKb } = await withPage(pages, cluster(), ({ page }) => growth(page, cluster()));
    rows.push(row('heap grown in 30 min at 1 Hz, 6 nodes', heapKb, 'KB', 512, HALF_AN_HOUR));
  } finally {
    await pages.close();
  }
  return { section: 'page', rows };
}

const row = (what: string, ours: number, unit: string, most: number, runs: number): BenchRow => ({
  what,
  ours,
  unit,
  goal: `<= ${most}`,
  met: ours <= most,
  runs,
});

/** Lines as servers write them (redis.io/commands/cluster-nodes). */
function lineOf(p: ClusterPeer, me: boolean): string {
  const flags = [me ? 'myself' : '', ...p.flags.filter((f) => f !== 'myself')].filter(Boolean).join(',');
  const slots = p.slots.map(([a, b]) => (a === b ? `${a}` : `${a}-${b}`)).join(' ');
  const link = `0 1700000000000 ${p.configEpoch} connected`;
  return `${p.id} ${p.ip}:${p.port}@${p.busPort},,tls-port=0,shard-id=${p.id} ${flags} ${p.masterId ?? '-'} ${link} ${slots}`.trim();
}

function parsing(): number {
  const [first] = thousandNodes().nodes;
  const view = first?.pollResult.kind === 'data' ? first.pollResult.cluster : undefined;
  const took = Array.from({ length: PARSES }, (_, configEpoch) => {
    // Every line differs from the last time, because the parser caches replies and lines.
    const reply = (view?.peers ?? [])
      .map((p) => lineOf({ ...p, configEpoch }, p.id === view?.myId))
      .join('\n');
    const start = performance.now();
    const { peers } = parseClusterNodes(reply);
    if (peers.length !== 1000) throw new Error(`${peers.length} peers read`);
    return performance.now() - start;
  });
  return median(took);
}

/** From the message to the second frame after it: laid out and painted. */
async function firstPaint(pages: Pages, snapshot: PageSnapshot): Promise<number> {
  const took: number[] = [];
  for (let i = 0; i < PAINTS; i++) {
    const opened = await pages.open();
    const hydrate = { kind: 'hydrate', snapshot, engineName: 'default', translations: {}, now: 0 };
    took.push(
      await opened.page.evaluate(async (data) => {
        const start = performance.now();
        window.dispatchEvent(new MessageEvent('message', { data }));
        await new Promise((r) => requestAnimationFrame(() => requestAnimationFrame(r)));
        return performance.now() - start;
      }, hydrate),
    );
    await opened.close();
  }
  return median(took);
}

const updating = (pages: Pages, snapshot: PageSnapshot, runs: number): Promise<number> =>
  withPage(pages, snapshot, async ({ page }) => median(await costs(page, secondsOf(snapshot, runs))));

const updatingConsole = (pages: Pages): Promise<number> =>
  withPage(pages, cluster(), async ({ page, send }) => {
    const reply = Array.from({ length: 20 }, (_, i) => `${i + 1}) "user:${i}"`);
    const entry = { revision: 0, by: 'user', node: 'orders-7000', line: 'KEYS *', state: 'done', reply };
    const entries = Array.from({ length: MAX_CONSOLE_ENTRIES }, (_, at) => ({ ...entry, id: `${at}`, at }));
    await page.locator('#console-input').focus();
    await send({ kind: 'console', promptSuffixByNode: {}, entries });
    await page
      .locator('.console-log li')
      .nth(MAX_CONSOLE_ENTRIES - 1)
      .waitFor();
    return median(await costs(page, secondsOf(cluster(), UPDATES.many)));
  });

/** The share of a core that the page's process uses while a healthy topology is watched, in percent. */
async function watching(page: Page, messages: readonly MessageToPage[]): Promise<number> {
  const browser = await page.context().browser()?.newBrowserCDPSession();
  if (!browser) throw new Error('the page has no browser');
  const seconds = async () => {
    const { processInfo } = await browser.send('SystemInfo.getProcessInfo');
    // Other tabs are idle or closed.
    return processInfo
      .filter(({ type }) => type === 'renderer')
      .reduce((sum, { cpuTime }) => sum + cpuTime, 0);
  };
  const play = async (some: readonly MessageToPage[]) => {
    for (const message of some) {
      // As JSON, which is how VS Code passes it on. Playwright would rebuild an object value by value, in the page's process.
      await page.evaluate((json) => window.postMessage(JSON.parse(json), '*'), JSON.stringify(message));
      await sleep(1000);
    }
  };
  await play(messages.slice(0, OPENED_S));
  const began = performance.now();
  const before = await seconds();
  await play(messages.slice(OPENED_S));
  const share = ((await seconds()) - before) / ((performance.now() - began) / 1000);
  await browser.detach();
  return share * 100;
}

async function withPage<T>(
  pages: Pages,
  snapshot: PageSnapshot,
  act: (opened: Opened) => Promise<T>,
): Promise<T> {
  const opened = await pages.open({ reducedMotion: false });
  try {
    await opened.show(snapshot, {}, { history: fiveMinutes(snapshot), activity: many(200) });
    return await act(opened);
  } finally {
    await opened.close();
  }
}
