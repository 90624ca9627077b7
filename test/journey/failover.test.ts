// @module-tag prefer-docker
import { expect } from 'vitest';
import { quickFailover } from '../fixtures/fixture';
import { Dashboard } from './dashboard';
import { eventually } from './eventually';
import { journey } from './journey';
import { openSentinels, rowOf, rowsOf, seeRow } from './tree';

journey('kill the master and watch the sentinels promote a replica', 'failover', async (me) => {
  const { workbench, testbed, picture } = me;
  const { name, nodes } = await testbed.make('sentinel', quickFailover(10_000));
  await seeRow(workbench, name, /healthy, .*3 of 3 sentinels agree/);
  await openSentinels(workbench, name);
  const dashboard = await Dashboard.open(workbench, name);
  await dashboard.health('3 of 3 sentinels agree').waitFor();
  const [old, ...others] = nodes.filter((node) => node.intendedRole !== 'sentinel');
  if (!old) throw new Error('no master');
  const cardWith = (mark: string) => dashboard.frame.locator(`.shape .node:has(${mark}) .name`);
  const input = dashboard.frame.locator('#console-input');
  await cardWith('.console-mark').filter({ hasText: old.name }).waitFor();

  // The outage ends by itself, and the engine may report the stopped container late, so all are awaited at once.
  // The sentinels need less than a second for their part, which can fall between two updates of the page.
  // Then only Activity tells of it.
  const noticed =
    /considers the master down|master is down|waiting for votes|(choosing|promoting) a replica|redirecting/;
  const recorded = dashboard.frame.locator('.steps', { hasText: 'Enough sentinels agree' });
  await Promise.all([
    Promise.all([
      dashboard.health('No master is responding').waitFor(),
      seeRow(workbench, name, /has errors, (no master|failing over)$/),
      seeRow(workbench, old.name, 'stopped'),
    ]).then(() => picture('1-killed')),
    dashboard.frame.getByText(noticed).or(recorded).first().waitFor(),
    workbench.chooseFromMenu(rowOf(workbench, old.name), 'Kill Node'),
  ]);
  await picture('2-sentinels-notice');

  const promoted = new RegExp(`^(${others.map((node) => node.name).join('|')}), healthy, master$`);
  await workbench.treeRow(promoted).waitFor();
  await dashboard.health(/is master; 1 of 2 replicas in sync/).waitFor();
  await dashboard.health().getByText(`took over from ${old.name}`).waitFor();
  await dashboard.happened('a new master after').waitFor();
  await dashboard.frame.locator('.steps', { hasText: `${old.name} was killed` }).waitFor();
  await picture('3-promoted');
  const master = (await rowsOf(workbench, name)).find((row) => promoted.test(row))?.split(',')[0] ?? '';
  const after = await testbed.look(name);
  const find = (wanted: string) => {
    const node = after.nodes.find((one) => one.name === wanted);
    if (!node) throw new Error(`no node ${wanted}`);
    return node;
  };
  await testbed.run(find(master), 'SET', 'journey', 'meanwhile');

  await workbench.chooseFromMenu(rowOf(workbench, old.name), 'Start Node');
  await seeRow(workbench, old.name, `healthy, replica of ${master}`);
  await seeRow(workbench, name, /healthy, .*2 of 2 replicas in sync; 3 of 3 sentinels agree/);
  await dashboard.drawn(old.name, `replica of ${master}`).waitFor();
  await dashboard.health('3 of 3 sentinels agree').waitFor();
  expect(await cardWith('.crown').allTextContents()).toEqual([master]);
  expect(await cardWith('.console-mark').allTextContents()).toEqual([master]);
  await input.fill('set a 1');
  await input.press('Enter');
  const reply = dashboard.frame.locator('.console-log li:not([data-state="running"]) pre');
  expect(await reply.textContent()).toBe('OK');
  expect(await testbed.run(find(master), 'GET', 'a')).toBe('1');
  // The chart appears only with traffic.
  await dashboard.frame.getByRole('button', { name: 'Start Sample Traffic' }).first().click();
  await dashboard.frame.getByRole('img', { name: /^Outage of about [\d.]+ s/ }).waitFor();
  await picture('4-returned');

  await testbed.look(name);
  await eventually('the key is on the old master', 10_000, async () => {
    const value = await testbed.run(old, 'GET', 'journey');
    return value === 'meanwhile' ? true : `it answers ${String(value)}`;
  });
  expect(await testbed.run(find(others.find((n) => n.name !== master)?.name ?? ''), 'GET', 'journey')).toBe(
    'meanwhile',
  );
});
