// @module-tag release
import { expect } from 'vitest';
import { journey } from './journey';
import { rowOf, seeRow } from './tree';

/** The replicas count the seconds without their master, so this spans several changes of what they report. */
const HESITATION_MS = 4000;

journey(
  'the menu of a killed master works after it has been open for a while',
  'open-menu',
  async ({ workbench, testbed }) => {
    const { name, nodes } = await testbed.make('replication', { replicas: 2 });
    const [master, ...replicas] = nodes;
    if (!master) throw new Error('no master');
    await seeRow(workbench, master.name, 'healthy');
    await workbench.chooseFromMenu(rowOf(workbench, master.name), 'Kill Node');
    await seeRow(workbench, master.name, 'stopped');
    for (const replica of replicas) await seeRow(workbench, replica.name, 'disconnected');
    await seeRow(workbench, name, /No master is responding.*disconnected/);

    await rowOf(workbench, master.name).click({ button: 'right' });
    const before = await workbench.treeRows();
    await workbench.page.waitForTimeout(HESITATION_MS);
    // A click is lost only in the moments after a redraw, which a single one would rarely hit.
    expect(await workbench.treeRows()).toEqual(before);
    // Not by `chooseFromMenu`, which would try again.
    await workbench.chooseInOpenMenu('Start Node');
    await seeRow(workbench, master.name, 'healthy, master');
  },
);
