import type { Locator } from 'playwright-core';
import { expect, test } from 'vitest';
import { text } from '../../src/core/model/text';
import { IOREDIS_RECONNECT_CODE } from '../../src/topologies/connection-code/libraries/client-libraries';
import { loadAxe, violations } from './axe';
import { NO_CONSOLE, type Opened, pages } from './open-page';
import { button, calls, report, sidePanel } from './parts';
import { happened, many } from './snapshots/activity';
import { cluster } from './snapshots/cluster';
import {
  clusterDrill,
  curedProgram,
  drilled,
  drills,
  hungProgram,
  programs,
  sentinelDrill,
  watched,
} from './snapshots/drill';
import { withNode } from './snapshots/replication';
import { midFailover, sentinel } from './snapshots/sentinel';
import { stopped } from './snapshots/states';

const { open } = pages();

const verdict = (o: Opened) => report(o).getByRole('heading').first().textContent();
const focused = (o: Opened) =>
  o.page.evaluate(
    () => document.activeElement?.getAttribute('aria-label') ?? document.activeElement?.textContent,
  );

// biome-ignore lint/performance/useDomNodeTextContent: leaves out what is folded away
const visibleText = (part: Locator): Promise<string> => part.evaluate((e: HTMLElement) => e.innerText);

/** Figures by their labels. */
const figures = async (o: Opened): Promise<Record<string, string>> =>
  Object.fromEntries(
    await report(o)
      .locator('.figures > div:visible')
      .evaluateAll((all) => all.map((e) => [...e.children].map((part) => part.textContent))),
  );

test('a drill opens from the activity in the place of the picture, and Escape leads back to where it was opened', async () => {
  const o = await open();
  await o.show(sentinel(), {}, { activity: [...happened, ...drills] });
  expect(await button(sidePanel(o), 'Open Report').count()).toBe(3);
  await button(sidePanel(o), 'Open Report').first().focus();
  await o.page.keyboard.press('Enter');
  expect(await verdict(o)).toBe('Clients could not write for 6.2 s, and nothing was lost');
  expect(await o.page.locator('.header, .shape, .side-panel').count()).toBe(0);
  expect(await o.page.locator('header h1').textContent()).toBe('sessions');
  expect(await focused(o)).toBe('Back to the dashboard');
  expect(await figures(o)).toEqual({
    'Longest wait': '6.2 s',
    'Lost writes': '0',
    'Acknowledged writes': '2,020',
    'Failed writes': '125',
    'Master afterwards': 'sessions-6380',
  });
  for (const words of [
    'sessions-6379 was killed while clients were writing, and sessions-6380 took over.',
    'A failed write is not a lost one: the client got an error, and could try again.',
    'considered down after 5.0 s',
    'connect ECONNREFUSED 127.0.0.1:6379',
  ])
    expect(await report(o).textContent()).toContain(words);
  await o.page.keyboard.press('Escape');
  expect(await report(o).count()).toBe(0);
  expect(await focused(o)).toBe('Open Report');
  expect(await o.offences()).toEqual([]);
  await o.close();
});

test('a report begins at its top, and every way out of it leads to the top of the dashboard', async () => {
  const o = await open({ height: 500 });
  const activity = [...drills, ...many(40)];
  const scrolled = () => o.page.evaluate(() => scrollY);
  const waysOut = {
    arrow: () => button(report(o), 'Back to the dashboard').click(),
    escape: () => o.page.keyboard.press('Escape'),
    extension: () => o.send({ kind: 'open', closesReport: true }),
    details: () => o.send({ kind: 'open', detailsNodeId: 'sessions/sessions-6379' }),
    removal: () => o.show(sentinel(), {}, { activity: many(40) }),
  };
  for (const [way, leave] of Object.entries(waysOut)) {
    await o.show(sentinel(), {}, { activity });
    await o.page.evaluate(() => scrollTo(0, document.body.scrollHeight));
    if (await button(sidePanel(o), 'Open Report').count())
      await button(sidePanel(o), 'Open Report').last().click();
    else await o.send({ kind: 'open', drillFaultAt: sentinelDrill.at });
    expect(await scrolled(), way).toBe(0);
    await o.page.evaluate(() => scrollTo(0, document.body.scrollHeight));
    await leave();
    expect.soft(await scrolled(), way).toBe(0);
    expect.soft(await o.page.locator('[data-node]:focus').count(), way).toBe(1);
  }
  await o.close();
});

