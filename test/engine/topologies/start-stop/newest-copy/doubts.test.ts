import { expect, onTestFinished, test } from 'vitest';
import { listBackups } from '../../../../../src/core/docker/volumes/volumes';
import type { NodeSnapshot, TopologySnapshot } from '../../../../../src/core/model/snapshot';
import { masterChosenBySentinels, requireContainer } from '../../../../../src/core/model/topology';
import { totalBackupKeys } from '../../../../../src/topologies/backup/backup-layout';
import { deleteBackup } from '../../../../../src/topologies/backup/create-backup';
import { runFailover } from '../../../../../src/topologies/failover/run-failover';
import { waitUntilTopologyVerified } from '../../../../../src/topologies/start-stop/bring-up';
import { killNodes, startNodes, stopNodes } from '../../../../../src/topologies/start-stop/lifecycle';
import { Counter } from '../../../../fixtures/counter';
import { docker } from '../../../../fixtures/docker-command';
import { quickFailover, work } from '../../../../fixtures/fixture';
import { headOf, replicasOf } from '../../../../fixtures/shards';
import { topologiesPerTest } from '../../../../fixtures/topologies-per-test';
import { forRelease, testRows } from '../../../../fixtures/variants';

const IMAGE = 'redis:8.0';
const LIBRARY = "#!lua name=shop\nredis.register_function('price', function() return 1 end)";
const { fixture, create, put, replicated } = topologiesPerTest();
const { monitor } = fixture;

const pairOf = (t: TopologySnapshot): [NodeSnapshot, NodeSnapshot] => [
  headOf(t),
  replicasOf(t)[0] ?? headOf(t),
];
const priorityOf = async (node: NodeSnapshot) =>
  ((await fixture.run(node, 'CONFIG', 'GET', 'replica-priority')) as string[])[1];

/** How many keys each backup of a topology has. They are removed after the test. */
async function backupsOf(t: TopologySnapshot): Promise<number[]> {
  const engine = await monitor.connect();
  const own = (await listBackups(engine)).completed.filter(({ topology }) => topology.id === t.id);
  for (const { id } of own) onTestFinished(() => deleteBackup(engine, id));
  return own.map(totalBackupKeys);
}

test('a replica that lacks only a function library is held back', async () => {
  const t = await create('sentinel', IMAGE, { replicas: 1, persistence: 'rdb' });
  const [master, replica] = pairOf(t);
  await stopNodes({ monitor, operation: work() }, [replica.id]);
  await fixture.run(master, 'FUNCTION', 'LOAD', LIBRARY);
  await stopNodes({ monitor, operation: work() }, [master.id]);
  await startNodes({ monitor, operation: work() }, [replica.id]);
  expect(await priorityOf(replica)).toBe('0');
});

test('a function library that is only in memory is not dropped without consent', async () => {
  const t = await create('replication', IMAGE, { replicas: 0, persistence: 'none' });
  await fixture.run(headOf(t), 'FUNCTION', 'LOAD', LIBRARY);
  await expect(stopNodes({ monitor, operation: work() }, [headOf(t).id])).rejects.toThrow(
    'functions or search indexes',
  );
});

test('an earlier kill is no consent to lose the writes of a master whose container was removed', async () => {
  const t = await create('sentinel', IMAGE, { replicas: 1, ...quickFailover(1000) });
  const [master, replica] = pairOf(t);
  await put(master, 10);
  await replicated(t);
  await killNodes({ monitor, operation: work() }, [master.id]);
  await fixture.see(t.id, 'the failover', 30_000, (now) => masterChosenBySentinels(now)?.id === replica.id);
  await startNodes({ monitor, operation: work() }, [master.id]);
  await waitUntilTopologyVerified({ monitor, operation: work() }, t.id, 60_000);
  await runFailover({ monitor, operation: work() }, t.id, master.id);
  await stopNodes({ monitor, operation: work() }, [replica.id]);
  await put(master, 15);
  await docker('rm', '-f', requireContainer(master).name);
  await startNodes({ monitor, operation: work() }, [replica.id]);
  expect(await priorityOf(replica)).toBe('0');
});

testRows<[string, (node: NodeSnapshot) => Promise<unknown>]>([
  ['Docker has stopped', (node) => docker('stop', requireContainer(node).name)],
  forRelease(['we have killed', (node) => killNodes({ monitor, operation: work() }, [node.id])]),
])(
  'a master that %s is backed up if its successor has lost most keys, whatever is proven',
  async (_, end) => {
    const t = await create('sentinel', IMAGE, { replicas: 1, ...quickFailover(1000) });
    const [master, replica] = pairOf(t);
    await put(master, 100);
    await replicated(t);
    await end(master);
    await fixture.see(t.id, 'the failover', 30_000, (now) => masterChosenBySentinels(now)?.id === replica.id);
    await fixture.run(replica, 'FLUSHALL');
    await put(replica, 49);
    await startNodes({ monitor, operation: work() }, [master.id]);
    expect(await backupsOf(t)).toEqual([100]);
  },
);

test.each([
  [100, true, []],
  [40_000, false, [40_000]],
])('with %i keys and no master, copies are compared: %s', async (keys, isCompared, backups) => {
  const t = await create('replication', IMAGE, { replicas: 1 });
  const [master] = pairOf(t);
  await put(master, keys);
  await replicated(t);
  await docker('kill', requireContainer(master).name);
  const operation = work();
  await startNodes({ monitor, operation }, [master.id]);
  expect(operation.steps.some((step) => step.startsWith('Comparing'))).toBe(isCompared);
  expect(await backupsOf(t)).toEqual(backups);
});

test('after our kill under writes, the file of the master proves that it has all that its replica has', async () => {
  const t = await create('replication', IMAGE, { replicas: 1 });
  const [master] = pairOf(t);
  // A ping between its last reply and the kill would leave the proof 14 bytes short.
  await fixture.run(master, 'CONFIG', 'SET', 'repl-ping-replica-period', '3600', 'appendfsync', 'no');
  const counter = new Counter(() => requireContainer(master).publishedPort ?? Number.NaN);
  await expect.poll(() => counter.acknowledged).toBeGreaterThan(100);
  await killNodes({ monitor, operation: work() }, [master.id]);
  const acknowledged = await counter.stop();
  const operation = work();
  await startNodes({ monitor, operation }, [master.id]);
  expect(operation.steps.join()).not.toMatch(/Comparing|snapshot/);
  await expect
    .poll(async () => Number(await fixture.run(master, 'GET', 'n')))
    .toBeGreaterThanOrEqual(acknowledged);
});

test('a cluster replica is held back if its master has newer data in the volume of a removed container', async () => {
  const t = await create('cluster', IMAGE);
  const [master, replica] = pairOf(t);
  await stopNodes({ monitor, operation: work() }, [replica.id]);
  await fixture.run(master, 'SET', '{b}k', 'v');
  await docker('rm', '-f', requireContainer(master).name);
  await startNodes({ monitor, operation: work() }, [replica.id]);
  const setting = 'cluster-replica-no-failover';
  expect(await fixture.run(replica, 'CONFIG', 'GET', setting)).toEqual([setting, 'yes']);
});
