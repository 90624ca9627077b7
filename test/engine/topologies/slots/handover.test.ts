import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { MigrationRegistry } from '../../../../src/core/activity/running-migrations';
import { slotOwners } from '../../../../src/core/model/slots/slot-owners';
import type { NodeSnapshot } from '../../../../src/core/model/snapshot';
import type { Spec } from '../../../../src/core/model/spec';
import { render } from '../../../../src/core/model/text';
import { masterOf, requireContainer } from '../../../../src/core/model/topology';
import { NodeConnection } from '../../../../src/core/redis/connection';
import { WritesAtRiskFailure } from '../../../../src/topologies/slots/handover-guard';
import { moveSlots } from '../../../../src/topologies/slots/move-slots';
import { docker } from '../../../fixtures/docker-command';
import { fillSlot } from '../../../fixtures/fill-slot';
import { node, work } from '../../../fixtures/fixture';
import { master, moveOf } from '../../../fixtures/slot-moves';
import { topologiesPerTest } from '../../../fixtures/topologies-per-test';
import type { Server } from '../../../fixtures/variants';
import { forRelease, testRows } from '../../../fixtures/variants';
import { around, debug } from './faults';

const { fixture, create } = topologiesPerTest();

const SLOT = 0;

async function withOneSlot(image: Server, changes: Partial<Spec>) {
  const t = await create('cluster', image, changes);
  const [from, to] = [master(t, 0), master(t, 1)];
  const tag = await fillSlot(fixture, from, SLOT, 100);
  const migrations = new MigrationRegistry();
  const move = () =>
    moveSlots(
      { monitor: fixture.monitor, operation: work() },
      migrations,
      t.id,
      [moveOf(from, to, [SLOT])],
      {},
    );

  /** Writes a key as a client does, who waits while writes are paused. @returns whether the source accepted it */
  const write = async (): Promise<boolean> => {
    const routes = fixture.monitor.targetTo(from.id);
    if (!routes) throw new Error('no source');
    const client = new NodeConnection(routes);
    const [reply] = await client
      .runAllSettled([['SET', `${tag}:late`, 'v']], 60_000)
      .finally(() => client.close());
    return reply === 'OK';
  };
  const keysOfOwner = async () => {
    const now = await fixture.monitor.queryNodesOrThrow(t.id);
    const owner = node(now, ({ id }) => id === slotOwners(now).ownerIdBySlot[SLOT]);
    return fixture.run(owner, 'CLUSTER', 'COUNTKEYSINSLOT', `${SLOT}`);
  };
  return { t, from, to, migrations, move, write, keysOfOwner };
}

const reaches = (at: NodeSnapshot, command: string, state: string) =>
  expect
    .poll(async () => String(await fixture.run(at, ...command.split(' '))), { timeout: 10_000 })
    .toContain(state);

const EXPORTS = 'CLUSTER GETSLOTMIGRATIONS';

const TASKS = 'CLUSTER MIGRATION STATUS ALL';

/** Longer than the source's own pause in these tests, and than a replica needs to replace its master. */
const FROZEN_MS = 7000;

test('Redis: a target that freezes as it takes over loses no write, and is not replaced meanwhile', async () => {
  const { t, from, to, move, write, keysOfOwner } = await withOneSlot('redis:8.6', { nodeTimeoutMs: 2000 });
  const replica = node(t, (n) => masterOf(n, t)?.id === to.id);
  // Otherwise, the failure of the target would stop all writes.
  await fixture.run(from, 'CONFIG', 'SET', 'cluster-require-full-coverage', 'no');
  await fixture.run(from, 'CONFIG', 'SET', 'cluster-slot-migration-write-pause-timeout', '2000');
  await debug(fixture, t, from, ['ASM-FAILPOINT', 'migrate-main-channel', 'handoff-prep']);
  const moving = move();
  await reaches(to, TASKS, 'wait-stream-eof');
  // The source reads the target's last acknowledgment when the target is frozen already.
  const asleep = debug(fixture, t, from, ['ASM-FAILPOINT', '', ''], ['SLEEP', '1.2']);
  await expect
    .poll(async () => (await fixture.monitor.connectionTo(from.id)).run(['PING'], 250).catch(() => 'asleep'))
    .toBe('asleep');
  await docker('pause', requireContainer(to).id);
  await asleep;
  await reaches(from, TASKS, 'stream-eof');
  const writing = write();
  await sleep(FROZEN_MS);
  await docker('unpause', requireContainer(to).id);
  const result = await moving;
  expect(result).toMatchObject({ outcome: 'done', method: 'atomic', slotsMoved: 1 });
  expect(result.remarks.map((remark) => render(remark))).toEqual([expect.stringContaining('were paused')]);
  expect([await writing, await keysOfOwner()]).toEqual([false, 100]);
  expect(await fixture.run(to, 'ROLE')).toContain('master');
  expect(await fixture.run(from, 'CONFIG', 'GET', 'cluster-slot-migration-write-pause-timeout')).toContain(
    '2000',
  );
  expect(await fixture.run(replica, 'CONFIG', 'GET', 'cluster-replica-no-failover')).toContain('no');
}, 90_000);

