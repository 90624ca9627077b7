// @module-tag release
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { journey } from './journey';
import { rowOf, seeRow } from './tree';

journey('a change is written back to the topology’s file, with its comments', 'update-file', async (me) => {
  const { workbench, testbed, editor } = me;
  const { page, quickInput } = workbench;
  const name = await testbed.claim(testbed.name('back'));
  const { firstPort } = testbed.ports();
  const path = join(editor.server.profile.workspaceDir, `${name}.redis-topology.json`);
  const content = (image: string): string => `// For local work
{
  "shape": "replication",
  "image": "${image}", // as in production
  "firstPort": ${firstPort},
  "replicas": 0
}
`;
  writeFileSync(path, content('redis:7.0'));
  await workbench.runCommand('Go to File...');
  await quickInput.fill(name);
  await quickInput.choose(`${name}.redis-topology.json`);
  await page.locator('.codelens-decoration a').getByText('Create', { exact: true }).click();
  await workbench.answerDialog(`Create ${name}`, 'Create');
  await seeRow(workbench, name, 'healthy');

  await workbench.chooseFromMenu(rowOf(workbench, name), 'Change', 'Change Version…');
  await quickInput.choose('redis:8.0');
  await workbench.answerDialog('redis:7.0 → redis:8.0', 'Apply');
  await workbench
    .notification(/does not contain this change yet/)
    .getByRole('button', { name: 'Update File' })
    .click();
  await expect.poll(() => readFileSync(path, 'utf8'), { timeout: 20_000 }).toBe(content('redis:8.0'));
});