test('the chart marks the wait where writes stop, and the report breaks it down into its stages', async () => {
  const o = await open();
  await o.show(sentinel(), {}, { activity: drills });
  await o.send({ kind: 'open', drillFaultAt: sentinelDrill.at });
  const chart = report(o).getByRole('img');
  expect(await chart.getAttribute('aria-label')).toBe('Writes to sessions-6379 were interrupted for 6.2 s');
  const box = async (selector: string) => {
    const found = await report(o).locator(selector).first().boundingBox();
    if (!found) throw new Error(`${selector} is not drawn`);
    return found;
  };
  const [all, wait] = [await box('.writes'), await box('.writes .wait')];
  // The chart is 20 s long and begins a second before the fault.
  expect(wait.x - all.x).toBeCloseTo(all.width * (1.03 / 20), -1);
  expect(wait.width).toBeCloseTo(all.width * (6.2 / 20), -1);
  expect(await report(o).locator('.writes .wait').textContent()).toBe('6.2 s');
  const rows = await report(o).locator('.happened li').allTextContents();
  expect(rows).toEqual([
    'The sentinels wait for a reply 5.1 s',
    'The sentinels elect a leader, which chooses a replica 147 ms',
    'sessions-6380 is promoted 305 ms',
    'Clients find the new master 641 ms',
    'The fault is undone',
  ]);
  expect(await report(o).locator('.happened .longest').textContent()).toBe(rows[0]);
  await report(o).locator('summary').click();
  expect(await report(o).locator('details dt').count()).toBe(sentinelDrill.events.length);
  await o.close();
});

test('in a cluster each client has its own line, and the verdict names the one that waited the longest', async () => {
  const o = await open();
  await o.show(cluster(), {}, { activity: [drilled(clusterDrill)] });
  await o.send({ kind: 'open', drillFaultAt: clusterDrill.at });
  expect(await verdict(o)).toBe(
    'Clients could not write to orders-7000 for 7.4 s, and 3 acknowledged writes were lost',
  );
  expect(await report(o).locator('.whose').allTextContents()).toEqual([
    'orders-7000',
    'orders-7001',
    'orders-7002',
  ]);
  expect(await report(o).textContent()).toContain('had not fully recovered');
  // A form stands beside the picture.
  await o.send({ kind: 'open', form: 'reshard' });
  expect(await report(o).count()).toBe(0);
  await button(sidePanel(o), 'Cancel').click();
  expect(await report(o).count()).toBe(1);
  await o.close();
});

test('the report does not say that clients can write again if they are still waiting when the drill ends', async () => {
  const o = await open();
  const felt = sentinelDrill.felt.map((client) => ({ ...client, waits: [{ fromMs: 30, forMs: 19_010 }] }));
  await o.show(sentinel(), {}, { activity: [drilled({ ...sentinelDrill, felt })] });
  await o.send({ kind: 'open', drillFaultAt: sentinelDrill.at });
  expect(await verdict(o)).toContain('Clients could not write for 19 s');
  expect(await report(o).textContent()).not.toContain('Clients can write again');
  await o.close();
});

test('earlier drills are compared by their waits, and each leads to its own report', async () => {
  const o = await open();
  await o.show(sentinel(), {}, { activity: drills });
  await o.send({ kind: 'open', drillFaultAt: sentinelDrill.at });
  const runs = report(o).locator('.run');
  expect(await runs.locator('.n').allTextContents()).toEqual(['6.2 s', 'none', '31 s']);
  await runs.nth(1).click();
  expect(await verdict(o)).toBe('Clients were not affected, and nothing was lost');
  expect(await runs.nth(1).getAttribute('aria-current')).toBe('true');
  await o.close();
});

