// @module-tag release
import { expect } from 'vitest';
import { endPrograms, startPrograms } from '../engine/drills/programs/run-program';
import { quickFailover } from '../fixtures/fixture';
import { Dashboard } from './dashboard';
import { DrillSummary } from './drill-summary';
import { firstShard } from './handover';
import { journey } from './journey';
import { rowOf, seeRow } from './tree';

endPrograms();

journey(
  'a drill kills a master under Sentinel while a program writes, and reports the impact on the program',
  'drill',
  async (me) => {
    const { workbench, testbed } = me;
    // The outage must last long enough for its notification to be seen.
    const topology = await testbed.make('sentinel', quickFailover(5000));
    const [master] = firstShard(topology);
    await seeRow(workbench, topology.name, /healthy, .*3 of 3 sentinels agree/);
    const dashboard = await Dashboard.open(workbench, topology.name);
    await dashboard.health('3 of 3 sentinels agree').waitFor();
    await startPrograms(topology, 'ioredis', 'node-redis-unhandled');
    await dashboard.program('node-redis-unhandled', master.name).waitFor();

    // From the palette the node is a master, by the menu of a node in the picture it is that node.
    const summary = new DrillSummary(workbench, topology.name);
    await summary.open();
    await summary.row('Program', 'Test clients only').waitFor();
    await summary.row('Node', master.name).waitFor();
    await me.picture('1-who');
    await workbench.page.keyboard.press('Escape');
    const drawn = dashboard.drawn(master.name, 'master');
    const offered = await workbench.offeredOn(drawn, () => me.picture('1-menu'));
    expect(offered).toEqual(expect.arrayContaining(['Inspect Node', 'Stop Node', 'Open Console']));
    expect(offered).not.toContain('Start Node');
    await workbench.chooseFromMenu(drawn, 'Failure Drill…');
    await summary.choose('Fault', 'Kill it');
    await summary.row('Start the drill', 'a replica should take over').waitFor();
    await me.picture('2-what');
    await summary.start();

    await workbench.notification(/Clients have been waiting for/).waitFor();
    await dashboard.health(`Failure drill: ${master.name} was killed`).waitFor();
    await me.picture('4-waiting');
    // The program that has exited is not shown as working once its old master is back.
    await dashboard.frame
      .locator('.program-card')
      .filter({ hasText: /node-redis-unhandled.*not connected/ })
      .waitFor();
    // The report opens by itself.
    await dashboard.report
      .getByRole('heading', { name: 'node-redis-unhandled did not come back.' })
      .waitFor();
    await dashboard.report.getByText('The sentinels wait for a reply').first().waitFor();
    await dashboard.report.getByText('The sentinels elect a leader').first().waitFor();
    await me.picture('5-report');
    await dashboard.report.locator('.test-clients summary').click();
    await dashboard.report.getByText(/^The test clients of the drill could not write for \d/).waitFor();
    await rowOf(workbench, master.name, 'replica of').waitFor();
    await dashboard.inReport('Copy as Markdown').click();
    await workbench.page.getByText('Copied the report').first().waitFor();

    // It can be read again at any time.
    await dashboard.inReport('Back to the dashboard').click();
    const outcome = dashboard.happened(`${master.name} was killed. node-redis-unhandled did not come back`);
    await outcome.waitFor();
    await dashboard.program('node-redis-unhandled', 'not seen since').waitFor();
    await dashboard.program('ioredis', topology.name).waitFor();
    await me.picture('6-outcome');
    await outcome.getByRole('button', { name: 'Open Report' }).click();
    await dashboard.report.waitFor();
  },
);
