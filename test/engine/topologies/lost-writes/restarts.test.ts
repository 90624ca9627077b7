// @module-tag docker
import { setTimeout as sleep } from 'node:timers/promises';
import type { Redis } from 'ioredis';
import { expect, test } from 'vitest';
import type { NodeSnapshot } from '../../../../src/core/model/snapshot';
import {
  observedRole,
  replicationOf,
  requireContainer,
  sentinelNodes,
} from '../../../../src/core/model/topology';
import { succeed } from '../../../fixtures/command-line';
import { forRelease, onServers, testRows } from '../../../fixtures/variants';
import { run } from '../../../lab/run';
import { bystander, clientOf, json, QUICK, unwatched } from './split';

const lab = bystander();

const docker = (verb: string, node: NodeSnapshot) =>
  run('docker', [verb, requireContainer(node).id], { timeoutMs: 60_000 });

const follow = (node: NodeSnapshot, master: NodeSnapshot) =>
  lab.run(node, 'REPLICAOF', requireContainer(master).ip ?? '', String(master.port));

const seeMaster = (id: string, node: NodeSnapshot) =>
  lab.see(id, `${node.name} as master`, 30_000, ({ nodes }) =>
    nodes.some((one) => one.id === node.id && observedRole(one) === 'master'),
  );

/** Until all nodes are in one stream, other than the one that `before` had. */
const seeNewStream = (id: string, before?: NodeSnapshot) =>
  lab.see(id, 'all nodes in one stream', 40_000, ({ nodes }) => {
    const facts = nodes.map(replicationOf);
    const stream = facts[0]?.replicationId;
    return (
      stream !== (before && replicationOf(before)?.replicationId) &&
      facts.every(
        (one) => one && one.replicationId === stream && (one.role === 'master' || one.linkStatus === 'up'),
      )
    );
  });

