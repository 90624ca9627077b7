import { execFileSync } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { MigrationRegistry } from '../../../../src/core/activity/running-migrations';
import { claimedSlotsOf } from '../../../../src/core/model/cluster-facts';
import { formatFailure } from '../../../../src/core/model/failure';
import { countSlots } from '../../../../src/core/model/slot-ranges';
import type { MigrationMethod } from '../../../../src/core/model/slots/migration-progress';
import type { NodeSnapshot } from '../../../../src/core/model/snapshot';
import type { Spec } from '../../../../src/core/model/spec';
import { render } from '../../../../src/core/model/text';
import { requireContainer } from '../../../../src/core/model/topology';
import { finishOpenSlotMoves, undoOpenSlotMoves } from '../../../../src/topologies/slots/close-migration';
import { moveSlots } from '../../../../src/topologies/slots/move-slots';
import { node, work } from '../../../fixtures/fixture';
import { fill, tags } from '../../../fixtures/slot-data';
import { firstSlots, harm, master, moveOf, plant, UNHARMED } from '../../../fixtures/slot-moves';
import { topologiesPerTest } from '../../../fixtures/topologies-per-test';
import { forRelease, type Server, testRows } from '../../../fixtures/variants';
import { around, debug } from './faults';

const { fixture, create } = topologiesPerTest();

const KEYS = 3;

const SLOTS = 200;

async function filled(image: Server, changes: Partial<Spec> = { replicasPerMaster: 0 }) {
  const t = await create('cluster', image, changes);
  await fill(fixture.monitor, t, KEYS);
  const [from, to] = [master(t, 0), master(t, 1)];
  const slots = firstSlots(from, SLOTS);
  const move = (method?: MigrationMethod, some = slots) =>
    moveSlots(
      { monitor: fixture.monitor, operation: work() },
      new MigrationRegistry(),
      t.id,
      [moveOf(from, to, some)],
      method ? { method } : {},
    );
  const moved = async () => {
    const now = await fixture.monitor.queryNodesOrThrow(t.id);
    return countSlots(claimedSlotsOf(node(now, ({ id }) => id === to.id))) - countSlots(claimedSlotsOf(to));
  };
  return { t, from, to, slots, move, moved };
}

const needReplicas = (at: NodeSnapshot, count: number) =>
  fixture.run(at, 'CONFIG', 'SET', 'min-replicas-to-write', `${count}`);

testRows<[Server]>([['redis:8.6'], forRelease(['redis:8.0']), forRelease(['valkey/valkey:9.1'])])(
  '%s: no slot moves to a master that rejects writes',
  async (image) => {
    const { t, from, to, move, moved } = await filled(image);
    const refusal = (method?: MigrationMethod) => move(method).catch(formatFailure);
    await needReplicas(to, 1);
    for (const method of [undefined, 'atomic', 'keyByKey'] as const)
      expect(await refusal(method)).toMatch(
        new RegExp(`${to.name} rejects writes.*NOREPLICAS.*Start or add a replica`),
      );
    await needReplicas(to, 0);

    await needReplicas(from, 1);
    expect(await refusal('keyByKey')).toMatch(new RegExp(`${from.name} rejects writes.*NOREPLICAS`));
    await needReplicas(from, 0);

    await fixture.run(to, 'ACL', 'SETUSER', 'default', '-restore-asking');
    expect(await refusal('keyByKey')).toMatch(/rejects writes.*NOPERM.*RESTORE-ASKING/);
    await fixture.run(to, 'ACL', 'SETUSER', 'default', '+@all');

    // A snapshot cannot replace a folder.
    execFileSync('docker', ['exec', requireContainer(to).id, 'sh', '-c', 'rm -f dump.rdb; mkdir dump.rdb']);
    await fixture.run(to, 'CONFIG', 'SET', 'save', '3600 1');
    await fixture.run(to, 'BGSAVE');
    await expect.poll(() => fixture.run(to, 'INFO', 'persistence')).toContain('rdb_last_bgsave_status:err');
    expect(await refusal()).toMatch(/rejects writes.*MISCONF/);
    await fixture.run(to, 'CONFIG', 'SET', 'save', '');

    expect(await moved()).toBe(0);
    expect(await harm(fixture, t.id, KEYS)).toEqual(UNHARMED);
  },
);

