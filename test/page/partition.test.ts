import { expect, test } from 'vitest';
import { loadAxe, violations } from './axe';
import { type Opened, pages } from './open-page';
import { button, calls, header, headerWords, node, shape } from './parts';
import { cluster } from './snapshots/cluster';
import { clusterSplitBrain, majorityCutOff, splitBrain } from './snapshots/partition';
import { THEMES } from './themes';

const { open } = pages();

const side = (o: Opened, name: string) => shape(o).getByRole('group', { name, exact: true });

test('a split brain shows what each side believes, the writes at stake, and the way to heal', async () => {
  const o = await open();
  await o.show(splitBrain());
  expect((await headerWords(o)).says).toBe('Split brain: sessions-6379 and sessions-6380 are both master');
  expect(await side(o, 'Cut off').locator('dd').allTextContents()).toEqual([
    'sessions-6379',
    'sessions-6380, sessions-6381',
    'no majority (0 of 3 sentinels)',
  ]);
  expect(await side(o, 'The other nodes').locator('dd').allTextContents()).toEqual([
    'sessions-6380',
    'sessions-6379',
    'a majority (3 of 3 sentinels)',
  ]);
  expect(await shape(o).locator('.crown').count()).toBe(2);
  expect(await side(o, 'Cut off').locator('.sole-writes strong').textContent()).toBe('412 writes');

  await node(o, 'sessions-6379').focus();
  await o.page.keyboard.press('ArrowRight');
  expect(await side(o, 'The other nodes').locator(':focus').count()).toBe(1);
  await button(header(o), 'Heal Partition').click();
  expect(await calls(o)).toMatchObject([{ name: 'topology', action: 'heal' }]);
  await o.close();
});

test('a side names the nodes that do not reply to it, and does not claim that all reply if it reports none', async () => {
  const o = await open();
  const snapshot = splitBrain();
  const row = () => side(o, 'Cut off').locator(':is(dt, dd):nth-of-type(2)').allTextContents();
  await o.show(snapshot);
  expect(await row()).toEqual(['No reply from', 'sessions-6380, sessions-6381']);
  // After repl-timeout, a master no longer lists its silent replicas.
  const nodes = snapshot.nodes.map(({ pollResult, ...rest }) => ({
    ...rest,
    pollResult:
      pollResult.kind === 'data'
        ? { ...pollResult, replication: { ...pollResult.replication, replicas: [] } }
        : pollResult,
  }));
  await o.show({ ...snapshot, nodes });
  expect(await row()).toEqual(['No reply from', 'none reported']);
  await o.close();
});

test('the sides of a cluster dispute the same slots, and each counts the masters that it knows', async () => {
  const o = await open();
  await o.show(clusterSplitBrain());
  expect((await headerWords(o)).says).toMatch(/ are both master of the same slots$/);
  expect(await shape(o).locator('dd:last-child').allTextContents()).toEqual([
    'no majority (1 of 3 known masters)',
    'a majority (3 of 3 known masters)',
  ]);
  await o.close();
});

test('the nodes that the user chose are cut off, even as the larger side, and their majority names why it is down', async () => {
  const o = await open();
  await o.show(majorityCutOff());
  expect((await headerWords(o)).says).toBe('Network partition: 4 nodes are cut off');
  expect(await side(o, 'Cut off').locator('.node').count()).toBe(4);
  expect((await side(o, 'Cut off').locator('dd').allTextContents()).slice(2)).toEqual([
    'a majority (2 of 3 known masters)',
    'no replica has taken over the slots of orders-7004, and cluster-require-full-coverage is yes',
  ]);
  expect(await side(o, 'The other nodes').locator('dd').last().textContent()).toMatch(/^no majority/);
  await o.close();
});

test('each node keeps the color of its shard when that gets a second master', async () => {
  const o = await open();
  const colors = async () =>
    (
      await shape(o)
        .locator('.shard [data-node]')
        .evaluateAll((all) =>
          all.map((one) => `${one.dataset.node} ${/\bo\d/.exec(one.closest('.shard')?.className ?? '')}`),
        )
    ).sort();
  await o.show(cluster());
  const before = await colors();
  expect(before).toContain('orders/orders-7005 o2');
  await o.show(clusterSplitBrain());
  expect(await colors()).toEqual(before);
  await o.close();
});

test('a backup is promised, except in an exercise', async () => {
  const o = await open();
  const said = () => shape(o).locator('.sole-writes').textContent();
  await o.show(splitBrain());
  expect(await said()).toMatch(/Heal Partition makes a backup first\.Show Lost Writes$/);
  await o.show({ ...splitBrain(), exercise: { shape: 'sentinel', done: 6 } });
  expect(await said()).toMatch(/a replica of sessions-6380\.Show Lost Writes$/);
  await shape(o).getByRole('button', { name: 'Show Lost Writes' }).click();
  expect((await calls(o)).at(-1)).toMatchObject({ name: 'topology', action: 'showLostWrites' });
  await o.close();
});

test.for(THEMES)('a partition has no accessibility violations in %s', { tags: ['long'] }, async (theme) => {
  const o = await open({ theme });
  await loadAxe(o);
  for (const snapshot of [splitBrain(), clusterSplitBrain()]) {
    await o.show(snapshot);
    expect(await violations(o)).toEqual([]);
  }
  await o.close();
});
