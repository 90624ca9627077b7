import { Redis } from 'ioredis';
import { expect, onTestFinished, test } from 'vitest';
import { startTopologyInProcess } from '../../../../src/cli/library/start-topology';
import type { TopologyOptions } from '../../../../src/cli/library-types';
import { forRelease, testRows } from '../../../fixtures/variants';
import { uniqueName } from '../../../lab/run-record';

async function setUp(options: TopologyOptions = {}) {
  const redis = await startTopologyInProcess({
    name: uniqueName('check'),
    image: 'redis:8.8',
    replicas: 0,
    ...options,
  });
  onTestFinished(() => redis.remove());
  const connect = (node = 0): Redis => {
    const client = new Redis(`redis://127.0.0.1:${redis.nodes[node]?.port}`, {
      password: redis.password,
      connectionName: 'shop',
      retryStrategy: () => null,
    });
    onTestFinished(() => client.disconnect());
    return client;
  };
  return { redis, client: connect(), connect };
}

testRows([forRelease(['redis:7.0']), ['redis:8.8'], forRelease(['valkey/valkey:9.1'])])(
  '%s: finds keys behind large values, in subcommands, transactions and scripts, and keeps no value',
  async (image) => {
    const { redis, client } = await setUp({ image, auth: 'password' });
    const recording = await redis.checkCluster();
    await client.msetnx('a', 'private" "\\'.repeat(200_000), Buffer.from([0xff, 0x0a]), 'private');
    await client.multi().object('ENCODING', 'a').zunion(1, 'z').exec();
    await client.multi().set('c', 'private').eval("redis.call('GET', 'e')", 1, 'c').exec();
    await client.function(
      'LOAD',
      "#!lua name=x\nredis.register_function('f', function() return redis.call('GET', 'g') end)",
    );
    await client.fcall('f', 1, 'h', 'private');
    const result = await recording.stop();
    expect(result.findings.map(({ id, count }) => `${count} ${id}`).sort()).toEqual([
      '1 EVAL c e',
      '1 FCALL g h',
      '1 FUNCTION LOAD',
      '1 MSETNX * a',
      '1 MULTI a z',
    ]);
    expect(result.commands).toBe(11);
    expect(result.report).toContain('xff');
    expect(JSON.stringify(result)).not.toMatch(new RegExp(`private|${redis.password}`));
  },
);

test('the slots of an example are those that a cluster computes, and a cluster is not recorded', async () => {
  const { redis, client } = await setUp();
  const cluster = await setUp({ shape: 'cluster', masters: 1 });
  const keys = [Buffer.from(Array.from({ length: 256 }, (_, i) => 255 - i)), Buffer.from('用户:{}\\x41')];
  const recording = await redis.checkCluster();
  await client.mget(keys);
  const { findings } = await recording.stop();
  expect(findings[0]?.example.map(({ slot }) => slot)).toEqual(
    await Promise.all(keys.map((key) => cluster.client.cluster('KEYSLOT', key))),
  );
  await expect(cluster.redis.checkCluster()).rejects.toThrow('is a cluster already');
});

test('reads from a replica count; replication, sentinels and our own commands do not', {
  tags: ['core'],
}, async () => {
  const { redis, client, connect } = await setUp({ shape: 'sentinel', replicas: 1 });
  await client.select(2);
  const recording = await redis.checkCluster();
  await client.mset('a', 1, 'b', 2);
  await client.wait(1, 0);
  await connect(1).keys('a*');
  await redis.ready();
  const { findings, commands } = await recording.stop();
  expect(findings.map(({ id, count, programs }) => `${count} ${id} ${programs}`)).toEqual([
    '1 MSET a b shop (ioredis)',
    '1 SELECT 2 shop (ioredis)',
    '1 KEYS a* shop (ioredis)',
  ]);
  expect(commands).toBe(3);
});

test('a recording that is empty or broke off has no verdict', async () => {
  const { redis, client } = await setUp();
  const empty = await redis.checkCluster();
  await client.ping();
  await expect(empty.stop()).rejects.toThrow('nothing was checked');
  for (const interrupt of [
    () => client.call('CLIENT', 'KILL', 'TYPE', 'normal'),
    () => redis.pause('master'),
  ]) {
    const recording = await redis.checkCluster();
    await client.set('a', 1);
    await interrupt();
    await expect(recording.stop()).rejects.toThrow('was interrupted, so there is no result');
  }
});

test('a node that starts during the recording keeps it from passing; one that stays stopped does not', {
  tags: ['release'],
}, async () => {
  const { redis, client } = await setUp({ replicas: 1 });
  const replica = (await redis.status()).find(({ role }) => role === 'replica')?.name ?? '';
  await redis.stop(replica);
  const stopped = await redis.checkCluster();
  const started = await redis.checkCluster();
  await client.get('a');
  expect(await stopped.stop()).toMatchObject({ verdict: 'passed', unrecordedNodes: [replica] });
  await redis.start(replica);
  await redis.stop(replica);
  expect(await started.stop()).toMatchObject({
    verdict: 'depends',
    summary: expect.stringContaining('incomplete'),
  });
});

test('a database that is selected but never used, and a script that forbids clusters, are refused', {
  tags: ['release'],
}, async () => {
  const { redis, client, connect } = await setUp();
  const recording = await redis.checkCluster();
  await client.eval('#!lua flags=no-cluster\nreturn 1', 1, 'a');
  await connect().select(1);
  const { findings } = await recording.stop();
  expect(findings.map(({ id, rule }) => `${id} ${rule}`)).toEqual(['EVAL a no-cluster', 'SELECT 1 database']);
});