test('Compare shows two drills side by side, with the version and settings that differed', async () => {
  const o = await open();
  await o.show(sentinel(), {}, { activity: drills });
  await o.send({ kind: 'open', drillFaultAt: sentinelDrill.at });
  await button(report(o), 'Compare').click();
  const section = report(o).locator('.side-by-side');
  const rows = (selector: string): Promise<(string | null)[][]> =>
    section
      .locator(selector)
      .evaluateAll((all) => all.map((row) => [...row.children].map((cell) => cell.textContent)));
  expect(await section.getByRole('heading').textContent()).toBe(
    'Clients waited 25 s less in the later drill.',
  );
  expect(await rows('.differs')).toEqual([
    ['version', 'redis 7.0.15', 'redis 8.0.2'],
    ['down-after-milliseconds', '30000', '5000'],
  ]);
  expect(await rows('tr')).toContainEqual(['Longest wait', '31 s', '6.2 s']);
  expect(await section.getByRole('img').count()).toBe(2);
  expect(await section.getByRole('combobox').inputValue()).toBe(String(drills[0]?.drill?.at));
  await section.getByRole('combobox').selectOption(String(drills[1]?.drill?.at));
  expect(await rows('tr')).toContainEqual(['Longest wait', 'none', '6.2 s']);
  expect(await section.textContent()).toContain('settings were the same');
  expect(await o.offences()).toEqual([]);
  await loadAxe(o);
  expect(await violations(o)).toEqual([]);
  await button(report(o), 'Hide Comparison').click();
  expect(await section.count()).toBe(0);
  await o.close();
});

test('the extension copies and saves a report, a failure is shown, and Run Again targets the current master', async () => {
  const o = await open(NO_CONSOLE);
  await o.show(midFailover(), {}, { activity: drills });
  await o.send({ kind: 'open', drillFaultAt: sentinelDrill.at });
  await button(report(o), 'Copy as Markdown').click();
  const copied = { name: 'report', action: 'copyReport', drill: sentinelDrill.at };
  expect(await calls(o)).toEqual([{ id: 1, ...copied }]);
  await o.send({ kind: 'reply', id: 1, result: { ok: true } });
  await button(report(o), 'Save as File…').click();
  await o.send({ kind: 'reply', id: 2, result: { ok: false, message: '/x.md could not be written' } });
  await expect
    .poll(() => report(o).getByRole('status').textContent())
    .toContain('Save as File failed: /x.md could not be written');
  await button(report(o), 'Run Again').click();
  expect((await calls(o)).at(-1)).toEqual({
    id: 3,
    name: 'node',
    node: 'sessions/sessions-6380',
    action: 'drill',
    fault: 'kill',
  });
  await o.show(withNode(sentinel(), 'sessions-6379', stopped), {}, { activity: drills });
  expect(await button(report(o), 'Run Again').getAttribute('aria-disabled')).toBe('true');
  await o.close();
});

test('a failed script is reported although clients never waited, and Run Again repeats it on the topology', async () => {
  const o = await open();
  const script = { name: '<b>runbook.sh', fromMs: 0, tookMs: 1500, ending: 'exited', exitCode: 3 } as const;
  const felt = sentinelDrill.felt.map((client) => ({ ...client, waits: [], lost: 40 }));
  const rescue = { kind: 'unneeded', expect: sentinelDrill.rescue.expect } as const;
  const health = text('{0} is master', 'sessions-6380');
  await o.show(
    sentinel(),
    {},
    { activity: [drilled({ ...sentinelDrill, fault: 'none', rescue, felt, script, health })] },
  );
  await o.send({ kind: 'open', drillFaultAt: sentinelDrill.at });
  expect(await verdict(o)).toBe('Clients never had to wait, but 40 acknowledged writes were lost');
  expect(await visibleText(report(o))).toMatch(
    /Failed.*<b>runbook.sh did not succeed: it exited with code 3 after 1.5 s.*Health at the end: sessions-6380 is master.*CLIENT PAUSE/s,
  );
  await button(report(o), 'Run Again').click();
  expect(await calls(o)).toMatchObject([
    { name: 'topology', action: 'drillProgram', drill: sentinelDrill.at },
  ]);
  await o.close();
});

