import { expect, test } from 'vitest';
import type { Finding } from '../../src/core/model/rules/rule';
import { text } from '../../src/core/model/text';
import { evaluateRulesWithoutDelay } from '../../src/diagnosis/findings/evaluate-rules';
import { NO_CONSOLE, type Opened, pages } from './open-page';
import { button, calls, header, headerWords, sidePanel } from './parts';
import { clusterWithHole } from './snapshots/cluster';
import { NOW } from './snapshots/nodes';
import { replication, withNode } from './snapshots/replication';
import { paused } from './snapshots/states';

const { open } = pages();
const item = (o: Opened, i: number) => sidePanel(o).locator('.finding').nth(i);
const openFindings = (o: Opened) => button(header(o), /findings?$|suggestions?$/).click();

const made = (change: Partial<Finding>): Finding => ({
  id: 'rule/x',
  rule: 'rule',
  subjectKey: 'x',
  severity: 'warning',
  what: text('Something is wrong with {0}', 'cache-6380'),
  why: text('It matters.'),
  nodes: [],
  evidence: [{ node: 'cache-6380', content: 'slave_read_only:0' }],
  remedy: { kind: 'advice', text: text('Do something.') },
  since: NOW,
  ...change,
});

test('the findings button appears only with findings, and the worst is the headline and opens in the side panel', async () => {
  const o = await open();
  const hole = { ...clusterWithHole(), spec: undefined };
  await o.show(replication());
  expect(await button(header(o), /finding/).count()).toBe(0);
  await o.send({ kind: 'findings', findings: [made({ severity: 'info' })] });
  expect(await button(header(o), '1 suggestion').count()).toBe(1);
  expect(await header(o).getAttribute('class')).toBe('header ok');
  await o.send({ kind: 'findings', findings: [made({})] });
  expect((await headerWords(o)).says).toBe('Something is wrong with cache-6380');
  await o.show(hole);
  await o.send({ kind: 'findings', findings: [...evaluateRulesWithoutDelay(hole, NOW), made({})] });
  await button(header(o), '2 findings').click();
  const first = await item(o, 0).textContent();
  expect(first).toContain('540 slots are unassigned: 5461–6000');
  expect(first).toContain('cluster_slots_assigned:15844');
  expect(first).toContain('Assign each slot to the node that holds its keys');
  expect(await item(o, 1).locator('.body').count()).toBe(0);
  await o.send({ kind: 'findings', findings: [] });
  await expect.poll(() => sidePanel(o).textContent()).toContain('Nothing is wrong.');
  expect(await o.offences()).toEqual([]);
  await o.close();
});

test('suggestions do not count as findings, and a finding marks its node as in the tree', async () => {
  const o = await open();
  await o.show(replication());
  const findings = [made({ nodes: ['cache/cache-6380'] }), made({ id: 'b', severity: 'info' })];
  await o.send({ kind: 'findings', findings });
  await button(header(o), '1 finding').waitFor();
  expect(await o.page.locator('.shape .node.warning').allTextContents()).toEqual([
    expect.stringContaining('Something is wrong with cache-6380'),
  ]);
  await o.close();
});

test('a finding unfolds by keyboard and stays so while the page is updated', async () => {
  const o = await open();
  const snapshot = replication(2);
  await o.show(snapshot);
  const two = [made({ id: 'a', severity: 'error' }), made({ id: 'b' })];
  await o.send({ kind: 'findings', findings: two });
  await openFindings(o);
  const unfold = item(o, 1).locator('button.unfold');
  expect(await unfold.getAttribute('aria-expanded')).toBe('false');
  await unfold.focus();
  await o.page.keyboard.press('Enter');
  expect(await unfold.getAttribute('aria-expanded')).toBe('true');
  await o.send({ kind: 'findings', findings: two.map((f) => ({ ...f })) });
  await expect.poll(() => item(o, 1).locator('.body').textContent()).toContain('It matters.');
  await expect.poll(() => item(o, 1).locator('dt').textContent()).toBe('cache-6380 reports');
  await o.page.keyboard.press('Enter');
  expect(await item(o, 1).locator('.body').count()).toBe(0);
  await o.close();
});

