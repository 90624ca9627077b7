// @module-tag release
// @module-tag docker
import { expect } from 'vitest';
import { ComposeProject } from '../fixtures/compose-project';
import { Dashboard } from './dashboard';
import { journey } from './journey';
import { applyButton, problemRows, quickFix, reasons } from './problems';
import { seeRow } from './tree';

const COMPOSE = `services:
  master:
    image: redis:8.0
    command: redis-server --repl-diskless-sync-delay 0
  replica:
    image: redis:8.0
    command: redis-server --replicaof localhost 6379 # the copy
`;

journey(
  'a finding leads from Problems to a fix of compose.yaml',
  'compose',
  async ({ workbench, editor, picture }) => {
    const { page } = workbench;
    const project = await ComposeProject.start(
      { 'compose.yaml': COMPOSE },
      editor.server.profile.workspaceDir,
    );
    const onDisk = () => expect.poll(() => project.read('compose.yaml'), { timeout: 30_000 });
    const fixed = COMPOSE.replace('localhost', 'master');
    await seeRow(workbench, project.prefix, 'has errors');
    const dashboard = await Dashboard.open(workbench, project.prefix);
    await dashboard.frame.getByRole('button', { name: '1 finding' }).click();
    const link = dashboard.frame.locator('.finding').getByRole('button', { name: 'compose.yaml:7' });
    await link.waitFor();
    await picture('1-dashboard');
    await link.click();
    await workbench.statusBarItem('Ln 7').waitFor();

    await workbench.runCommand('Problems: Focus on Problems View');
    const problem = problemRows(workbench, 'master-address');
    const ofServers = problemRows(workbench, /At the next start.*localhost:6379/);
    await ofServers.waitFor();
    expect(await problem.count()).toBe(1);

    await workbench.tab('compose.yaml').dblclick();
    await page.keyboard.press('ControlOrMeta+Home');
    await page.keyboard.insertText('# one\n# two\n');
    await problem.filter({ hasText: 'Ln 9' }).waitFor();
    expect(await problem.count()).toBe(1);
    await quickFix(workbench, problem, 'Set “replicaof master 6379”', () => picture('2-unsaved'));
    await problem.waitFor({ state: 'detached' });
    await workbench
      .notification('not repaired yet')
      .getByRole('button', { name: 'Save and Repair…' })
      .waitFor();
    await picture('2-offer');
    await workbench.clearNotifications();
    await workbench.runCommand('File: Revert File');
    await ofServers.waitFor();

    await quickFix(workbench, problem, 'Preview all Redis fixes', () => picture('2-quick-fix'));
    await reasons(workbench, /localhost:6379.*replicaof master 6379/s).waitFor();
    await picture('3-preview');
    expect(await project.read('compose.yaml')).toBe(COMPOSE);
    await applyButton(workbench).click();
    await onDisk().toBe(fixed);
    await problem.waitFor({ state: 'detached' });
    await workbench.notification('Changed compose.yaml').getByRole('button', { name: 'Repair…' }).waitFor();
    await picture('4-applied');
    await workbench.answerNotification('Changed compose.yaml', 'Undo');
    await onDisk().toBe(COMPOSE);
    await ofServers.waitFor();

    // The replica first, as with depends_on.
    await project.compose('stop', 'replica');
    await seeRow(workbench, project.name('replica'), /stopped/);
    await project.compose('stop');
    await seeRow(workbench, project.prefix, 'stopped');
    expect((await workbench.treeRows()).filter((row) => row.startsWith(`${project.prefix} (`))).toEqual([]);
    await problem.waitFor();
    await picture('5-stopped');
    await project.compose('start');
    await seeRow(workbench, project.prefix, 'has errors');

    await workbench.tab('compose.yaml').dblclick();
    await page.keyboard.press('ControlOrMeta+End');
    await page.keyboard.insertText('# end');
    await workbench.runCommand('Redis Topologies: Show Patch for Compose Files…');
    // Other topologies may be on the engine.
    const asked = workbench.quickInput.row(project.prefix);
    await asked.or(workbench.dialog('Save compose.yaml first?')).waitFor();
    if (await asked.isVisible()) await asked.click();
    await workbench.answerDialog('Save compose.yaml first?', 'Save and Continue');
    await applyButton(workbench).click();
    await onDisk().toBe(`${fixed}# end`);
    await workbench.tab('Patch for').waitFor({ state: 'detached' });
    await expect.poll(() => workbench.editorText(), { timeout: 30_000 }).toContain('--replicaof master 6379');
    await project.downAndUp();
    await project.says('replica', 'INFO replication', /link_status:up/);
    await seeRow(workbench, project.prefix, 'healthy');
    await picture('6-healthy');
  },
);

journey('a Quick Fix first backs up the keys that it would cost', 'compose-backup', async (me) => {
  const { workbench, editor, picture } = me;
  const broken = `${COMPOSE}    volumes: [kept:/data]\nvolumes: {kept: {}}\n`;
  const files = { 'compose.yaml': broken.replace(' --replicaof localhost 6379', '') };
  const project = await ComposeProject.start(files, editor.server.profile.workspaceDir);
  await project.says('replica', 'MSET a 1 b 2', /OK/);
  await project.compose('down');
  await project.write('compose.yaml', `name: ${project.prefix}\n${broken}`);
  await workbench.page.keyboard.press('ControlOrMeta+P');
  await workbench.quickInput.fill('compose.yaml');
  await workbench.quickInput.choose('compose.yaml');
  await workbench.runCommand('Problems: Focus on Problems View');

  await quickFix(workbench, problemRows(workbench, 'master-address'), 'Set “replicaof master 6379”');
  await workbench.dialog('backs that data up before it changes the files').waitFor();
  await workbench.answerDialog('Apply this fix?', 'Apply');
  await workbench.notification(/is in the backup .*: 2 keys/).waitFor();
  await picture('backed-up');
  expect(await workbench.editorText()).toContain('--replicaof master 6379');
});

journey(
  'a Quick Fix offers to stop a running server whose keys it would cost',
  'compose-stop',
  async (me) => {
    const { workbench, editor } = me;
    const files = { 'compose.yaml': COMPOSE.replace(' --replicaof localhost 6379', '') };
    const project = await ComposeProject.start(files, editor.server.profile.workspaceDir);
    await project.says('replica', 'MSET a 1 b 2', /OK/);
    await project.write('compose.yaml', `name: ${project.prefix}\n${COMPOSE}`);
    await workbench.page.keyboard.press('ControlOrMeta+P');
    await workbench.quickInput.fill('compose.yaml');
    await workbench.quickInput.choose('compose.yaml');
    await workbench.runCommand('Problems: Focus on Problems View');

    await quickFix(workbench, problemRows(workbench, 'master-address'), 'Set “replicaof master 6379”');
    await workbench.answerDialog(
      `Stop ${project.name('replica')} and apply the fix?`,
      'Back Up, Stop and Apply',
    );
    await workbench.notification(/is in the backup .*: 2 keys/).waitFor();
    expect(await workbench.editorText()).toContain('--replicaof master 6379');
    expect(await project.docker('inspect', '--format', '{{.State.Status}}', project.name('replica'))).toBe(
      'exited',
    );
  },
);
