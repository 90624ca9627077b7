import { afterAll, expect, test } from 'vitest';
import { claimedSlotsOf, myselfEntryOf } from '../../../../src/core/model/cluster-facts';
import { describeShapeCompactly } from '../../../../src/core/model/health/describe';
import { topologyHealth } from '../../../../src/core/model/health/topology-health';
import { render } from '../../../../src/core/model/text';
import { masterOf, observedRole, topologyStructure } from '../../../../src/core/model/topology';
import { removeTopology } from '../../../../src/topologies/removal/remove-topology';
import { addNodes, prepareNodeAddition } from '../../../../src/topologies/scaling/add-nodes';
import {
  type NodeAdditionRequest,
  whyCannotAddNodes,
} from '../../../../src/topologies/scaling/plan-addition';
import { verifyTopology } from '../../../../src/topologies/verify/verify-topology';
import { Fixture, node, work } from '../../../fixtures/fixture';
import { onServers } from '../../../fixtures/variants';

const fixture = new Fixture();
afterAll(() => fixture.dispose());

const add = async (id: string, request: NodeAdditionRequest) => {
  await addNodes(
    { monitor: fixture.monitor, operation: work() },
    await prepareNodeAddition(fixture.monitor, id, request),
  );
  return fixture.get(id);
};

/** It is what is said, it is well, and every check of Verify passes. */
async function demand(id: string, shape: string): Promise<void> {
  const t = await fixture.see(id, 'healthy', 15_000, (s) => topologyHealth(s).level === 'ok' && s);
  expect(render(describeShapeCompactly(t))).toBe(shape);
  expect(t.joiningNodes ?? []).toEqual([]);
  const checks = await verifyTopology({ monitor: fixture.monitor, operation: work() }, id);
  expect(checks.filter((c) => c.outcome !== 'passed')).toEqual([]);
}

onServers('redis:8.0', (image) => {
  test('cluster: a shard and a replica are added, with the functions of the others', async () => {
    const t = await fixture.create(await fixture.spec('cluster', image));
    const code = "#!lua name=mylib\nredis.register_function('answer', function() return 42 end)";
    const [old] = t.nodes;
    if (!old) throw new Error('a node');
    for (const { master } of topologyStructure(t).shards)
      if (master) await fixture.run(master, 'FUNCTION', 'LOAD', code);
    const grown = await add(t.id, { kind: 'shard', replicas: 1 });
    expect(grown.nodes.length).toBe(8);
    const fresh = node(grown, (n) => n.index === 6);
    expect([observedRole(fresh), claimedSlotsOf(fresh)]).toEqual(['master', []]);
    expect(await fixture.run(fresh, 'FUNCTION', 'LIST')).toHaveLength(1);
    await demand(t.id, 'cluster 4+4');
    const widened = await add(t.id, { kind: 'replica', masterId: fresh.id });
    expect(topologyStructure(widened).shards.map(({ replicas }) => replicas.length)).toEqual([1, 1, 1, 2]);
    await demand(t.id, 'cluster 4+5');
    await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
    expect(await fixture.leftovers(t.id)).toEqual([]);
  });

  test('a replication group gains a replica, becomes a Sentinel topology with three sentinels, and gains a fourth', {
    tags: ['release'],
  }, async () => {
    const t = await fixture.create(await fixture.spec('replication', image, { auth: 'password' }), {
      password: 'p w"1',
    });
    const [master] = t.nodes;
    if (!master) throw new Error('a master');
    await add(t.id, { kind: 'replica', masterId: master.id });
    await demand(t.id, 'replication 1+3');
    const watched = await add(t.id, { kind: 'sentinels', count: 3, quorum: 2 });
    expect(watched).toMatchObject({
      shape: 'sentinel',
      spec: { shape: 'sentinel', sentinels: 3, quorum: 2 },
    });
    await demand(t.id, 'sentinel 1+3+3');
    await add(t.id, { kind: 'sentinels', count: 1, quorum: 3 });
    await demand(t.id, 'sentinel 1+3+4');
    const quorums = fixture
      .get(t.id)
      .nodes.flatMap((n) => (n.pollResult.kind === 'sentinel' ? n.pollResult.masterViews : []));
    expect(quorums.map((v) => v.quorum)).toEqual([3, 3, 3, 3]);
    await add(t.id, { kind: 'replica', masterId: master.id });
    await demand(t.id, 'sentinel 1+4+4');
    await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
    expect(await fixture.leftovers(t.id)).toEqual([]);
  });
});

