// @module-tag release
import { expect } from 'vitest';
import { Dashboard } from './dashboard';
import { journey } from './journey';
import { openSentinels, rowBeneath, rowOf, rowsOf, seeRow } from './tree';

journey(
  'what is selected and folded survives changes; the dashboard and its activity survive a reload',
  'reload',
  async (me) => {
    const { workbench, testbed, picture } = me;
    const { name, nodes } = await testbed.make('sentinel', { replicas: 1 });
    await seeRow(workbench, name, 'healthy');
    const [master, replica] = nodes.map((node) => node.name);
    if (!master || !replica) throw new Error('no two nodes');
    await openSentinels(workbench, name);
    await rowOf(workbench, master).click();
    await Dashboard.shown(workbench, name);

    await workbench.chooseFromMenu(await rowBeneath(workbench, name, /^sentinel-2, healthy/), 'Stop Node');
    await seeRow(workbench, name, 'needs attention');
    await rowBeneath(workbench, name, /^sentinel-2, stopped/);
    expect(await rowOf(workbench, master).getAttribute('aria-selected')).toBe('true');

    const fold = await rowBeneath(workbench, name, /^sentinels, 2 of 3 agree/);
    await fold.click();
    await fold.and(workbench.page.locator('[aria-expanded=false]')).waitFor();
    await workbench.runCommand('Redis Topologies: Start Node');
    // The nodes of the selected topology come first.
    await workbench.quickInput.choose(/^sentinel-2/);
    await seeRow(workbench, name, 'healthy');
    const folded = await rowBeneath(workbench, name, /^sentinels, 3 of 3 agree/);
    expect(await folded.getAttribute('aria-expanded')).toBe('false');
    expect(await folded.getAttribute('aria-selected')).toBe('true');
    await rowOf(workbench, master).click();

    const before = await Dashboard.open(workbench, name);
    await before.health('3 of 3 sentinels agree').waitFor();
    // The click on the master opened its inspector, in the place of Activity.
    await before.frame.getByRole('button', { name: 'Back to activity' }).click();
    await before.happened('Stopped sentinel-2').waitFor();
    await workbench.chooseFromMenu(rowOf(workbench, replica), 'Open Console');
    const prompt = { name: `Command for ${replica}` };
    await before.frame.getByRole('textbox', prompt).waitFor();
    await workbench.runCommand('Developer: Reload Window');
    // The old page's parts are there until it goes.
    await workbench.page.waitForEvent('load');
    await workbench.openContainer('Redis Topologies');
    const after = await Dashboard.shown(workbench, name);
    await after.health('3 of 3 sentinels agree').waitFor();
    await after.frame.getByRole('textbox', prompt).waitFor();
    // One entry each, with what the engine told of it, and as it was before.
    for (const said of ['Stopped sentinel-2', 'Started sentinel-2']) {
      await after.happened(said).waitFor();
      expect(await after.happened(said).count()).toBe(1);
    }
    await after.happened('Stopped sentinel-2').locator('.unfold').click();
    await after.frame.locator('.steps').getByText('sentinel-2 stopped').waitFor();
    await seeRow(workbench, name, 'healthy');
    await seeRow(workbench, replica, 'healthy');
    await picture('1-reloaded');
    expect((await rowsOf(workbench, name)).length).toBeGreaterThanOrEqual(4);

    // A replica that becomes master keeps its place, and stays selected.
    const sentinel = nodes.find((node) => node.intendedRole === 'sentinel');
    if (!sentinel) throw new Error('no sentinel');
    await rowOf(workbench, replica).click();
    await testbed.run(sentinel, 'SENTINEL', 'FAILOVER', name);
    await seeRow(workbench, master, `replica of ${replica}`);
    await expect
      .poll(() => rowOf(workbench, replica).getAttribute('aria-selected'), { timeout: 10_000 })
      .toBe('true');
    const [, first, second] = (await rowsOf(workbench, name)).map((row) => row.split(', ')[0]);
    expect([first, second]).toEqual([master, replica]);
    await picture('2-promoted');
  },
);