test('an open report is restored when its tab is shown again, and closes if its drill is no longer in the activity', async () => {
  const kept = { topologyId: 'sessions', drill: sentinelDrill.at };
  const o = await open({ kept });
  await o.show(sentinel(), {}, { activity: drills });
  expect(await verdict(o)).toContain('6.2 s');
  expect(await o.page.evaluate(() => window.kept)).toMatchObject(kept);
  await o.show(sentinel(), {}, { activity: [] });
  expect(await report(o).count()).toBe(0);
  await o.close();
});

test('it tells which of your programs came back, and what usually helps the others', async () => {
  const o = await open();
  await o.show(sentinel(), {}, { activity: [drilled({ ...sentinelDrill, programs })] });
  await o.send({ kind: 'open', drillFaultAt: sentinelDrill.at });
  const rows = await report(o)
    .locator('tbody tr')
    .evaluateAll((all) => all.map((row) => [...row.children].map((cell) => cell.textContent)));
  expect(rows).toEqual([
    [
      '✖errorbilling',
      '1 · ioredis 6.0.0 · from 172.30.4.1',
      '47 per second',
      '21 s',
      '0',
      'not back after 21 s: sessions-6379 refuses its commands (READONLY)',
      '735 × READONLY by sessions-6379',
    ],
    [
      '●okunnamed node-redis program at 172.30.4.1',
      '4 · node-redis 6.3.1 · as app · from 172.30.4.1',
      '1,210 per second',
      '6.4 s',
      '0',
      'back on sessions-6380',
      '',
    ],
  ]);
  expect(await report(o).textContent()).toContain('billing: it uses the fixed address of the old master.');
  await o.page.setViewportSize({ width: 500, height: 900 });
  const hidden = await report(o)
    .locator('.programs .scroller')
    .evaluate((e) => e.scrollWidth - e.clientWidth);
  expect(hidden, 'nothing has to be scrolled for').toBe(0);
  expect(await o.offences()).toEqual([]);
  await o.show(sentinel(), {}, { activity: [drilled({ ...sentinelDrill, programs: [] })] });
  await expect.poll(() => report(o).textContent()).toContain('None of your programs was connected.');
  await o.close();
});

test('headline, figures and chart are those of your program, after the line to copy; the test clients are folded', async () => {
  const o = await open();
  await o.show(sentinel(), {}, { activity: [drilled({ ...sentinelDrill, programs: [hungProgram] })] });
  await o.send({ kind: 'open', drillFaultAt: sentinelDrill.at });
  expect(await verdict(o)).toBe('shop hung, was interrupted for 37 s, and lost 371 writes.');
  expect(await visibleText(report(o))).toMatch(
    /Failed\s+shop hung.*failoverDetector: true.*Interrupted for/s,
  );
  expect(await figures(o)).toEqual({
    'Interrupted for': '37 s',
    'Lost writes': '371',
    'Master afterwards': 'sessions-6380',
  });
  expect(await report(o).getByRole('img').getAttribute('aria-label')).toMatch(/^shop: hung /);
  expect(await visibleText(report(o))).not.toMatch(/Refused commands|6\.2 s/);
  await report(o).locator('.fix code').first().click();
  expect(await o.page.evaluate(() => getSelection()?.toString())).toBe('failoverDetector: true');
  await report(o).locator('.fix code').last().click();
  expect(await o.page.evaluate(() => getSelection()?.toString())).toBe(IOREDIS_RECONNECT_CODE);
  await report(o).locator('.test-clients summary').click();
  expect(await visibleText(report(o))).toContain(
    'The test clients of the drill could not write for 6.2 s, and kept all their own writes.',
  );
  await loadAxe(o);
  expect(await violations(o)).toEqual([]);
  expect(await o.offences()).toEqual([]);
  await o.close();
});

