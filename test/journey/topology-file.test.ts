// @module-tag release
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import type { Workbench } from '../lab/editor/workbench';
import { eventually } from './eventually';
import { journey } from './journey';
import { Learner } from './learner';
import { clipboard, readableTerminal, seeTerminal } from './text';
import { rowOf, seeRow } from './tree';

/** A link above the first line of the file. */
const lens = ({ page }: Workbench, title: string) =>
  page.locator('.codelens-decoration a').getByText(title, { exact: true });

journey(
  'a topology as a file: save, complete, compare, stop, start, remove, create; tasks',
  'topology-file',
  async (me) => {
    const { workbench, testbed, editor, picture } = me;
    const { page, quickInput } = workbench;
    const first = 'the-first-password';
    const { name } = await testbed.make('replication', { replicas: 1 }, { password: first });
    await testbed.claim(name);
    await seeRow(workbench, name, 'healthy');
    const folder = editor.server.profile.workspaceDir;
    const file = join(folder, `${name}.redis-topology.json`);

    await workbench.chooseFromMenu(rowOf(workbench, name), 'Save Report or Export Topology as File…');
    await quickInput.choose('Topology file');
    await expect.poll(() => quickInput.input.inputValue(), { timeout: 30_000 }).toContain('.json');
    await quickInput.accept();
    await workbench.tab(`${name}.redis-topology.json`).waitFor();
    await lens(workbench, 'Stop').waitFor();
    expect(JSON.parse(readFileSync(file, 'utf8'))).toMatchObject({ shape: 'replication', replicas: 1 });
    await picture('1-saved');

    // The schema speaks: on a word, and where one is still to be written.
    await page.locator('.view-line', { hasText: '"replicas"' }).getByText('"replicas"').hover();
    await page.locator('.monaco-hover', { hasText: 'Replicas of the master' }).waitFor();
    await picture('2-hover');
    await page.locator('.view-line', { hasText: '"shape"' }).click();
    await page.keyboard.press('End');
    await page.keyboard.press('Enter');
    await page.keyboard.type('"maxm');
    await page.locator('.suggest-widget', { hasText: 'maxmemoryMb' }).waitFor();
    await picture('3-complete');
    await page.keyboard.press('Tab');
    await page.keyboard.type(': 64,');
    await page.keyboard.press('Control+S');
    await expect.poll(() => readFileSync(file, 'utf8'), { timeout: 15_000 }).toMatch(/"maxmemoryMb": 64/);
    await lens(workbench, 'Show Differences').click();
    await workbench.tab('current state ↔ file').waitFor();
    await page.locator('.line-insert, .char-insert').first().waitFor();
    await picture('4-differences');
    await page.keyboard.press('Escape');
    await workbench.runCommand('View: Close Editor');

    await lens(workbench, 'Stop').click();
    await seeRow(workbench, name, 'stopped, All 2 nodes are stopped');
    await lens(workbench, 'Start').click();
    await seeRow(workbench, name, 'healthy');
    await lens(workbench, 'Remove').click();
    await workbench.answerDialog(`Remove ${name}?`, 'Remove');
    await lens(workbench, 'Create').click();
    await seeRow(workbench, name, 'healthy');
    expect((await testbed.look(name)).spec?.maxmemoryMb).toBe(64);
    await workbench.answerNotification('The topology has a new password', 'Copy Password');
    await eventually('the new password is copied', 10_000, async () => {
      const copied = await clipboard(workbench);
      return (/^[A-Za-z2-9]{32}$/.test(copied) && copied !== first) || copied;
    });

    mkdirSync(join(folder, '.vscode'));
    const task = (label: string, action: string, path: string) => ({
      label,
      type: 'redisTopology',
      action,
      file: `${path}${name}.redis-topology.json`,
      problemMatcher: [],
    });
    const tasks = [task('redis down', 'down', ''), task('redis up', 'up', '$' + '{workspaceFolder}/')];
    writeFileSync(join(folder, '.vscode', 'tasks.json'), JSON.stringify({ version: '2.0.0', tasks }));
    for (const label of ['redis down', 'redis up']) {
      // The editor reads a new tasks.json when it hears of it.
      await eventually(`the task ${label} is offered`, 30_000, async () => {
        await workbench.runCommand('Tasks: Run Task');
        await quickInput.row('Show All Tasks').first().or(quickInput.row(label).first()).first().waitFor();
        if (await quickInput.row(label).first().isVisible()) return true;
        await workbench.page.keyboard.press('Escape');
        return 'it is not';
      });
      await quickInput.choose(label);
      await seeTerminal(workbench, `Executing task: ${label}`);
      if (label === 'redis down') await testbed.gone(name);
      else await seeRow(workbench, name, 'healthy');
      await seeTerminal(workbench, 'Done.');
      await picture(`5-${label.replace(' ', '-')}`);
    }
  },
  { settings: readableTerminal },
);

journey(
  'an exercise as a file: a mistake is underlined, and Start begins it',
  'exercise-file',
  async (me) => {
    const { workbench, editor, picture } = me;
    const { page, quickInput } = workbench;
    const steps = { title: 'Write a key', text: 'Set a.', check: { on: 'mastr', reply: 'GET a', is: 1 } };
    const topology = { shape: 'replication', replicas: 0, image: 'redis:8.0' };
    writeFileSync(
      join(editor.server.profile.workspaceDir, 'mine.redis-exercise.json'),
      JSON.stringify({ title: 'Mine', topology, steps }, null, 2),
    );
    await workbench.runCommand('Go to File...');
    await quickInput.fill('mine');
    await quickInput.choose('mine.redis-exercise.json');
    await lens(workbench, 'This file has errors: Show Problems').click();
    await page.locator('.markers-panel').getByText('Did you mean “master”?').waitFor();
    await page.locator('.view-line').getByText('"mastr"').hover();
    await page.locator('.monaco-hover', { hasText: 'A node or a list of nodes' }).waitFor();
    await picture('1-mistake');

    await page.locator('.view-line').getByText('"mastr"').dblclick();
    await page.keyboard.insertText('master');
    const { name } = await Learner.after(me, async () => {
      await lens(workbench, 'Start').click();
      await workbench.answerDialog('redis:8.0', 'Create');
    });
    await seeRow(workbench, name, 'Exercise, step 1');
    await picture('2-started');
  },
);
