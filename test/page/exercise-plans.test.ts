import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import type { ActivityEntry } from '../../src/core/model/activity-entry';
import { requireTopologyExists } from '../../src/core/model/failure';
import { text } from '../../src/core/model/text';
import { activityEventText } from '../../src/core/stored/event-texts';
import type { ExercisePlan } from '../../src/core/stored/exercise-plan';
import { BUNDLED_EXERCISES } from '../../src/learn/exercises/course';
import type { PageSnapshot } from '../../src/protocol';
import { loadAxe, violations } from './axe';
import { outOfView } from './cut-off';
import { type Opened, pages } from './open-page';
import { button, calls } from './parts';
import { clusterWithHole, movingSlots } from './snapshots/cluster';
import { type Happened, inExercise } from './snapshots/exercise';
import { NOW } from './snapshots/nodes';
import { replication, withNode } from './snapshots/replication';
import { sentinel, sentinelNode, view } from './snapshots/sentinel';
import { stopped } from './snapshots/states';

const { open } = pages();

const planNamed = (name: string): ExercisePlan => requireTopologyExists(BUNDLED_EXERCISES[name]);
const lostWrite = (...happened: Happened[]): PageSnapshot =>
  inExercise(replication(1, 'learn'), planNamed('lost-write'), ...happened);

const ANSWERED: Happened = { kind: 'answer', step: 0, choice: 2 };
const DONE: Happened[] = [
  ANSWERED,
  {
    kind: 'ran',
    step: 0,
    seen: [
      { node: '', line: 'docker pause learn-6380', reply: [] },
      { node: 'learn-6379', line: 'CLIENT KILL TYPE replica', reply: ['(integer) 1'] },
      { node: 'learn-6379', line: 'SET order:2 paid', reply: ['OK'] },
      { node: '', line: 'docker kill learn-6379', reply: [] },
      { node: '', line: 'docker unpause learn-6380', reply: [] },
      { node: 'learn-6380', line: 'REPLICAOF NO ONE', reply: ['OK'] },
    ],
  },
  { kind: 'done', step: 0, seen: [{ node: 'learn-6380', line: 'GET order:2', reply: ['(nil)'] }] },
];

const panelText = ({ page }: Opened): Promise<string> => page.locator('.exercise').innerText();
const lastCall = async (o: Opened) => (await calls(o)).at(-1);

test('a step is answered, run and read with the keyboard, and its first answer stands', async () => {
  const o = await open({ width: 676, height: 610 });
  const { page, show, send } = o;
  await show(lostWrite());
  expect(await panelText(o)).not.toMatch(/Run|SET order:2/);
  await page.getByRole('group', { name: 'What becomes of order:2?' }).getByRole('button').first().focus();
  await page.keyboard.press('Tab');
  await page.keyboard.press('Enter');
  expect(await lastCall(o)).toMatchObject({ action: 'answer', step: 0, choice: 2 });

  await show(lostWrite(ANSWERED));
  expect(await panelText(o)).not.toMatch(/right/);
  expect(await outOfView(page.locator('.step-buttons .btn'))).toEqual([]);
  expect(await page.locator('.planned li').allInnerTexts()).toEqual([
    'Pause learn-6380',
    'On learn-6379:\nCLIENT KILL TYPE replica\nSET order:2 paid',
    'Kill learn-6379',
    'Unpause learn-6380',
    'On learn-6380:\nREPLICAOF NO ONE',
  ]);
  for (const key of ['Tab', 'Enter', 'Tab', 'Enter']) await page.keyboard.press(key);
  expect((await calls(o)).map((call) => 'action' in call && call.action)).toEqual(['answer', 'run']);

  await send({ kind: 'step', status: { step: 0, progressMessage: text('Waiting. {0}', 'No link.') } });
  expect(await page.locator('.exercise').getByRole('status').innerText()).toBe('Waiting. No link.');
  for (const key of ['Enter', 'Tab', 'Enter']) await page.keyboard.press(key);
  expect((await calls(o)).slice(2)).toMatchObject([{ action: 'cancel' }]);
  await send({ kind: 'step', status: { step: 0, requestError: 'learn-6379 did not reply.' } });
  expect(await page.locator('.exercise').getByRole('alert').innerText()).toBe('learn-6379 did not reply.');

  await show(lostWrite(...DONE));
  expect(await page.locator('.exercise .done').innerText()).toMatch(
    /Your answer: .*new master has it\s+The right answer: .*lacks it.*GET order:2\s+\(nil\)\s+OK means only/s,
  );
  expect(await page.locator(':focus').innerText()).toContain('Crash after the OK');
  await page.keyboard.press('Enter');
  expect(await page.locator('.evidence').count()).toBe(0);
  await page.keyboard.press('Enter');
  expect(await page.locator('.evidence').count()).toBe(1);
  await o.close();
});