test('Compare shows how your program has improved', async () => {
  const o = await open();
  const before = { ...sentinelDrill, at: sentinelDrill.at - 100_000, programs: [hungProgram] };
  await o.show(
    sentinel(),
    {},
    { activity: [before, { ...sentinelDrill, programs: [curedProgram] }].map(drilled) },
  );
  await o.send({ kind: 'open', drillFaultAt: sentinelDrill.at });
  await button(report(o), 'Compare').click();
  const section = report(o).locator('.side-by-side');
  expect(await visibleText(section)).toMatch(/6\.4 s instead of 37 s.*Lost writes\s+371\s+0/s);
  expect(await section.getByRole('img').allTextContents()).toEqual(['37 s', '6.4 s']);
  expect(await report(o).locator('.run .n').allTextContents()).toEqual(['6.4 s', '37 s']);
  await o.close();
});

test('a report on your programs without a drill opens from the activity too, and is copied', async () => {
  const o = await open();
  await o.show(sentinel(), {}, { activity: [watched] });
  await button(sidePanel(o), 'Open Report').click();
  expect(await verdict(o)).toBe('billing did not come back.');
  expect(await report(o).textContent()).toContain('sessions-6379 is down');
  expect(await report(o).locator('tbody tr').count()).toBe(2);
  await button(report(o), 'Copy as Markdown').click();
  expect(await calls(o)).toMatchObject([
    { name: 'report', action: 'copyReport', drill: watched.programs?.at },
  ]);
  expect(await o.offences()).toEqual([]);
  await o.page.keyboard.press('Escape');
  expect(await report(o).count()).toBe(0);
  await o.close();
});

test('the recommendation leads to the setting that clients waited for', async () => {
  const o = await open();
  for (const [snapshot, drill, setting] of [
    [sentinel(), sentinelDrill, 'downAfterMs'],
    [cluster(), clusterDrill, 'nodeTimeoutMs'],
  ] as const) {
    await o.show(snapshot, {}, { activity: [drilled(drill)] });
    await o.send({ kind: 'open', drillFaultAt: drill.at });
    await button(report(o), 'Change Settings…').click();
    const call = (await calls(o)).at(-1);
    expect(call).toMatchObject({ action: 'changeSettings', setting });
    await o.send({ kind: 'reply', id: call?.id, result: { ok: true } });
  }
  await o.close();
});

test('a report closes on request, and when the topology stops or starts', async () => {
  const o = await open();
  const running = sentinel();
  const allStopped = running.nodes.reduce((all, { name }) => withNode(all, name, stopped), running);
  await o.show(running, {}, { activity: drills });
  for (const close of [
    () => o.send({ kind: 'open', closesReport: true }),
    () => o.show(allStopped, {}, { activity: drills }),
    () => o.show(running, {}, { activity: drills }),
  ]) {
    await o.send({ kind: 'open', drillFaultAt: sentinelDrill.at });
    expect(await report(o).count()).toBe(1);
    await close();
    expect(await report(o).count()).toBe(0);
  }
  await o.close();
});

test('the error of an earlier drill is not shown on the report of the next', async () => {
  const o = await open(NO_CONSOLE);
  const nextDrill = { ...sentinelDrill, at: sentinelDrill.at + 60_000 };
  await o.show(sentinel(), {}, { activity: [drilled(sentinelDrill), { ...drilled(nextDrill), id: 'next' }] });
  await o.send({ kind: 'open', drillFaultAt: sentinelDrill.at });
  await button(report(o), 'Run Again').click();
  await o.send({ kind: 'reply', id: 1, result: { ok: false, message: 'The engine is busy' } });
  await expect.poll(() => report(o).textContent()).toContain('The engine is busy');
  await o.send({ kind: 'open', drillFaultAt: nextDrill.at });
  expect(await report(o).textContent()).not.toContain('The engine is busy');
  await o.close();
});
