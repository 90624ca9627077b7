import { expect, test } from 'vitest';
import type { PageSnapshot } from '../../src/protocol';
import { type Opened, pages } from './open-page';
import { answerConsole, card, consoleCalls, shape, sidePanel } from './parts';
import { cluster } from './snapshots/cluster';
import { clusterSplitBrain, splitBrain } from './snapshots/partition';
import { withNode } from './snapshots/replication';
import { clusterAfterFailover, withoutSentinels, withRoles } from './snapshots/roles';
import { stopped, unreachable } from './snapshots/states';

const { open } = pages();

const HEALTHY = withRoles('master', 0, 0);
const REPLACED = withRoles('stopped', 'master', 1);

async function openConsole(snapshot: PageSnapshot, kept: unknown = { isConsoleOpen: true }): Promise<Opened> {
  const o = await open({ kept });
  await o.show(snapshot);
  await answerConsole(o, 'replay', '');
  return o;
}

/** The port of the node in the prompt. */
const prompt = async ({ page }: Opened): Promise<string> =>
  (await page.locator('.prompt select').inputValue()).slice(-4);

async function enter({ page }: Opened, line: string): Promise<void> {
  await page.locator('#console-input').fill(line);
  await page.keyboard.press('Enter');
}

test('the console follows the master through a failover, and a small mark shows where it is', async () => {
  const o = await openConsole(HEALTHY);
  for (const [snapshot, port] of [
    [withRoles('stopped', 0, 0), '6379'],
    [REPLACED, '6380'],
    [withRoles(1, 'master', 1), '6380'],
  ] as const) {
    await o.show(snapshot);
    expect(await prompt(o)).toBe(port);
    expect(await shape(o).locator('.node:has(.console-mark) .name').textContent()).toContain(port);
    expect(await shape(o).locator('.sel').count()).toBe(0);
  }
  await enter(o, 'set a 1');
  expect(await consoleCalls(o, 'run')).toMatchObject([{ call: { node: 'sessions/sessions-6380' } }]);
  await o.close();
});

test('in a cluster, it follows the master of its shard', async () => {
  const o = await openConsole(cluster());
  await o.show(clusterAfterFailover());
  expect(await prompt(o)).toBe('7001');
  await o.close();
});

test('the console stays on a master that is cut off and replaced, until that becomes a replica or stops', async () => {
  for (const ending of [withRoles(1, 'master', 1), withNode(splitBrain(), 'sessions-6379', stopped)]) {
    const o = await openConsole(HEALTHY);
    await o.show(splitBrain());
    await o.show(withNode(splitBrain(), 'sessions-6379', unreachable()));
    await o.show(splitBrain());
    await enter(o, 'set a 1');
    expect(await consoleCalls(o, 'run')).toMatchObject([{ call: { node: 'sessions/sessions-6379' } }]);
    await answerConsole(o, 'run', true);
    await o.show(ending);
    expect(await prompt(o)).toBe('6380');
    await o.close();
  }
});

test('a console that is first opened during a split brain is on the old master too', async () => {
  for (const [snapshot, port] of [
    [splitBrain(), '6379'],
    [clusterSplitBrain(), '7000'],
  ] as const) {
    const o = await openConsole(snapshot);
    await o.show(snapshot);
    expect(await prompt(o)).toBe(port);
    await o.close();
  }
});

test('the console stays on a node that the user has picked, also after the page is recreated', async () => {
  const o = await openConsole(HEALTHY);
  await card(o, 'sessions-6381').click();
  await o.show(REPLACED);
  const again = await openConsole(REPLACED, await o.page.evaluate(() => window.kept));
  expect([await prompt(o), await prompt(again)]).toEqual(['6381', '6381']);
  for (const one of [o, again]) await one.close();
});

test('a click on a card chooses the console’s node and keeps the activity; another shows the details', async () => {
  const o = await openConsole(HEALTHY);
  await card(o, 'sessions-6381').click();
  expect(await prompt(o)).toBe('6381');
  expect(await sidePanel(o).locator('.activity').count()).toBe(1);
  expect(await o.page.locator('#console-input:focus').count()).toBe(1);
  await card(o, 'sessions-6381').click();
  expect(await sidePanel(o).locator('.node-name').textContent()).toContain('6381');
  await card(o, 'sessions-6380').click();
  expect(await sidePanel(o).locator('.node-name').textContent()).toContain('6380');
  await o.close();
});

