import { expect, test } from 'vitest';
import { Cancelled } from '../../../../src/core/model/failure';
import type { NodeSnapshot, TopologySnapshot } from '../../../../src/core/model/snapshot';
import { render } from '../../../../src/core/model/text';
import { observedRole } from '../../../../src/core/model/topology';
import { executeDrill } from '../../../../src/drills/drill/run-drill';
import { findLossesOfRestart, findLossesOfStop } from '../../../../src/topologies/start-stop/before-stop';
import {
  killNodes,
  restartNodes,
  startNodes,
  stopNodes,
} from '../../../../src/topologies/start-stop/lifecycle';
import { fillSlot } from '../../../fixtures/fill-slot';
import { work } from '../../../fixtures/fixture';
import { headOf, replicasOf } from '../../../fixtures/shards';
import { firstSlots, master as nthMaster } from '../../../fixtures/slot-moves';
import { topologiesPerTest } from '../../../fixtures/topologies-per-test';
import { forRelease, onServers, testRows } from '../../../fixtures/variants';

const { fixture, create, keepsAll, put, replicated } = topologiesPerTest();

onServers('redis:8.0', (image) => {
  testRows<['rdb' | 'none']>([['rdb'], forRelease(['none'])])(
    'a master (%s) that was killed does not come back with less than its replicas',
    async (persistence) => {
      const t = await create('replication', image, { persistence });
      await put(headOf(t), 100);
      await replicated(t);
      await fixture.monitor.queryNodes(t.id);
      await killNodes({ monitor: fixture.monitor, operation: work() }, [headOf(t).id]);
      const starting = work();
      const remarks = await startNodes({ monitor: fixture.monitor, operation: starting }, [headOf(t).id]);
      await keepsAll(t);
      const lost = `${headOf(t).name} (has )?lost data that its replicas still have`;
      expect(starting.steps).toContainEqual(
        expect.stringMatching(`${lost}, so .* is promoted to master first`),
      );
      expect(remarks.map(({ what }) => render(what))).toEqual([
        expect.stringMatching(`${lost}, so .* is now master`),
      ]);
    },
  );

  testRows<['replication' | 'sentinel' | 'cluster']>([
    forRelease(['replication']),
    ['sentinel'],
    forRelease(['cluster']),
  ])(
    'after all nodes were killed at once, the replica with the newest snapshot becomes master (%s)',
    async (shape) => {
      const t = await create(shape, image, { persistence: 'rdb' });
      const head = headOf(t);
      const [ahead] = replicasOf(t);
      if (!ahead) throw new Error('a replica');
      const [slot = 0] = shape === 'cluster' ? firstSlots(head, 1) : [];
      const tag = shape === 'cluster' ? await fillSlot(fixture, head, slot, 1) : 'k';
      await fixture.run(head, 'SET', `${tag}:old`, 'v');
      await fixture.run(head, 'SAVE');
      await fixture.run(head, 'SET', `${tag}:new`, 'v');
      expect(await fixture.run(head, 'WAIT', '1', '5000')).toBeGreaterThan(0);
      await fixture.run(ahead, 'SAVE');
      const all = t.nodes.map(({ id }) => id);
      await killNodes({ monitor: fixture.monitor, operation: work() }, all);
      await expect(startNodes({ monitor: fixture.monitor, operation: work() }, [head.id])).rejects.toThrow(
        'would then lose their data',
      );
      await startNodes({ monitor: fixture.monitor, operation: work() }, all);
      const now = await fixture.see(t.id, 'the replica is master', 60_000, ({ nodes }) =>
        nodes.find((n) => n.id === ahead.id && observedRole(n) === 'master'),
      );
      expect(await fixture.run(now, 'GET', `${tag}:new`)).toBe('v');
      await fixture.see(t.id, 'the old master follows it', 60_000, ({ nodes }) =>
        nodes.some((n) => n.id === head.id && observedRole(n) === 'replica'),
      );
    },
    180_000,
  );

  test('a killed cluster master without persistence does not come back with fewer keys than its replica', async () => {
    const t = await create('cluster', image, { persistence: 'none' });
    const master = headOf(t);
    await fillSlot(fixture, master, firstSlots(master, 1)[0] ?? 0, 100);
    await replicated(t);
    await fixture.monitor.queryNodes(t.id);
    await killNodes({ monitor: fixture.monitor, operation: work() }, [master.id]);
    await startNodes({ monitor: fixture.monitor, operation: work() }, [master.id]);
    await fixture.see(t.id, 'both of its shard have all', 40_000, ({ nodes }) =>
      nodes
        .filter(({ shard }) => shard === master.shard)
        .every(({ pollResult }) => pollResult.kind === 'data' && pollResult.server.keyCount === 100),
    );
  });

  test('starting an old master beside a new one warns that there are two masters', async () => {
    const t = await create('replication', image);
    const [old, heir] = [headOf(t), replicasOf(t)[0]];
    if (!heir) throw new Error('a replica');
    await killNodes({ monitor: fixture.monitor, operation: work() }, [old.id]);
    await fixture.run(heir, 'REPLICAOF', 'NO', 'ONE');
    const remarks = await startNodes({ monitor: fixture.monitor, operation: work() }, [old.id]);
    expect(remarks.map(({ what }) => render(what))).toEqual([
      expect.stringContaining(`${old.name} is now a second master in addition to ${heir.name}`),
    ]);
  });

  test('a drill leaves the data of a topology with snapshots', async () => {
    const t = await create('replication', image, { persistence: 'rdb' });
    await put(headOf(t), 100);
    const { events } = await executeDrill(fixture.monitor, t.id, headOf(t).id, 'kill', {
      ...work(),
      report: () => {},
    });
    await keepsAll(t);
    expect(events.map(({ what }) => render(what))).toEqual([
      expect.stringMatching(/^\S+ lost data that its replicas still have, so \S+ is now master$/),
    ]);
  }, 120_000);

  test('a drill leaves the data of a master whose append-only file was turned off with CONFIG SET', {
    tags: ['release'],
    timeout: 120_000,
  }, async () => {
    const t = await create('replication', image);
    await fixture.run(headOf(t), 'CONFIG', 'SET', 'appendonly', 'no');
    await put(headOf(t), 100);
    await replicated(t);
    await executeDrill(fixture.monitor, t.id, headOf(t).id, 'kill', { ...work(), report: () => {} });
    await keepsAll(t);
  });

  test('stopping the last copy of data that is only in memory warns of the keys that will be lost', async () => {
    const t = await create('replication', image, { persistence: 'none' });
    const head = headOf(t);
    await put(head, 100);
    await replicated(t);
    const loss = async (...nodes: NodeSnapshot[]) =>
      (await findLossesOfStop(fixture.monitor, nodes)).warnings.map((said) => render(said));
    expect(await loss(head)).toEqual([]);
    const lost = expect.stringMatching(/^Data that is only in memory will be lost: \S+ \(keys: 100\)$/);
    expect(await loss(...t.nodes)).toEqual([lost]);
    await stopNodes(
      { monitor: fixture.monitor, operation: work() },
      replicasOf(t).map(({ id }) => id),
    );
    expect(await loss(head)).toEqual([lost]);
    await fixture.run(head, 'CONFIG', 'SET', 'save', '900 1');
    expect(await loss(head)).toEqual([]);
  });

  testRows<[string, typeof stopNodes]>([['killed', killNodes], forRelease(['stopped', stopNodes])])(
    'a master whose append-only file was turned off with CONFIG SET does not come back with outdated data after it was %s',
    async (_, end) => {
      const t = await create('replication', image);
      await fixture.run(headOf(t), 'CONFIG', 'SET', 'appendonly', 'no');
      await put(headOf(t), 100);
      await replicated(t);
      await fixture.monitor.queryNodes(t.id);
      await end({ monitor: fixture.monitor, operation: work() }, [headOf(t).id]);
      await startNodes({ monitor: fixture.monitor, operation: work() }, [headOf(t).id]);
      await keepsAll(t);
    },
  );
});

