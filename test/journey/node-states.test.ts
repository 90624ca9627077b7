// @module-tag release
import { expect } from 'vitest';
import { Dashboard } from './dashboard';
import { fillCluster } from './fill-cluster';
import { journey } from './journey';
import { rowOf, seeRow } from './tree';

journey(
  'stop, start, pause and unpause a node, and see each state come by itself',
  'node-states',
  async (me) => {
    const { workbench, testbed, picture } = me;
    const { name, nodes } = await testbed.make('replication', {}, { password: 'p4ss.word' });
    await seeRow(workbench, name, 'healthy');
    const dashboard = await Dashboard.open(workbench, name);
    await dashboard.health('2 of 2 replicas in sync').waitFor();
    const replica = nodes.find((node) => node.intendedRole === 'replica')?.name ?? '';
    const row = rowOf(workbench, replica);

    expect(await workbench.offeredOn(row)).not.toContain('Start Node');
    await workbench.chooseFromMenu(row, 'Stop Node');
    await seeRow(workbench, replica, 'stopped');
    await dashboard.row(replica, 'stopped').waitFor();
    await dashboard.health('1 of 2 replicas in sync').waitFor();
    await picture('1-stopped');

    const whileStopped = await workbench.offeredOn(row);
    expect(whileStopped).toContain('Start Node');
    for (const senseless of ['Stop Node', 'Kill Node', 'Open Console'])
      expect(whileStopped).not.toContain(senseless);
    await workbench.chooseFromMenu(row, 'Start Node');
    await seeRow(workbench, replica, 'healthy, replica of');
    await dashboard.row(replica, 'in sync').waitFor();

    await workbench.chooseFromMenu(row, 'Pause Node');
    await seeRow(workbench, replica, 'needs attention, paused');
    await dashboard.row(replica, 'paused').waitFor();
    await picture('2-paused');
    await workbench.chooseFromMenu(row, 'Unpause Node');
    await seeRow(workbench, replica, 'healthy, replica of');
    await dashboard.health('2 of 2 replicas in sync').waitFor();
  },
);

journey('a restart that would lose the only copy of the data asks first', 'restart-loss', async (me) => {
  const { workbench, testbed, picture } = me;
  const { name, nodes } = await testbed.make('cluster', { persistence: 'none', replicasPerMaster: 0 });
  const [master] = nodes;
  if (!master) throw new Error('no master');
  const keys = await fillCluster(testbed, [master], 300);
  await seeRow(workbench, name, '');
  const question = `will be lost: ${master.name} (keys: ${keys})`;

  await workbench.chooseFromMenu(rowOf(workbench, master.name), 'More', 'Restart Running Node');
  await workbench.dialog(question).waitFor();
  await picture('1-question');
  await workbench.answerDialog(question, 'Cancel');
  expect(await testbed.run(master, 'DBSIZE')).toBe(keys);

  await workbench.chooseFromMenu(rowOf(workbench, master.name), 'More', 'Restart Running Node');
  await workbench.answerDialog(question, 'Continue');
  await expect.poll(() => testbed.run(master, 'DBSIZE'), { timeout: 30_000 }).toBe(0);
});