onServers('redis:8.0', (image) => {
  test('shards are added with min-replicas-to-write, with and without functions and replicas', {
    tags: ['release'],
    timeout: 180_000,
  }, async () => {
    const extraConfig = ['min-replicas-to-write 1'];
    const t = await fixture.create(await fixture.spec('cluster', image, { extraConfig }));
    const code = "#!lua name=mylib\nredis.register_function('answer', function() return 42 end)";
    for (const libraries of [0, 1]) {
      for (const replicas of [1, 0]) {
        const before = fixture.get(t.id).nodes;
        const plan = await prepareNodeAddition(fixture.monitor, t.id, { kind: 'shard', replicas });
        const remarks = (await addNodes({ monitor: fixture.monitor, operation: work() }, plan)).map(
          (remark) => render(remark),
        );
        expect(remarks).toEqual(replicas > 0 ? [] : [expect.stringContaining('it has 0 replicas')]);
        const added = fixture.get(t.id).nodes.filter((n) => !before.some(({ id }) => id === n.id));
        expect(added).toHaveLength(1 + replicas);
        for (const one of added) {
          expect(await fixture.run(one, 'FUNCTION', 'LIST')).toHaveLength(libraries);
          expect(await fixture.run(one, 'CONFIG', 'GET', 'min-replicas-to-write')).toContain('1');
        }
      }
      for (const { master } of topologyStructure(t).shards)
        if (master) await fixture.run(master, 'FUNCTION', 'LOAD', 'REPLACE', code);
    }
    await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
  });
});

test('sentinels look for a new replica at once, and keep their period', async () => {
  const spec = await fixture.spec('sentinel', 'redis:8.0', { replicas: 1, auth: 'password' });
  const t = await fixture.create(spec, { password: 'p w"1' });
  const sentinels = t.nodes.filter(({ intendedRole: intended }) => intended === 'sentinel');
  // With this period, no sentinel would look by itself.
  for (const one of sentinels) await fixture.run(one, 'SENTINEL', 'DEBUG', 'INFO-PERIOD', '600000');
  await add(t.id, { kind: 'replica', masterId: node(t, (n) => observedRole(n) === 'master').id });
  await demand(t.id, 'sentinel 1+2+3');
  for (const one of sentinels)
    expect(String(await fixture.run(one, 'SENTINEL', 'DEBUG'))).toContain('INFO-PERIOD,600000,');
  await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
});

test('a new replica follows the chosen master, also one that was created for the shard of another', {
  tags: ['release'],
}, async () => {
  const t = await fixture.create(await fixture.spec('cluster', 'redis:8.0'));
  const [first, second] = topologyStructure(t).shards;
  const [moved] = first?.replicas ?? [];
  if (!moved || !second?.master) throw new Error('a replica and another master');
  const { id } = moved;
  // Otherwise the master that it leaves could get it back.
  for (const n of t.nodes) await fixture.run(n, 'CONFIG', 'SET', 'cluster-allow-replica-migration', 'no');
  await fixture.run(moved, 'CLUSTER', 'REPLICATE', myselfEntryOf(second.master)?.id ?? '');
  await fixture.see(t.id, 'it follows the other master', 30_000, (now) => {
    const { pollResult } = node(now, (n) => n.id === id);
    const facts = pollResult.kind === 'data' ? pollResult.replication : undefined;
    return facts?.role === 'replica' && facts.masterPort === second.master?.port && facts.linkStatus === 'up';
  });
  await fixture.run(moved, 'CLUSTER', 'FAILOVER', 'TAKEOVER');
  const request = { kind: 'replica', masterId: id } as const;
  await fixture.see(t.id, 'all know it as master', 30_000, (now) => !whyCannotAddNodes(now, request));
  const grown = await add(t.id, request);
  const fresh = node(grown, (n) => n.index === t.nodes.length);
  expect(masterOf(fresh, grown)?.id).toBe(id);
  // Without this, it could move to the first master, which has no replica now, after 5 s.
  expect(await fixture.run(fresh, 'CONFIG', 'GET', 'cluster-allow-replica-migration')).toContain('no');
});

test('a replica whose synchronization keeps starting over is given up, with the usual cause', async () => {
  const extraConfig = [
    'client-output-buffer-limit replica 64kb 0 0',
    'repl-backlog-size 16kb',
    'rdb-key-save-delay 1000',
  ];
  const t = await fixture.create(
    await fixture.spec('replication', 'redis:7.0', { replicas: 0, extraConfig }),
  );
  const master = node(t, ({ index }) => index === 0);
  await fixture.run(master, 'EVAL', "for i = 1, 200 do redis.call('SET', i, i) end", '0');
  let isWriting = true;
  const writer = (async () => {
    while (isWriting) await fixture.run(master, 'SET', 'hot', 'x'.repeat(20_000));
  })();
  const refusal = await add(t.id, { kind: 'replica', masterId: master.id }).catch((error) => error);
  isWriting = false;
  await writer;
  expect(render(refusal.what)).toMatch(/has started over \d+ times/);
  expect(render(refusal.next)).toContain('client-output-buffer-limit');
  expect(await fixture.run(master, 'DBSIZE')).toBe(201);
}, 60_000);
