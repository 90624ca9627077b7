// @module-tag release
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { journey } from './journey';
import { rowOf, seeRow } from './tree';

journey(
  'a topology file gets advice where it is wrong, and only the fields of its shape',
  'file-editing',
  async ({ workbench, editor, picture }) => {
    const { page, quickInput } = workbench;
    const file = 'typo.redis-topology.json';
    writeFileSync(
      join(editor.server.profile.workspaceDir, file),
      '{\n\n  "shape": "cluster",\n  "maxmemory": 64\n}\n',
    );
    await workbench.runCommand('Go to File...');
    await quickInput.fill(file);
    await quickInput.choose(file);
    await page.locator('.codelens-decoration a').getByText('Show Problems').click();
    await page.locator('.markers-panel').getByText('Did you mean “maxmemoryMb”?').waitFor();
    // The JSON language server has loaded the schema.
    await page.locator('.markers-panel').getByText('is not allowed').waitFor();
    await page.locator('.editor-instance .view-line').nth(1).click();
    await page.keyboard.type('"master');
    await page.keyboard.press('Control+Space');
    const suggestions = page.locator('.suggest-widget');
    await suggestions.getByText('masters').first().waitFor();
    await picture('1-suggestions');
    expect(await suggestions.textContent()).not.toContain('masterName');
  },
);

journey(
  'a failover without a replica offers to add one',
  'no-replica',
  async ({ workbench, testbed, picture }) => {
    const { name } = await testbed.make('replication', { replicas: 0 });
    await seeRow(workbench, name, 'healthy');
    await workbench.chooseFromMenu(rowOf(workbench, name), 'Failover…');
    await workbench.notification(name).waitFor();
    await picture('0-offer');
    await workbench.answerNotification(`${name} has no replica to fail over to.`, 'Add Replica…');
    await workbench.quickInput.row(`Add ${name}-`).waitFor();
    await picture('1-summary');
    await workbench.quickInput.accept();
    await workbench.notification(`Added to ${name}`).waitFor();
    await seeRow(workbench, name, 'healthy');
    expect((await testbed.look(name)).nodes).toHaveLength(2);
  },
);