test('a finding stays as it is when a worse one comes above it, and begins anew when it comes back', async () => {
  const o = await open();
  await o.show(replication(2));
  const [a, b] = [made({ id: 'a' }), made({ id: 'b' })];
  const send = (found: readonly Finding[]) => o.send({ kind: 'findings', findings: found });
  const states = () =>
    sidePanel(o)
      .locator('button.unfold')
      .evaluateAll((all) => all.map((e) => e.getAttribute('aria-expanded')));
  await send([a, b]);
  await openFindings(o);
  await item(o, 1).locator('button.unfold').click();
  const worse = made({ id: 'worse', severity: 'error' });
  await send([worse, a, b]);
  expect(await states()).toEqual(['true', 'true', 'true']);
  await send([worse, a]);
  await send([worse, a, b]);
  expect(await states()).toEqual(['true', 'true', 'false']);
  await o.close();
});

test('many findings of one kind are one row, which unfolds by keyboard to each with its own repair', async () => {
  const o = await open();
  const snapshot = withNode(replication(3), 'cache-6380', paused);
  await o.show(snapshot);
  const [own] = evaluateRulesWithoutDelay({ ...snapshot, spec: undefined }, NOW);
  const alike = ['a', 'b', 'c'].map((id) =>
    made({ id, ...(own && { remedy: own.remedy }), what: text('{0} is paused', id) }),
  );
  await o.send({ kind: 'findings', findings: [made({ id: 'other', rule: 'other' }), ...alike] });
  await openFindings(o);
  const rows = sidePanel(o).locator('.findings > .finding');
  expect(await rows.count()).toBe(2);
  const unfold = rows.nth(1).locator('button.unfold').first();
  expect(await unfold.textContent()).toBe('warning: a is paused (and 2 more)');
  await unfold.focus();
  await o.page.keyboard.press('Enter');
  expect(await unfold.getAttribute('aria-expanded')).toBe('true');
  await o.page.keyboard.press('Tab');
  await o.page.keyboard.press('Tab');
  await o.page.keyboard.press('Tab');
  await o.page.keyboard.press('Enter');
  await button(rows.nth(1), 'Repair…').last().click();
  expect((await calls(o)).at(-1)).toMatchObject({ action: 'fix', finding: 'b' });
  await o.send({ kind: 'findings', findings: alike.slice(1) });
  await expect.poll(() => rows.count()).toBe(2);
  expect(await o.offences()).toEqual([]);
  await o.close();
});

test('what can be done from here has a button, and all findings are copied with another', async () => {
  const o = await open(NO_CONSOLE);
  const snapshot = withNode(replication(3), 'cache-6380', paused);
  await o.show(snapshot);
  await o.send({
    kind: 'findings',
    findings: evaluateRulesWithoutDelay({ ...snapshot, spec: undefined }, NOW),
  });
  expect((await headerWords(o)).says).toBe('cache-6380 is paused');
  await openFindings(o);
  await button(sidePanel(o), 'Repair…').click();
  await o.send({ kind: 'reply', id: 1, result: { ok: true } });
  await button(sidePanel(o), 'Copy Diagnostics').click();
  expect(await calls(o)).toEqual([
    { id: 1, name: 'topology', action: 'fix', finding: 'paused/cache/cache-6380' },
    { id: 2, name: 'topology', action: 'copyDiagnosis' },
  ]);
  await o.close();
});

test('what servers say is text, never HTML', async () => {
  const o = await open();
  await o.show(replication());
  const words = '<img src=x onerror=alert(1)> [x](http://evil)';
  await o.send({ kind: 'findings', findings: [made({ evidence: [{ node: words, content: words }] })] });
  await openFindings(o);
  await expect.poll(() => item(o, 0).locator('dd').textContent()).toBe(words);
  expect(await sidePanel(o).locator('img, a').count()).toBe(0);
  expect(await o.offences()).toEqual([]);
  await o.close();
});

test.each([
  ['dark', 1100],
  ['light', 1100],
  ['dark', 420],
] as const)('findings fit without horizontal scrolling in the %s theme at %i px', async (theme, width) => {
  const o = await open({ theme, width });
  const hole = { ...clusterWithHole(), spec: undefined };
  await o.show(hole);
  const more = [
    made({ id: 'w' }),
    made({
      id: 'i',
      severity: 'info',
      what: text('Replicas are distributed unevenly: {0} to {1} per master', 1, 3),
    }),
  ];
  await o.send({ kind: 'findings', findings: [...evaluateRulesWithoutDelay(hole, NOW), ...more] });
  await openFindings(o);
  await item(o, 1).locator('button.unfold').click();
  await o.page.screenshot({ path: `test-results/page/findings-${theme}-${width}.png` });
  const wide = await o.page.evaluate(() => document.documentElement.scrollWidth <= window.innerWidth);
  expect(wide).toBe(true);
  await o.close();
});
