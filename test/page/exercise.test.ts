import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { evaluateRulesWithoutDelay } from '../../src/diagnosis/findings/evaluate-rules';
import { tooFewMastersRule } from '../../src/diagnosis/findings/outlook/failover-readiness';
import { withExerciseManualMode } from '../../src/learn/exercises/manual-mode';
import type { PageSnapshot } from '../../src/protocol';
import { master, observed, replica, topology } from '../fixtures/offline/observed';
import { loadAxe, violations } from './axe';
import { outOfView } from './cut-off';
import { type Opened, pages } from './open-page';
import { calls } from './parts';
import { cluster } from './snapshots/cluster';
import { masterAnswer, NOW } from './snapshots/nodes';
import { sentinel, sentinelNode, view } from './snapshots/sentinel';

const { open } = pages();

const assigningSlots = (): PageSnapshot => ({
  ...cluster({ name: 'learn', slots: [[[0, 5460]], [], []] }),
  exercise: { shape: 'cluster', done: 2 },
});

/** Asks for the hint or the commands, and confirms that this was recorded. */
async function askFor(o: Opened, help: 'hint' | 'solution'): Promise<void> {
  await o.page
    .locator('.exercise [aria-expanded]')
    .nth(help === 'hint' ? 0 : 1)
    .click();
  const call = (await calls(o)).at(-1);
  expect(call).toMatchObject({ name: 'step', action: 'help', help });
  await o.send({ kind: 'reply', id: call?.id, result: { ok: true } });
}

test('hint and commands appear on request, and only the missing commands', async () => {
  const opened = await open();
  const { page, show, sent, close } = opened;
  await show(assigningSlots());
  await expect
    .poll(() => page.locator('.says').textContent())
    .toBe('Exercise, step 3 of 4: Assign all slots');
  expect(await page.locator('.exercise').textContent()).not.toContain('ADDSLOTS');
  await askFor(opened, 'hint');
  expect(await page.locator('.clue').textContent()).toContain('ADDSLOTSRANGE');
  await askFor(opened, 'solution');
  await expect
    .poll(() => page.locator('.typed code').allTextContents())
    .toEqual(['CLUSTER ADDSLOTSRANGE 5461 10922', 'CLUSTER ADDSLOTSRANGE 10923 16383']);
  await page.getByRole('button', { name: 'Do It for Me' }).click();
  expect((await sent()).at(-1)).toMatchObject({ call: { action: 'doExerciseStep' } });
  await close();
});

test('a master name from a server stays text, and one word of its command', async () => {
  const opened = await open();
  const { page, show, close } = opened;
  const whole = sentinel();
  const nodes = [
    ...whole.nodes.slice(0, 3),
    sentinelNode(0, [view({ self: 0, masterName: '<b>my master' })]),
  ];
  await show({ ...whole, nodes, exercise: { shape: 'sentinel', done: 1 } });
  await askFor(opened, 'solution');
  expect(await page.locator('.typed code').first().textContent()).toBe('SENTINEL REMOVE "<b>my master"');
  await close();
});

test('nodes that are yet to be connected have no broken link between them', async () => {
  const { page, show, close } = await open();
  const whole = sentinel();
  const masters = whole.nodes.slice(0, 3).map((node) => ({ ...node, pollResult: masterAnswer(0, []) }));
  await show({
    ...whole,
    nodes: [...masters, sentinelNode(0, [])],
    exercise: { shape: 'sentinel', done: 0 },
  });
  await page.locator('.exercise').waitFor();
  expect(await page.locator('.flow:visible').count()).toBe(0);
  await close();
});

test('a node that replicates itself gets one warning', async () => {
  const { page, show, send, close } = await open();
  const answers = [replica(0, 'down'), replica(0, 'down'), master()];
  const muddled: PageSnapshot = {
    ...topology(
      'replication',
      answers.map((answer, i) => observed(i, answer)),
    ),
    exercise: { shape: 'replication', done: 0 },
  };
  const findings = evaluateRulesWithoutDelay({ ...muddled, spec: undefined }, NOW);
  expect(findings.map(({ rule }) => rule)).toContain('link-to-itself');
  await show(muddled);
  await send({ kind: 'findings', findings });
  await page.screenshot({ path: 'test-results/page/exercise-itself.png' });
  expect(await page.locator('.exercise .mistake').allTextContents()).toEqual([
    expect.stringContaining('n0 is set to replicate itself'),
  ]);
  expect(await page.locator('.says').textContent()).toMatch(/^Exercise, step 1 of/);
  await close();
});

