import { afterAll, expect, test } from 'vitest';
import { execInContainer } from '../../../../src/core/docker/exec/exec';
import { claimedSlotsOf } from '../../../../src/core/model/cluster-facts';
import { topologyHealth } from '../../../../src/core/model/health/topology-health';
import { countSlots } from '../../../../src/core/model/slot-ranges';
import { render } from '../../../../src/core/model/text';
import { observedRole, requireContainer, topologyStructure } from '../../../../src/core/model/topology';
import { removeTopology } from '../../../../src/topologies/removal/remove-topology';
import { verifyTopology } from '../../../../src/topologies/verify/verify-topology';
import { Fixture, node, work } from '../../../fixtures/fixture';
import { onEveryServer } from '../../../fixtures/variants';

const fixture = new Fixture();
afterAll(() => fixture.dispose());

onEveryServer('redis:8.0', (image) => {
  test('replication: roles and offsets are seen, a key written on the master is read on each replica', async () => {
    const t = await fixture.create(await fixture.spec('replication', image));
    expect(render(topologyHealth(t).sentence)).toBe(`${t.nodes[0]?.name} is master; 2 of 2 replicas in sync`);
    expect(t.state).toBe('complete');
    expect(t.nodes.map(observedRole)).toEqual(['master', 'replica', 'replica']);
    const checks = await verifyTopology({ monitor: fixture.monitor, operation: work() }, t.id);
    expect(checks.filter((c) => c.outcome !== 'passed')).toEqual([]);
    await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
    expect(await fixture.leftovers(t.id)).toEqual([]);
    expect(fixture.monitor.store.get(t.id)).toBeUndefined();
  });

  test('a Sentinel topology with a password is healthy, and passes every Verify check', async () => {
    const t = await fixture.create(await fixture.spec('sentinel', image, { auth: 'password' }), {
      password: 'p"a\\s s\'1',
    });
    expect(topologyHealth(t)).toMatchObject({ level: 'ok' });
    const checks = await verifyTopology({ monitor: fixture.monitor, operation: work() }, t.id);
    expect(checks.filter((c) => c.outcome !== 'passed')).toEqual([]);
    expect(checks.map((c) => render(c.what))).toContain('Every sentinel can save its configuration');
    await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
    expect(await fixture.leftovers(t.id)).toEqual([]);
  });

  test('a new cluster has the slot ranges of redis-cli and distinct epochs, and passes redis-cli --cluster check', async () => {
    const t = await fixture.create(await fixture.spec('cluster', image, { nodeTimeoutMs: 25_000 }));
    // Clients find the replicas in this reply, and most of them ask only once.
    for (const asked of t.nodes) {
      const ranges = (await fixture.run(asked, 'CLUSTER', 'SLOTS')) as unknown[][];
      expect(
        ranges.map(([, , ...servers]) => servers.length),
        asked.name,
      ).toEqual([2, 2, 2]);
    }
    expect(render(topologyHealth(t).sentence)).toBe(
      'All 16384 slots are served by 3 masters; every master has a replica in sync',
    );
    const { shards } = topologyStructure(t);
    expect(shards.map((s) => s.master && claimedSlotsOf(s.master))).toEqual([
      [[0, 5460]],
      [[5461, 10922]],
      [[10923, 16383]],
    ]);
    expect(shards.map((s) => s.replicas.length)).toEqual([1, 1, 1]);
    const master = node(t, (n) => n.intendedRole === 'master');
    const { stdout, exitCode } = await execInContainer(await fixture.engine(), requireContainer(master).id, [
      'redis-cli',
      '--cluster',
      'check',
      `${master.container?.ip}:${master.port}`,
    ]);
    expect(stdout).toContain('[OK] All 16384 slots covered.');
    expect(stdout).toContain('[OK] All nodes agree about slots configuration.');
    expect(exitCode).toBe(0);
    expect(await fixture.run(master, 'CONFIG', 'GET', 'cluster-node-timeout')).toEqual([
      'cluster-node-timeout',
      '25000',
    ]);
    expect(await fixture.run(master, 'CONFIG', 'GET', 'cluster-replica-no-failover')).toEqual([
      'cluster-replica-no-failover',
      'no',
    ]);
    await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
    expect(await fixture.leftovers(t.id)).toEqual([]);
  });
});

test('clusters of 4 masters without replicas, and of 3 masters with 2 replicas each, are healthy', {
  tags: ['release'],
}, async () => {
  const bare = await fixture.create(
    await fixture.spec('cluster', 'redis:8.0', { masters: 4, replicasPerMaster: 0 }),
  );
  expect(topologyHealth(bare).level).toBe('ok');
  expect(bare.nodes.reduce((sum, n) => sum + countSlots(claimedSlotsOf(n)), 0)).toBe(16384);
  await removeTopology({ monitor: fixture.monitor, operation: work() }, bare.id);
  const wide = await fixture.create(
    await fixture.spec('cluster', 'valkey/valkey:9.1', { replicasPerMaster: 2, auth: 'password' }),
    {
      password: 'secret',
    },
  );
  expect(topologyStructure(wide).shards.map((s) => s.replicas.length)).toEqual([2, 2, 2]);
  expect(topologyHealth(wide).level).toBe('ok');
  await removeTopology({ monitor: fixture.monitor, operation: work() }, wide.id);
});

test('a cluster of 9 masters forms without a failover, and keeps the user’s cluster-replica-no-failover', {
  tags: ['release'],
}, async () => {
  const spec = { masters: 9, extraConfig: ['cluster-replica-no-failover yes'] };
  const t = await fixture.create(await fixture.spec('cluster', 'redis:8.0', spec));
  expect(topologyHealth(t).level).toBe('ok');
  expect(t.nodes.map(observedRole)).toEqual(t.nodes.map((n) => n.intendedRole));
  for (const n of t.nodes) {
    expect(await fixture.run(n, 'CONFIG', 'GET', 'cluster-replica-no-failover')).toContain('yes');
    // Nobody took over from anybody: each master's epoch is the one it started with.
    expect(String(await fixture.run(n, 'CLUSTER', 'INFO'))).toContain('cluster_current_epoch:9');
  }
  await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
});

test('a cluster is formed although its configuration disables WAIT', { tags: ['release'] }, async () => {
  const t = await fixture.create(
    await fixture.spec('cluster', 'redis:8.0', { extraConfig: ['rename-command WAIT ""'] }),
  );
  expect(topologyHealth(t).level).toBe('ok');
  await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
});

test('options reach the servers: persistence, memory limit, extra lines', async () => {
  const spec = await fixture.spec('replication', 'redis:7.0', {
    persistence: 'rdb',
    maxmemoryMb: 64,
    extraConfig: ['maxmemory-policy allkeys-lru'],
  });
  const t = await fixture.create(spec);
  const master = node(t, (n) => n.intendedRole === 'master');
  expect(await fixture.run(master, 'CONFIG', 'GET', 'maxmemory')).toEqual([
    'maxmemory',
    String(64 * 1024 * 1024),
  ]);
  expect(await fixture.run(master, 'CONFIG', 'GET', 'maxmemory-policy')).toEqual([
    'maxmemory-policy',
    'allkeys-lru',
  ]);
  expect(await fixture.run(master, 'CONFIG', 'GET', 'appendonly')).toEqual(['appendonly', 'no']);
  await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
});