test('with min-replicas-to-write, Redis 8.6 moves slots key by key, unless the source cannot', async () => {
  const { t, from, slots, move } = await filled('redis:8.6', { extraConfig: ['min-replicas-to-write 1'] });
  const result = await move('atomic', slots.slice(0, 100));
  expect(result).toMatchObject({ outcome: 'done', method: 'keyByKey', keysMoved: 100 * KEYS });
  expect(result.remarks.map((remark) => render(remark))).toEqual([
    expect.stringContaining('before Redis 8.12'),
  ]);
  await needReplicas(from, 2);
  expect(await move(undefined, slots.slice(100))).toMatchObject({
    outcome: 'done',
    method: 'atomic',
    remarks: [],
  });
  expect(await harm(fixture, t.id, KEYS)).toEqual(UNHARMED);
});

test('an atomic migration is canceled when its target begins to reject keys', async () => {
  const { t, from, to, move, moved } = await filled('redis:8.6');
  await fixture.run(from, 'CONFIG', 'SET', 'rdb-key-save-delay', '5000');
  around(/^CLUSTER MIGRATION IMPORT 1 /, async () => void (await needReplicas(to, 1)));
  await expect(move()).rejects.toThrow(/rejects writes.*NOREPLICAS/);
  expect(await moved()).toBe(1);
  expect(await harm(fixture, t.id, KEYS)).toEqual(UNHARMED);
});

/** Has a client send DEL to both nodes until it is disposed of, for keys that do not exist in slots that stay. */
async function keepDeleting(...nodes: readonly NodeSnapshot[]): Promise<AsyncDisposable> {
  let isOver = false;
  const deleteOnce = (): Promise<unknown> =>
    Promise.all(
      nodes.map((one) => fixture.run(one, 'DEL', `{${tags()[claimedSlotsOf(one)[0]?.[1] ?? 0]}}:absent`)),
    );
  await deleteOnce();
  const deleting = (async () => {
    // A target that needs a replica rejects DEL too.
    for (; !isOver; await sleep(1))
      await deleteOnce().catch((error) => expect(`${error}`).toMatch(/NOREPLICAS|LOADING/));
  })();
  return {
    async [Symbol.asyncDispose]() {
      isOver = true;
      await deleting;
    },
  };
}

test('keys that an atomic migration has dropped stop the move after one slot, also while clients send DEL', async () => {
  const { from, to, move, moved } = await filled('redis:8.6');
  await using _client = await keepDeleting(from, to);
  around(/^CLUSTER MIGRATION IMPORT /, async (send) => {
    await needReplicas(to, 1);
    await send();
    await expect.poll(moved, { timeout: 10_000 }).toBe(1);
  });
  await expect(move()).rejects.toThrow(`${KEYS} keys are missing on ${to.name} after the move, in slot 0.`);
  expect(await moved()).toBe(1);
});

test('a target that begins to reject keys that move one by one loses none, and the move can be finished', {
  tags: ['release'],
  timeout: 90_000,
}, async () => {
  const { t, to, move } = await filled('redis:8.0');
  around(/SETSLOT 100 MIGRATING/, async () => void (await needReplicas(to, 1)));
  expect(await move().catch(formatFailure)).toMatch(/NOREPLICAS.*slots are still open/);
  const finish = () =>
    finishOpenSlotMoves({ monitor: fixture.monitor, operation: work() }, new MigrationRegistry(), t.id);
  await expect(finish()).rejects.toThrow(`${to.name} rejects writes`);
  await needReplicas(to, 0);
  await finish();
  expect(await harm(fixture, t.id, KEYS)).toEqual(UNHARMED);
});

