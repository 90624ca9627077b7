// @module-tag release
import { expect } from 'vitest';
import { Dashboard } from './dashboard';
import { journey } from './journey';
import { assertHealthyRows, rowOf, seeRow } from './tree';
import { Wizard } from './wizard';

journey('the wizard creates a cluster with a generated password', 'cluster', async (me) => {
  const { workbench, testbed, picture } = me;
  const wizard = await Wizard.open(workbench);
  await wizard.box.choose('Cluster');
  const name = await testbed.claim(testbed.name('clus'));
  await wizard.nameIt(name);
  await wizard.moreOptions();

  await wizard.box.choose(/^First port/);
  await wizard.asked('The other nodes use the next port numbers');
  const { firstPort } = testbed.ports();
  await wizard.box.answer(String(firstPort));
  await wizard.box.choose(/^Password/);
  await wizard.box.row('Generate a password').waitFor();
  await picture('1-password');
  await wizard.box.choose('Users with rights (ACL)…');
  await wizard.box.row('Read and write').waitFor();
  await picture('1-rights');
  await wizard.box.choose('Read only');
  await wizard.box
    .row(/^Passwordusers|^Password.*users/)
    .first()
    .waitFor();
  await wizard.box.choose(/^Password/);
  await wizard.box.choose('Generate a password');
  await wizard.box.choose(/^Configuration lines/);
  await wizard.box.choose('Add a line…');
  await wizard.asked('A directive and its value');
  await wizard.box.fill('cluster-enabled no');
  await wizard.refusal(/cluster-enabled/);
  await picture('2-line-refused');
  await wizard.box.answer('hz 20');
  await wizard.box.choose('Done');
  await wizard.box.row(`Create ${name}`).waitFor();
  await picture('3-options');
  await wizard.box.choose(`Create ${name}`);

  await workbench.notification(`${name} is ready.`).waitFor();
  await seeRow(
    workbench,
    name,
    /Cluster: 3 masters, 3 replicas, healthy, All 16384 slots are served by 3 masters/,
  );
  await assertHealthyRows(workbench, name, 6);
  await seeRow(workbench, `${name}-${firstPort}`, 'master · slots 0–5460');
  const { spec, nodes } = await testbed.look(name);
  expect(spec).toMatchObject({ auth: 'password', extraConfig: ['hz 20'], firstPort });

  const row = rowOf(workbench, name);
  await row.click();
  const dashboard = await Dashboard.shown(workbench, name);
  expect(await row.getAttribute('aria-expanded')).toBe('true');
  await dashboard.health('every master has a replica in sync').waitFor();
  await dashboard.drawn('.*', 'slots 5461–10922').waitFor();
  await dashboard.frame.getByRole('button', { name: 'Show as Table' }).click();
  for (const node of nodes)
    await dashboard.frame
      .locator('tbody tr', { hasText: node.name })
      .getByRole('cell', { name: String(node.port), exact: true })
      .waitFor();
  await workbench.clearNotifications();
  await picture('4-dashboard');
});
