import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Cancelled } from '../../../src/core/model/failure';
import { requireContainer } from '../../../src/core/model/topology';
import { createHeadlessApplication } from '../../../src/features';
import { proposeNodeAction } from '../../../src/topologies/node-actions/propose-node-action';
import { ByHand } from '../../fixtures/by-hand';
import { cli, start, succeed } from '../../fixtures/command-line';
import { docker } from '../../fixtures/docker-command';
import { headOf, replicasOf } from '../../fixtures/shards';
import { topologiesPerTest } from '../../fixtures/topologies-per-test';

vi.setConfig({ testTimeout: 120_000 });

const { fixture, create } = topologiesPerTest();

test('without a terminal, start --wait says on standard error what it waits for', async () => {
  const t = await create('replication', 'redis:8.0', { replicas: 1, persistence: 'none' });
  const name = replicasOf(t)[0]?.name ?? '';
  await succeed('kill', t.name, name);
  await fixture.run(
    headOf(t),
    'CONFIG',
    'SET',
    'repl-diskless-sync',
    'yes',
    'repl-diskless-sync-delay',
    '12',
    'repl-diskless-sync-max-replicas',
    '0',
  );
  // More than the backlog holds, so that the replica needs the full synchronization that the master delays.
  await fixture.run(headOf(t), 'CONFIG', 'SET', 'repl-backlog-size', '16384');
  await fixture.run(headOf(t), 'SET', 'large', 'x'.repeat(200_000));
  const { code, stdout, stderr } = await cli('start', t.name, '--wait');
  expect({ code, stdout }).toEqual({ code: 0, stdout: `Started ${name}\n` });
  expect(stderr.replace(/\s+/g, ' ')).toMatch(new RegExp(`… Waiting until ${t.name} is ready: .*${name}`));
});

test('start names only the nodes that it starts, and waits for one that runs but is silent', {
  tags: ['release'],
}, async () => {
  const t = await create('replication', 'redis:8.0', { replicas: 2 });
  const [stopped = '', silent = ''] = replicasOf(t).map((replica) => requireContainer(replica).name);
  await succeed('stop', t.name, stopped);
  await docker('kill', '-s', 'STOP', silent);
  expect(await succeed('start', t.name, '--dry-run')).toContain(`Starting ${stopped}\n`);
  expect(JSON.parse(await succeed('start', t.name, '--json'))).toMatchObject({
    nodes: [stopped],
    notes: [expect.stringContaining(`${silent} runs, but its server is not ready`)],
  });
  expect(await succeed('start', t.name, '--dry-run')).toContain(`Waiting for ${silent} to respond`);
});

test('restart says that a server is slow to load its data', { tags: ['release'] }, async () => {
  const hand = new ByHand();
  onTestFinished(() => hand.dispose(), 60_000);
  await hand.run('a', 'redis:8.0', 'redis-server', '--key-load-delay', '4000000');
  await expect.poll(() => hand.cli('a', 'MSET', 'k', '1', 'l', '2')).toBe('OK');
  const { code, stderr } = await cli('restart', hand.name('a'));
  expect(code, stderr).toBe(0);
  expect(stderr).toContain(`… Waiting for ${hand.name('a')} to respond`);
});

test('a start can be canceled while it checks whether a silent node has exited', async () => {
  const { id, nodes } = await create('replication', 'redis:8.0', { replicas: 0 });
  const app = createHeadlessApplication(fixture.monitor, 'here', 'next');
  onTestFinished(() => app.engineSessions.dispose());
  await docker('kill', '-s', 'STOP', ...nodes.map((node) => requireContainer(node).name));
  const silent = await fixture.monitor.queryNodesOrThrow(id);
  await expect(proposeNodeAction(app, silent, 'start', [], AbortSignal.abort())).rejects.toThrow(Cancelled);
});

test('a command that waits for long says so, also if it has no steps of its own to show', {
  tags: ['release'],
}, async () => {
  const t = await create('sentinel', 'redis:8.0', { replicas: 1 });
  // The repair unpauses it, and then waits for the 30 seconds of its TILT mode.
  await succeed('pause', t.name, 'sentinel');
  await sleep(2100);
  const repair = start('repair', t.name, '--yes');
  const lines: string[] = [];
  for await (const line of repair.lines) lines.push(line);
  expect(await repair.ended).toMatchObject({ code: 0 });
  expect(lines.join(' ').replace(/\s+/g, ' ')).toMatch(/^… Still working after 1\d s: .*TILT mode/);
});
