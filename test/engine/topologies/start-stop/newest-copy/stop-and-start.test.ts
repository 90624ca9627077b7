import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { readStopPositionRecords } from '../../../../../src/core/docker/records/stop-records';
import { Cancelled } from '../../../../../src/core/model/failure';
import { allSentinelViews } from '../../../../../src/core/model/health/node-health';
import type { TopologySnapshot } from '../../../../../src/core/model/snapshot';
import { render, type Text } from '../../../../../src/core/model/text';
import { masterChosenBySentinels, requireContainer } from '../../../../../src/core/model/topology';
import { executeDrill } from '../../../../../src/drills/drill/run-drill';
import { postponeSentinelFailover } from '../../../../../src/topologies/promotion-blocks/promotion-blocks';
import {
  killNodes,
  restartNodes,
  startNodes,
  stopNodes,
} from '../../../../../src/topologies/start-stop/lifecycle';
import { succeed } from '../../../../fixtures/command-line';
import { quickFailover, work } from '../../../../fixtures/fixture';
import { SEQUENCES } from '../../../../fixtures/shard-model/sequences';
import { headOf, replicasOf } from '../../../../fixtures/shards';
import { topologiesPerTest } from '../../../../fixtures/topologies-per-test';
import { forRelease, testRows } from '../../../../fixtures/variants';
import { run } from '../../../../lab/run';
import { replay } from './replay';

const IMAGE = 'redis:8.8';
const { fixture, create, put, replicated } = topologiesPerTest();
const { monitor } = fixture;
const waits = async ({ id }: TopologySnapshot) =>
  allSentinelViews(await monitor.queryNodesOrThrow(id)).map(({ view }) => view.downAfterMs);

test('a pair in which only the replica saves keeps its keys through stop and start', { tags: ['core'] }, () =>
  replay('hand-made replication none+aof: add: stop 0+1, start 0+1', IMAGE),
);

// The other sequences are in the release set.
test.each(SEQUENCES.slice(0, 3))('real servers do what the model expects: %s', (sequence) =>
  replay(sequence, IMAGE),
);

test('a master and its replicas can be started by three commands at once', async () => {
  const t = await create('sentinel', IMAGE);
  const nodes = [headOf(t), ...replicasOf(t)];
  await put(headOf(t), 100);
  await succeed('stop', t.name, ...nodes.map(({ name }) => name));
  await Promise.all(nodes.map(({ name }) => succeed('start', t.name, name)));
  await monitor.relistTopologies();
  for (const node of nodes) await expect.poll(() => fixture.run(node, 'DBSIZE')).toBe(100);
});

testRows<[string, typeof stopNodes]>([['killed', killNodes], forRelease(['stopped', stopNodes])])(
  'a master that was %s and replaced returns without a backup, although a counter has moved on',
  async (_, end) => {
    const t = await create('sentinel', IMAGE, { replicas: 1, ...quickFailover(1000) });
    for (let i = 0; i < 100; i++) await fixture.run(headOf(t), 'INCR', 'n');
    await end({ monitor, operation: work() }, [headOf(t).id]);
    await fixture.run(await fixture.see(t.id, 'the failover', 30_000, masterChosenBySentinels), 'INCR', 'n');
    expect(await startNodes({ monitor, operation: work() }, [headOf(t).id])).toEqual([]);
  },
);

testRows<['aof' | 'rdb']>([['aof'], forRelease(['rdb'])])(
  'keys that were deleted while a replica was stopped stay deleted (%s)',
  async (persistence) => {
    const t = await create('replication', IMAGE, { replicas: 1, persistence });
    await put(headOf(t), 100);
    await replicated(t);
    await stopNodes(
      { monitor, operation: work() },
      replicasOf(t).map(({ id }) => id),
    );
    await fixture.run(headOf(t), 'FLUSHALL');
    await restartNodes({ monitor, operation: work() }, [headOf(t).id]);
    await stopNodes({ monitor, operation: work() }, [headOf(t).id]);
    expect(
      await startNodes(
        { monitor, operation: work() },
        t.nodes.map(({ id }) => id),
      ),
    ).toEqual([]);
    for (const node of t.nodes) await expect.poll(() => fixture.run(node, 'DBSIZE')).toBe(0);
  },
);

test.each([
  ['is started again', '10', Cancelled, 'true'],
  ['is said to stay stopped', '100', 'so it will stay stopped', 'false'],
])('a node whose restart is canceled while it saves %s', async (_, msPerKey, error, isRunning) => {
  const t = await create('replication', IMAGE, { replicas: 0, persistence: 'rdb' });
  const docker = (...args: string[]) =>
    run('docker', [...args, requireContainer(headOf(t)).id], { timeoutMs: 30_000 });
  await put(headOf(t), 100);
  await fixture.run(headOf(t), 'CONFIG', 'SET', 'rdb-key-save-delay', `${msPerKey}000`);
  const canceled = new AbortController();
  const restart = expect(
    restartNodes({ monitor, operation: { signal: canceled.signal, reportStep() {} } }, [headOf(t).id]),
  ).rejects.toThrow(error);
  await expect.poll(() => docker('logs')).toContain('Saving the final RDB');
  canceled.abort();
  await restart;
  await expect.poll(() => docker('logs')).toContain('ready to exit');
  await expect.poll(() => docker('inspect', '-f', '{{.State.Running}}')).toContain(isRunning);
});

