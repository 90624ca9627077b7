import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { afterAll, expect, test } from 'vitest';
import { Cancelled, errorMessage, Failure } from '../../../../src/core/model/failure';
import { topologyHealth } from '../../../../src/core/model/health/topology-health';
import { parseInfo } from '../../../../src/core/model/parse/info';
import type { NodeSnapshot } from '../../../../src/core/model/snapshot';
import type { TopologyShape } from '../../../../src/core/model/spec';
import { observedRole, requireContainer, topologyStructure } from '../../../../src/core/model/topology';
import { planFailover } from '../../../../src/topologies/failover/plan-failover';
import { runPromotion } from '../../../../src/topologies/failover/promote';
import { executeFailover, runFailover } from '../../../../src/topologies/failover/run-failover';
import { removeTopology } from '../../../../src/topologies/removal/remove-topology';
import {
  killNodes,
  pauseNodes,
  startNodes,
  unpauseNodes,
} from '../../../../src/topologies/start-stop/lifecycle';
import { verifyTopology } from '../../../../src/topologies/verify/verify-topology';
import { underWrite } from '../../../bench/failover/under-write';
import { Watch } from '../../../fixtures/findings-watch';
import { Fixture, node, work } from '../../../fixtures/fixture';
import { describeRows, forRelease, onEveryServer } from '../../../fixtures/variants';

const run = promisify(execFile);
const fixture = new Fixture();
const watch = new Watch(fixture);
afterAll(async () => {
  watch.dispose();
  await fixture.dispose();
});

/**
 * For how long writers may wait, ms. The bench demands what we promise; here a busy machine may stall. What would be wrong
 * lasts longer: a server's own failover of a replica that does not keep up holds writes for 5 s.
 */
const MAX_WAIT_MS = 4500;

const failureOf = async (promise: Promise<unknown>): Promise<Failure> => {
  const error = await promise.then(
    () => undefined,
    (e: unknown) => e,
  );
  if (!(error instanceof Failure)) throw new Error(`not a Failure: ${error && errorMessage(error)}`);
  return error;
};

/** Drops every packet that comes from one node at another, as a network fault between the two would. */
async function cutOff(at: NodeSnapshot, from: NodeSnapshot): Promise<{ undo(): Promise<void> }> {
  const { State } = await (await fixture.engine()).docker.getContainer(requireContainer(at).id).inspect();
  const rule = (verb: string) =>
    run('nsenter', [
      '-t',
      String(State.Pid),
      '-n',
      'iptables',
      verb,
      'INPUT',
      '-s',
      from.container?.ip ?? '',
      '-j',
      'DROP',
    ]);
  await rule('-I');
  return { undo: async () => void (await rule('-D')) };
}

/** A replica of the first master, the last one: not the one that would be chosen by default. */
const lastReplica = (id: string) => {
  const found = topologyStructure(fixture.get(id)).shards[0]?.replicas.at(-1);
  if (!found) throw new Error('no replica');
  return found;
};

test('cluster: writers do not wait for the 10 s for which Redis 6.2 would pause them', {
  tags: ['docker', 'release'],
}, async () => {
  const t = await fixture.create(await fixture.spec('cluster', 'redis:6.2'));
  const seen = await underWrite(fixture.monitor, t.id, 500, () =>
    runFailover({ monitor: fixture.monitor, operation: work() }, t.id, lastReplica(t.id).id),
  );
  expect(seen.lost).toBe(0);
  expect(seen.waitedMs).toBeLessThan(MAX_WAIT_MS);
});