test('markup in any text stays text, and line breaks are kept', async () => {
  const o = await open();
  const markup = '<img src=x><i>a</i>\nb';
  const step = {
    title: markup,
    text: markup,
    question: { text: markup, choices: [markup, markup], answer: 1 },
    actions: [{ on: 'master', run: markup }],
    explanation: markup,
  };
  const plan: ExercisePlan = { title: markup, topology: { shape: 'replication' }, steps: [step, step] };
  const seen = [{ node: markup, line: markup, reply: [markup] }];
  await o.show(
    inExercise(replication(), plan, ANSWERED, { kind: 'done', step: 0, seen }, { ...ANSWERED, step: 1 }),
  );
  expect(await o.page.locator('[aria-current] > p.said').innerText()).toBe(markup);
  expect((await panelText(o)).split('<img src=x>')).toHaveLength(16);
  expect(await o.page.locator('img, .exercise i').count()).toBe(0);
  expect(await o.offences()).toEqual([]);
  await o.close();
});

test('help is shown only once it is recorded, and a solution goes into the console', async () => {
  const o = await open();
  const { page, show, send } = o;
  const panel = page.locator('.exercise');
  await show(inExercise(replication(2, 'learn'), planNamed('replica-login')));
  await send({ kind: 'step', status: { step: 0, checkFailureReason: text('No link.') } });
  expect(await panelText(o)).toContain('Not done yet: No link.');
  await button(panel, 'Hint').click();
  await send({ kind: 'reply', id: (await lastCall(o))?.id, result: { ok: false, message: 'No engine.' } });
  expect(await page.locator('.clue').count()).toBe(0);
  await button(panel, 'Show Commands').click();
  expect(await lastCall(o)).toMatchObject({ action: 'help', help: 'solution', step: 0 });
  await send({ kind: 'reply', id: (await lastCall(o))?.id, result: { ok: true } });
  await page.locator('.typed code').first().click();
  expect(await page.locator('#console-input').inputValue()).toBe('CONFIG SET masterauth •••');
  await button(panel, 'Copy Password').click();
  expect(await lastCall(o)).toMatchObject({ action: 'copyPassword' });
  await button(panel, 'Show Findings').click();
  expect(await lastCall(o)).toMatchObject({ action: 'help', help: 'findings' });
  await o.close();
});

test('the buttons follow the plan and its state', async () => {
  const o = await open();
  const plan = planNamed('no-failover');
  const buttonsIn = async (snapshot: PageSnapshot): Promise<string[]> => {
    await o.show(snapshot);
    return o.page.locator('.exercise .btn:not(.icon)').allInnerTexts();
  };
  const begun = inExercise(sentinel(), plan);
  expect(await buttonsIn(begun)).toEqual([
    'Hint',
    'Show Findings',
    'Show Commands',
    'Do It for Me',
    'Begin Again',
  ]);
  expect(await buttonsIn(inExercise(sentinel(), { ...plan, help: false }))).toEqual(['Begin Again']);
  expect(await buttonsIn(lostWrite(ANSWERED))).toEqual(['Run', 'Begin Again']);
  const done = [0, 1].map((step): Happened => ({ kind: 'done', step, seen: [] }));
  expect(await buttonsIn(inExercise(sentinel(), plan, ...done))).toEqual([
    'Save Report…',
    'Next Exercise',
    'Begin Again',
  ]);
  const notes = begun.exercise?.notes?.slice(0, 1);
  expect(await buttonsIn({ ...begun, exercise: { shape: 'sentinel', done: 0, notes } })).toEqual([
    'Begin Again',
  ]);
  expect(await panelText(o)).toContain('being prepared');
  await o.close();
});

function withoutQuorum(): PageSnapshot {
  const down = withNode(sentinel(), 'sessions-6379', stopped);
  const said = { quorum: 4, ckquorumReply: 'NOQUORUM 3 usable Sentinels.', flags: ['master', 's_down'] };
  const sentinels = [0, 1, 2].map((self) => sentinelNode(self, [view({ self, ...said })]));
  return { ...down, nodes: [...down.nodes.slice(0, 3), ...sentinels] };
}

