import { execFileSync } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { readRegularFile, writeContainerFiles } from '../../../../src/core/docker/files/files';
import { render, type Text } from '../../../../src/core/model/text';
import { observedRole, requireContainer } from '../../../../src/core/model/topology';
import { runFailover } from '../../../../src/topologies/failover/run-failover';
import {
  killNodes,
  pauseNodes,
  restartNodes,
  startNodes,
  stopNodes,
  unpauseNodes,
} from '../../../../src/topologies/start-stop/lifecycle';
import { work } from '../../../fixtures/fixture';
import { headOf, replicasOf } from '../../../fixtures/shards';
import { faultAt, topologiesPerTest } from '../../../fixtures/topologies-per-test';
import { onServers } from '../../../fixtures/variants';

const { fixture, create, keepsAll, put, replicated } = topologiesPerTest();

onServers('redis:8.8', (image) => {
  test('a master that is restarted saves first, however long its paused replica makes it wait', async () => {
    const t = await create('replication', image, { persistence: 'rdb' });
    const [frozen] = replicasOf(t);
    await pauseNodes({ monitor: fixture.monitor, operation: work() }, [frozen?.id ?? '']);
    await put(headOf(t), 100);
    await restartNodes({ monitor: fixture.monitor, operation: work() }, [headOf(t).id]);
    await unpauseNodes({ monitor: fixture.monitor, operation: work() }, [frozen?.id ?? '']);
    await keepsAll(t);
  }, 120_000);

  test('a master that keeps nothing on disk hands over before it is restarted', {
    tags: ['core'],
  }, async () => {
    const t = await create('replication', image, { persistence: 'none' });
    await put(headOf(t), 100);
    await replicated(t);
    await fixture.monitor.queryNodes(t.id);
    await restartNodes({ monitor: fixture.monitor, operation: work() }, [headOf(t).id]);
    await keepsAll(t);
  });

  test('a master whose persistence was turned off with CONFIG SET hands over before it is restarted', async () => {
    const t = await create('replication', image);
    await fixture.run(headOf(t), 'CONFIG', 'SET', 'appendonly', 'no');
    await fixture.run(headOf(t), 'CONFIG', 'SET', 'save', '');
    await put(headOf(t), 100);
    await replicated(t);
    await fixture.monitor.queryNodes(t.id);
    const remarks = await restartNodes({ monitor: fixture.monitor, operation: work() }, [headOf(t).id]);
    await keepsAll(t);
    expect(remarks.map(({ what }) => render(what))).toEqual([
      expect.stringContaining('keeps no data on disk'),
    ]);
  });

  test('a master that dies while it saves for a restart does not come back with an older snapshot', async () => {
    const t = await create('replication', image, { persistence: 'rdb' });
    await put(headOf(t), 100);
    await replicated(t);
    const master = headOf(t);
    const dies = faultAt(/^Restarting/, () => execFileSync('docker', ['kill', requireContainer(master).id]));
    await restartNodes({ monitor: fixture.monitor, operation: dies }, [master.id]);
    await keepsAll(t);
  });

  test.each(['yes', 'no'])(
    'a master that was killed before it wrote its last changes to disk does not come back without them (replicas with appendonly %s)',
    async (appendonly) => {
      const t = await create('replication', image);
      const master = headOf(t);
      for (const replica of replicasOf(t))
        await fixture.run(replica, 'CONFIG', 'SET', 'appendonly', appendonly);
      await put(master, 100);
      expect(await fixture.run(master, 'WAIT', '2', '10000')).toBe(2);
      await killNodes({ monitor: fixture.monitor, operation: work() }, [master.id]);
      // As a busy disk leaves it, whose last fsync was not over yet.
      const [engine, folder, path] = [
        await fixture.engine(),
        '/data/appendonlydir',
        'appendonly.aof.1.incr.aof',
      ];
      const file = await readRegularFile(engine, requireContainer(master).id, `${folder}/${path}`);
      if (!file) throw new Error('no append-only file');
      const content = file.content.subarray(0, file.content.lastIndexOf('*3', -100));
      // File times have whole seconds. The shorter file is to look newer, as after `redis-check-aof --fix`.
      await sleep(1000);
      await writeContainerFiles(engine, requireContainer(master).id, folder, [{ ...file, path, content }]);
      const remarks = await startNodes({ monitor: fixture.monitor, operation: work() }, [master.id]);
      expect(remarks.map(({ what }) => render(what))).toEqual([
        // The file was changed after the kill, which ends what we noted then.
        expect.stringContaining('is in the backup'),
        expect.stringContaining('lost data that its replicas still have'),
      ]);
      await keepsAll(t);
    },
  );

  test('an empty master is not started while those who have its data are paused', async () => {
    const t = await create('replication', image, { persistence: 'none' });
    await put(headOf(t), 100);
    await replicated(t);
    const [master, replicas] = [headOf(t), replicasOf(t).map(({ id }) => id)];
    await pauseNodes({ monitor: fixture.monitor, operation: work() }, replicas);
    await killNodes({ monitor: fixture.monitor, operation: work() }, [master.id]);
    await expect(startNodes({ monitor: fixture.monitor, operation: work() }, [master.id])).rejects.toThrow(
      'was not started',
    );
    await unpauseNodes({ monitor: fixture.monitor, operation: work() }, replicas);
    await startNodes({ monitor: fixture.monitor, operation: work() }, [master.id]);
    await keepsAll(t);
  });

  test('nodes that keep nothing on disk can all be restarted', {
    tags: ['release'],
    timeout: 120_000,
  }, async () => {
    const t = await create('replication', image, { persistence: 'none' });
    await put(headOf(t), 100);
    await replicated(t);
    await restartNodes(
      { monitor: fixture.monitor, operation: work() },
      t.nodes.map(({ id }) => id),
    );
    await keepsAll(t);
  });

  test('an old master that nobody told to follow does not come back as a master without data', async () => {
    const t = await create('replication', image, { persistence: 'none' });
    await put(headOf(t), 100);
    await replicated(t);
    const [old, [next]] = [headOf(t), replicasOf(t)];
    if (!next) throw new Error('no replica');
    // As a failover leaves it whose window dies: the third still follows the old master.
    await fixture.run(next, 'REPLICAOF', 'NO', 'ONE');
    await fixture.run(old, 'REPLICAOF', next.container?.ip ?? '', String(next.port));
    await keepsAll(t);
    await killNodes({ monitor: fixture.monitor, operation: work() }, [old.id]);
    await startNodes({ monitor: fixture.monitor, operation: work() }, [old.id]);
    await keepsAll(t);
    expect(fixture.get(t.id).nodes.filter((n) => observedRole(n) === 'master')).toHaveLength(1);
  });

  test('roles that a failover had no time to save outlast a restart and a stop', async () => {
    const t = await create('replication', image);
    await put(headOf(t), 100);
    await keepsAll(t);
    const [old, [next, third]] = [headOf(t), replicasOf(t)];
    if (!next || !third) throw new Error('no replicas');
    await fixture.run(next, 'REPLICAOF', 'NO', 'ONE');
    for (const node of [old, third])
      await fixture.run(node, 'REPLICAOF', next.container?.ip ?? '', String(next.port));
    await keepsAll(t);
    await restartNodes({ monitor: fixture.monitor, operation: work() }, [old.id]);
    await keepsAll(t);
    await stopNodes({ monitor: fixture.monitor, operation: work() }, [old.id, next.id]);
    await startNodes({ monitor: fixture.monitor, operation: work() }, [old.id, next.id]);
    await keepsAll(t);
    const masters = fixture.get(t.id).nodes.filter((n) => observedRole(n) === 'master');
    expect(masters.map(({ name }) => name)).toEqual([next.name]);
  });

  test('an old master that dies right after a failover comes back as a replica', async () => {
    const t = await create('replication', image);
    await put(headOf(t), 100);
    const [old, [next]] = [headOf(t), replicasOf(t)];
    const step = (what: Text) => {
      if (render(what) === `${next?.name} is master`)
        execFileSync('docker', ['kill', requireContainer(old).id]);
    };
    const failover = runFailover(
      { monitor: fixture.monitor, operation: { ...work(), reportStep: step } },
      t.id,
      next?.id,
    );
    await expect(failover).rejects.toThrow(`${old.name} stopped during the failover`);
    await startNodes({ monitor: fixture.monitor, operation: work() }, [old.id]);
    await keepsAll(t);
    const masters = fixture.get(t.id).nodes.filter((n) => observedRole(n) === 'master');
    expect(masters.map(({ name }) => name)).toEqual([next?.name]);
  });

  test('a restart is refused for the last node that has the data in memory', async () => {
    const t = await create('replication', image, { persistence: 'none', replicas: 1 });
    await put(headOf(t), 100);
    await replicated(t);
    const [master, [replica]] = [headOf(t), replicasOf(t)];
    await killNodes({ monitor: fixture.monitor, operation: work() }, [master.id]);
    const restarted = restartNodes({ monitor: fixture.monitor, operation: work() }, [replica?.id ?? '']);
    await expect(restarted).rejects.toThrow('was not restarted');
    await startNodes({ monitor: fixture.monitor, operation: work() }, [master.id]);
    const bothHaveAll = () =>
      fixture.see(t.id, 'both have all', 20_000, ({ nodes }) =>
        nodes.every(({ pollResult }) => pollResult.kind === 'data' && pollResult.server.keyCount === 100),
      );
    await bothHaveAll();
    await restartNodes({ monitor: fixture.monitor, operation: work() }, [replica?.id ?? '']);
    await fixture.monitor.queryNodes(t.id);
    await bothHaveAll();
  });

  test('a frozen node that may have the only copy of the data is not restarted', async () => {
    const t = await create('replication', image, { persistence: 'none', replicas: 1 });
    await put(headOf(t), 100);
    await replicated(t);
    const [master, [replica]] = [headOf(t), replicasOf(t)];
    await killNodes({ monitor: fixture.monitor, operation: work() }, [replica?.id ?? '']);
    await pauseNodes({ monitor: fixture.monitor, operation: work() }, [master.id]);
    await expect(restartNodes({ monitor: fixture.monitor, operation: work() }, [master.id])).rejects.toThrow(
      'was not restarted',
    );
    await unpauseNodes({ monitor: fixture.monitor, operation: work() }, [master.id]);
    expect(await fixture.run(master, 'DBSIZE')).toBe(100);
  });
});

