// A cache is full most of its life. Whatever is done to it evicts some keys, which is reported, and no reason to refuse.

import { afterAll, expect, onTestFinished, test } from 'vitest';
import { MigrationRegistry } from '../../../../src/core/activity/running-migrations';
import { listBackups } from '../../../../src/core/docker/volumes/volumes';
import { LossNotAcceptedFailure } from '../../../../src/core/model/refuse-loss';
import type { NodeSnapshot } from '../../../../src/core/model/snapshot';
import type { Spec, TopologyShape } from '../../../../src/core/model/spec';
import { render } from '../../../../src/core/model/text';
import { observedRole } from '../../../../src/core/model/topology';
import { deleteBackups } from '../../../../src/topologies/backup/backup';
import { runFailover } from '../../../../src/topologies/failover/run-failover';
import { moveSlots } from '../../../../src/topologies/slots/move-slots';
import { cli, succeed } from '../../../fixtures/command-line';
import { Fixture, node, work } from '../../../fixtures/fixture';
import { tags } from '../../../fixtures/slot-data';
import { ATOMIC, master, moveOf } from '../../../fixtures/slot-moves';
import { forRelease, testRows } from '../../../fixtures/variants';

const fixture = new Fixture();
afterAll(() => fixture.dispose());

const FILL =
  "for i = 1, 500 do redis.call('SET', KEYS[1] .. i, string.rep('x', 1000), 'EX', 9999) end return 1";

const create = async (shape: TopologyShape, image: string, policy: string, changes: Partial<Spec>) =>
  fixture.create(
    await fixture.spec(shape, image, {
      maxmemoryMb: 8,
      extraConfig: [`maxmemory-policy ${policy}`],
      ...changes,
    }),
  );

/** Writes 10 MB into one slot, or as much as the server takes. */
async function fill(at: NodeSnapshot, slot = 0): Promise<void> {
  const connection = await fixture.monitor.connectionTo(at.id);
  for (let i = 0; i < 20; i++)
    await connection.runAllSettled([['EVAL', FILL, '1', `{${tags()[slot]}}${i}-`]]);
  await fixture.run(at, 'WAIT', '1', '500');
  expect(await fixture.run(at, 'INFO', 'all')).toMatch(/evicted_keys:[1-9]|errorstat_OOM/);
}

testRows([['allkeys-lru'], forRelease(['volatile-lru']), forRelease(['noeviction'])])(
  'a full master with %s is replaced, also when it is dead',
  async (policy) => {
    const t = await create('replication', 'redis:8.0', policy, { replicas: 1 });
    const [first, second] = [node(t, (n) => n.index === 0), node(t, (n) => n.index === 1)];
    await fill(first);
    expect(await runFailover({ monitor: fixture.monitor, operation: work() }, t.id, undefined)).toMatchObject(
      { to: second.name },
    );
    await fill(second);
    await succeed('kill', t.name, second.name);
    await succeed('failover', t.name, '--yes');
    expect(await fixture.run(first, 'ROLE')).toContain('master');
  },
);

test('a replica that holds far more than its limit is not promoted unasked when its master is dead', async () => {
  const t = await create('replication', 'redis:8.0', 'allkeys-lru', { replicas: 1 });
  const [first, second] = [node(t, (n) => n.index === 0), node(t, (n) => n.index === 1)];
  await fill(first);
  await fixture.run(second, 'CONFIG', 'SET', 'maxmemory', '4mb');
  await succeed('kill', t.name, first.name);
  const { code, stderr } = await cli('failover', t.name, '--yes');
  expect(stderr).toContain('maxmemory of 4.0 MB');
  expect(code).toBe(1);
});

test.each(ATOMIC)(
  'slots of a full cluster move with both methods, on %s',
  { tags: ['release'] },
  async (image) => {
    const t = await create('cluster', image, 'allkeys-lru', { replicasPerMaster: 0 });
    const [from, to] = [master(t, 0), master(t, 1)];
    await fill(to, 8000);
    const move = (slot: number, method: 'atomic' | 'keyByKey') =>
      moveSlots(
        { monitor: fixture.monitor, operation: work() },
        new MigrationRegistry(),
        t.id,
        [moveOf(from, to, [slot])],
        { method },
      );
    for (const [slot, method] of (['atomic', 'keyByKey'] as const).entries()) {
      await fill(from, slot);
      const { remarks } = await move(slot, method);
      expect(remarks.map((remark) => render(remark)).join()).toMatch(
        new RegExp(`${to.name} evicted [\\d,]+ keys`),
      );
      expect(await fixture.run(to, 'SET', `{${tags()[slot]}}`, 'new')).toBe('OK');
    }
    await fill(from, 2);
    await fixture.run(to, 'CONFIG', 'SET', 'maxmemory', '7mb');
    await expect(move(2, 'keyByKey')).rejects.toThrow(LossNotAcceptedFailure);
  },
);

test('a drill on a full cache loses no write', { tags: ['release'] }, async () => {
  const t = await create('replication', 'redis:8.0', 'allkeys-lru', { replicas: 1 });
  await fill(node(t, (n) => observedRole(n) === 'master'));
  await succeed('drill', t.name, '--fault', 'kill', '--max-lost', '0');
});

test('a full cluster gives up a shard, and says what that evicted', { tags: ['release'] }, async () => {
  const t = await create('cluster', 'redis:8.0', 'allkeys-lru', { replicasPerMaster: 0 });
  for (const [shard, slot] of [0, 8000, 16_000].entries()) await fill(master(t, shard), slot);
  const { code, stdout, stderr } = await cli('apply', t.name, '--masters', '2');
  expect(stdout + stderr).toMatch(/evicted [\d,]+ keys/);
  expect(code).toBe(0);
});

test('a small full cache is restored into itself and changed, with a password beyond ASCII', {
  tags: ['release'],
}, async () => {
  const extraConfig = ['maxmemory-policy allkeys-lru'];
  const spec = await fixture.spec('replication', 'redis:8.0', {
    replicas: 1,
    maxmemoryMb: 8,
    extraConfig,
    auth: 'password',
  });
  const t = await fixture.create(spec, { password: 'pä$$ 密码' });
  const first = node(t, (n) => n.index === 0);
  await fill(first);
  onTestFinished(async () =>
    deleteBackups(
      { monitor: fixture.monitor, operation: work() },
      (await listBackups(await fixture.engine())).completed.filter(({ topology }) => topology.id === t.id),
    ),
  );
  await succeed('backup', t.name, t.name);
  await fixture.run(first, 'FLUSHALL');
  await succeed('restore', t.name, t.name, '--yes');
  expect(await fixture.run(first, 'DBSIZE')).toBeGreaterThan(2000);
  await fixture.run(first, 'CONFIG', 'SET', 'hz', '17');
  await succeed('apply', t.name, '--set', 'maxmemoryMb=12', '--image', 'redis:8.6');
  const promoted = node(
    await fixture.monitor.queryNodesOrThrow(t.id, { relist: true }),
    (n) => observedRole(n) === 'master',
  );
  expect(await fixture.run(promoted, 'CONFIG', 'GET', 'hz')).toEqual(['hz', '17']);
});
