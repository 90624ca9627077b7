// @module-tag release
import { expect } from 'vitest';
import { Dashboard } from './dashboard';
import { journey } from './journey';
import { renderedDocument } from './text';
import { assertHealthyRows, rowOf, seeRow } from './tree';

journey('verify, stop all, start all and remove a topology', 'whole', async (me) => {
  const { workbench, testbed, picture } = me;
  const { name } = await testbed.make('cluster');
  await seeRow(workbench, name, 'healthy');

  await workbench.chooseFromMenu(rowOf(workbench, name), 'Check', 'Verify');
  await workbench.tab(`${name} verified`).waitFor();
  const report = await (await renderedDocument(workbench, name)).textContent();
  await picture('1-verified');
  expect(report).toMatch(/All \d+ checks passed\./);
  expect(report).toContain('16384');
  expect(report).not.toContain('✖');

  await workbench.chooseFromMenu(rowOf(workbench, name), 'Stop Topology');
  await seeRow(workbench, name, 'stopped, All 6 nodes are stopped');
  await picture('2-all-stopped');
  await rowOf(workbench, name).hover();
  await rowOf(workbench, name).getByRole('button', { name: 'Start Topology' }).click();
  await assertHealthyRows(workbench, name, 6);

  const dashboard = await Dashboard.open(workbench, name);
  await dashboard.health('All 16384 slots').waitFor();
  await dashboard.happened(/Verified: all \d+ checks passed/).waitFor();
  // Six containers are one entry, which unfolds into each.
  for (const [said, each] of [
    ['Stopped 6 nodes', 'stopped'],
    ['Started 6 nodes', 'started'],
  ] as const) {
    const entry = dashboard.happened(said);
    await entry.locator('.unfold').click();
    const steps = entry
      .locator('.steps li > span:first-of-type')
      .filter({ hasText: new RegExp(` ${each}$`) });
    await expect.poll(() => steps.count(), { timeout: 15_000 }).toBe(6);
    expect(await dashboard.happened(` ${each}`).count()).toBe(1);
    await picture(each);
    await entry.locator('.unfold').click();
  }
  await workbench.chooseFromMenu(rowOf(workbench, name), 'Remove Topology…');
  const dialog = workbench.dialog(`Remove ${name}?`);
  await dialog.waitFor();
  await picture('3-remove');
  expect(await dialog.textContent()).toContain('all their data will be deleted');
  const words = await workbench.dialogDetails(`Remove ${name}?`);
  for (const goes of ['Containers: 6', 'Volumes and their data: 6', `Network: ${name}`, 'cannot be undone'])
    expect(words).toContain(goes);
  await workbench.answerDialog(`Remove ${name}?`, 'Cancel');
  await seeRow(workbench, name, 'healthy');
  await workbench.chooseFromMenu(rowOf(workbench, name), 'Remove Topology…');
  await workbench.answerDialog(`Remove ${name}?`, 'Remove');
  await workbench.page
    .locator(`[role=treeitem][aria-label^="${name}"]`)
    .first()
    .waitFor({ state: 'detached' });
  await workbench.page.getByRole('tab', { name, exact: true }).waitFor({ state: 'detached' });
  await picture('4-removed');
  await testbed.gone(name);
});