test('sentinels fail over during the restart of a drill', async () => {
  const t = await create('sentinel', IMAGE, { replicas: 1, persistence: 'rdb', ...quickFailover(500) });
  await put(headOf(t), 100);
  await fixture.run(headOf(t), 'CONFIG', 'SET', 'rdb-key-save-delay', '50000');
  await executeDrill(monitor, t.id, headOf(t).id, 'restart', { ...work(), report: () => {} });
  expect(masterChosenBySentinels(await monitor.queryNodesOrThrow(t.id))?.id).toBe(replicasOf(t)[0]?.id);
});

test.each([
  ['up', [], 3],
  ['add', ['sentinels'], 4],
])(
  '%s ends the wait that an interrupted restart has left on the sentinels',
  async (command, words, count) => {
    const t = await create('sentinel', IMAGE, { replicas: 1, downAfterMs: 15_000 });
    await postponeSentinelFailover(monitor, await monitor.queryNodesOrThrow(t.id));
    expect(await waits(t)).toContain(120_001);
    await succeed(command, t.name, ...words);
    await monitor.relistTopologies();
    expect(await waits(t)).toEqual(Array(count).fill(15_000));
  },
);

test('stopping all nodes does not remark that no failover follows', { tags: ['release'] }, async () => {
  const t = await create('sentinel', IMAGE, { replicas: 1 });
  await put(headOf(t), 100);
  await stopNodes(
    { monitor, operation: work() },
    replicasOf(t).map(({ id }) => id),
  );
  const rest = t.nodes.filter((node) => !replicasOf(t).includes(node)).map(({ id }) => id);
  expect((await stopNodes({ monitor, operation: work() }, rest)).map(({ what }) => render(what))).toEqual([]);
});

test('a node that was stopped by its role is started by that role', { tags: ['release'] }, async () => {
  const t = await create('replication', IMAGE, { replicas: 1 });
  for (const role of ['replica', 'master']) await succeed('stop', t.name, role);
  expect(await succeed('start', t.name, 'replica')).toBe(`Started ${replicasOf(t)[0]?.name}\n`);
  expect(await succeed('start', t.name, 'master')).toBe(`Started ${headOf(t).name}\n`);
});

testRows<[string, string | undefined, number]>([
  ['the same large hash is not held back', undefined, 0],
  forRelease(['one other value in a large hash is held back', 'other', 1]),
])('a disconnected replica with %s', async (_, value, remarks) => {
  const t = await create('sentinel', IMAGE, { replicas: 1 });
  await fixture.run(headOf(t), 'HSET', 'h', ...Array.from({ length: 4000 }, (_, i) => `field ${i}`));
  await replicated(t);
  for (const replica of replicasOf(t)) await fixture.run(replica, 'CONFIG', 'SET', 'masterauth', 'wrong');
  await fixture.run(headOf(t), 'CLIENT', 'KILL', 'TYPE', 'replica');
  await fixture.run(headOf(t), 'HSET', 'h', 'field 0', value ?? 'field 1');
  expect(await stopNodes({ monitor, operation: work() }, [headOf(t).id])).toHaveLength(remarks);
});

testRows<[string, typeof restartNodes]>([['stop', stopNodes], forRelease(['restart', restartNodes])])(
  'the %s of a master reads no keys while writes are paused, nor while it is down',
  async (_, act) => {
    const t = await create('sentinel', IMAGE, { replicas: 1, extraConfig: ['loglevel warning'] });
    const [replica = headOf(t)] = replicasOf(t);
    await put(headOf(t), 100);
    await replicated(t);
    await fixture.run(replica, 'CONFIG', 'SET', 'masterauth', 'wrong');
    // It forgets its position, so only its keys tell that it has everything.
    await fixture.run(replica, 'CONFIG', 'REWRITE');
    await run('docker', ['restart', requireContainer(replica).id], { timeoutMs: 30_000 });
    await monitor.relistTopologies();
    await expect.poll(() => fixture.run(replica, 'DBSIZE').catch(String)).toBe(100);
    const pausesAtComparison: string[] = [];
    const step = (what: Text): void => {
      if (!render(what).startsWith('Comparing')) return;
      const cli = ['exec', requireContainer(headOf(t)).id, 'redis-cli', '-p', `${headOf(t).port}`];
      const stats = String(execFileSync('docker', [...cli, 'INFO', 'commandstats']));
      pausesAtComparison.push(/client\|pause:calls=\d+/.exec(stats)?.[0] ?? 'none');
    };
    const remarks = await act({ monitor, operation: { ...work(), reportStep: step } }, [headOf(t).id]);
    expect(remarks.map(({ what }) => render(what))).toEqual([]);
    expect(pausesAtComparison).toEqual(['none']);
  },
);

test('the records of stopped nodes are removed with their topology', async () => {
  const t = await create('replication', IMAGE, { replicas: 1 });
  const ids = t.nodes.map(({ id }) => id);
  const noted = async () =>
    (await readStopPositionRecords(await fixture.engine())).filter(({ node }) => ids.includes(node));
  await stopNodes({ monitor, operation: work() }, ids);
  expect(await noted()).toHaveLength(2);
  await succeed('down', t.name);
  expect(await noted()).toEqual([]);
});

test('a replica that was stopped during a failover follows the new master', async () => {
  const t = await create('sentinel', IMAGE);
  const [absent = headOf(t), heir = absent] = replicasOf(t);
  await stopNodes({ monitor, operation: work() }, [absent.id]);
  await succeed('failover', t.name, heir.name);
  await succeed('--timeout', '30s', 'start', t.name, '--wait');
  await monitor.relistTopologies();
  expect(await fixture.run(absent, 'INFO', 'replication')).toContain(`master_port:${heir.port}`);
});
