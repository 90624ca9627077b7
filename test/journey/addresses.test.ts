// @module-tag release
// @module-tag linux
import { expect, onTestFinished } from 'vitest';
import { PlainServers } from '../lab/plain-servers';
import { journey } from './journey';
import { rowOf, seeRow } from './tree';

journey(
  'servers by address, without Docker: added, diagnosed, kept over a reload, forgotten',
  'addresses',
  async ({ workbench, picture }) => {
    const servers = new PlainServers();
    onTestFinished(() => servers.stop());
    const lines = ['requirepass s3cret', 'masterauth s3cret'];
    const master = await servers.start(...lines);
    const replica = await servers.replicaOf(master, ...lines);
    // It announces an address on which it does not listen.
    await servers.replicaOf(master, ...lines, 'replica-announce-ip 127.0.0.2');
    const { quickInput, page } = workbench;

    // The palette has it once the extension knows that there is no topology.
    const addServers = 'Redis Topologies: Add Servers by Address…';
    await expect.poll(() => workbench.offersCommand(addServers), { timeout: 60_000 }).toBe(true);
    await workbench.runCommand(addServers);
    await quickInput.step('Add Servers by Address');
    await quickInput.answer(master.address);
    await quickInput.step('requires a password');
    await quickInput.message().getByText('secret storage').waitFor();
    await quickInput.answer('s3cret');
    await workbench.dialog(replica.address).waitFor();
    await picture('1-consent');
    await workbench.answerDialog('Send the password', 'Send Password');
    await seeRow(workbench, master.address, 'Replication: 1 master, 2 replicas');
    const dashboard = await workbench.webview('header');
    await dashboard
      .getByText(/Not checked: .*not reachable from here/)
      .first()
      .waitFor();
    await picture('2-healthy');

    await replica.ask('REPLICAOF', 'NO', 'ONE');
    await dashboard.getByRole('button', { name: '1 finding' }).click();
    await dashboard
      .getByText(`redis-cli -h 127.0.0.1 -p ${replica.port} REPLICAOF`)
      .first()
      .waitFor({ state: 'attached' });
    await picture('3-two-masters');
    await replica.ask('REPLICAOF', '127.0.0.1', master.port);

    await workbench.runCommand('Developer: Reload Window');
    await page.waitForEvent('load');
    await workbench.openContainer('Redis Topologies');
    const row = rowOf(workbench, master.address).first();
    await row.waitFor();
    expect((await workbench.offeredOn(row)).sort()).toEqual([
      'Copy Diagnostics',
      'Open Dashboard',
      'Stop Watching',
    ]);
    await picture('4-reloaded');
    expect(await workbench.offeredOn(rowOf(workbench, replica.address).first())).toEqual(['Inspect Node']);
    await workbench.chooseFromMenu(row, 'Stop Watching');
    await row.waitFor({ state: 'detached' });
  },
  { settings: { 'redisTopologyLab.docker.context': 'unix:///nonexistent/docker.sock' } },
);
