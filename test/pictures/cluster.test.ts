import { setTimeout as sleep } from 'node:timers/promises';
import { observedRole } from '../../src/core/model/topology';
import { Dashboard } from '../journey/dashboard';
import { fillCluster } from '../journey/fill-cluster';
import { setTheme } from '../journey/theme';
import { rowOf, seeRow } from '../journey/tree';
import { scene } from './studio';

const NAME = 'orders';

scene('a cluster: its dashboard, moving slots, and a repair', 'Light Modern', async (me) => {
  const { workbench, testbed, take } = me;
  const { quickInput } = workbench;
  const made = await testbed.make('cluster', { name: NAME, firstPort: 7000 }, { image: 'redis:8.8' });
  const masters = made.nodes.filter((n) => observedRole(n) === 'master');
  const [first, second, last] = masters;
  const [heir, , replica] = made.nodes.filter((n) => observedRole(n) === 'replica');
  if (!first || !second || !last || !heir || !replica) throw new Error('not a whole cluster');
  // More in a moment would be a finding: too much for the replication backlog.
  await fillCluster(testbed, masters, 1_500);
  await seeRow(workbench, NAME, 'healthy');
  const dashboard = await Dashboard.open(workbench, NAME);
  await dashboard.health('All 16384 slots').waitFor();
  await dashboard.frame.getByRole('button', { name: 'Start Sample Traffic' }).click();
  // Time for the chart to fill.
  await sleep(40_000);
  await dashboard.button('Failover…').click();
  await quickInput.row(first.name).first().waitFor();
  await quickInput.choose(first.name);
  await workbench.answerDialog(`Fail over from ${first.name} to ${heir.name}?`, 'Fail Over');
  await dashboard.happened(`${heir.name} is now master`).waitFor();
  await workbench.dismissResult(`${heir.name} is now master`);
  await sleep(50_000);
  await take('cluster-light');

  await dashboard.button('Move Slots…').click();
  const form = dashboard.frame.locator('section.migration');
  await dashboard.choose('move-to', last.name);
  await form.locator('#move-count input').fill('2000');
  await form.getByText(/[1-9][\d,]+ keys$/).waitFor();
  await take('reshard-light');
  await form.getByRole('button', { name: 'Cancel' }).click();

  await setTheme(workbench, 'Dark Modern');
  await testbed.run(replica, 'CONFIG', 'SET', 'replica-read-only', 'no');
  await workbench.chooseFromMenu(rowOf(workbench, second.name), 'Pause Node');
  await dashboard.openFindings();
  const finding = dashboard.frame.locator('.finding').first();
  await finding.waitFor();
  await workbench.page.waitForTimeout(3000);
  const unfold = finding.locator('button.unfold');
  if ((await unfold.getAttribute('aria-expanded')) === 'false') await unfold.click();
  await finding.getByRole('button', { name: 'Repair…' }).click();
  await workbench.dialogDetails(/.*/);
  await take('fix-dark');
  await workbench.page.keyboard.press('Escape');
});