testRows<[string]>([forRelease(['goes on']), forRelease(['is canceled'])])(
  'Valkey: the source accepts no write while its frozen target may still take over, and the move %s',
  async (course) => {
    const cluster = await withOneSlot('valkey/valkey:9.1', { nodeTimeoutMs: 2000 });
    const { t, from, to, migrations, move, write, keysOfOwner } = cluster;
    await fixture.run(from, 'CONFIG', 'SET', 'cluster-require-full-coverage', 'no');
    await fixture.run(from, 'CONFIG', 'SET', 'cluster-manual-failover-timeout', '1000');
    await debug(fixture, t, to, ['SLOTMIGRATION', 'PREVENT-FAILOVER', '1']);
    let writing: Promise<boolean> | undefined;
    let frozen: Promise<unknown> | undefined;
    around(/^CLUSTER MIGRATESLOTS/, async (send) => {
      await send();
      await reaches(from, EXPORTS, 'failover-granted');
      await docker('pause', requireContainer(to).id);
      if (course === 'is canceled') migrations.cancel(t.id);
      writing = write();
      frozen = Promise.race([writing, sleep(FROZEN_MS, 'still waits')]).finally(() =>
        docker('unpause', requireContainer(to).id),
      );
    });
    const [moved] = await Promise.allSettled([move()]);
    expect(await frozen).toBe('still waits');
    expect(moved).toMatchObject({ value: { outcome: course === 'goes on' ? 'done' : 'cancelled' } });
    expect(await keysOfOwner()).toBe((await writing) ? 101 : 100);
    expect(await fixture.run(to, 'ROLE')).toContain('master');
  },
  90_000,
);

test('a source that resumed writes too soon while we stood still ourselves fails the move', {
  tags: ['release'],
}, async () => {
  const { t, from, to, move } = await withOneSlot('valkey/valkey:9.1', { replicasPerMaster: 0 });
  await fixture.run(from, 'CONFIG', 'SET', 'cluster-manual-failover-timeout', '1000');
  await debug(fixture, t, to, ['SLOTMIGRATION', 'PREVENT-FAILOVER', '1']);
  around(/^CLUSTER MIGRATESLOTS/, async (send) => {
    await send();
    await reaches(from, EXPORTS, 'lost writes');
  });
  await expect(move()).rejects.toThrow(WritesAtRiskFailure);
});

test('a write during an atomic migration does not end up in another database', async () => {
  const extraConfig = ['cluster-databases 2'];
  const { from, to, move, write } = await withOneSlot('valkey/valkey:9.1', {
    replicasPerMaster: 0,
    extraConfig,
  });
  const keysInOne = async (at: NodeSnapshot, ...commands: string[][]) =>
    (
      await (
        await fixture.monitor.connectionTo(at.id)
      ).runAllSettled([['SELECT', '1'], ...commands, ['DBSIZE'], ['SELECT', '0']])
    ).at(-2);
  const [key = ''] = (await fixture.run(from, 'CLUSTER', 'GETKEYSINSLOT', `${SLOT}`, '1')) as string[];
  expect(await keysInOne(from, ['SET', key, 'v'])).toBe(1);
  await fixture.run(from, 'CONFIG', 'SET', 'rdb-key-save-delay', '10000');
  let writing: Promise<boolean> | undefined;
  around(/^CLUSTER MIGRATESLOTS/, async (send) => {
    await send();
    await reaches(from, EXPORTS, 'snapshotting');
    writing = write();
  });
  await move();
  expect([await fixture.run(to, 'DBSIZE'), await keysInOne(to)]).toEqual([(await writing) ? 101 : 100, 1]);
});
