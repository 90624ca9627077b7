// @module-tag docker
import { expect } from 'vitest';
import { Dashboard } from './dashboard';
import { journey } from './journey';
import { seeRow } from './tree';

journey(
  'cut off two of three shards from the palette, and see why their majority is down',
  'partition-sides',
  async ({ workbench, testbed, picture }) => {
    const changes = { nodeTimeoutMs: 5000, clients: 'containers' } as const;
    const { name, nodes } = await testbed.make('cluster', changes, { image: 'redis:7.0' });
    await seeRow(workbench, name, /healthy/);
    const dashboard = await Dashboard.open(workbench, name);
    const chosen = nodes.filter(({ shard }) => shard !== 2);

    await workbench.runCommand('Redis Topologies: Partition from Other Nodes');
    for (const node of chosen)
      await workbench.quickInput.widget.getByRole('checkbox', { name: node.name, exact: true }).click();
    await picture('1-ticked');
    await workbench.quickInput.widget.getByRole('button', { name: 'OK' }).click();
    await workbench.answerDialog('Cut off', 'Partition');

    const side = dashboard.frame.getByRole('group', { name: 'Cut off', exact: true });
    await side.getByText('cluster-require-full-coverage is yes').waitFor();
    expect(await side.locator('.node').count()).toBe(4);
    await picture('2-down');
  },
  { tags: ['release'] },
);
