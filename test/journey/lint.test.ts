// @module-tag posix
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { afterAll, beforeAll, expect } from 'vitest';
import { chinese } from './chinese';
import { type JourneyContext, journey } from './journey';
import { applyButton, problemRows, quickFix, reasons } from './problems';
import { setTheme } from './theme';

const COMPOSE = `x-sentinel: &sentinel
  image: redis:8.0
  command: sh -c "cp /etc/sentinel.conf /tmp/s.conf && exec redis-server /tmp/s.conf --sentinel"
  volumes: [./sentinel.conf:/etc/sentinel.conf:ro]
  depends_on: [master]

services:
  master:
    image: redis:8.0
    command: redis-server --requirepass pw
  replica:
    image: redis:8.0
    command: redis-server --replicaof 127.0.0.1 6379 --requirepass pw
  sentinel1: *sentinel
  sentinel2: *sentinel
  sentinel3: *sentinel
`;

const UNCONFIRMED_CLUSTER = `  a: &node {image: "redis:8.0", command: redis-server --cluster-enabled yes}
  b: *node
  c: *node
  init:
    image: redis:8.0
    depends_on: [a, b, c]
    command: redis-cli --cluster create a:6379 b:6379 c:6379
`;

const SENTINEL =
  'sentinel resolve-hostnames yes\nsentinel monitor main master 6379 4\nsentinel auth-pass main pw\n';

const folder = mkdtempSync(join(tmpdir(), 'topology-lab-lint-'));
const socket = join(folder, 'docker.sock');
/** For each connection, the first line that it has sent. */
const connections: string[] = [];
const brokenEngine = createServer((connection) => {
  const index = connections.push('') - 1;
  connection.once('data', (sent) => {
    connections[index] = String(sent).replace(/\r.*/s, '');
    connection.destroy();
  });
});
beforeAll(async () => void (await once(brokenEngine.listen(socket), 'listening')));
afterAll(() => {
  brokenEngine.close();
  rmSync(folder, { recursive: true, force: true });
});
// As if started from a terminal, the editor keeps this PATH, and finds a Compose that is on it.
const env = { DOCKER_HOST: `unix://${join(folder, 'absent.sock')}`, VSCODE_CLI: '1' };

/** @returns the file's path */
async function openBrokenFile({ workbench, editor }: JourneyContext, project = COMPOSE): Promise<string> {
  const { workspaceDir } = editor.server.profile;
  writeFileSync(join(workspaceDir, 'sentinel.conf'), SENTINEL);
  writeFileSync(join(workspaceDir, 'compose.yaml'), project);
  await workbench.page.keyboard.press('ControlOrMeta+P');
  await workbench.quickInput.fill('compose.yaml');
  await workbench.quickInput.choose('compose.yaml');
  await workbench.page.locator('.editor-instance .squiggly-error').first().waitFor();
  await workbench.page.locator('[id="status.problems"]').click();
  return join(workspaceDir, 'compose.yaml');
}

journey(
  'without an engine, Quick Fixes clear all problems of a broken Compose file',
  'lint',
  async (me) => {
    const { workbench, picture } = me;
    const { page } = workbench;
    const file = await openBrokenFile(me);
    const address = problemRows(workbench, 'master-address');
    await problemRows(workbench, 'sentinel-quorum').waitFor();
    await picture('1-problems');

    await quickFix(workbench, address, 'Set “replicaof', () => picture('2-quick-fix'));
    await address.waitFor({ state: 'detached' });
    expect(await workbench.editorText()).not.toContain('127.0.0.1');
    expect(await workbench.editorText()).toContain('--replicaof master 6379');
    await picture('3-fixed-one');
    await page.keyboard.press('ControlOrMeta+Z');
    await address.waitFor();
    await page.locator('.tab.dirty').waitFor({ state: 'detached' });

    // Undo has selected the problem again, and VS Code looks for a light bulb when the cursor moves.
    await page.keyboard.press('ControlOrMeta+Home');
    await workbench.clearNotifications();
    await quickFix(workbench, address, 'Preview all Redis fixes');
    await reasons(workbench, 'master-address').waitFor();
    await applyButton(workbench).waitFor();
    await picture('4-preview');
    await setTheme(workbench, 'Dark Modern');
    await picture('4-preview-dark');
    expect(readFileSync(file, 'utf8')).toBe(COMPOSE);
    await applyButton(workbench).click();
    await page.getByText('No problems have been detected in the workspace.').first().waitFor();
    await workbench.tab('Patch for').waitFor({ state: 'detached' });
    await picture('5-empty');
    await workbench.notification(/Changed .* in the editor/).waitFor();
    await workbench.tab('compose.yaml').click();
    await page.keyboard.press('ControlOrMeta+S');
    await workbench.notification('Also saved sentinel.conf').waitFor();
    expect(readFileSync(join(file, '../sentinel.conf'), 'utf8')).toContain('6379 2');
    await expect.poll(() => readFileSync(file, 'utf8'), { timeout: 30_000 }).toContain('--masterauth pw');

    await workbench.runCommand('Redis Topologies: Check Compose File…');
    await workbench.tab('Check of compose.yaml').waitFor();
    await (await workbench.webview('body.vscode-body')).getByText('No problem was found.').waitFor();
    await picture('6-report');
  },
  { env, container: 'Explorer' },
);

