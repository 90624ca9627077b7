import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, expect, test, vi } from 'vitest';
import type { Engine } from '../../../../src/core/docker/engine';
import { Cancelled, Failure } from '../../../../src/core/model/failure';
import { silentLog } from '../../../../src/core/model/log';
import type { TopologySnapshot } from '../../../../src/core/model/snapshot';
import { text } from '../../../../src/core/model/text';
import { TopologyStore } from '../../../../src/core/monitor/store';
import { type PageCall, parseMessageToPage } from '../../../../src/protocol';
import { askInDialog } from '../../../../src/ui/core/dialogs/confirm';
import { PageFailure } from '../../../../src/ui/dashboard/panel';
import { createPanelBackends, DashboardPanels } from '../../../../src/ui/dashboard/panels';
import { env, fakePanel, l10n, openedPanels, restoring, Uri } from '../../../fixtures/offline/fake-vscode';
import { NO_RECORDS } from '../../../fixtures/offline/no-records';
import { offlineMonitor } from '../../../fixtures/offline/offline-monitor';
import { on, put, sessionsWith } from '../../../fixtures/offline/unreachable-sessions';

beforeAll(() => {
  env.language = 'zh-cn';
  l10n.bundle = { Stop: '停止' };
});
afterAll(() => {
  env.language = 'en';
  delete l10n.bundle;
});

const extensionUri = Uri.file(mkdtempSync(join(tmpdir(), 'panel-')));
mkdirSync(join(extensionUri.fsPath, 'dist'));
writeFileSync(join(extensionUri.fsPath, 'dist', 'page.js'), 'begin();');
writeFileSync(join(extensionUri.fsPath, 'dist', 'page.css'), 'main { color: red }');
afterAll(() => rmSync(extensionUri.fsPath, { recursive: true }));

const topology: TopologySnapshot = {
  id: 't1',
  name: 'orders',
  origin: 'created',
  shape: 'cluster',
  engineId: 'e',
  spec: undefined,
  state: 'complete',
  nodes: [],
  revision: 1,
};

function setUp(runPageCall = vi.fn(async () => {}), homes?: ReturnType<typeof createPanelBackends>) {
  const store = new TopologyStore();
  store.setEngineStatus({ kind: 'ready', name: 'default', version: '1' });
  store.setTopologies([topology]);
  const monitor = offlineMonitor({
    store,
    now: () => 5,
    setViewing: vi.fn(),
    connect: vi.fn(async () => ({}) as Engine),
  });
  const log = { ...silentLog, warn: vi.fn(), error: vi.fn() };
  const home = { monitor, dataSources: NO_RECORDS };
  const find = async () => {
    await monitor.connect();
    return home;
  };
  const kept = new Map<string, unknown>();
  const workspaceState = {
    get: (key: string) => kept.get(key),
    update: async (key: string, value: unknown) => void kept.set(key, value),
  };
  const panels = new DashboardPanels(
    { extensionUri, workspaceState } as never,
    homes ?? { backendOf: () => home, find, onChange: () => () => {} },
    runPageCall,
    log,
  );
  return { store, monitor, log, panels, runPageCall };
}

function only<T>(list: readonly T[]): T {
  expect(list).toHaveLength(1);
  return list[0] as T;
}

beforeEach(() => {
  openedPanels.length = 0;
  vi.useFakeTimers();
});
afterEach(() => vi.useRealTimers());