async function expectHandover(shape: TopologyShape, image: string): Promise<void> {
  const t = await fixture.create(await fixture.spec(shape, image));
  await watch.expect(t.id, []);
  expect(watch.told(t.id)).toEqual([]);
  const chosen = lastReplica(t.id);
  const seen = await underWrite(fixture.monitor, t.id, 500, () =>
    runFailover({ monitor: fixture.monitor, operation: work() }, t.id, chosen.id),
  );
  expect(seen.result.to).toBe(chosen.name);
  expect(seen.result.lostBytes).toBe(0);
  expect(seen.lost).toBe(0);
  expect(seen.acknowledged).toBeGreaterThan(100);
  // Nothing in `npm test` depends on the speed of the machine. Other tests in this file time the other shapes.
  if (shape === 'sentinel') expect(seen.waitedMs).toBeLessThan(MAX_WAIT_MS);
  expect(seen.result.checks.filter((c) => c.outcome !== 'passed')).toEqual([]);
  const after = await fixture.see(t.id, 'healthy', 20_000, (s) => topologyHealth(s).level === 'ok' && s);
  expect(observedRole(node(after, (n) => n.id === chosen.id))).toBe('master');
  const checks = await verifyTopology({ monitor: fixture.monitor, operation: work() }, t.id);
  expect(checks.filter((c) => c.outcome !== 'passed')).toEqual([]);
  if (shape === 'sentinel') {
    // Once every sentinel has itself seen all nodes in their new roles, none has a reason for a second failover.
    const views = async () =>
      (await fixture.monitor.queryNodes(t.id))?.nodes
        .flatMap(({ pollResult }) => (pollResult.kind === 'sentinel' ? pollResult.masterViews : []))
        .map(({ masterPort, masterRunId, configEpoch, flags, replicas }) => ({
          masterPort,
          hasReachedMaster: Boolean(masterRunId),
          configEpoch,
          flags,
          replicas: replicas.map((replica) => `${replica.flags.join()} ${replica.isMasterLinkUp}`),
        }));
    const settled = {
      masterPort: chosen.port,
      hasReachedMaster: true,
      configEpoch: 1,
      flags: ['master'],
      replicas: ['slave true', 'slave true'],
    };
    await expect.poll(views, { timeout: 30_000, interval: 250 }).toEqual([settled, settled, settled]);
  }
  await watch.expect(t.id, [], 45_000);
  await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
}

onEveryServer('redis:8.8', (image) => {
  test(
    'replication: the chosen replica is master, nothing is lost, and there is no finding',
    { tags: ['core'] },
    () => expectHandover('replication', image),
  );
  test('sentinel: the chosen replica is master, nothing is lost, writers wait within the bound, and there is no finding', () =>
    expectHandover('sentinel', image));
  test('cluster: the chosen replica is master, nothing is lost, and there is no finding', () =>
    expectHandover('cluster', image));
});

test('cluster: three failovers in quick succession lose no write, and writers wait within the bound', {
  tags: ['release'],
}, async () => {
  const t = await fixture.create(await fixture.spec('cluster', 'redis:8.0', { nodeTimeoutMs: 4000 }));
  for (let i = 0; i < 3; i++) {
    const seen = await underWrite(fixture.monitor, t.id, 100, (master) =>
      runFailover({ monitor: fixture.monitor, operation: work() }, t.id, master.id),
    );
    expect(seen.lost).toBe(0);
    expect(seen.waitedMs).toBeLessThan(MAX_WAIT_MS);
  }
  await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
});

test('replication: a failover that refuses writes instead of pausing them loses none, and restores the setting', {
  tags: ['release'],
}, async () => {
  const t = await fixture.create(await fixture.spec('replication', 'redis:7.0'));
  const plan = planFailover(fixture.get(t.id));
  if (plan.kind !== 'failover') throw new Error('a plan');
  const old = node(t, (n) => observedRole(n) === 'master');
  const seen = await underWrite(fixture.monitor, t.id, 300, () =>
    executeFailover(
      { monitor: fixture.monitor, topology: fixture.get(t.id), operation: work() },
      { ...plan, pauseMethod: 'refuse' },
    ),
  );
  expect(seen.lost).toBe(0);
  expect(await fixture.run(old, 'CONFIG', 'GET', 'min-replicas-to-write')).toEqual([
    'min-replicas-to-write',
    '0',
  ]);
  await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
});

test('a lone sentinel monitors the new master', { tags: ['release'] }, async () => {
  const spec = await fixture.spec('sentinel', 'valkey/valkey:9.1', {
    sentinels: 1,
    quorum: 1,
    auth: 'password',
  });
  const t = await fixture.create(spec, { password: 'p w' });
  const seen = await underWrite(fixture.monitor, t.id, 500, (m) =>
    runFailover({ monitor: fixture.monitor, operation: work() }, t.id, m.id),
  );
  expect(seen.lost).toBe(0);
  expect(seen.waitedMs).toBeLessThan(MAX_WAIT_MS);
  const checks = await verifyTopology({ monitor: fixture.monitor, operation: work() }, t.id);
  expect(checks.filter((c) => c.outcome !== 'passed')).toEqual([]);
  await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
});

