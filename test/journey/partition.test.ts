// @module-tag docker
import { expect } from 'vitest';
import { quickFailover } from '../fixtures/fixture';
import { Dashboard } from './dashboard';
import { whileWritingTo } from './fixed-writer';
import { journey } from './journey';
import { renderedDocument } from './text';
import { rowOf, seeRow } from './tree';

journey(
  'stage a split brain, reload, heal, list the lost writes, and bring them back',
  'partition',
  async (me) => {
    const { workbench, testbed, picture } = me;
    // The substitute for redis:8.0 has no program that sets routes.
    const { name, nodes } = await testbed.make('sentinel', quickFailover(5000), { image: 'redis:7.0' });
    const [old] = nodes;
    if (!old) throw new Error('no master');
    await seeRow(workbench, name, /healthy, .*3 of 3 sentinels agree/);
    let dashboard = await Dashboard.open(workbench, name);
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
    await dashboard.frame.getByLabel(`Command for ${old.name}`).fill('SET typed yes');
    await workbench.page.keyboard.press('Enter');
    await dashboard.frame.locator('.console-log pre', { hasText: 'OK' }).waitFor();
    const lost = written + 1;

    await workbench.page.reload();
    dashboard = await Dashboard.shown(workbench, name);
    await expect.poll(count, { timeout: 30_000 }).toBe(lost);
    await picture('3-reloaded');
    await dashboard.frame.locator('.sole-writes').getByRole('button', { name: 'Show Lost Writes' }).click();
    await renderedDocument(workbench, `has ${lost} writes`);
    await workbench.runCommand('View: Close Editor');

    dashboard = await Dashboard.shown(workbench, name);
    await dashboard.inHeader('Heal Partition').click();
    await expect.poll(() => workbench.dialog(old.name).textContent()).toContain(`discard ${lost} writes`);
    await picture('4-question');
    await workbench.answerDialog(old.name, 'Heal');
    await dashboard.drawn(old.name, 'replica of').waitFor();
    await dashboard.frame.locator('.loss', { hasText: `${old.name} discarded ${lost} writes` }).waitFor();
    await picture('5-healed');
    await testbed.look(name);
    await expect.poll(() => testbed.run(old, 'EXISTS', 'typed').catch(String)).toBe(0);
    expect(await testbed.savedOf(name)).toHaveLength(1);

    await dashboard.inHeader('Show Lost Writes').click();
    const list = await renderedDocument(workbench, `discarded ${lost} writes`);
    expect(await list.locator('pre').textContent()).toMatch(
      new RegExp(`1 +SET +order:0\\n.*${lost} +SET +typed`, 's'),
    );
    // The preview has its text before it is shown.
    await list.locator('h1').click();
    await picture('6-lost-writes');
    await workbench.runCommand('View: Close Editor');

    dashboard = await Dashboard.shown(workbench, name);
    await dashboard.inHeader('Compare with Backup…').click();
    await workbench.quickInput.row(`All ${lost} keys`).click();
    await picture('7-compare');
    await workbench.quickInput.accept();
    await workbench.notification(`${lost} added`).waitFor();
    expect(await testbed.run(old, 'GET', 'typed')).toBe('yes');
    await picture('8-restored');
  },
  { timeout: 300_000 },
);