onServers('redis:8.8', (image) => {
  async function restarted(persistence: 'none' | 'rdb' | 'aof') {
    const { id, name, master, client } = await unwatched(lab, 'replication', image, { persistence });
    if (persistence === 'rdb') await client.save();
    await client.set('late', 'paid');
    await client.wait(1, 10_000);
    await docker('kill', master);
    await docker('start', master);
    await seeNewStream(id, master);
    const { losses } = await json('lost-writes', name);
    return { master, losses, isKept: (await lab.run(master, 'EXISTS', 'late')) === 1 };
  }

  test('a master that Docker restarts empty is named', async () => {
    const { master, losses, isKept } = await restarted('none');
    expect(isKept).toBe(false);
    expect(losses).toMatchObject([{ node: master.name, what: expect.stringContaining('restarted empty') }]);
  });

  test('a master that loads an older snapshot is named', async () => {
    const { master, losses, isKept } = await restarted('rdb');
    expect(isKept).toBe(false);
    expect(losses).toMatchObject([{ node: master.name, what: expect.stringContaining('restarted without') }]);
  });

  test('a master that loads a snapshot with all its writes has lost nothing', async () => {
    const { id, name, master, client } = await unwatched(lab, 'replication', image, { persistence: 'rdb' });
    await client.save();
    await client.config('SET', 'repl-ping-replica-period', '1');
    const offset = async () => Number((await client.role())[1]);
    await expect.poll(offset, { timeout: 10_000 }).toBeGreaterThan(await offset());
    await docker('kill', master);
    await docker('start', master);
    await seeNewStream(id, master);
    expect((await json('lost-writes', name)).losses).toEqual([]);
  });

  test('a master that loads its append-only file has lost nothing', async () => {
    expect(await restarted('aof')).toMatchObject({ losses: [], isKept: true });
  });

  test('a master that never had a key loses nothing by restarting empty', async () => {
    const { id, name, nodes } = await lab.create(
      await lab.spec('replication', image, { persistence: 'none' }),
    );
    const [master] = nodes.filter((node) => observedRole(node) === 'master');
    if (!master) throw new Error('there is no master');
    await docker('restart', master);
    await seeNewStream(id, master);
    expect((await json('lost-writes', name)).losses).toEqual([]);
  });

  /** The replica is promoted while the master is stopped. Then the old master returns. */
  async function twoMasters() {
    const scene = await unwatched(lab, 'replication', image, { replicas: 1 });
    const { id, master, replicas } = scene;
    const [promoted] = replicas;
    if (!promoted) throw new Error('there is no replica');
    await docker('stop', master);
    await lab.run(promoted, 'REPLICAOF', 'NO', 'ONE');
    await lab.run(promoted, 'SET', 'newer', 'paid');
    await docker('start', master);
    await seeMaster(id, master);
    return { ...scene, promoted };
  }

  test('a promoted node that copies the outdated master is named', async () => {
    const { id, name, master, promoted } = await twoMasters();
    await follow(promoted, master);
    await seeNewStream(id);
    expect(await lab.run(promoted, 'EXISTS', 'newer')).toBe(0);
    expect((await json('lost-writes', name)).losses).toMatchObject([{ node: promoted.name }]);
  });

  test('the outdated master loses nothing by copying the promoted node', async () => {
    const { id, name, master, promoted } = await twoMasters();
    await follow(master, promoted);
    await seeNewStream(id);
    expect((await json('lost-writes', name)).losses).toEqual([]);
  });

  test('an outdated master that was demoted by hand may have lost writes if it restarts before anybody asks', async () => {
    const { id, name, master, promoted } = await twoMasters();
    await lab.run(master, 'SET', 'returned', 'paid');
    // A demotion right after the start is taken for one of our own starts.
    await sleep(8000);
    await follow(master, promoted);
    await seeNewStream(id);
    await lab.run(master, 'CONFIG', 'REWRITE');
    await docker('restart', master);
    await seeNewStream(id);
    expect((await json('lost-writes', name)).losses).toMatchObject([{ node: master.name, certain: false }]);
  });

  /** The sentinels replace the master while it is down, and demote it some seconds after Docker has started it. */
  async function returnedMaster(ownWrites: number, persistence: 'aof' | 'rdb' | 'none' = 'aof') {
    const scene = await unwatched(lab, 'sentinel', image, { ...QUICK.sentinel, persistence });
    const { id, master, heir, demotion } = scene;
    await docker('kill', master);
    const promoted = await heir();
    await docker('start', master);
    await seeMaster(id, master);
    for (let i = 0; i < ownWrites; i++) await lab.run(master, 'SET', `returned:${i}`, 'paid');
    await demotion();
    const client = clientOf(promoted);
    for (let i = 0; i < 40; i++) await client.set(`newer:${i}`, 'paid');
    expect(await client.wait(2, 20_000)).toBe(2);
    return { ...scene, client };
  }

  const overflowBacklog = async (client: Redis) => {
    await client.set('large', Buffer.alloc(2_000_000));
    expect(await client.wait(2, 20_000)).toBe(2);
  };

  testRows<['aof' | 'rdb' | 'none']>([['aof'], forRelease(['rdb']), forRelease(['none'])])(
    'the writes that a returned master took until its demotion are counted (persistence: %s)',
    async (persistence) => {
      const { name, master } = await returnedMaster(25, persistence);
      const syncs = async () => /sync_full:\d+/.exec(String(await lab.run(master, 'INFO', 'stats')))?.[0];
      const before = await syncs();
      expect((await json('lost-writes', name)).losses).toMatchObject([
        { node: master.name, certain: true, what: expect.stringContaining('discarded at least 25 writes') },
      ]);
      expect(await syncs()).toBe(before);
    },
  );

  test('a returned master that took no writes has lost nothing, also once its backlog no longer shows that', async () => {
    const { name, client } = await returnedMaster(0);
    expect((await json('lost-writes', name)).losses).toEqual([]);
    await overflowBacklog(client);
    expect((await json('lost-writes', name)).losses).toEqual([]);
  });

  test('a returned master may have lost writes if nobody asked before its backlog overflowed', async () => {
    const { name, master, client } = await returnedMaster(25);
    await overflowBacklog(client);
    expect((await json('lost-writes', name)).losses).toMatchObject([{ node: master.name, certain: false }]);
  });

  test('a repair that discards the writes of a returned master names them once, with the backup', async () => {
    const { id, name, topology, master, heir, demotion } = await unwatched(lab, 'sentinel', image);
    await docker('stop', master);
    const promoted = await heir();
    await lab.run(promoted, 'SET', 'newer', 'paid');
    // Sentinels that have forgotten the old master leave it a master.
    for (const sentinel of sentinelNodes(topology)) {
      const address = () => lab.run(sentinel, 'SENTINEL', 'MASTER', name);
      await expect.poll(address, { timeout: 30_000 }).toContain(String(promoted.port));
      await lab.run(sentinel, 'SENTINEL', 'RESET', name);
    }
    await docker('start', master);
    await seeMaster(id, master);
    await lab.run(master, 'SET', 'returned', 'paid');
    await succeed('repair', name, '--yes', '--accept-loss');
    await demotion();
    const { losses } = await json('lost-writes', name);
    expect(losses).toMatchObject([{ node: master.name, backup: expect.any(String) }]);
    await succeed('restore', name, losses[0].backup, '--missing', '--yes');
    expect(await lab.run(promoted, 'EXISTS', 'returned', 'newer')).toBe(2);
  });
});
