// @module-tag release
import { expect } from 'vitest';
import { claimedSlotsOf } from '../../src/core/model/cluster-facts';
import { observedRole } from '../../src/core/model/topology';
import { Dashboard } from './dashboard';
import { journey } from './journey';
import { seeRow } from './tree';

journey(
  'add a shard with its share of the slots, then remove a master and its replica',
  'size',
  async (me) => {
    const { workbench, testbed, picture } = me;
    const { name, nodes } = await testbed.make('cluster');
    await seeRow(workbench, name, /Cluster: 3 masters, 3 replicas, healthy/);
    const dashboard = await Dashboard.open(workbench, name);

    await dashboard.button('Add').click();
    await picture('1-add-nodes');
    await workbench.chooseInOpenMenu('Add Shard…');
    await workbench.quickInput.step('Add Shard to');
    await workbench.quickInput.choose('Show Details');
    await workbench.dialog('How the nodes are added').getByText('CLUSTER MEET').waitFor();
    await picture('2-steps');
    await workbench.answerDialog('How the nodes are added', 'OK');
    await workbench.quickInput
      .row(`Add the master ${name}-`)
      .and(workbench.page.locator('.focused'))
      .waitFor();
    await workbench.quickInput.row('An equal share').waitFor();
    await picture('3-summary');
    await workbench.quickInput.accept();
    await dashboard.happened(`Added to ${name}: `).waitFor();
    await dashboard.happened(/Moved [\d,]+ slots with .* in/).waitFor();
    await workbench.dismissResult(`Added to ${name}: `);
    await dashboard.health('All 16384 slots are served by 4 masters').waitFor();
    await seeRow(workbench, name, /Cluster: 4 masters, 4 replicas, healthy/);
    await picture('4-grown');

    const gone = nodes.find((n) => n.intendedRole === 'master');
    if (!gone) throw new Error('no master');
    await workbench.chooseFromMenu(dashboard.drawn(gone.name), 'Remove Node…');
    await workbench.quickInput.step(`Remove ${gone.name}`);
    await picture('5-ways');
    await workbench.quickInput.row('Drain it, and remove its replicas too').waitFor();
    await workbench.quickInput.escape();
    await workbench.chooseFromMenu(dashboard.button('More actions'), 'Change', 'Remove Shard…');
    await workbench.quickInput.choose(String(gone.port));
    const question = /Remove .*\?/;
    await workbench.dialog(question).waitFor();
    await picture('6-plan');
    expect(await workbench.dialogDetails(question)).toContain('CLUSTER FORGET');
    await workbench.answerDialog(question, 'Remove');
    await dashboard.happened(`Removed from ${name}: `).waitFor();
    await workbench.dismissResult(`Removed from ${name}: `);
    await seeRow(workbench, name, /Cluster: 3 masters, 3 replicas, healthy/);
    await dashboard.health('All 16384 slots are served by 3 masters').waitFor();
    await picture('7-removed');

    const now = await testbed.look(name);
    const shares = now.nodes
      .filter((n) => observedRole(n) === 'master')
      .map((n) => claimedSlotsOf(n).length > 0);
    expect(shares).toEqual([true, true, true]);
    expect(now.nodes.map((n) => n.name)).not.toContain(gone.name);
  },
);
