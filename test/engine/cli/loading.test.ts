import { expect, test, vi } from 'vitest';
import type { NodeSnapshot, TopologySnapshot } from '../../../src/core/model/snapshot';
import { requireContainer } from '../../../src/core/model/topology';
import { shardOfNode } from '../../../src/topologies/nodes/shard-roles';
import { cli, start } from '../../fixtures/command-line';
import { docker } from '../../fixtures/docker-command';
import { headOf, replicasOf } from '../../fixtures/shards';
import { topologiesPerTest } from '../../fixtures/topologies-per-test';

vi.setConfig({ testTimeout: 120_000 });

const { fixture, create } = topologiesPerTest();

const info = async (node: NodeSnapshot): Promise<string> => String(await fixture.run(node, 'INFO'));

/** Makes a replica load a full synchronization. @returns what lets it finish */
async function keepLoading(t: TopologySnapshot, replica: NodeSnapshot): Promise<() => Promise<unknown>> {
  const master = headOf(t);
  const fill = "for i = 1, 20000 do redis.call('set', '{b}' .. i, redis.sha1hex(i)) end";
  await fixture.run(master, 'EVAL', fill, '1', '{b}');
  await fixture.run(master, 'CONFIG', 'SET', 'repl-diskless-sync-delay', '0');
  const slowly = ['key-load-delay', '5000', 'loading-process-events-interval-bytes', '1024'];
  await fixture.run(replica, 'CONFIG', 'SET', ...slowly);
  // The replica misses more than the backlog holds.
  await fixture.run(master, 'CONFIG', 'SET', 'repl-backlog-size', '16384');
  await docker('pause', requireContainer(replica).name);
  await fixture.run(master, 'CLIENT', 'KILL', 'TYPE', 'replica');
  for (let i = 0; i < 10; i++) await fixture.run(master, 'SET', '{b}large', 'x'.repeat(100_000));
  await docker('unpause', requireContainer(replica).name);
  await expect.poll(() => info(replica), { timeout: 30_000 }).toMatch(/^loading:1/m);
  return () => fixture.run(replica, 'CONFIG', 'SET', 'key-load-delay', '0');
}

async function startWaiting(node: NodeSnapshot, ...args: readonly string[]) {
  const command = start(...args);
  for await (const line of command.lines)
    if (line.includes(`Waiting for ${node.name} to finish loading`)) return command;
  throw new Error(`${args.join(' ')} did not wait: ${JSON.stringify(await command.ended)}`);
}

test.for(['replication', 'sentinel', 'cluster'] as const)(
  'a replica that is loading follows the new master after a failover (%s)',
  async (shape) => {
    const t = await create(
      shape,
      'redis:8.0',
      shape === 'cluster' ? { replicasPerMaster: 2 } : { replicas: 2 },
    );
    const [to, loading] = (shardOfNode(t, headOf(t).id)?.replicas ?? []) as [NodeSnapshot, NodeSnapshot];
    const finish = await keepLoading(t, loading);
    await expect.poll(() => info(to), { timeout: 30_000 }).toContain('master_link_status:up');
    const failover = await startWaiting(loading, '--verbose', 'failover', t.name, to.name);
    await finish();
    expect(await failover.ended).toMatchObject({ code: 0 });
    expect(await info(loading)).toContain(`master_port:${to.port}\r\nmaster_link_status:up`);
  },
);

test('commands wait for a loading node, and the wait can be canceled', async () => {
  const t = await create('replication', 'redis:8.0', { replicas: 1 });
  const [loading] = replicasOf(t) as [NodeSnapshot];
  const finish = await keepLoading(t, loading);
  const { stdout } = await cli('status', t.name);
  expect(stdout).toContain('loading');
  expect(stdout).not.toContain('not responding');
  const apply = await startWaiting(loading, '--verbose', 'apply', t.name, '--replicas', '2');
  apply.child.kill('SIGINT');
  expect(await apply.ended).toMatchObject({ code: 130 });
  const add = await startWaiting(loading, '--verbose', 'add', t.name, 'replica');
  await finish();
  expect(await add.ended).toMatchObject({ code: 0 });
  expect(await info(headOf(t))).toContain('connected_slaves:2');
});

test('a promotion does not wait for a replica that is loading, and names it', async () => {
  const t = await create('replication', 'redis:8.0', { replicas: 2 });
  const [to, loading] = replicasOf(t) as [NodeSnapshot, NodeSnapshot];
  const finish = await keepLoading(t, loading);
  await expect.poll(() => info(to), { timeout: 30_000 }).toContain('master_link_status:up');
  await docker('kill', requireContainer(headOf(t)).name);
  const { code, stdout } = await cli('failover', t.name, to.name, '--yes');
  await finish();
  expect(stdout).toContain(`${loading.name} was loading its data`);
  expect(code).toBe(0);
});
