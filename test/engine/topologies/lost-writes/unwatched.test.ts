// @module-tag docker
import { expect, test } from 'vitest';
import type { TopologyShape } from '../../../../src/core/model/spec';
import { requireContainer, sentinelNodes } from '../../../../src/core/model/topology';
import { removePartition } from '../../../../src/topologies/partition/cut-off-nodes';
import { cli, succeed } from '../../../fixtures/command-line';
import { work } from '../../../fixtures/fixture';
import { onServers } from '../../../fixtures/variants';
import { run } from '../../../lab/run';
import { bystander, json, TAG, unwatched } from './split';

const lab = bystander();

/** Redis itself replaces and demotes the master, while no process of ours runs. */
async function splitBrain(shape: TopologyShape, image: string, writes: number) {
  const scene = await unwatched(lab, shape, image, shape === 'sentinel' ? {} : undefined);
  const { id, name, topology, master, replicas, client, heir, demotion } = scene;
  const [sentinel] = sentinelNodes(topology);
  if (sentinel) await lab.run(sentinel, 'SENTINEL', 'FAILOVER', name);
  else if (shape === 'cluster') await succeed('partition', name, master.name);
  else if (replicas[0]) await lab.run(replicas[0], 'REPLICAOF', 'NO', 'ONE');
  if (shape !== 'cluster') await heir();
  for (let i = 0; i < writes; i++) await client.set(`${TAG}order:${i}`, 'paid');
  const promoted = await heir();
  if (shape === 'cluster') await removePartition(lab.monitor, id, work());
  if (shape === 'replication')
    await lab.run(master, 'REPLICAOF', requireContainer(promoted).ip ?? '', String(promoted.port));
  await demotion();
  expect(await lab.run(promoted, 'EXISTS', `${TAG}order:0`)).toBe(0);
  return scene;
}

onServers('redis:8.8', (image) => {
  for (const shape of ['sentinel', 'cluster', 'replication'] as const) {
    test(`${shape}: status and report name a loss that nobody watched, until it is dismissed`, async () => {
      const { name, master } = await splitBrain(shape, image, 200);
      const named = new RegExp(`${master.name} discarded writes that it had acknowledged`);
      const outputs = await Promise.all([cli('status', name), cli('status', name)]);
      for (const { stdout } of outputs) expect(stdout).toMatch(named);
      const { stdout: report } = await cli('report', name, '--no-write');
      expect(report).toMatch(named);
      expect(report).toContain(shape === 'sentinel' ? 'SENTINEL FAILOVER promoted' : 'a split brain');
      await expect.poll(async () => (await cli('status', name)).code, { timeout: 30_000 }).toBe(0);
      expect((await json('status', name)).losses).toMatchObject([{ node: master.name, certain: true }]);
      expect((await json('lost-writes', name, '--dismiss')).dismissed).toHaveLength(1);
      expect(await succeed('status', name)).toMatch(/^✔(?!.*discarded)/s);
      expect((await cli('report', name, '--no-write')).stdout).not.toContain('discarded');
      expect((await json('lost-writes', name)).losses).toMatchObject([{ dismissed: true }]);
    });

    test(`${shape}: two masters without a write are no loss`, async () => {
      const { name } = await splitBrain(shape, image, 0);
      expect(await json('lost-writes', name)).toEqual({ losses: [], atStake: [] });
    });
  }
});

test('a loss is still found after the whole topology has restarted', async () => {
  const { name, topology } = await splitBrain('replication', 'redis:8.8', 200);
  await run('docker', ['stop', ...topology.nodes.map((node) => requireContainer(node).id)], {
    timeoutMs: 60_000,
  });
  await succeed('start', name, '--accept-loss');
  expect((await json('lost-writes', name)).losses).toHaveLength(1);
});