test('an empty master is not started while one replica is paused and the other is still empty', async () => {
  const t = await create('replication', 'redis:8.0', { persistence: 'none' });
  const [master, [paused, empty]] = [headOf(t), replicasOf(t)];
  if (!paused || !empty) throw new Error('two replicas');
  await put(master, 100);
  await keepsAll(t);
  await pauseNodes({ monitor: fixture.monitor, operation: work() }, [paused.id]);
  await killNodes({ monitor: fixture.monitor, operation: work() }, [master.id, empty.id]);
  execFileSync('docker', ['start', requireContainer(empty).id]);
  await fixture.see(t.id, 'the empty replica', 20_000, ({ nodes }) =>
    nodes.some((n) => n.id === empty.id && observedRole(n) === 'replica'),
  );
  await expect(startNodes({ monitor: fixture.monitor, operation: work() }, [master.id])).rejects.toThrow(
    'was not started',
  );
  await unpauseNodes({ monitor: fixture.monitor, operation: work() }, [paused.id]);
  await startNodes({ monitor: fixture.monitor, operation: work() }, [master.id]);
  await keepsAll(t);
});

test('a master that dies while other nodes are started does not come back empty with them', async () => {
  const t = await create('replication', 'redis:8.0', { persistence: 'none' });
  const [master, [replica]] = [headOf(t), replicasOf(t)];
  if (!replica) throw new Error('no replica');
  await put(master, 100);
  await keepsAll(t);
  await killNodes({ monitor: fixture.monitor, operation: work() }, [replica.id]);
  const dies = faultAt(new RegExp(`^Starting ${replica.name}$`), () =>
    execFileSync('docker', ['kill', requireContainer(master).id]),
  );
  await startNodes({ monitor: fixture.monitor, operation: dies }, [replica.id, master.id]);
  await startNodes({ monitor: fixture.monitor, operation: work() }, [master.id]);
  await keepsAll(t);
});

test('a cluster node starts again although it died before it knew the shard id of a new replica', {
  tags: ['release'],
}, async () => {
  const t = await create('cluster', 'valkey/valkey:8.1');
  const [replica] = replicasOf(t);
  if (!replica) throw new Error('no replica');
  await killNodes({ monitor: fixture.monitor, operation: work() }, [replica.id]);
  const engine = await fixture.engine();
  const file = await readRegularFile(engine, requireContainer(replica).id, '/data/nodes.conf');
  if (!file) throw new Error('no nodes.conf');
  const content = String(file.content).replace(/\w{40} slave/, `${'f'.repeat(40)} slave`);
  expect(content).not.toBe(String(file.content));
  await writeContainerFiles(engine, requireContainer(replica).id, '/data', [{ ...file, content }]);
  await startNodes({ monitor: fixture.monitor, operation: work() }, [replica.id]);
  await expect
    .poll(() => fixture.run(replica, 'CLUSTER', 'INFO'), { timeout: 20_000 })
    .toContain('cluster_state:ok');
});
