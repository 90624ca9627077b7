// @module-tag release
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { projectDir } from '../lab/paths';
import { Dashboard } from './dashboard';
import { journey } from './journey';
import { readableTerminal, renderedDocument, seeTerminal } from './text';
import { rowOf, seeRow } from './tree';

/** Connects with nothing but the terminal's environment. */
const WHO_AM_I = `
const Redis = require(${JSON.stringify(join(projectDir, 'node_modules/ioredis'))});
const ca = require('node:fs').readFileSync(process.env.REDIS_CA_FILE);
const redis = new Redis(process.env.REDIS_URL, { tls: { ca } });
redis.acl('WHOAMI').then((user) => console.log('logged in as', user)).finally(() => redis.disconnect());
`;

journey(
  'with TLS and users: save a report on how it was built, and connect from a terminal',
  'report',
  async ({ workbench, testbed, editor, picture }) => {
    const { page, quickInput } = workbench;
    const { name, nodes } = await testbed.make('replication', { replicas: 1, auth: 'users', tls: true });
    const [master, replica] = nodes;
    if (!master || !replica) throw new Error('no two nodes');
    await seeRow(workbench, name, 'healthy');
    expect(await page.locator('.part.sidebar .title-label').textContent()).not.toMatch(/unix:/i);

    const dashboard = await Dashboard.open(workbench, name);
    // There is only one replica, so no list comes first.
    await dashboard.button('Failover…').click();
    await workbench.answerDialog(`Fail over from ${master.name} to ${replica.name}?`, 'Fail Over');
    await dashboard.happened(`${replica.name} is now master`).waitFor();
    await workbench.dismissResult(`${replica.name} is now master`);
    await workbench.chooseFromMenu(rowOf(workbench, name), 'Save Report or Export Topology as File…');
    await quickInput.row('Diagnostics').waitFor();
    await workbench.screenshot('journey/report-choices');
    await quickInput.choose('A Markdown file');
    await expect.poll(() => quickInput.input.inputValue(), { timeout: 30_000 }).toContain('-report.md');
    await quickInput.accept();
    const report = await renderedDocument(workbench, 'checks passed');
    await report.getByText(`${replica.name} is now master;`).first().scrollIntoViewIfNeeded();
    await report.getByText(`REPLICAOF ${replica.container?.ip} ${replica.port}`).first().waitFor();
    await report
      .getByRole('row', { name: /tls-replication yes.*use TLS/ })
      .first()
      .waitFor();
    await picture('3-report');
    const file = join(editor.server.profile.workspaceDir, `${name}-report.md`);
    expect(readFileSync(file, 'utf8')).toContain(`${master.name}> INFO replication`);

    await workbench.chooseFromMenu(rowOf(workbench, name), 'Connect', 'Set REDIS_URL in New Terminals…');
    await quickInput.row('With the password').waitFor();
    await quickInput.accept();
    await workbench
      .notification('Set in new terminals')
      .getByRole('button', { name: 'Open Terminal' })
      .click();
    await workbench.terminal().click();
    const program = join(editor.server.profile.workspaceDir, 'whoami.cjs');
    writeFileSync(program, WHO_AM_I);
    await page.keyboard.type(`${process.execPath} ${program}\n`);
    await seeTerminal(workbench, 'logged in as app');
    await picture('4-terminal');
  },
  { settings: readableTerminal },
);
