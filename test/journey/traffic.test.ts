// @module-tag release
import { expect } from 'vitest';
import { Dashboard } from './dashboard';
import { journey } from './journey';
import { seeRow } from './tree';

journey('start sample traffic on an empty dashboard, change it, and remove it', 'traffic', async (me) => {
  const { workbench, testbed } = me;
  const { name, nodes } = await testbed.make('cluster');
  await seeRow(workbench, name, /healthy/);
  const dashboard = await Dashboard.open(workbench, name);
  const button = (label: string) => dashboard.frame.getByRole('button', { name: label, exact: true });
  const figures = (says: RegExp) => dashboard.frame.locator('.header .cells', { hasText: says }).waitFor();
  const unused = /Commands\s*0\/s.*Keys\s*0.*Your programs\s*0/;
  await figures(unused);
  await me.picture('1-empty');

  await button('Start Sample Traffic').click();
  await figures(/Commands\s*[12]\d\d\/s.*Keys\s*1,000/);
  await button('Sample: 200/s').click();
  await workbench.quickInput.choose('Another rate…');
  await workbench.page.locator('.quick-input-message', { hasText: 'Commands per second' }).waitFor();
  await workbench.quickInput.fill('lots');
  await workbench.quickInput.message().getByText('a whole number from 1 to 10000').waitFor();
  await workbench.quickInput.answer('600');
  await workbench.quickInput.choose('Hot key');
  await button('Sample: 600/s, hot key').waitFor();
  await figures(/Commands\s*[56]\d\d\/s/);
  await me.picture('2-hot-key');
  await workbench.page.setViewportSize({ width: 800, height: 900 });
  await expect.poll(() => dashboard.frame.evaluate('innerWidth')).toBeLessThan(600);
  await me.picture('3-narrow');

  await button('Stop Traffic').click();
  await figures(unused);
  await button('Start Sample Traffic').waitFor();
  const keys = () => Promise.all(nodes.map((node) => testbed.run(node, 'DBSIZE')));
  const none = nodes.map(() => 0);
  expect(await keys()).toEqual(none);

  // The button's words find the palette's entry.
  await workbench.page.keyboard.press('F1');
  await workbench.quickInput.fill('>Start Sample Traffic');
  await workbench.quickInput.row('Start or Stop Sample Traffic…').waitFor();
  await me.picture('4-palette');
  await workbench.quickInput.accept();
  // It asks which topology only if the engine has others.
  const ours = workbench.quickInput.row(name);
  await ours.or(workbench.quickInput.row('200 per second')).waitFor();
  if (await ours.isVisible()) await ours.click();
  await workbench.quickInput.choose('200 per second');
  await workbench.quickInput.choose('Even');
  await figures(/Commands\s*[12]\d\d\/s.*Keys\s*1,000/);

  // The sample also ends with the window.
  await workbench.runCommand('Developer: Reload Window');
  await expect.poll(keys, { timeout: 30_000 }).toEqual(none);
});
