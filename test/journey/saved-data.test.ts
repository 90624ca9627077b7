// @module-tag release
import { expect } from 'vitest';
import { eventually } from './eventually';
import { journey } from './journey';
import { rowOf, seeRow } from './tree';

journey(
  'save the data of a topology, break it, restore it, export and import it, restore it into a new one, delete it',
  'saved-data',
  async ({ workbench, testbed, picture }) => {
    const { quickInput } = workbench;
    const { name, nodes } = await testbed.make('replication', { replicas: 1 });
    const [master] = nodes;
    if (!master) throw new Error('no master');
    for (let i = 0; i < 20; i++) await testbed.run(master, 'SET', `order:${i}`, 'paid');
    await seeRow(workbench, name, 'healthy');
    const choose = (...path: [string, ...string[]]) =>
      workbench.chooseFromMenu(rowOf(workbench, name), ...path);
    const kept = `${name} paid`;

    await choose('Data', 'Back Up Data…');
    await quickInput.message().filter({ hasText: 'Enter a name for the backup' }).waitFor();
    await picture('1-name');
    await quickInput.answer(kept);
    await workbench.notification(`Backed up as "${kept}": 20 keys`).waitFor();
    await workbench.clearNotifications();
    await seeRow(workbench, 'Backups', /\d+$/);
    await rowOf(workbench, 'Backups').click();
    await seeRow(workbench, kept, `of ${name} · 20 keys`);
    await picture('2-saved');

    await testbed.run(master, 'FLUSHALL');
    await testbed.run(master, 'SET', 'something', 'else');
    await choose('Data', 'Restore Backup…');
    await quickInput.row(kept).waitFor();
    await picture('3-which');
    await quickInput.choose(kept);
    await quickInput.choose(`Replace all data of ${name}`);
    await workbench.dialog(`Replace the data of ${name}?`).waitFor();
    await picture('4-replace');
    await workbench.answerDialog(`Replace the data of ${name}?`, 'Replace');
    await workbench.notification(`Restored "${kept}": 20 keys. The previous data is kept as`).waitFor();
    expect(await testbed.run(master, 'GET', 'order:7')).toBe('paid');
    expect(await testbed.run(master, 'EXISTS', 'something')).toBe(0);
    await workbench.clearNotifications();

    await workbench.chooseFromMenu(rowOf(workbench, kept), 'Export Backup as RDB Files…');
    await quickInput.widget.getByText('Export Here').click();
    await workbench.notification(`Exported "${kept}"`).waitFor();
    await testbed.run(master, 'FLUSHALL');
    await choose('Data', 'Import RDB Files…');
    await quickInput.row(`${name}-paid-backup`).click();
    await quickInput.row('dump.rdb').click();
    await workbench.dialog(`Replace the data of ${name}?`).waitFor();
    await picture('4-import');
    await workbench.answerDialog(`Replace the data of ${name}?`, 'Replace');
    await workbench.notification('Imported dump.rdb: 20 keys').waitFor();
    expect(await testbed.run(master, 'GET', 'order:7')).toBe('paid');
    await workbench.clearNotifications();

    await testbed.run(master, 'CONFIG', 'SET', 'maxmemory', '100kb');
    await choose('Data', 'Restore Backup…');
    await quickInput.choose(kept);
    await quickInput.choose(`Replace all data of ${name}`);
    await workbench.answerDialog(`Replace the data of ${name}?`, 'Replace');
    await workbench.dialog('Continue and accept this loss?').waitFor();
    await picture('4-loss');
    await workbench.answerDialog('Continue and accept this loss?', 'Cancel');
    expect(await testbed.run(master, 'DBSIZE')).toBe(20);

    const second = await testbed.claim(`${name}-b`);
    await workbench.chooseFromMenu(rowOf(workbench, kept), 'Restore Backup…');
    await quickInput.row('A new topology').waitFor();
    await picture('5-where');
    await quickInput.choose('A new topology');
    await quickInput.message().filter({ hasText: 'Enter a name for the topology.' }).waitFor();
    await quickInput.answer(second);
    await workbench.notification(`Restored "${kept}": 20 keys`).waitFor();
    await seeRow(workbench, second, 'healthy');
    const [restored] = (await testbed.look(second)).nodes;
    if (!restored) throw new Error('no node');
    expect(await testbed.run(restored, 'GET', 'order:19')).toBe('paid');
    await workbench.clearNotifications();

    await choose('Remove Topology…');
    await workbench.dialog(`Remove ${name}?`).waitFor();
    await picture('6-remove');
    await workbench.answerDialog(`Remove ${name}?`, 'Remove');
    await testbed.gone(name);

    await workbench.chooseFromViewMenu('Delete Backups…');
    await quickInput.row(kept).waitFor();
    await quickInput.choose(kept);
    await quickInput.choose(`${name} before`);
    await quickInput.widget.getByText('2 Selected').waitFor();
    await picture('7-delete');
    await quickInput.accept();
    await workbench.answerDialog('Delete 2 backups?', 'Delete');
    await eventually('nothing is saved of it', 20_000, async () => {
      const left = await testbed.savedOf(name);
      return left.length === 0 ? true : `saved: ${left.join(', ')}`;
    });
  },
);
