// @module-tag docker
import { setTimeout as sleep } from 'node:timers/promises';
import type { Redis } from 'ioredis';
import { expect, test } from 'vitest';
import { parseInfo } from '../../../../src/core/model/parse/info';
import type { TopologyShape } from '../../../../src/core/model/spec';
import { sentinelNodes } from '../../../../src/core/model/topology';
import { BacklogReader } from '../../../../src/core/redis/replication-stream';
import { serverTargetOf } from '../../../../src/topologies/nodes/node-handle';
import { AppFixture } from '../../../fixtures/app-fixture';
import { succeed } from '../../../fixtures/command-line';
import { onServers } from '../../../fixtures/variants';
import { run } from '../../../lab/run';
import { bystander, clientOf, json, QUICK, TAG, unwatched } from './split';

const lab = bystander();
const window = new AppFixture();

/** Writes of many kinds, between commands that are none. @returns those that were acknowledged, as they are to be listed */
async function writeLedger(client: Redis, hasDatabases: boolean) {
  const ledger: { command: string; keys: string[]; database: number }[] = [];
  let database = 0;
  const write = async (keys: string[], command: string, ...args: (string | number)[]) => {
    await client.call(command, ...args);
    ledger.push({ command, keys, database });
  };
  for (let i = 0; i < 150; i++) await write([`${TAG}order:${i}`], 'SET', `${TAG}order:${i}`, 'secret value');
  await write([`${TAG}count`], 'INCR', `${TAG}count`);
  await write([`${TAG}old`], 'DEL', `${TAG}old`);
  await write([`${TAG}a b`, `${TAG}订单`], 'MSET', `${TAG}a b`, 1, `${TAG}订单`, 'x'.repeat(70_000));
  await write([`${TAG}z`], 'ZADD', `${TAG}z`, 1, 'one');
  await write([`${TAG}sum`, `${TAG}z`], 'ZUNIONSTORE', `${TAG}sum`, 1, `${TAG}z`);
  await write([`${TAG}brief`], 'SET', `${TAG}brief`, 1, 'PX', 20);
  await sleep(50);
  expect(await client.get(`${TAG}brief`)).toBeNull();
  await client.publish('news', 'no write');
  await client.set(`${TAG}kept`, 'no change', 'NX');
  await client.multi().hset(`${TAG}cart`, 'item', 1).exec();
  ledger.push({ command: 'HSET', keys: [`${TAG}cart`], database });
  if (!hasDatabases) return ledger;
  await client.select(3);
  database = 3;
  await write(['elsewhere'], 'SADD', 'elsewhere', 1);
  await client.unlink('elsewhere');
  return [...ledger, { command: 'UNLINK', keys: ['elsewhere'], database }];
}

const fullSyncs = async (client: Redis) => parseInfo(await client.info('stats')).get('sync_full');

async function expectListed(shape: TopologyShape, image: string) {
  const { id, name, topology, master, replicas, client, heir } = await unwatched(lab, shape, image);
  await succeed('partition', name, master.name);
  // A cluster master that is cut off accepts writes only until the node timeout.
  const ledger = await writeLedger(client, shape !== 'cluster');
  if (shape === 'replication' && replicas[0]) await lab.run(replicas[0], 'REPLICAOF', 'NO', 'ONE');
  await heir();
  const syncsBefore = await fullSyncs(client);
  await expect
    .poll(async () => (await json('lost-writes', name)).atStake, { timeout: 30_000 })
    .toHaveLength(1);
  expect((await json('lost-writes', name)).atStake[0].writes).toEqual(ledger);
  expect(await fullSyncs(client)).toBe(syncsBefore);
  for (const sentinel of sentinelNodes(topology))
    expect(await lab.run(sentinel, 'SENTINEL', 'REPLICAS', name)).toHaveLength(replicas.length);

  await window.monitor.relistTopologies();
  window.monitor.setViewing('test', id);
  const liveCount = () => window.get(id).nodes.find((node) => node.id === master.id)?.unreplicatedWrites;
  await expect.poll(liveCount).toEqual({ least: ledger.length, most: ledger.length });
  window.monitor.setViewing('test', undefined);

  await succeed('heal', name);
  const { losses, atStake } = await json('lost-writes', name);
  // Without sentinels, both stay masters until the user has chosen one.
  if (shape === 'replication')
    return expect({ losses, atStake }).toMatchObject({ losses: [], atStake: [{ writes: ledger }] });
  expect(atStake).toEqual([]);
  expect(losses).toMatchObject([{ node: master.name, count: ledger.length, writes: ledger }]);
  const printed = await succeed('lost-writes', name);
  expect(printed).toContain(`${master.name} discarded ${ledger.length} writes`);
  expect(printed).toMatch(/^1 +(0 +)?SET +\{b\}order:0$/m);
  expect(printed + JSON.stringify(losses)).not.toContain('secret value');
  const volumes = await run('docker', ['volume', 'ls', '--format', '{{.Labels}}'], { timeoutMs: 30_000 });
  expect(JSON.stringify(volumes)).not.toContain('order:0');
}

