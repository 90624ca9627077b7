import { afterAll, expect, test } from 'vitest';
import { MigrationRegistry } from '../../../../../src/core/activity/running-migrations';
import { execInContainer } from '../../../../../src/core/docker/exec/exec';
import { topologyHealth } from '../../../../../src/core/model/health/topology-health';
import type { Login } from '../../../../../src/core/model/secrets';
import type { UserName } from '../../../../../src/core/model/spec';
import { observedRole, requireContainer, topologyStructure } from '../../../../../src/core/model/topology';
import { runFailover } from '../../../../../src/topologies/failover/run-failover';
import { interactiveRedisCliCommand } from '../../../../../src/topologies/nodes/cli-command';
import { removeTopology } from '../../../../../src/topologies/removal/remove-topology';
import { addNodes, prepareNodeAddition } from '../../../../../src/topologies/scaling/add-nodes';
import { moveSlots } from '../../../../../src/topologies/slots/move-slots';
import { killNodes, startNodes } from '../../../../../src/topologies/start-stop/lifecycle';
import { verifyTopology } from '../../../../../src/topologies/verify/verify-topology';
import { Watch } from '../../../../fixtures/findings-watch';
import { Fixture, node, quickFailover, work } from '../../../../fixtures/fixture';
import { fill } from '../../../../fixtures/slot-data';
import { ATOMIC, firstSlots, harm, master, moveOf, UNHARMED } from '../../../../fixtures/slot-moves';
import { forRelease, onServers, testRows } from '../../../../fixtures/variants';
import { refused, saysTo } from './as-user';

const fixture = new Fixture();
const watch = new Watch(fixture);
afterAll(async () => {
  watch.dispose();
  await fixture.dispose();
});

const ADMINISTRATION = [
  'CONFIG GET masterauth',
  'ACL LIST',
  'FLUSHALL',
  'KEYS *',
  'REPLICAOF NO ONE',
  'SHUTDOWN NOSAVE',
  'CLIENT LIST',
  'SLOWLOG GET',
];

async function login(id: string, user: UserName): Promise<Login> {
  const found = await fixture.monitor.credentials.loginOf(id, user);
  if (!found) throw new Error(`nobody knows ${user}`);
  return found;
}

/** All is well, nothing is found, every check passes, and no server refused one of our own users anything. */
async function assertHealthy(id: string): Promise<void> {
  const t = await fixture.see(id, 'healthy', 25_000, (s) => topologyHealth(s).level === 'ok' && s);
  await watch.expect(id, [], 45_000);
  const checks = await verifyTopology({ monitor: fixture.monitor, operation: work() }, id);
  expect(checks.filter((c) => c.outcome !== 'passed')).toEqual([]);
  for (const n of t.nodes) {
    const log = JSON.stringify(await fixture.run(n, 'ACL', 'LOG'));
    for (const user of ['admin', 'replication', 'sentinel'])
      expect(log, n.name).not.toContain(`"username","${user}"`);
  }
}

const add = async (id: string, request: Parameters<typeof prepareNodeAddition>[2]) =>
  addNodes(
    { monitor: fixture.monitor, operation: work() },
    await prepareNodeAddition(fixture.monitor, id, request),
  );

