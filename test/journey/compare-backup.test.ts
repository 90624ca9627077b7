// @module-tag release
import { expect } from 'vitest';
import { journey } from './journey';
import { rowOf, seeRow } from './tree';

journey(
  'click a backup, tick keys in the list of differences, and bring back only those',
  'compare-backup',
  async ({ workbench, testbed, picture }) => {
    const { quickInput } = workbench;
    const { name, nodes } = await testbed.make('replication', { replicas: 0 });
    const [master] = nodes;
    if (!master) throw new Error('no master');
    await testbed.run(
      master,
      'MSET',
      'order:1',
      'paid',
      'order:2',
      'paid',
      'stock',
      '12',
      '$(bug)\n',
      '$(bug)',
    );
    await testbed.run(master, 'HSET', 'user:1', 'name', 'Ada', 'city', 'London');
    await seeRow(workbench, name, 'healthy');
    const kept = `${name} paid`;
    await workbench.chooseFromMenu(rowOf(workbench, name), 'Data', 'Back Up Data…');
    await quickInput.message().filter({ hasText: 'Enter a name for the backup' }).waitFor();
    await quickInput.answer(kept);
    await workbench.notification(`Backed up as "${kept}"`).waitFor();
    await workbench.clearNotifications();
    await testbed.run(master, 'DEL', 'order:1', 'order:2', '$(bug)\n');
    await testbed.run(master, 'MSET', 'stock', '11', 'order:3', 'new');
    await testbed.run(master, 'HSET', 'user:1', 'city', 'Paris');

    await seeRow(workbench, 'Backups', /\d+$/);
    await rowOf(workbench, 'Backups').click();
    await rowOf(workbench, kept).click();
    await quickInput.row('$(bug)\\n').waitFor();
    await quickInput.choose('order:3');
    await quickInput.choose('order:1');
    await quickInput.choose('stock');
    await quickInput.widget.getByText('2 Selected').waitFor();
    await picture('1-differences');
    await quickInput.accept();
    await workbench.dialog('Keys to add: 1; to replace: 1.').waitFor();
    await picture('2-confirm');
    await workbench.answerDialog(`Restore keys from "${kept}"`, 'Restore');
    await workbench.notification('1 added, 1 replaced').waitFor();
    await picture('3-restored');
    expect(await testbed.run(master, 'MGET', 'order:1', 'order:2', 'order:3', 'stock')).toEqual([
      'paid',
      null,
      'new',
      '12',
    ]);
    await workbench.clearNotifications();

    // Enter chooses what loses nothing.
    await workbench.chooseFromMenu(rowOf(workbench, kept), 'Restore Backup…');
    await quickInput.row('Replace all data').waitFor();
    await picture('4-how');
    await quickInput.accept();
    await quickInput.choose('All 2 keys that are only in the backup');
    await quickInput.widget.getByText('1 Selected').waitFor();
    await quickInput.accept();
    await workbench.notification('2 added, 0 replaced').waitFor();
    expect(await testbed.run(master, 'HGET', 'user:1', 'city')).toBe('Paris');
  },
);
