import { afterAll, expect, test } from 'vitest';
import { MigrationRegistry } from '../../../../src/core/activity/running-migrations';
import { killContainer } from '../../../../src/core/docker/containers/containers';
import { readContainerFile } from '../../../../src/core/docker/files/files';
import type { NodeSnapshot } from '../../../../src/core/model/snapshot';
import { render } from '../../../../src/core/model/text';
import { requireContainer } from '../../../../src/core/model/topology';
import { runFailover } from '../../../../src/topologies/failover/run-failover';
import { removeTopology } from '../../../../src/topologies/removal/remove-topology';
import { addNodes, prepareNodeAddition } from '../../../../src/topologies/scaling/add-nodes';
import type { NodeAdditionRequest } from '../../../../src/topologies/scaling/plan-addition';
import { removeNode } from '../../../../src/topologies/scaling/remove-node';
import { fillSlot } from '../../../fixtures/fill-slot';
import { Fixture, node, work } from '../../../fixtures/fixture';
import { forRelease, testRows } from '../../../fixtures/variants';

const fixture = new Fixture();
afterAll(() => fixture.dispose());

async function add(id: string, request: NodeAdditionRequest): Promise<NodeSnapshot> {
  const plan = await prepareNodeAddition(fixture.monitor, id, request);
  const remarks = await addNodes({ monitor: fixture.monitor, operation: work() }, plan);
  expect(remarks.map((remark) => render(remark))).toEqual([]);
  return node(fixture.get(id), ({ name }) => name === plan.newNodes[0]?.name);
}

const saved = async ({ container }: NodeSnapshot, file: string): Promise<string> =>
  String(await readContainerFile(await fixture.engine(), container?.id ?? '', `/data/${file}`));

// These versions differ in how they list settings and users.
testRows([['redis:7.0'], forRelease(['valkey/valkey:9.1'])])(
  'new replicas and sentinels get and save what was changed on their peers, on %s',
  async (image) => {
    const t = await fixture.create(await fixture.spec('replication', image, { replicas: 1, auth: 'users' }));
    const master = node(t, (n) => n.index === 0);
    for (const at of t.nodes) {
      await fixture.run(at, 'CONFIG', 'SET', 'maxmemory', '200mb');
      await fixture.run(
        at,
        'ACL',
        'SETUSER',
        'shop',
        'on',
        '>pw',
        '~cart:*',
        '+@read',
        '+set',
        '-keys',
        '(~log:* +xadd +xlen)',
      );
      await fixture.run(at, 'ACL', 'SETUSER', 'watch', 'on', '>pw', 'allchannels', '+@all');
      await fixture.run(at, 'ACL', 'DELUSER', 'app');
    }
    await fixture.run(master, 'CONFIG', 'SET', 'replica-priority', '0');
    const replica = await add(t.id, { kind: 'replica', masterId: master.id });
    expect(await fixture.run(replica, 'ACL', 'USERS')).toEqual(await fixture.run(master, 'ACL', 'USERS'));
    expect(await fixture.run(replica, 'CONFIG', 'GET', 'replica-priority')).toContain('100');
    expect(await saved(replica, 'redis.conf')).toMatch(/^maxmemory 200mb$/m);
    expect(await saved(replica, 'redis.conf')).toMatch(/^user shop on .*#\w{64} ~cart:\*/m);
    expect(
      (await runFailover({ monitor: fixture.monitor, operation: work() }, t.id, replica.id)).remarks,
    ).toEqual([]);

    const first = await add(t.id, { kind: 'sentinels', count: 1, quorum: 1 });
    await fixture.run(first, 'SENTINEL', 'CONFIG', 'SET', 'resolve-hostnames', 'yes');
    await fixture.run(
      first,
      'SENTINEL',
      'SET',
      t.name,
      'parallel-syncs',
      '3',
      'auth-user',
      'watch',
      'auth-pass',
      'pw',
    );
    await fixture.run(first, 'ACL', 'SETUSER', 'viewer', 'on', '>pw', '+ping');
    const second = await add(t.id, { kind: 'sentinels', count: 1, quorum: 2 });
    // This makes the second one monitor the master anew, which must not reset its options.
    await removeNode(
      { monitor: fixture.monitor, operation: work() },
      new MigrationRegistry(),
      t.id,
      first.id,
      'leave',
    );
    const file = await saved(second, 'sentinel.conf');
    for (const line of [
      'resolve-hostnames yes',
      `parallel-syncs ${t.name} 3`,
      `auth-user ${t.name} watch`,
      'user viewer on',
    ])
      expect(file.replaceAll('"', '')).toContain(line);
    await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
  },
  120_000,
);

test('a new cluster replica is like its own master, and is kept once it has the last copy', async () => {
  const t = await fixture.create(
    await fixture.spec('cluster', 'redis:8.6', { replicasPerMaster: 0, nodeTimeoutMs: 60_000 }),
  );
  const master = node(t, (n) => n.index === 2);
  await fixture.run(master, 'CONFIG', 'SET', 'maxmemory-policy', 'volatile-ttl');
  await fillSlot(fixture, master, 16_000, 100);
  const replica = await add(t.id, { kind: 'replica', masterId: master.id });
  expect(await fixture.run(replica, 'CONFIG', 'GET', 'maxmemory-policy')).toContain('volatile-ttl');

  await killContainer(await fixture.engine(), requireContainer(master).id, 'SIGKILL');
  const remove = (acceptLoss: boolean) =>
    removeNode(
      {
        monitor: fixture.monitor,
        operation: {
          ...work(),
          acceptLoss,
        },
      },
      new MigrationRegistry(),
      t.id,
      replica.id,
      'leave',
    );
  await expect(remove(false)).rejects.toThrow('the last copy of its 100 keys');
  expect(await fixture.run(replica, 'DBSIZE')).toBe(100);
  expect((await remove(true)).map((remark) => render(remark)).join()).toContain('were not checked');
  expect(fixture.get(t.id).nodes).toHaveLength(3);
}, 120_000);

test('a replica is kept if its master dies while it is being removed', async () => {
  const t = await fixture.create(await fixture.spec('replication', 'redis:8.0', { replicas: 1 }));
  const [master, replica] = [node(t, (n) => n.index === 0), node(t, (n) => n.index === 1)];
  const assertLockHeld = async () =>
    killContainer(await fixture.engine(), requireContainer(master).id, 'SIGKILL');
  await expect(
    removeNode(
      { monitor: fixture.monitor, operation: { ...work(), assertLockHeld } },
      new MigrationRegistry(),
      t.id,
      replica.id,
      'leave',
    ),
  ).rejects.toThrow('was stopped but not removed');
  expect(fixture.get(t.id).nodes).toHaveLength(2);
});