test('one panel per topology, with the title, a strict CSP and all that it needs in it', () => {
  const { panels } = setUp();
  panels.open('t1');
  panels.open('t1');
  const panel = only(openedPanels);
  expect(panel.reveal).toHaveBeenCalledOnce();
  expect(panel.title).toBe('orders');
  expect(panel.webview.options).toEqual({
    enableScripts: true,
    localResourceRoots: [],
  });
  expect(panel.webview.html).toMatch(/default-src (&#39;|')none/);
  expect(panel.webview.html).toContain('lang="zh-cn"');
  expect(panel.webview.html).toContain('begin();</script>');
  expect(panel.webview.html).toContain('data-style="main { color: red }"');
  expect(panel.webview.html).not.toContain('unsafe');
});

test('nothing is sent before the page is ready; then it is hydrated, and changes travel together', () => {
  const { panels, store } = setUp();
  panels.open('t1');
  const panel = only(openedPanels);
  vi.advanceTimersByTime(500);
  expect(panel.sent).toEqual([]);
  panel.say({ kind: 'ready' });
  expect(panel.sent.map((m) => m.kind)).toEqual(['hydrate']);
  expect(panel.sent[0]).toMatchObject({ translations: { Stop: '停止' }, engineName: 'default' });
  store.setTopologies([{ ...topology, state: 'incomplete' }]);
  store.setTopologies([{ ...topology, state: 'creating' }]);
  vi.advanceTimersByTime(150);
  expect(panel.sent.map((m) => m.kind)).toEqual(['hydrate', 'update']);
  store.setTopologies([]);
  vi.advanceTimersByTime(150);
  expect(panel.sent.at(-1)).toEqual({ kind: 'gone' });
});

test('a hidden panel asks for nothing and is sent nothing; shown again it is hydrated when ready', () => {
  const { panels, store, monitor } = setUp();
  panels.open('t1');
  const panel = only(openedPanels);
  expect(monitor.setViewing).toHaveBeenLastCalledWith('panel:t1', 't1');
  panel.say({ kind: 'ready' });
  panel.turn(false);
  expect(monitor.setViewing).toHaveBeenLastCalledWith('panel:t1', undefined);
  store.setTopologies([{ ...topology, state: 'creating' }]);
  vi.advanceTimersByTime(500);
  expect(panel.sent).toHaveLength(1);
  panel.turn(true);
  panel.say({ kind: 'ready' });
  expect(panel.sent.map((m) => m.kind)).toEqual(['hydrate', 'hydrate']);
  panel.dispose();
  expect(monitor.setViewing).toHaveBeenLastCalledWith('panel:t1', undefined);
});

test('every call gets a reply: on success, on a failure with remedies, on cancellation, and on a bug', async () => {
  const call = { name: 'topology', action: 'verify' } as const;
  const showLog = vi.fn(async () => {});
  const outcomes = [
    undefined,
    new PageFailure('It could not be done: no space. Free some.', [{ title: 'Show Log', run: showLog }]),
    new Cancelled(),
    new TypeError('oops'),
  ];
  const { panels, runPageCall, log } = setUp(
    vi.fn(async () => {
      const outcome = outcomes.shift();
      if (outcome) throw outcome;
    }),
  );
  panels.open('t1');
  const panel = only(openedPanels);
  for (let id = 1; id <= 4; id++) panel.say({ kind: 'call', id, call });
  await vi.waitFor(() => expect(panel.sent).toHaveLength(4));
  expect(runPageCall).toHaveBeenCalledWith('t1', call);
  expect(panel.sent).toEqual([
    { kind: 'reply', id: 1, result: { ok: true } },
    {
      kind: 'reply',
      id: 2,
      result: {
        ok: false,
        message: 'It could not be done: no space. Free some.',
        remedies: [{ id: 0, title: 'Show Log' }],
      },
    },
    { kind: 'reply', id: 3, result: { ok: true } },
    { kind: 'reply', id: 4, result: { ok: false, message: 'oops' } },
  ]);
  expect(log.error).toHaveBeenCalledOnce();
  panel.say({ kind: 'call', id: 5, call: { name: 'remedy', id: 0 } });
  await vi.waitFor(() => expect(panel.sent.at(-1)).toEqual({ kind: 'reply', id: 5, result: { ok: true } }));
  expect(showLog).toHaveBeenCalledOnce();
});

test('a page is told every 10 s that its call is being worked on, until it is answered', async () => {
  let finish = () => {};
  const { panels } = setUp(vi.fn(() => new Promise<void>((resolve) => (finish = resolve))));
  panels.open('t1');
  const panel = only(openedPanels);
  panel.say({ kind: 'call', id: 1, call: { name: 'topology', action: 'drill' } });
  await vi.dynamicImportSettled();
  await vi.advanceTimersByTimeAsync(200_000);
  expect(panel.sent).toEqual(Array.from({ length: 20 }, () => ({ kind: 'working', id: 1 })));
  finish();
  await vi.advanceTimersByTimeAsync(60_000);
  expect(panel.sent.slice(20)).toEqual([{ kind: 'reply', id: 1, result: { ok: true } }]);
});

test('a page is told when a dialog opens and when it closes', async () => {
  setUp(vi.fn()).panels.open('t1');
  await expect(askInDialog('Go?', undefined, 'Go')).rejects.toBeInstanceOf(Cancelled);
  expect(only(openedPanels).sent).toEqual([true, false].map((isAsking) => ({ kind: 'asking', isAsking })));
});

test('a page that was made anew is not given the reply to a call of the one before', async () => {
  const finish: (() => void)[] = [];
  const { panels } = setUp(vi.fn(() => new Promise<void>((resolve) => finish.push(resolve))));
  panels.open('t1');
  const panel = only(openedPanels);
  panel.say({ kind: 'call', id: 1, call: { name: 'topology', action: 'drill' } });
  await vi.dynamicImportSettled();
  panel.turn(false);
  panel.turn(true);
  panel.say({ kind: 'call', id: 1, call: { name: 'topology', action: 'verify' } });
  await vi.dynamicImportSettled();
  finish[0]?.();
  await vi.advanceTimersByTimeAsync(0);
  expect(panel.sent).toEqual([]);
  finish[1]?.();
  await vi.advanceTimersByTimeAsync(0);
  expect(panel.sent).toEqual([{ kind: 'reply', id: 1, result: { ok: true } }]);
});

test.each([
  undefined,
  null,
  'ready',
  { kind: 'call', id: 'x' },
  { kind: 'call', id: 1, call: { name: 'exec' } },
  { kind: 'call', id: 1, call: null },
  { kind: 'refused', why: {} },
  [],
])('a message that is not in the protocol is refused and logged: %j', async (message) => {
  const { panels, log, runPageCall } = setUp();
  panels.open('t1');
  only(openedPanels).say(message);
  await vi.dynamicImportSettled();
  expect(log.warn).toHaveBeenCalledOnce();
  expect(runPageCall).not.toHaveBeenCalled();
});

test('what the page refuses is logged, on one line, and not as often as it comes', () => {
  const { panels, log, monitor } = setUp();
  let now = 5;
  vi.spyOn(monitor, 'now').mockImplementation(() => now);
  panels.open('t1');
  for (let i = 0; i < 50; i++)
    only(openedPanels).say({ kind: 'refused', why: `malformed\n"${'x'.repeat(500)}"` });
  expect(log.warn).toHaveBeenCalledOnce();
  expect(log.warn).toHaveBeenLastCalledWith(
    expect.stringMatching(/^panel t1: the page refused .*: malformed "x+$/),
  );
  expect(log.warn.mock.lastCall?.[0].length).toBeLessThan(250);
  now += 20_000;
  only(openedPanels).say({ kind: 'refused', why: 'again' });
  expect(log.warn).toHaveBeenLastCalledWith(expect.stringContaining('again (and 49 more'));
});

test('a panel is restored after a reload, and connects; one without a topology is closed', async () => {
  const { monitor, panels } = setUp();
  const restored = fakePanel('orders');
  await restoring.serializer?.deserializeWebviewPanel(restored, { topologyId: 't1' });
  expect(monitor.connect).toHaveBeenCalledOnce();
  expect(restored.webview.options).toEqual({ enableScripts: true, localResourceRoots: [] });
  restored.say({ kind: 'ready' });
  expect(restored.sent.map((m) => m.kind)).toEqual(['hydrate']);
  panels.open('t1');
  expect(openedPanels).toHaveLength(0);
  for (const state of [undefined, { topologyId: 7 }, { topologyId: 't1' }]) {
    const closed = fakePanel();
    await restoring.serializer?.deserializeWebviewPanel(closed, state);
    expect(closed.disposed).toBe(true);
  }
});

test('a dashboard moves to the engine that has its topology, also if that is reached later', async () => {
  const sessions = sessionsWith('other');
  const [current, other] = sessions.all;
  const { panels } = setUp(undefined, createPanelBackends(sessions, NO_RECORDS.migrations));
  const panel = fakePanel('orders');
  await restoring.serializer?.deserializeWebviewPanel(panel, { topologyId: 't1' });
  const shown = () => {
    panel.say({ kind: 'ready' });
    return panel.sent.findLast(({ kind }) => kind !== 'engine');
  };
  put(other, on('t1', 'c1'));
  expect(shown()).toMatchObject({ snapshot: { id: 't1' } });

  // `docker context use other`: what the current engine says of it is newer from now on.
  put(current, { ...on('t1', 'c1'), state: 'incomplete' });
  expect(shown()).toMatchObject({ snapshot: { state: 'incomplete' } });
  put(current);
  expect(shown()).toMatchObject({ snapshot: { state: 'complete' } });
  panels.dispose();
  sessions.dispose();
});

test('a dashboard begins with the table if that was chosen last', () => {
  const { panels } = setUp();
  panels.open('t1');
  expect(only(openedPanels).webview.html).not.toContain('data-as-table');
  only(openedPanels).say({ kind: 'showTable', asTable: true });
  only(openedPanels).dispose();
  panels.open('t1');
  expect(openedPanels.at(-1)?.webview.html).toContain('data-as-table');
});

test('the dashboard of a removed topology goes to the next one of its name, not to one that was there before', () => {
  const { panels, store } = setUp();
  const other = { ...topology, id: 'found', origin: 'discovered' } as const;
  store.setTopologies([topology, other]);
  panels.open('t1');
  const panel = only(openedPanels);
  panel.say({ kind: 'ready' });
  store.setTopologies([other]);
  vi.advanceTimersByTime(150);
  expect(panel.sent.at(-1)).toEqual({ kind: 'gone' });

  store.setTopologies([other, { ...topology, id: 't2', state: 'creating' }]);
  panel.say({ kind: 'ready' });
  expect(panel.sent.at(-1)).toMatchObject({ kind: 'hydrate', snapshot: { id: 't2' } });
  panels.open('t2');
  expect(only(openedPanels).reveal).toHaveBeenCalledOnce();
  panel.dispose();
  panels.open('t2');
  expect(openedPanels).toHaveLength(2);
});

test('what a command wants shown is sent once, after what the page needs to know for it', () => {
  const { panels } = setUp();
  panels.open('t1', { drillFaultAt: 7 });
  const panel = only(openedPanels);
  vi.advanceTimersByTime(150);
  expect(panel.sent).toEqual([]);
  panel.say({ kind: 'ready' });
  expect(panel.sent.map((m) => m.kind)).toEqual(['hydrate', 'open']);
  expect(parseMessageToPage(panel.sent[1])).toEqual({ kind: 'open', drillFaultAt: 7 });
  panel.say({ kind: 'ready' });
  expect(panel.sent.map((m) => m.kind)).toEqual(['hydrate', 'open', 'hydrate']);
});

test.each<PageCall>([
  { name: 'node', node: 't1/a', action: 'drill', fault: 'freeze' },
  { name: 'report', action: 'saveReport', drill: 7 },
])('what the page asks for arrives as it was sent: $name', async (call) => {
  const { panels, runPageCall } = setUp();
  panels.open('t1');
  only(openedPanels).say({ kind: 'call', id: 1, call });
  await vi.dynamicImportSettled();
  expect(runPageCall).toHaveBeenCalledWith('t1', call);
});

test('a call that arrives as its dashboard is closed opens no console', async () => {
  const { panels, runPageCall } = setUp();
  panels.open('t1');
  only(openedPanels).say({ kind: 'call', id: 1, call: { name: 'console', action: 'replay' } });
  panels.dispose();
  await vi.dynamicImportSettled();
  expect(runPageCall).not.toHaveBeenCalled();
});

test('engine trouble is told with its cause', () => {
  const { panels, store } = setUp();
  panels.open('t1');
  const panel = only(openedPanels);
  panel.say({ kind: 'ready' });
  const failure = new Failure(text('The engine is not responding'), { why: 'ECONNRESET' });
  store.setEngineStatus({ kind: 'unavailable', name: 'default', failure });
  vi.advanceTimersByTime(150);
  expect(panel.sent.at(-1)).toMatchObject({ kind: 'engine', engineError: { args: [{}, 'ECONNRESET'] } });
});

test('the tab of a removed topology closes, but not one whose engine was switched', () => {
  const { panels, store } = setUp();
  panels.open('t1');
  only(openedPanels).say({ kind: 'ready' });
  store.clear();
  store.setEngineStatus({ kind: 'ready', name: 'other', version: '1' });
  store.setTopologies([]);
  vi.advanceTimersByTime(60_000);
  expect(only(openedPanels).disposed).toBe(false);
  store.setTopologies([topology]);
  store.setTopologies([]);
  vi.advanceTimersByTime(3000);
  expect(only(openedPanels).disposed).toBe(true);
});

test('a page that does not load gets new HTML, then new panels, and at last all the time it needs', () => {
  const { panels } = setUp();
  panels.open('t1', { drillFaultAt: 7 });
  const first = only(openedPanels);
  const { html } = first.webview;
  vi.advanceTimersByTime(5000);
  expect(only(openedPanels).webview.html).not.toBe(html);
  expect(first.webview.html).toContain('hydrate');
  vi.advanceTimersByTime(3_600_000);
  expect(openedPanels.map(({ disposed }) => disposed)).toEqual([true, true, false]);
  const last = only(openedPanels.slice(2));
  last.say({ kind: 'ready' });
  expect(last.sent.at(-1)).toEqual({ kind: 'open', drillFaultAt: 7 });
  panels.open('t1');
  expect(last.reveal).toHaveBeenCalledOnce();
});

test.each<[string, (panel: ReturnType<typeof fakePanel>) => void]>([
  ['has loaded', (panel) => panel.say({ kind: 'ready' })],
  ['is hidden', (panel) => panel.turn(false)],
  ['is closed', (panel) => panel.dispose()],
])('a page that %s is not loaded again', (_, act) => {
  setUp().panels.open('t1');
  const panel = only(openedPanels);
  act(panel);
  const { html } = panel.webview;
  vi.advanceTimersByTime(3_600_000);
  expect(only(openedPanels).webview.html).toBe(html);
});

test('a page that does not load when its tab is shown again is loaded again', () => {
  setUp().panels.open('t1');
  const panel = only(openedPanels);
  panel.say({ kind: 'ready' });
  panel.turn(false);
  panel.turn(true);
  const { html } = panel.webview;
  vi.advanceTimersByTime(5000);
  expect(panel.webview.html).not.toBe(html);
});

test('a reload of the window and Open Dashboard close a report, but switching tabs does not', async () => {
  const { panels } = setUp();
  const panel = fakePanel('orders');
  const requestedViews = () => panel.sent.splice(0).filter(({ kind }) => kind === 'open');
  await restoring.serializer?.deserializeWebviewPanel(panel, { topologyId: 't1', drill: 7 });
  panel.say({ kind: 'ready' });
  expect(requestedViews()).toEqual([{ kind: 'open', closesReport: true }]);
  panel.turn(false);
  panel.turn(true);
  panel.say({ kind: 'ready' });
  expect(requestedViews()).toEqual([]);
  panels.open('t1');
  vi.advanceTimersByTime(150);
  expect(requestedViews()).toEqual([{ kind: 'open', closesReport: true }]);
});