test('Open Console follows the master if it was used on the master, and stays on a replica', async () => {
  for (const [opened, afterwards] of [
    ['6379', '6380'],
    ['6381', '6381'],
  ]) {
    const o = await openConsole(HEALTHY);
    await card(o, 'sessions-6380').click();
    await o.send({ kind: 'open', consoleNodeId: `sessions/sessions-${opened}` });
    expect(await prompt(o)).toBe(opened);
    await o.show(withRoles(1, 'master', 1));
    expect(await prompt(o)).toBe(afterwards);
    await o.close();
  }
});

test('exit folds the console away, and is not sent', async () => {
  const o = await openConsole(HEALTHY);
  await enter(o, ' Exit ');
  expect(await consoleCalls(o, 'run')).toEqual([]);
  expect(await o.page.locator('#console-input').count()).toBe(0);
  await o.send({ kind: 'open', consoleNodeId: 'sessions/sessions-6379' });
  expect(await o.page.locator('#console-input').inputValue()).toBe('');
  await o.close();
});

test('viewing the master’s details does not stop the console from following a failover', async () => {
  const o = await openConsole(HEALTHY);
  await card(o, 'sessions-6379').click();
  await o.send({ kind: 'open', detailsNodeId: 'sessions/sessions-6379' });
  await o.show(REPLACED);
  expect(await prompt(o)).toBe('6380');
  await o.close();
});

test('a command that has been begun goes to the node that the prompt showed, before the console moves on', async () => {
  const o = await openConsole(HEALTHY);
  await o.page.locator('#console-input').fill('ROLE');
  await o.show(withRoles(1, 'master', 1));
  await o.page.keyboard.press('Enter');
  expect(await consoleCalls(o, 'run')).toMatchObject([{ call: { node: 'sessions/sessions-6379' } }]);
  expect(await prompt(o)).toBe('6379');
  await answerConsole(o, 'run', true);
  expect(await prompt(o)).toBe('6380');
  await o.close();
});

test('the console does not switch nodes while either connection has its own database, transaction or login', async () => {
  const o = await openConsole(HEALTHY);
  for (const modes of [
    { 'sessions-6379': '[2]' },
    { 'sessions-6379': '(TX)' },
    { 'sessions-6380': '(AUTH)' },
  ]) {
    await o.send({ kind: 'console', entries: [], promptSuffixByNode: modes });
    await o.show(REPLACED);
    expect(await prompt(o), JSON.stringify(modes)).toBe('6379');
  }
  await o.send({ kind: 'console', entries: [], promptSuffixByNode: {} });
  expect(await prompt(o)).toBe('6380');
  await o.close();
});

test('the console does not switch nodes while pasted commands are pending', async () => {
  const o = await openConsole(HEALTHY);
  await enter(o, '127.0.0.1:6379> set a 1');
  await o.show(REPLACED);
  expect(await prompt(o)).toBe('6379');
  for (const key of ['Escape', 'Escape']) await o.page.locator('#console-input').press(key);
  expect(await prompt(o)).toBe('6380');
  await o.close();
});

test('unsent input that is restored in a recreated page keeps its node', async () => {
  const o = await open({ kept: { isConsoleOpen: true, consoleNode: 'sessions/sessions-6379' } });
  await o.show(REPLACED);
  await answerConsole(o, 'replay', 'FLUSHALL');
  expect([await prompt(o), await o.page.locator('#console-input').inputValue()]).toEqual([
    '6379',
    'FLUSHALL',
  ]);
  await o.close();
});

test('the console stays on its node while a learner connects the nodes, and follows the master afterwards', async () => {
  const atStep = (done: number, snapshot: PageSnapshot): PageSnapshot => ({
    ...withoutSentinels(snapshot),
    exercise: { shape: 'replication', done },
  });
  const o = await openConsole(atStep(0, withRoles('master', 'master', 'master')));
  await o.show(atStep(1, withRoles(1, 'master', 'master')));
  expect(await prompt(o)).toBe('6379');
  await o.show(atStep(2, withRoles(1, 'master', 1)));
  expect(await prompt(o)).toBe('6380');
  await o.close();
});