describeRows<[TopologyShape]>([forRelease(['replication']), forRelease(['sentinel']), ['cluster']])(
  '%s: nothing changes and writers go on',
  (shape) => {
    test('a failover that is canceled, or whose replica cannot catch up, leaves the roles unchanged', {
      tags: ['docker'],
    }, async () => {
      const t = await fixture.create(await fixture.spec(shape, 'redis:8.0', { auth: 'password' }), {
        password: 'p w"1',
      });
      const before = node(t, (n) => n.id === topologyStructure(t).shards[0]?.master?.id);
      const chosen = lastReplica(t.id);
      const unchanged = async () => {
        const now = await fixture.monitor.queryNodes(t.id);
        expect(now && observedRole(node(now, (n) => n.id === before.id))).toBe('master');
        expect(now && observedRole(node(now, (n) => n.id === chosen.id))).toBe('replica');
        expect(String(await fixture.run(before, 'INFO', 'clients'))).toMatch(/blocked_clients:0/);
      };
      const cancelled = work((step, cancel) => step.startsWith('Failing over') && cancel());
      await expect(
        runFailover({ monitor: fixture.monitor, operation: cancelled }, t.id, chosen.id),
      ).rejects.toBeInstanceOf(Cancelled);
      await unchanged();

      await pauseNodes({ monitor: fixture.monitor, operation: work() }, [chosen.id]);
      const paused = await failureOf(
        runFailover({ monitor: fixture.monitor, operation: work() }, t.id, chosen.id),
      );
      expect(paused.message).toContain(chosen.name);
      await unpauseNodes({ monitor: fixture.monitor, operation: work() }, [chosen.id]);
      await fixture.see(
        t.id,
        'answers again',
        20_000,
        (s) => node(s, (n) => n.id === chosen.id).pollResult.kind === 'data',
      );
      await unchanged();

      // It answers us and says that its link is up, but nothing of its master comes through any more.
      const cut = await cutOff(chosen, before);
      const seen = await underWrite(fixture.monitor, t.id, 300, () =>
        failureOf(runFailover({ monitor: fixture.monitor, operation: work() }, t.id, chosen.id)),
      );
      await cut.undo();
      expect(seen.result.message).toContain(`${chosen.name} cannot take over`);
      expect(seen.result.why).toMatch(/lacks \d+ bytes|link|no reply within/);
      expect(seen.waitedMs).toBeLessThan(MAX_WAIT_MS);
      expect(seen.lost).toBe(0);
      await unchanged();
      // TCP doubles its delay after each lost packet, so replication may resume as late as the fault was long.
      const offsetOf = async (n: NodeSnapshot) =>
        Number(parseInfo(String(await fixture.run(n, 'INFO', 'replication'))).get('master_repl_offset'));
      const written = await offsetOf(before);
      await expect.poll(() => offsetOf(chosen), { timeout: 40_000 }).toBeGreaterThanOrEqual(written);
      await fixture.see(t.id, 'recovered', 30_000, (s) => topologyHealth(s).level === 'ok');
      const after = await underWrite(fixture.monitor, t.id, 300, () =>
        runFailover({ monitor: fixture.monitor, operation: work() }, t.id, chosen.id),
      );
      expect([after.result.to, after.lost]).toEqual([chosen.name, 0]);
      await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
    });
  },
);

test('replication: the master is dead; a replica is promoted, and the master comes back as a replica', async () => {
  const t = await fixture.create(await fixture.spec('replication', 'valkey/valkey:8.1'));
  const old = node(t, (n) => observedRole(n) === 'master');
  await killNodes({ monitor: fixture.monitor, operation: work() }, [old.id]);
  const now = await fixture.monitor.queryNodes(t.id);
  if (!now) throw new Error('it is there');
  const chosen = lastReplica(t.id);
  const plan = planFailover(now, chosen.id);
  expect(plan).toMatchObject({ kind: 'cannot', promotions: [{ method: 'promote', behindBytes: 0 }] });
  expect(
    (await failureOf(runFailover({ monitor: fixture.monitor, operation: work() }, t.id, chosen.id))).message,
  ).toContain('unavailable');
  const result = await runPromotion(
    { monitor: fixture.monitor, operation: work() },
    t.id,
    chosen.id,
    'promote',
  );
  expect(result).toMatchObject({ to: chosen.name, from: old.name, lostBytes: undefined });
  await startNodes({ monitor: fixture.monitor, operation: work() }, [old.id]);
  await fixture.see(t.id, 'healthy', 20_000, (s) => topologyHealth(s).level === 'ok');
  expect(observedRole(node(fixture.get(t.id), (n) => n.id === old.id))).toBe('replica');
  await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
});