test.each([
  ['dark', { theme: 'dark' }],
  ['light', { theme: 'light' }],
  ['narrow', { width: 420 }],
  ['chinese', { lang: 'zh-cn' }],
] as const)('the steps fit and are accessible: %s', async (look, options) => {
  const opened = await open(options);
  const { page, show, offences, close } = opened;
  await show(
    assigningSlots(),
    look === 'chinese' ? JSON.parse(readFileSync('l10n/bundle.l10n.zh-cn.json', 'utf8')) : {},
  );
  for (const help of ['hint', 'solution'] as const) await askFor(opened, help);
  await page.locator('.commands').waitFor();
  await page.screenshot({ path: `test-results/page/exercise-${look}.png`, fullPage: true });
  expect(await page.evaluate(() => document.documentElement.scrollWidth - innerWidth)).toBeLessThanOrEqual(0);
  await loadAxe(opened);
  expect(await violations(opened)).toEqual([]);
  expect(await offences()).toEqual([]);
  await close();
});

test('a wrong MEET from a terminal stays explained after the node has given up', {
  tags: ['long'],
}, async () => {
  const { page, show, close } = await open();
  const calm: PageSnapshot = { ...cluster({ name: 'learn' }), exercise: { shape: 'cluster', done: 0 } };
  const nodes = calm.nodes.map((node, i) => {
    const { pollResult: answer } = node;
    if (i > 0 || answer.kind !== 'data' || !answer.cluster?.peers[1]) return node;
    const stranger = { ...answer.cluster.peers[1], id: 'new', ip: '127.0.0.1', flags: ['handshake'] };
    return {
      ...node,
      pollResult: { ...answer, cluster: { ...answer.cluster, peers: [...answer.cluster.peers, stranger] } },
    };
  });
  await show({ ...calm, nodes });
  await show(calm);
  expect(await page.locator('.mistake').textContent()).toContain('127.0.0.1 is the container itself');
  await close();
});

test('in a topology called “sentinel”, the sentinels’ cards keep their whole names', {
  tags: ['long'],
}, async () => {
  const { page, show, close } = await open();
  const nodes = sentinel().nodes.map((node) => ({ ...node, name: node.name.replace('sessions-s', 's') }));
  await show({ ...sentinel(), name: 'sentinel', nodes });
  expect(await page.locator('.watchmen .name').allInnerTexts()).toContain('sentinel-1');
  await close();
});

test('after the last step, an open finding takes the place of “All steps are done”', async () => {
  const { page, show, send, close } = await open();
  const done: PageSnapshot = {
    ...cluster({ name: 'learn', slots: [[[0, 5460]], [[5461, 16383]], []] }),
    exercise: { shape: 'cluster', done: 4 },
  };
  await show(done);
  await send({
    kind: 'findings',
    findings: evaluateRulesWithoutDelay(withExerciseManualMode({ ...done, spec: undefined }), NOW, [
      tooFewMastersRule,
    ]),
  });
  const said = await page.locator('.exercise').textContent();
  expect(said).toContain('No replica can be elected');
  expect(said).not.toContain('All steps are done');
  expect(await page.locator('.says').textContent()).toBe('The topology has a problem');
  await close();
});

// The page's sizes in windows of 1024×700 and 1440×900, with the side bar open.
test.each(
  (['dark', 'light', 'hc-black'] as const).flatMap((theme) => [
    [theme, 676, 610] as const,
    [theme, 1092, 810] as const,
  ]),
)('task, feedback and buttons are in sight: %s, %i×%i', { tags: ['long'] }, async (theme, width, height) => {
  const isChinese = theme !== 'light';
  const { page, show, close } = await open({ theme, width, height, lang: isChinese ? 'zh-cn' : 'en' });
  const unfair: PageSnapshot = {
    ...assigningSlots(),
    nodes: cluster({ name: 'learn', slots: [[[0, 16383]], [], []] }).nodes,
  };
  await show(unfair, isChinese ? JSON.parse(readFileSync('l10n/bundle.l10n.zh-cn.json', 'utf8')) : {});
  await page.screenshot({ path: `test-results/page/exercise-${theme}-${width}.png` });
  expect(await outOfView(page.locator('.header .task, .exercise :is(.mistake, .strip), .console'))).toEqual(
    [],
  );
  expect(await page.locator('.header .task, .exercise .mistake, .exercise .strip:not(.always)').count()).toBe(
    3,
  );
  await close();
});
