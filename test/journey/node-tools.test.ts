// @module-tag release
import { expect } from 'vitest';
import { requireContainer } from '../../src/core/model/topology';
import { Dashboard } from './dashboard';
import { journey } from './journey';
import { clipboard, readableTerminal, seeOutput, seeTerminal } from './text';
import { rowOf, seeRow } from './tree';

const password = 'v3ry.Secret-w0rd';

journey(
  'inspect a node, read its log, talk to it, copy its address',
  'node-tools',
  async (me) => {
    const { workbench, testbed, picture } = me;
    const { page } = workbench;
    const { name, nodes } = await testbed.make('replication', { replicas: 1 }, { password });
    await seeRow(workbench, name, 'healthy');
    const [master, replica] = nodes;
    if (!master || !replica) throw new Error('no two nodes');
    const row = rowOf(workbench, replica.name);

    await rowOf(workbench, master.name).click();
    const details = (await Dashboard.shown(workbench, name)).frame.locator('.side-panel');
    const inspected = (node: string) => details.locator('.node-name', { hasText: node }).waitFor();
    await inspected(master.name);
    // The keyboard has stayed in the tree.
    await page.keyboard.press('ArrowDown');
    await page.keyboard.press('Enter');
    await inspected(replica.name);
    // Extending the selection runs no command.
    await page.keyboard.press('Shift+ArrowUp');
    await rowOf(workbench, master.name).and(page.locator('.selected')).waitFor();
    await inspected(master.name);
    await row.click();
    await inspected(replica.name);
    await details.getByText('More details').click();
    await details.getByText('Configuration that differs').click();
    const told = await details.textContent();
    await picture('1-inspect');
    const sections = [
      'Container',
      'Network',
      'Role and replication',
      'Memory',
      'Persistence',
      'Keyspace',
      'Configuration',
    ];
    const headings = (await details.locator('summary').allInnerTexts()).join();
    for (const section of sections) expect(headings).toContain(section);
    for (const fact of [
      replica.container?.ip ?? '',
      `127.0.0.1:${replica.port}`,
      requireContainer(replica).id.slice(0, 12),
    ])
      expect(told).toContain(fact);
    expect(told).not.toContain(password);
    expect(told).not.toContain('use strict');

    await workbench.chooseFromMenu(row, 'Show Node Logs');
    await seeOutput(workbench, /Ready\sto\saccept|finished\ssuccessfully/);
    await picture('2-logs');

    await workbench.chooseFromMenu(row, 'More', 'Open redis-cli');
    await seeTerminal(workbench, `127.0.0.1:${replica.port}>`);
    await workbench.terminal().click();
    await page.keyboard.type('PING\n');
    await seeTerminal(workbench, 'PONG');
    await page.keyboard.type('INFO replication\n');
    // What is above has been scrolled away.
    await seeTerminal(workbench, 'repl_backlog_histlen');
    await page.keyboard.type('ROLE\n');
    await seeTerminal(workbench, '"connected"');
    await picture('3-terminal');

    await workbench.chooseFromMenu(row, 'More', 'Copy Node Address');
    await workbench.statusBarItem(`Copied 127.0.0.1:${replica.port}`).waitFor();
    expect(await clipboard(workbench)).toBe(`127.0.0.1:${replica.port}`);
  },
  { settings: readableTerminal },
);
