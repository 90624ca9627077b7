import { expect, test } from 'vitest';
import { requireContainer } from '../../../../src/core/model/topology';
import { cli, succeed } from '../../../fixtures/command-line';
import { docker } from '../../../fixtures/docker-command';
import { node } from '../../../fixtures/fixture';
import { ModuleData, ownerOf } from './module-data';

const data = new ModuleData('cluster', { replicasPerMaster: 0 });

test('queries by label see all shards after a start that failed for another node', async () => {
  const t = await data.fill();
  await succeed('add', t.name, 'shard', '--replicas', '0');
  const broken = node(await data.now(), ({ id }) => !t.nodes.some((n) => n.id === id));
  await docker('exec', requireContainer(broken).name, 'sh', '-c', 'echo misspelled yes >> /data/redis.conf');
  await succeed('stop', t.name);
  expect((await cli('start', t.name)).stderr).toContain(`${broken.name} exited`);
  for (const at of t.nodes)
    await expect
      .poll(() => data.run(at, 'CLUSTER', 'INFO'), { timeout: 20_000 })
      .toContain('cluster_state:ok');
  await data.expectSame();
});

test('status reports a master that has forgotten the other shards, until its advice is followed', async () => {
  const t = await data.fill();
  const status = async () => (await cli('status', t.name)).stdout;
  await data.expectSame();
  expect(await status()).not.toContain('by label');
  const restarted = ownerOf(t, '{b}');
  await docker('restart', requireContainer(restarted).name);
  await expect.poll(status, { timeout: 30_000 }).toContain(`may see only one shard on ${restarted.name}`);
  expect((await cli('status', t.name, '--json')).stdout).toContain('time-series-one-shard');
  await data.onMasters('TIMESERIES.REFRESHCLUSTER');
  await expect.poll(() => data.run(restarted, 'CLUSTER', 'INFO')).toContain('cluster_state:ok');
  expect(await status()).not.toContain('by label');
  await data.expectSame();
});

test('queries by label see all shards on a master that took long to load', {
  tags: ['release'],
}, async () => {
  const t = await data.fill();
  const slow = ownerOf(t, '{b}');
  // At least 20 s, which is longer than a start waits for a reply.
  await data.run(slow, 'EVAL', "for i = 1, 40000 do redis.call('INCR', KEYS[1]) end", '1', '{b}count');
  await docker(
    'exec',
    requireContainer(slow).name,
    'sh',
    '-c',
    'echo key-load-delay 500 >> /data/redis.conf',
  );
  await succeed('stop', t.name, slow.name);
  await succeed('start', t.name, slow.name);
  for (const at of ['{b}', '{c}', '{a}'].map((tag) => ownerOf(t, tag)))
    await expect
      .poll(() => data.run(at, 'CLUSTER', 'INFO'), { timeout: 60_000 })
      .toContain('cluster_state:ok');
  await data.expectSame();
});