test.each(['the lock is lost', 'the user cancels'])(
  'a node is not stopped if %s while its role is saved',
  async (what) => {
    const t = await create('replication', 'redis:8.0');
    const master = headOf(t);
    const cancelled = new AbortController();
    let isTooLate = false;
    const stopping = stopNodes(
      {
        monitor: fixture.monitor,
        operation: {
          signal: cancelled.signal,
          reportStep() {
            isTooLate = true;
            if (what === 'the user cancels') cancelled.abort();
          },
          async assertLockHeld() {
            if (isTooLate && what === 'the lock is lost') throw new Error(what);
          },
        },
      },
      [master.id],
    );
    await expect(stopping).rejects.toThrow(what === 'the lock is lost' ? what : Cancelled);
    expect(await fixture.run(master, 'PING')).toBe('PONG');
  },
);

test('a user who restarts a master without persistence or replicas is told what is lost', async () => {
  const loss = async (t: TopologySnapshot) =>
    (await findLossesOfRestart(fixture.monitor, t.nodes)).warnings.map((said) => render(said));
  const withReplicas = await create('replication', 'redis:8.0', { persistence: 'none' });
  await put(headOf(withReplicas), 100);
  expect(await loss(withReplicas)).toEqual([]);

  const bare = await create('cluster', 'redis:8.0', { persistence: 'none', replicasPerMaster: 0 });
  const master = headOf(bare);
  expect(await loss(bare)).toEqual([]);
  await fillSlot(fixture, master, firstSlots(master, 1)[0] ?? 0, 100);
  expect(await loss(bare)).toEqual([`Data that is only in memory will be lost: ${master.name} (keys: 100)`]);
  await fixture.run(master, 'CONFIG', 'SET', 'save', '900 1');
  expect(await loss(bare)).toEqual([]);
});

test('a master without persistence or replicas that gets its first keys after the user was asked keeps them', async () => {
  const t = await create('cluster', 'redis:8.0', { persistence: 'none', replicasPerMaster: 0 });
  const [early, late] = [nthMaster(t, 0), nthMaster(t, 1)];
  await fillSlot(fixture, early, firstSlots(early, 1)[0] ?? 0, 100);
  const { nodeIds: mayLoseData } = await findLossesOfRestart(fixture.monitor, [early, late]);
  expect(mayLoseData).toEqual([early.id]);
  await fillSlot(fixture, late, firstSlots(late, 1)[0] ?? 0, 100);

  // Agreeing to lose the keys of one node does not extend to another.
  await expect(
    restartNodes({ monitor: fixture.monitor, operation: work() }, [early.id, late.id], {
      lossAcceptedNodeIds: mayLoseData,
    }),
  ).rejects.toThrow(`${late.name} was not restarted`);
  expect(await fixture.run(early, 'DBSIZE')).toBe(0);
  expect(await fixture.run(late, 'DBSIZE')).toBe(100);

  await restartNodes({ monitor: fixture.monitor, operation: work() }, [late.id], {
    lossAcceptedNodeIds: [late.id],
  });
  await expect.poll(() => fixture.run(late, 'DBSIZE')).toBe(0);
});