const aborted: ActivityEntry = {
  id: 'aborted',
  at: NOW,
  kind: 'sentinel',
  severity: 'error',
  what: activityEventText('aborts', 'sessions-6379', activityEventText('noGoodReplica')),
  nodes: [],
};

test.each([
  [
    'no-failover',
    withoutQuorum,
    /is down/,
    [/NOQUORUM/, /quorum: 4/, /What to do/, /no replica is suitable/],
  ],
  ['half-moved-slot', movingSlots, /step 1 of 2/, [/Unfinished migration/, />Finish</, />Undo</]],
  ['slot-not-served', clusterWithHole, /not served/, [/No node owns/, /See the findings/]],
] as const)('%s shows its symptom, and its cause only on request', async (name, broken, symptom, causes) => {
  const o = await open();
  const everything = async (...happened: Happened[]): Promise<string> => {
    const snapshot = inExercise(broken(), planNamed(name), ...happened);
    await o.show(snapshot, {}, { activity: [aborted] });
    // An open slot is reported only once it has lasted.
    const update = {
      ...snapshot,
      changedNodes: snapshot.nodes,
      allNodeIds: snapshot.nodes.map(({ id }) => id),
    };
    await o.send({ kind: 'update', update, now: NOW + 60_000 });
    return o.page.locator('.sheet').innerHTML();
  };
  const hidden = await everything();
  expect(await o.page.locator('.says').innerText()).toMatch(symptom);
  expect(hidden).not.toMatch(/Move Slots/);
  const shown = await everything({ kind: 'help', step: 0, help: 'findings' });
  for (const cause of causes) {
    expect(shown).toMatch(cause);
    expect(hidden).not.toMatch(cause);
  }
  await o.close();
});

test('the header of an experiment does not offer to undo what its steps have done', async () => {
  const o = await open();
  const snapshot = inExercise(movingSlots(), planNamed('redirections'));
  await o.show(snapshot);
  const update = {
    ...snapshot,
    changedNodes: snapshot.nodes,
    allNodeIds: snapshot.nodes.map(({ id }) => id),
  };
  await o.send({ kind: 'update', update, now: NOW + 60_000 });
  expect(await o.page.locator('.header').innerText()).toContain('step 1 of 4');
  await o.close();
});

// The page's sizes in windows of 1024×700 and 1366×768, with the side bar open.
test.each([
  ['dark', 'en', 1018, 678],
  ['light', 'en', 676, 610],
  ['light', 'zh-cn', 1018, 678],
] as const)(
  'a result comes into sight, and is accessible: %s, %s, %i×%i',
  async (theme, lang, width, height) => {
    const o = await open({ theme, lang, width, height });
    const words = lang === 'en' ? {} : JSON.parse(readFileSync('l10n/bundle.l10n.zh-cn.json', 'utf8'));
    await loadAxe(o);
    await o.show(lostWrite(ANSWERED), words);
    await o.page.screenshot({ path: `test-results/page/plan-open-${lang}-${width}.png` });
    expect(await violations(o)).toEqual([]);
    await o.page.evaluate(() => scrollTo(0, document.body.scrollHeight));
    await o.show(lostWrite(...DONE), words);
    await o.page.screenshot({ path: `test-results/page/plan-done-${lang}-${width}.png` });
    expect(await outOfView(o.page.locator('.exercise .done > :not(svg)'))).toEqual([]);
    expect(await violations(o)).toEqual([]);
    expect(
      await o.page.evaluate(() => document.documentElement.scrollWidth - innerWidth),
    ).toBeLessThanOrEqual(0);
    await o.close();
  },
);

test('a hint that was asked for in one exercise is not shown in the next', async () => {
  const o = await open();
  const first = inExercise(replication(2, 'learn'), planNamed('replica-login'));
  await o.show(first);
  await o.page.getByRole('button', { name: 'Hint' }).click();
  await o.send({ kind: 'reply', id: (await lastCall(o))?.id, result: { ok: true } });
  await o.page.locator('.clue').waitFor();
  await o.show({ ...first, id: 'another' });
  expect(await o.page.locator('.clue').count()).toBe(0);
  await o.close();
});
