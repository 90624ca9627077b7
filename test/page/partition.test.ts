import { expect, test } from 'vitest';
import { loadAxe, violations } from './axe';
import { type Opened, pages } from './open-page';
import { button, calls, header, headerWords, node, shape } from './parts';
import { clusterSplitBrain, splitBrain } from './snapshots/partition';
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
    '0 of 3 sentinels: no majority',
  ]);
  expect(await side(o, 'The other nodes').locator('dd').allTextContents()).toEqual([
    'sessions-6380',
    'sessions-6379',
    '3 of 3 sentinels: a majority',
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

test.for(THEMES)('a partition has no accessibility violations in %s', { tags: ['long'] }, async (theme) => {
  const o = await open({ theme });
  await loadAxe(o);
  for (const snapshot of [splitBrain(), clusterSplitBrain()]) {
    await o.show(snapshot);
    expect(await violations(o)).toEqual([]);
  }
  await o.close();
});