test('sentinel: the master is dead and nobody has noticed; a replica is promoted, the sentinels follow', async () => {
  const t = await fixture.create(
    await fixture.spec('sentinel', 'valkey/valkey:9.1', { downAfterMs: 60_000 }),
  );
  const old = node(t, (n) => observedRole(n) === 'master');
  await killNodes({ monitor: fixture.monitor, operation: work() }, [old.id]);
  const chosen = lastReplica(t.id);
  await runPromotion({ monitor: fixture.monitor, operation: work() }, t.id, chosen.id, 'promote');
  const named = await fixture.monitor.queryNodes(t.id);
  const views = named?.nodes.flatMap((n) =>
    n.pollResult.kind === 'sentinel' ? n.pollResult.masterViews : [],
  );
  expect(views?.map((v) => v.masterPort)).toEqual([chosen.port, chosen.port, chosen.port]);
  await startNodes({ monitor: fixture.monitor, operation: work() }, [old.id]);
  await fixture.see(t.id, 'healthy', 30_000, (s) => topologyHealth(s).level === 'ok');
  expect(observedRole(node(fixture.get(t.id), (n) => n.id === old.id))).toBe('replica');
  await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
});

test('replication: a replica that was stopped meanwhile comes back as one of the new master', {
  tags: ['release'],
}, async () => {
  const t = await fixture.create(await fixture.spec('replication', 'redis:8.0'));
  const [chosen, other] = topologyStructure(t).shards[0]?.replicas ?? [];
  if (!chosen || !other) throw new Error('two replicas');
  await killNodes({ monitor: fixture.monitor, operation: work() }, [other.id]);
  const seen = await underWrite(fixture.monitor, t.id, 200, () =>
    runFailover({ monitor: fixture.monitor, operation: work() }, t.id, chosen.id),
  );
  expect(seen.lost).toBe(0);
  await startNodes({ monitor: fixture.monitor, operation: work() }, [other.id]);
  await fixture.see(t.id, 'healthy', 20_000, (s) => topologyHealth(s).level === 'ok');
  const { pollResult } = node(fixture.get(t.id), (n) => n.id === other.id);
  expect(pollResult.kind === 'data' && pollResult.replication).toMatchObject({ masterPort: chosen.port });
  await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
});

test('cluster: a dead master is replaced with FORCE, and with TAKEOVER only once most masters are dead', async () => {
  const t = await fixture.create(await fixture.spec('cluster', 'redis:8.0', { nodeTimeoutMs: 15_000 }));
  const [one, two, three] = topologyStructure(t).shards;
  if (!one?.master || !two?.master || !three?.master) throw new Error('three shards');
  await killNodes({ monitor: fixture.monitor, operation: work() }, [one.master.id]);
  const chosen = one.replicas[0];
  if (!chosen) throw new Error('a replica');
  await fixture.monitor.queryNodes(t.id);
  expect(
    (
      await failureOf(
        runPromotion({ monitor: fixture.monitor, operation: work() }, t.id, chosen.id, 'takeover'),
      )
    ).message,
  ).toContain(chosen.name);
  const forced = await runPromotion(
    { monitor: fixture.monitor, operation: work() },
    t.id,
    chosen.id,
    'force',
  );
  expect(forced.to).toBe(chosen.name);
  await killNodes({ monitor: fixture.monitor, operation: work() }, [two.master.id, three.master.id]);
  const next = two.replicas[0];
  if (!next) throw new Error('a replica');
  const now = await fixture.monitor.queryNodes(t.id);
  expect(now && planFailover(now, next.id)).toMatchObject({ promotions: [{ method: 'takeover' }] });
  const taken = await runPromotion(
    { monitor: fixture.monitor, operation: work() },
    t.id,
    next.id,
    'takeover',
  );
  expect(taken.to).toBe(next.name);
  await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
});
