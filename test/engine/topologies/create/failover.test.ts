import { afterAll, expect, test } from 'vitest';
import { topologyHealth } from '../../../../src/core/model/health/topology-health';
import type { NodeSnapshot } from '../../../../src/core/model/snapshot';
import { observedRole, requireContainer, topologyStructure } from '../../../../src/core/model/topology';
import { removeTopology } from '../../../../src/topologies/removal/remove-topology';
import { killNodes, startNodes, stopNodes } from '../../../../src/topologies/start-stop/lifecycle';
import { verifyTopology } from '../../../../src/topologies/verify/verify-topology';
import { Fixture, node, quickFailover, work } from '../../../fixtures/fixture';
import { onServers } from '../../../fixtures/variants';

const fixture = new Fixture();
afterAll(() => fixture.dispose());

const runId = (n: NodeSnapshot) => (n.pollResult.kind === 'data' ? n.pollResult.server.runId : undefined);

onServers('valkey/valkey:8.1', (image) => {
  test('sentinel: a killed master is replaced, comes back as replica, and every state is seen by itself', async () => {
    const t = await fixture.create(await fixture.spec('sentinel', image, quickFailover(2000)));
    const old = node(t, (n) => observedRole(n) === 'master');
    await killNodes({ monitor: fixture.monitor, operation: work() }, [old.id]);
    await fixture.see(
      t.id,
      'the master is gone',
      10_000,
      (s) => node(s, (n) => n.id === old.id).container?.state === 'exited',
    );
    const promoted = await fixture.see(t.id, 'a replica is promoted', 30_000, (s) =>
      s.nodes.find((n) => n.id !== old.id && observedRole(n) === 'master'),
    );
    await fixture.run(promoted, 'SET', 'written-meanwhile', 'yes');
    await startNodes({ monitor: fixture.monitor, operation: work() }, [old.id]);
    // A sentinel demotes a returned master only after eight seconds and its next INFO (sentinel.c, +convert-to-slave).
    await fixture.see(t.id, 'the old master follows the new one', 40_000, (s) => {
      const answer = node(s, (n) => n.id === old.id).pollResult;
      return (
        answer.kind === 'data' &&
        answer.replication.role === 'replica' &&
        answer.replication.linkStatus === 'up'
      );
    });
    await fixture.see(t.id, 'healthy again', 20_000, (s) => topologyHealth(s).level === 'ok');
    for (const n of fixture.get(t.id).nodes.filter((x) => x.intendedRole !== 'sentinel')) {
      expect(await fixture.run(n, 'GET', 'written-meanwhile'), n.name).toBe('yes');
    }
    const checks = await verifyTopology({ monitor: fixture.monitor, operation: work() }, t.id);
    expect(checks.filter((c) => c.outcome !== 'passed')).toEqual([]);
    await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
  });

  test('cluster: a replica replaces a stopped master, and the cluster recovers from a restart of all in random order', async () => {
    const t = await fixture.create(await fixture.spec('cluster', image, { nodeTimeoutMs: 2000 }));
    const old = node(t, (n) => observedRole(n) === 'master');
    await stopNodes({ monitor: fixture.monitor, operation: work() }, [old.id]);
    await fixture.see(t.id, 'the replica took over', 15_000, (s) =>
      topologyStructure(s).shards.some(
        (x) => x.master !== undefined && x.master.shard === old.shard && x.master.id !== old.id,
      ),
    );
    await startNodes({ monitor: fixture.monitor, operation: work() }, [old.id]);
    await fixture.see(t.id, 'it follows the new master', 20_000, (s) => topologyHealth(s).level === 'ok');

    const before = new Map(fixture.get(t.id).nodes.map((n) => [n.id, runId(n)]));
    const engine = await fixture.engine();
    const order = [...t.nodes].sort(() => Math.random() - 0.5);
    await Promise.all(order.map((n) => engine.docker.getContainer(requireContainer(n).id).restart()));
    await fixture.see(
      t.id,
      'healed by itself',
      40_000,
      (s) => s.nodes.every((n) => runId(n) !== before.get(n.id)) && topologyHealth(s).level === 'ok',
    );
    const checks = await verifyTopology({ monitor: fixture.monitor, operation: work() }, t.id);
    expect(checks.filter((c) => c.outcome !== 'passed')).toEqual([]);
    await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
  });
});