onServers('redis:8.8', (image) => {
  for (const shape of ['sentinel', 'cluster', 'replication'] as const)
    test(`${shape}: a process that starts after the partition lists exactly what a client wrote`, () =>
      expectListed(shape, image));

  test('a sentinel that asks INFO while the backlog is read learns of no replica', async () => {
    const { name, topology, master } = await unwatched(lab, 'sentinel', image, {});
    using reader = await BacklogReader.open(serverTargetOf(lab.monitor, master));
    const info = await reader.readInfo(0);
    const offset = Number(info.get('master_repl_offset'));
    // It never gets that far, so it stays a replica for longer than the 10 s between a sentinel's questions.
    const reading = reader
      .read(info.get('master_replid') ?? '', offset, offset + 1e9, () => {})
      .catch(String);
    const [sentinel = master] = sentinelNodes(topology);
    await expect.poll(() => lab.run(master, 'INFO', 'replication')).toContain('connected_slaves:3');
    await lab.run(sentinel, 'SENTINEL', 'RESET', name);
    await expect
      .poll(() => lab.run(sentinel, 'SENTINEL', 'REPLICAS', name), { timeout: 20_000 })
      .toHaveLength(2);
    expect(await succeed('status', name)).not.toContain('65536');
    reader[Symbol.dispose]();
    expect(await reading).toContain('connection lost');
  });
});

test('if lost writes exceed the backlog, lost-writes says so and starts no full sync, and diff finds the keys', async () => {
  const changes = { ...QUICK.sentinel, extraConfig: ['repl-backlog-size 16kb'] };
  const { name, master, client, heir } = await unwatched(lab, 'sentinel', 'redis:8.8', changes);
  await succeed('partition', name, master.name);
  await heir();
  for (let i = 0; i < 300; i++) await client.set(`order:${i}`, 'x'.repeat(1000));
  const syncsBefore = await fullSyncs(client);
  await expect
    .poll(() => succeed('lost-writes', name), { timeout: 30_000 })
    .toMatch(/more than its\s+replication\s+backlog/);
  expect(await fullSyncs(client)).toBe(syncsBefore);
  await succeed('heal', name);
  const [loss] = (await json('lost-writes', name)).losses;
  expect(loss).toMatchObject({
    certain: true,
    details: expect.arrayContaining([expect.stringContaining('repl-backlog-size')]),
  });
  expect(loss.writes).toBeUndefined();
  expect(await succeed('diff', name, loss.backup)).toContain('300');
});

test('reading the backlog lets no write past min-replicas-to-write', async () => {
  const changes = { ...QUICK.sentinel, extraConfig: ['min-replicas-to-write 1', 'min-replicas-max-lag 2'] };
  const { name, master, client, heir } = await unwatched(lab, 'sentinel', 'redis:8.8', changes);
  await succeed('partition', name, master.name);
  await client.set('early', 'x'.repeat(900_000));
  await heir();
  await expect.poll(() => client.set('probe', 1).catch(String)).toContain('NOREPLICAS');
  let isReading = true;
  let accepted = 0;
  const writing = (async () => {
    const writer = clientOf(master);
    while (isReading) if ((await writer.incr('late').catch(() => 0)) > 0) accepted++;
  })();
  for (let i = 0; i < 3; i++)
    await expect.poll(() => succeed('lost-writes', name), { timeout: 30_000 }).toMatch(/SET +early/);
  isReading = false;
  await writing;
  expect(accepted).toBe(0);
});
