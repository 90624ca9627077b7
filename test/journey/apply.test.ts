// @module-tag release
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Locator } from 'playwright-core';
import { expect } from 'vitest';
import { createBackup } from '../../src/topologies/backup/create-backup';
import { exportBackup } from '../../src/topologies/backup/export-backup';
import { Fixture, node, work } from '../fixtures/fixture';
import { journey } from './journey';
import type { Testbed } from './testbed';
import { readableTerminal, seeTerminal } from './text';
import { rowOf, seeRow } from './tree';

/** Has a real server write `dump.rdb` with one key into a folder. */
async function writeSeed(testbed: Testbed, folder: string): Promise<void> {
  const fixture = new Fixture();
  try {
    const source = await fixture.create(
      await fixture.spec('replication', 'redis:7.0', { name: testbed.name('seed'), replicas: 0 }),
    );
    await fixture.run(
      node(source, () => true),
      'SET',
      'seeded',
      'yes',
    );
    const backup = await createBackup(
      { monitor: fixture.monitor, operation: work() },
      source.id,
      source.name,
    );
    await exportBackup({ monitor: fixture.monitor, operation: work() }, backup, folder);
  } finally {
    await fixture.dispose();
  }
}

/** The replies of all nodes. */
async function askAll(testbed: Testbed, name: string, ...command: string[]): Promise<string[]> {
  const { nodes } = await testbed.look(name);
  return Promise.all(nodes.map(async (one) => String(await testbed.run(one, ...command))));
}

journey(
  'a seeded file is created, edited, compared and applied',
  'apply-file',
  async (me) => {
    const { workbench, testbed, editor, picture } = me;
    const { page, quickInput } = workbench;
    const lens = (title: string): Locator =>
      page.locator('.codelens-decoration a').getByText(title, { exact: true });
    const name = await testbed.claim(testbed.name('file'));
    const folder = editor.server.profile.workspaceDir;
    await writeSeed(testbed, join(folder, 'data'));
    const { firstPort } = testbed.ports();
    const fields = {
      shape: 'replication',
      image: 'redis:8.0',
      firstPort,
      seed: 'data/dump.rdb',
      replicas: 0,
    };
    writeFileSync(join(folder, `${name}.redis-topology.json`), JSON.stringify(fields, null, 2));
    const task = {
      label: 'redis up',
      type: 'redisTopology',
      action: 'up',
      file: `${name}.redis-topology.json`,
      problemMatcher: [],
    };
    mkdirSync(join(folder, '.vscode'));
    writeFileSync(join(folder, '.vscode', 'tasks.json'), JSON.stringify({ version: '2.0.0', tasks: [task] }));
    await workbench.runCommand('Go to File...');
    await quickInput.fill(name);
    await quickInput.choose(`${name}.redis-topology.json`);
    await lens('Create').click();
    await workbench.answerDialog(/It starts with the data in .*dump\.rdb/, 'Create');
    await lens('Apply').waitFor();
    expect(await askAll(testbed, name, 'GET', 'seeded')).toEqual(['yes']);

    await page.locator('.view-line', { hasText: '"replicas"' }).click();
    await page.keyboard.press('End');
    await page.keyboard.press('Backspace');
    await page.keyboard.insertText('1, "maxmemoryMb": 64');
    await page.keyboard.press('Control+S');
    await lens('Stop').click();
    await seeRow(workbench, name, 'stopped');
    // It needs the context key isWorkspaceTrusted, which VS Code sets when it is idle: on a busy machine, after a minute.
    const upFromFile = 'Redis Topologies: Create or Start from File';
    await expect.poll(() => workbench.offersCommand(upFromFile), { timeout: 90_000 }).toBe(true);
    await workbench.runCommand(upFromFile);
    await workbench.notification(/differs from its topology file .*Replicas: 0 → 1/).waitFor();
    await picture('1-differs');
    await lens('Apply').click();
    await workbench.dialog('Replicas: 0 → 1').waitFor();
    await picture('2-plan');
    await workbench.answerDialog('Replicas: 0 → 1', 'Apply');
    await workbench.notification(/Changed .*Replicas: 0 → 1/).waitFor();
    await picture('3-applied');
    const limit = `maxmemory,${64 * 2 ** 20}`;
    expect(await askAll(testbed, name, 'CONFIG', 'GET', 'maxmemory')).toEqual([limit, limit]);

    await askAll(testbed, name, 'CONFIG', 'SET', 'maxmemory', '70mb');
    await workbench.runCommand('Tasks: Run Task');
    await quickInput.choose('redis up');
    await seeTerminal(workbench, 'differs from its topology file');
    await seeTerminal(workbench, 'Done.');
    await lens('Show Differences').click();
    await page
      .locator('.view-line', { hasText: /maxmemoryMb:\s70/ })
      .first()
      .waitFor();
    await picture('4-differences');
    await workbench.clickAction(page.locator('.editor-actions'), 'Apply Topology File…');
    await workbench.answerDialog('70 → 64', 'Apply');
    await workbench.notification(/Changed .*70 → 64/).waitFor();
    expect(await askAll(testbed, name, 'CONFIG', 'GET', 'maxmemory')).toEqual([limit, limit]);
  },
  { settings: readableTerminal },
);