onServers('valkey/valkey:9.1', (image) => {
  test('replication: each ACL user has only the rights that it needs, also after a failover and on a new replica', {
    tags: ['core'],
  }, async () => {
    const spec = await fixture.spec('replication', image, { auth: 'users', appRights: 'readOnly' });
    const { id, nodes } = await fixture.create(spec);
    const [first] = nodes;
    if (!first) throw new Error('no node');
    const [app, replication, sentinel] = await Promise.all(
      (['app', 'replication', 'sentinel'] as const).map((user) => login(id, user)),
    );
    await fixture.run(first, 'SET', 'k', 'v');
    expect(await saysTo(fixture.monitor, first, undefined, 'PING')).toMatch(/^NOAUTH/);
    expect(await saysTo(fixture.monitor, first, { password: app?.password ?? '' }, 'PING')).toMatch(
      /^WRONGPASS/,
    );
    expect(await saysTo(fixture.monitor, first, app, 'GET', 'k')).toBe('v');
    expect(
      await refused(fixture.monitor, first, app, ['GET k', 'INFO', 'CLIENT SETNAME me', 'MULTI']),
    ).toEqual([]);
    const writes = ['SET k w', 'DEL k', 'EVAL return(redis.call("set","k","w")) 0'];
    expect(await refused(fixture.monitor, first, app, [...ADMINISTRATION, ...writes.slice(0, 2)])).toEqual([
      ...ADMINISTRATION,
      ...writes.slice(0, 2),
    ]);
    await saysTo(fixture.monitor, first, app, 'EVAL', 'return redis.call("set","k","w")', '1', 'k');
    expect(await saysTo(fixture.monitor, first, app, 'GET', 'k')).toBe('v');
    for (const user of [replication, sentinel])
      expect(
        await refused(fixture.monitor, first, user, ['GET k', 'SET k w', ...ADMINISTRATION.slice(0, 4)]),
      ).toHaveLength(6);
    expect(await saysTo(fixture.monitor, first, sentinel, 'PUBLISH', 'news', 'x')).toMatch(/^NOPERM/);

    await fixture.run(first, 'ACL', 'LOG', 'RESET');

    await runFailover({ monitor: fixture.monitor, operation: work() }, id, undefined);
    const now = node(fixture.get(id), (n) => observedRole(n) === 'master');
    expect(now.id).not.toBe(first.id);
    await add(id, { kind: 'replica', masterId: now.id });
    await assertHealthy(id);
    await removeTopology({ monitor: fixture.monitor, operation: work() }, id);
  });

  test('sentinel: the app user can query but not control sentinels, and all nodes log in to the next master', async () => {
    const spec = await fixture.spec('sentinel', image, { auth: 'users', ...quickFailover(2000) });
    const { id, nodes } = await fixture.create(spec);
    const app = await login(id, 'app');
    const sentinel = node(fixture.get(id), (n) => n.intendedRole === 'sentinel');
    const old = node(fixture.get(id), (n) => observedRole(n) === 'master');
    expect(await saysTo(fixture.monitor, sentinel, undefined, 'SENTINEL', 'MASTERS')).toMatch(/^NOAUTH/);
    expect(
      await saysTo(fixture.monitor, sentinel, app, 'SENTINEL', 'GET-MASTER-ADDR-BY-NAME', spec.name),
    ).toEqual([old.container?.ip, String(old.port)]);
    const power = [
      `SENTINEL FAILOVER ${spec.name}`,
      `SENTINEL RESET *`,
      'SENTINEL CONFIG GET *',
      'PUBLISH __sentinel__:hello x',
    ];
    expect(await refused(fixture.monitor, sentinel, app, power)).toEqual(power);
    expect(await saysTo(fixture.monitor, old, app, 'SET', 'k', 'v')).toBe('OK');
    expect(await refused(fixture.monitor, old, app, ADMINISTRATION)).toEqual(ADMINISTRATION);

    await killNodes({ monitor: fixture.monitor, operation: work() }, [old.id]);
    const promoted = await fixture.see(id, 'a replica is promoted', 30_000, (s) =>
      s.nodes.find((n) => n.id !== old.id && observedRole(n) === 'master'),
    );
    expect(await saysTo(fixture.monitor, promoted, app, 'SET', 'k', 'w')).toBe('OK');
    await startNodes({ monitor: fixture.monitor, operation: work() }, [old.id]);
    await fixture.see(id, 'the old master follows the new one', 40_000, (s) => {
      const { pollResult } = node(s, (n) => n.id === old.id);
      return (
        pollResult.kind === 'data' &&
        pollResult.replication.role === 'replica' &&
        pollResult.replication.linkStatus === 'up'
      );
    });
    await assertHealthy(id);
    await add(id, { kind: 'sentinels', count: 1, quorum: 2 });
    await runFailover({ monitor: fixture.monitor, operation: work() }, id, undefined);
    await assertHealthy(id);
    expect(fixture.get(id).nodes).toHaveLength(nodes.length + 1);
    await removeTopology({ monitor: fixture.monitor, operation: work() }, id);
  });

  test('cluster: with ACL users, both methods of moving slots, failovers, a new replica and a restart work', {
    tags: ['release'],
  }, async () => {
    const { id } = await fixture.create(await fixture.spec('cluster', image, { auth: 'users' }));
    const t = fixture.get(id);
    const app = await login(id, 'app');
    const [a, b] = [master(t, 0), master(t, 1)];
    await fill(fixture.monitor, t, 2);
    const ways = ATOMIC.includes(image) ? (['keyByKey', 'atomic'] as const) : (['keyByKey'] as const);
    for (const method of ways) {
      const moves = [moveOf(master(fixture.get(id), 0), b, firstSlots(master(fixture.get(id), 0), 50))];
      const result = await moveSlots(
        { monitor: fixture.monitor, operation: work() },
        new MigrationRegistry(),
        id,
        moves,
        { method },
      );
      expect(result).toMatchObject({ outcome: 'done', slotsMoved: 50, method });
    }
    expect(await harm(fixture, id, 2)).toEqual(UNHARMED);
    const asked = ['CLUSTER SLOTS', 'CLUSTER SHARDS', 'CLUSTER NODES', 'CLUSTER MYID', 'READONLY', 'ASKING'];
    expect(
      await refused(fixture.monitor, a, app, [
        ...asked,
        ...ADMINISTRATION,
        'CLUSTER RESET',
        'MIGRATE h 1 k 0 1',
      ]),
    ).toEqual([...ADMINISTRATION, 'CLUSTER RESET', 'MIGRATE h 1 k 0 1']);
    await runFailover({ monitor: fixture.monitor, operation: work() }, id, a.id);
    await add(id, { kind: 'replica', masterId: b.id });
    expect(
      topologyStructure(fixture.get(id)).shards.find((s) => s.master?.id === b.id)?.replicas,
    ).toHaveLength(2);
    const ids = fixture.get(id).nodes.map((n) => n.id);
    await killNodes({ monitor: fixture.monitor, operation: work() }, ids);
    await startNodes({ monitor: fixture.monitor, operation: work() }, ids);
    await assertHealthy(id);
    await removeTopology({ monitor: fixture.monitor, operation: work() }, id);
  });
});

testRows<[string]>([forRelease(['redis:7.0']), forRelease(['valkey/valkey:9.1'])])(
  '%s: with ACL users, sentinels can be added, another window reads the passwords, and redis-cli is admin',
  async (image) => {
    const { id } = await fixture.create(await fixture.spec('replication', image, { auth: 'users' }));
    await add(id, { kind: 'sentinels', count: 3, quorum: 2 });
    await assertHealthy(id);
    const other = new Fixture();
    try {
      await other.monitor.refresh();
      expect(await other.monitor.credentials.secretsOf(id)).toEqual(
        await fixture.monitor.credentials.secretsOf(id),
      );
      expect(other.get(id).nodes.filter((n) => n.pollResult.kind === 'unreachable')).toEqual([]);
    } finally {
      await other.dispose();
    }
    for (const n of fixture.get(id).nodes) {
      const asked = await execInContainer(await fixture.engine(), requireContainer(n).id, [
        ...interactiveRedisCliCommand(n, false),
        'ACL',
        'WHOAMI',
      ]);
      expect(asked.stdout.trim(), asked.stderr).toBe('admin');
    }
    await removeTopology({ monitor: fixture.monitor, operation: work() }, id);
  },
);