journey(
  'saving applies only the safe fixes, and only the others ask the engine',
  'lint-on-save',
  async (me) => {
    const { workbench, picture } = me;
    const { page } = workbench;
    const project = COMPOSE + UNCONFIRMED_CLUSTER;
    const file = await openBrokenFile(me, project);
    await workbench.tab('compose.yaml').dblclick();
    await page.keyboard.press('ControlOrMeta+Home');
    await page.keyboard.insertText('# typed\n');
    await problemRows(workbench, 'master-address').filter({ hasText: 'Ln 14' }).waitFor();
    await workbench.fullyLoaded();
    await page.keyboard.press('ControlOrMeta+S');
    await expect
      .poll(() => readFileSync(file, 'utf8'), { timeout: 30_000 })
      .toBe(`# typed\n${project.replace('c:6379', 'c:6379 --cluster-yes')}`);
    await picture('saved');

    await page.keyboard.press('ControlOrMeta+Z');
    await problemRows(workbench, 'cluster-create-prompt').waitFor();
    await workbench.runCommand('File: Save without Formatting');
    await expect.poll(() => readFileSync(file, 'utf8'), { timeout: 30_000 }).toBe(`# typed\n${project}`);
    expect(connections).toEqual([]);

    await quickFix(workbench, problemRows(workbench, 'master-address'), 'Set “replicaof');
    await workbench.dialog('may have data on the engine').waitFor();
    await picture('withheld');
    expect(await workbench.editorText()).toContain('127.0.0.1');
  },
  {
    env: { ...env, DOCKER_HOST: `unix://${socket}` },
    container: 'Explorer',
    settings: { 'editor.codeActionsOnSave': { 'source.fixAll': 'explicit' } },
  },
);

journey(
  'in Restricted Mode, problems are shown and fixed without any process',
  'lint-restricted',
  async (me) => {
    const { workbench, picture } = me;
    writeFileSync(join(folder, 'docker'), '#!/bin/sh\n: >"$0.ran"\n', { mode: 0o755 });
    await workbench.statusBarItem('Restricted Mode').waitFor();
    await openBrokenFile(me);
    await quickFix(
      workbench,
      problemRows(workbench, 'master-address'),
      'Fix all Redis problems (adds a subnet)',
    );
    await workbench.dialog('needs “docker compose down”').waitFor();
    await picture('cost');
    expect(await workbench.editorText()).toContain('127.0.0.1');
    await workbench.answerDialog('Apply this fix?', 'Apply');
    await workbench.page.getByText('No problems have been detected in the workspace.').first().waitFor();
    await picture('fixed');
    expect(existsSync(join(folder, 'docker.ran'))).toBe(false);
  },
  {
    env: { ...env, PATH: `${folder}${delimiter}${process.env.PATH}` },
    settings: { 'security.workspace.trust.enabled': true, 'security.workspace.trust.startupPrompt': 'never' },
    container: 'Explorer',
    tags: ['release'],
  },
);

journey(
  'the linter previews and applies its fixes in Chinese',
  'lint-chinese',
  async (me) => {
    const { workbench, picture } = me;
    await openBrokenFile(me);
    const address = problemRows(workbench, 'master-address');
    await quickFix(workbench, address, chinese('Preview all Redis fixes'), () => picture('1-quick-fix'));
    await reasons(workbench, 'master-address')
      .filter({ hasText: /[\u4e00-\u9fff]/ })
      .waitFor();
    await picture('2-preview');
    await applyButton(workbench, '应用补丁').click();
    await address.waitFor({ state: 'detached' });
  },
  { env, container: 'Explorer', locale: 'zh-cn', tags: ['release'] },
);