testRows<[string, RegExp, number]>([
  ['the first batch', /^CLUSTER SETSLOT 0 NODE/, 1],
  forRelease(['an earlier batch', /^CLUSTER SETSLOT 1 IMPORTING/, 2]),
])(
  'keys of %s that vanish from the target fail the move, also while clients send DEL',
  async (_, moment, slotsMoved) => {
    const { t, from, to, move, moved } = await filled('redis:8.0');
    await fixture.run(to, 'SAVE');
    await using _client = await keepDeleting(from, to);
    around(moment, () => debug(fixture, t, to, ['RELOAD', 'NOSAVE']));
    await expect(move('keyByKey', [0, 1])).rejects.toThrow(`${KEYS} keys are missing on ${to.name}`);
    expect(await moved()).toBe(slotsMoved);
  },
);

testRows<[Server, MigrationMethod]>([
  ['redis:8.6', 'atomic'],
  forRelease(['redis:8.6', 'keyByKey']),
  forRelease(['valkey/valkey:9.1', 'atomic']),
  forRelease(['valkey/valkey:9.1', 'keyByKey']),
])('%s: keys that expire or that clients remove during a move (%s) are no failure', async (image, method) => {
  const { t, from, to, slots, move } = await filled(image);
  const source = await fixture.monitor.connectionTo(from.id);
  const target = await fixture.monitor.connectionTo(to.id);
  const keysOf = (some: number[]) => some.map((slot) => `{${tags()[slot]}}:1`);
  const [expiring, ...others] = [0, 50, 100].map((first) => slots.slice(first, first + 50));
  const isClean = { outcome: 'done', method, slotsMoved: 50, remarks: [] };

  await debug(fixture, t, from, ['SET-ACTIVE-EXPIRE', '0']);
  await source.runAllSettled(keysOf(expiring ?? []).map((key) => ['PEXPIRE', key, '1']));
  await sleep(5);
  expect(await move(method, expiring)).toMatchObject(isClean);

  for (const [i, some] of others.entries()) {
    let isMoving = true;
    const remove = async () => {
      for (const key of keysOf(some)) {
        if (!isMoving) return;
        for (const connection of [source, target])
          await connection.runAllSettled([[i === 0 ? 'GETDEL' : 'DEL', key]]);
        await sleep(5);
      }
    };
    const moving = move(method, some).finally(() => {
      isMoving = false;
    });
    expect((await Promise.all([moving, remove()]))[0]).toMatchObject(isClean);
  }
});

test('an undo returns the keys of a target that has forgotten that it was importing', {
  tags: ['release'],
}, async () => {
  const { t, from, to } = await filled('redis:8.6');
  const key = `{${tags()[0]}}:moved`;
  await plant(fixture, 0, from, to, key, 'v');
  await fixture.run(
    from,
    'CLUSTER',
    'SETSLOT',
    '0',
    'MIGRATING',
    `${await fixture.run(to, 'CLUSTER', 'MYID')}`,
  );
  await undoOpenSlotMoves({ monitor: fixture.monitor, operation: work() }, new MigrationRegistry(), t.id);
  expect(await fixture.run(from, 'GET', key)).toBe('v');
});

test('keys with the latest possible expiry arrive', { tags: ['release'] }, async () => {
  const { t, from, slots, move } = await filled('redis:8.0');
  const expire =
    "for i = 1, 3 do redis.call('PEXPIREAT', '{' .. KEYS[1] .. '}:' .. i, '9223372036854775807') end";
  const source = await fixture.monitor.connectionTo(from.id);
  await source.runAllSettled(slots.map((slot) => ['EVAL', expire, '1', tags()[slot] ?? '']));
  await move();
  expect(await harm(fixture, t.id, KEYS)).toEqual(UNHARMED);
});
