// @module-tag docker
import { expect } from 'vitest';
import { quickFailover } from '../fixtures/fixture';
import { Dashboard } from './dashboard';
import { whileWritingTo } from './fixed-writer';
import { journey } from './journey';
import { rowOf, seeRow } from './tree';

journey('partition the master, see two masters, heal, and see what was lost', 'partition', async (me) => {
  const { workbench, testbed, picture } = me;
  // The substitute for redis:8.0 has no program that sets routes.
  const { name, nodes } = await testbed.make('sentinel', quickFailover(5000), { image: 'redis:7.0' });
  const [old] = nodes;
  if (!old) throw new Error('no master');
  await seeRow(workbench, name, /healthy, .*3 of 3 sentinels agree/);
  const dashboard = await Dashboard.open(workbench, name);
  await dashboard.health('3 of 3 sentinels agree').waitFor();
  const count = async (): Promise<number> => {
    const words = await dashboard.frame.locator('.sole-writes strong').textContent();
    return Number(/\d+/.exec(words?.replaceAll(',', '') ?? '')?.[0]);
  };

  await workbench.chooseFromMenu(rowOf(workbench, old.name), 'Partition from Other Nodes');
  await workbench.answerDialog(old.name, 'Partition');
  await dashboard.frame.locator('.header dd', { hasText: `${old.name} cannot reach` }).waitFor();
  const written = await whileWritingTo(testbed, old, async () => {
    await picture('1-partitioned');
    await dashboard.health(`Split brain: ${old.name} and`).waitFor();
    await seeRow(workbench, old.name, 'does not know that');
    const first = await count();
    await expect.poll(count, { timeout: 20_000 }).toBeGreaterThan(first);
    expect(await dashboard.frame.locator('.shape .crown').count()).toBe(2);
    await picture('2-split-brain');
  });
  await expect.poll(count, { timeout: 20_000 }).toBeGreaterThan(written * 0.8);
  expect(await count()).toBeLessThan(written * 1.2);

  await dashboard.inHeader('Heal Partition').click();
  await expect.poll(() => workbench.dialog(old.name).textContent()).toMatch(/discard/);
  await picture('3-question');
  await workbench.answerDialog(old.name, 'Heal');
  await dashboard.drawn(old.name, 'replica of').waitFor();
  await dashboard.frame
    .locator('.header', { hasText: new RegExp(`${old.name} discarded .*writes`) })
    .waitFor();
  await picture('4-healed');
  await testbed.look(name);
  expect(await testbed.run(old, 'EXISTS', 'order:0')).toBe(0);
  expect(await testbed.savedOf(name)).toHaveLength(1);
});