journey('settings and version are changed, and TLS comes with a copy', 'apply-change', async (me) => {
  const { workbench, testbed, picture } = me;
  const { quickInput } = workbench;
  const topology = await testbed.make('replication', { replicas: 1 }, { image: 'redis:7.0' });
  const { name } = topology;
  await testbed.run(
    node(topology, ({ index }) => index === 0),
    'SET',
    'kept',
    'yes',
  );
  await seeRow(workbench, name, 'healthy');

  await workbench.chooseFromMenu(rowOf(workbench, name), 'Change', 'Change Settings…');
  await quickInput.choose('Memory limit');
  await quickInput.message().getByText('maxmemory').waitFor();
  await quickInput.answer('48');
  await quickInput.row('Review and Apply…').waitFor();
  await picture('1-settings');
  await quickInput.accept();
  await workbench.answerDialog('not set → 48', 'Apply');
  await workbench.notification(/Changed .*not set → 48/).waitFor();

  await workbench.chooseFromMenu(rowOf(workbench, name), 'Change', 'Change Version…');
  await quickInput.row('redis:8.0').first().waitFor();
  await picture('2-images');
  await quickInput.choose('redis:8.0');
  await workbench.dialog('redis:7.0 → redis:8.0').waitFor();
  await picture('3-version-plan');
  await workbench.answerDialog('redis:7.0 → redis:8.0', 'Apply');
  await workbench.notification(/Changed .*redis:8\.0.*previous data is kept as/).waitFor();
  await seeRow(workbench, name, 'healthy');
  await picture('4-upgraded');
  const upgraded = expect.stringMatching(/redis_version:8\.0.*maxmemory_human:48\.00M/s);
  expect(await askAll(testbed, name, 'INFO')).toEqual([upgraded, upgraded]);

  const copy = await testbed.claim(`${name}-2`);
  await workbench.chooseFromMenu(rowOf(workbench, name), 'Change', 'Change Settings…');
  await quickInput.choose('TLS');
  await quickInput.choose('TLS only');
  await quickInput.choose('Review and Apply…');
  await workbench.dialog('cannot be changed in place').waitFor();
  await picture('5-not-in-place');
  await workbench.answerDialog('cannot be changed in place', 'Create a Copy…');
  await quickInput.step(`Create a copy of ${name}`);
  await quickInput.accept();
  await workbench.answerDialog(`Create ${copy} with a copy`, 'Create');
  await workbench.notification(`${copy} is ready`).waitFor();
  await picture('6-copied');
  expect((await testbed.look(copy)).spec).toMatchObject({ tls: true, image: 'redis:8.0', maxmemoryMb: 48 });
  expect(await askAll(testbed, copy, 'GET', 'kept')).toEqual(['yes', 'yes']);
});
