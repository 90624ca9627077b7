import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { MigrationRegistry } from '../../../../src/core/activity/running-migrations';
import { Failure, formatFailure } from '../../../../src/core/model/failure';
import { LockLostFailure } from '../../../../src/core/model/operation-context';
import { openSlots } from '../../../../src/core/model/slots/slot-owners';
import type { NodeSnapshot } from '../../../../src/core/model/snapshot';
import { text } from '../../../../src/core/model/text';
import { observedRole, requireContainer } from '../../../../src/core/model/topology';
import { runFailover } from '../../../../src/topologies/failover/run-failover';
import { finishOpenSlotMoves, undoOpenSlotMoves } from '../../../../src/topologies/slots/close-migration';
import { moveSlots } from '../../../../src/topologies/slots/move-slots';
import { docker } from '../../../fixtures/docker-command';
import { fillSlot } from '../../../fixtures/fill-slot';
import { work } from '../../../fixtures/fixture';
import { firstSlots, master, moveOf, seen } from '../../../fixtures/slot-moves';
import { topologiesPerTest } from '../../../fixtures/topologies-per-test';
import { forRelease, onEveryServer, testRows } from '../../../fixtures/variants';
import { around } from '../slots/faults';

const { fixture, create } = topologiesPerTest();

/** So that no replica takes over from a master that stands still. */
const PATIENT = { nodeTimeoutMs: 60_000 };

/** Asks the target, because a fast machine can finish a move between two reports of its progress. */
const underWay = (target: NodeSnapshot, slot: number): Promise<void> =>
  expect
    .poll(() => fixture.run(target, 'CLUSTER', 'COUNTKEYSINSLOT', String(slot)), {
      interval: 5,
      timeout: 30_000,
    })
    .toBeGreaterThan(1000);

onEveryServer('redis:8.0', (image) => {
  test('keys that a client deletes or changes while the target of a move is paused stay deleted or changed', async () => {
    const t = await create('cluster', image, { ...PATIENT, auth: 'password' });
    const [from, to] = [master(t, 0), master(t, 1)];
    const [slot = 0] = firstSlots(from, 1);
    await fillSlot(fixture, from, slot, 50_000);
    const migrations = new MigrationRegistry();
    const moving = moveSlots(
      { monitor: fixture.monitor, operation: work() },
      migrations,
      t.id,
      [moveOf(from, to, [slot])],
      { method: 'keyByKey' },
    );
    await underWay(to, slot);
    execFileSync('docker', ['pause', requireContainer(to).id]);
    // Some are on their way: the source has given up waiting for them, and the target will read them.
    await sleep(3000);
    const connection = await fixture.monitor.connectionTo(from.id);
    const listed = await connection.run(['CLUSTER', 'GETKEYSINSLOT', String(slot), '50000'], 20_000);
    const left = listed as string[];
    expect(left.length, 'keys that had not moved when the target was paused').toBeGreaterThan(1);
    await connection.runAllSettled(
      left.map((key, i) => (i % 2 === 0 ? ['DEL', key] : ['SET', key, 'changed'])),
      20_000,
    );
    execFileSync('docker', ['unpause', requireContainer(to).id]);
    expect(await moving).toMatchObject({ outcome: 'done', slotsMoved: 1 });
    const values = await (await fixture.monitor.connectionTo(to.id)).runAllSettled(
      left.map((key) => ['GET', key]),
      20_000,
    );
    expect(left.filter((_, i) => values[i] !== (i % 2 === 0 ? null : 'changed'))).toEqual([]);
  }, 120_000);

  testRows<[string, RegExp, boolean]>([
    forRelease(['before it is asked whether it responds', / MIGRATING /, true]),
    ['just as it is told to take a slot', /SETSLOT.* '?NODE\b/, false],
  ])(
    'a target that stands still %s, until its replica has replaced it, does not take its slots back',
    async (_, moment, isAfter) => {
      const t = await create('cluster', image, { nodeTimeoutMs: 2000 });
      const [from, to] = [master(t, 0), master(t, 1)];
      const [[moved = 0], [own = 0]] = [firstSlots(from, 1), firstSlots(to, 1)];
      around(moment, async (send) => {
        if (isAfter) await send();
        execFileSync('docker', ['pause', requireContainer(to).id]);
      });
      const move = moveOf(from, to, [moved]);
      const moving = moveSlots(
        { monitor: fixture.monitor, operation: work() },
        new MigrationRegistry(),
        t.id,
        [move],
        { method: 'keyByKey' },
      ).catch((error: unknown) => expect(error).toBeInstanceOf(Failure));
      const successor = await fixture.see(t.id, 'its replica is master', 30_000, ({ nodes }) =>
        nodes.find((n) => n.shard === to.shard && n.id !== to.id && observedRole(n) === 'master'),
      );
      await fillSlot(fixture, successor, own, 100);
      execFileSync('docker', ['unpause', requireContainer(to).id]);
      await moving;
      // It has not even tried: a tie of epochs would be decided by chance.
      const log = execFileSync('docker', ['logs', requireContainer(to).id], { encoding: 'utf8' });
      expect(log).not.toMatch(/configEpoch updated after importing|Assigning slot/i);
      await fixture.see(t.id, 'it is a replica', 30_000, ({ nodes }) =>
        nodes.some((n) => n.id === to.id && observedRole(n) === 'replica'),
      );
      expect(await fixture.run(successor, 'CLUSTER', 'COUNTKEYSINSLOT', String(own))).toBe(100);
    },
    120_000,
  );

  test('keys that another window has moved since are not deleted when the first one finishes the migration', {
    tags: ['release'],
    timeout: 120_000,
  }, async () => {
    const t = await create('cluster', image, PATIENT);
    const [from, to] = [master(t, 0), master(t, 1)];
    const [slot = 0] = firstSlots(from, 1);
    await fillSlot(fixture, from, slot, 50_000);
    const migrations = new MigrationRegistry();
    const move = moveOf(from, to, [slot]);
    const moving = moveSlots({ monitor: fixture.monitor, operation: work() }, migrations, t.id, [move], {
      method: 'keyByKey',
    }).catch((error: Failure) => error);
    await underWay(to, slot);
    await docker('pause', requireContainer(to).id);
    expect(String(await moving)).toContain(to.name);
    expect(formatFailure((await moving) as Failure)).toMatch(/may still receive \d+ keys, such as \{/);
    await docker('unpause', requireContainer(to).id);

    // As another window leaves it that dies just before it would close the slot.
    const connection = await fixture.monitor.connectionTo(from.id);
    const left = (await connection.run(
      ['CLUSTER', 'GETKEYSINSLOT', String(slot), '50000'],
      20_000,
    )) as string[];
    const way = [to.container?.ip ?? '', String(to.port), '', '0', '20000', 'REPLACE'];
    await connection.run(['MIGRATE', ...way, 'KEYS', ...left], 20_000);
    await finishOpenSlotMoves({ monitor: fixture.monitor, operation: work() }, migrations, t.id);
    expect(await fixture.run(to, 'CLUSTER', 'COUNTKEYSINSLOT', String(slot))).toBe(50_000);
  });

  test('no copy of a key is deleted once another window may have taken over the migration', async () => {
    const t = await create('cluster', image, PATIENT);
    const [from, to] = [master(t, 0), master(t, 1)];
    const [slot = 0] = firstSlots(from, 1);
    await fillSlot(fixture, from, slot, 50_000);
    const migrations = new MigrationRegistry();
    const move = moveOf(from, to, [slot]);
    let isLost = false;
    const assertLockHeld = async () => {
      if (isLost) throw new LockLostFailure(text('another one may have taken over'));
    };
    const moving = moveSlots(
      {
        monitor: fixture.monitor,
        operation: {
          ...work(),
          assertLockHeld,
        },
      },
      migrations,
      t.id,
      [move],
      { method: 'keyByKey' },
    ).catch((error: Failure) => error);
    await underWay(to, slot);
    await docker('pause', requireContainer(to).id);
    // The fault must outlast the time for which MIGRATE waits.
    await sleep(3000);
    isLost = true;
    await docker('unpause', requireContainer(to).id);
    expect(String(await moving)).toContain('taken over');
    const count = async (at: NodeSnapshot) =>
      Number(await fixture.run(at, 'CLUSTER', 'COUNTKEYSINSLOT', String(slot)));
    // The keys that the target has read late are on both.
    expect((await count(from)) + (await count(to))).toBeGreaterThan(50_000);
  }, 120_000);

  test('a key that the target refuses leaves its slot closed, or where it was when the slot is given back', {
    timeout: 120_000,
  }, async () => {
    const t = await create('cluster', image);
    const [from, to] = [master(t, 0), master(t, 1)];
    const [few = 0, many = 0] = firstSlots(from, 2);
    const move = (slot: number, migrations = new MigrationRegistry()) =>
      moveSlots(
        { monitor: fixture.monitor, operation: work() },
        migrations,
        t.id,
        [moveOf(from, to, [slot])],
        { method: 'keyByKey' },
      );
    const found = async (slot: number) => {
      const now = await fixture.monitor.queryNodes(t.id);
      const count = (at: NodeSnapshot) => fixture.run(at, 'CLUSTER', 'COUNTKEYSINSLOT', String(slot));
      return { open: now && openSlots(now), keys: [await count(from), await count(to)] };
    };

    const large = `${await fillSlot(fixture, from, few, 100)}:large`;
    await (await fixture.monitor.connectionTo(from.id)).runAllSettledAsBytes([
      ['SET', large, randomBytes(3_000_000)],
    ]);
    await fixture.run(to, 'CONFIG', 'SET', 'proto-max-bulk-len', '1mb');
    const refusal = String(await move(few).catch((error: Failure) => error));
    expect(refusal).toContain(`Key ${large} of ${from.name} cannot be moved to ${to.name}`);
    expect(refusal).toContain('proto-max-bulk-len');
    expect(await found(few)).toEqual({ open: [], keys: [101, 0] });

    const tag = await fillSlot(fixture, from, many, 20_000);
    await fixture.run(to, 'CONFIG', 'SET', 'maxmemory', '1mb');
    expect(String(await move(many).catch((error: Failure) => error))).toContain(
      `${to.name} does not have enough memory for`,
    );
    expect(await found(many)).toEqual({ open: [], keys: [20_000, 0] });
    await fixture.run(to, 'CONFIG', 'SET', 'maxmemory', '0');

    // No room is left half-way, which nobody could know before.
    const migrations = new MigrationRegistry();
    const moving = move(many, migrations).catch((error: Failure) => error);
    await underWay(to, many);
    await fixture.run(to, 'CONFIG', 'SET', 'maxmemory', '1');
    expect(String(await moving)).toMatch(/could not send key \{.*OOM/);
    expect((await found(many)).open).toEqual([many]);
    await undoOpenSlotMoves({ monitor: fixture.monitor, operation: work() }, migrations, t.id);
    expect(await found(many)).toEqual({ open: [], keys: [20_000, 0] });
    expect(await fixture.run(from, 'GET', `${tag}:1`)).toBe('1');
  });

  test('a key that a client creates on the target just as an undo closes its slot there is returned', async () => {
    const t = await create('cluster', image);
    const [from, to] = [master(t, 0), master(t, 1)];
    const [slot = 0] = firstSlots(from, 1);
    const key = `${await fillSlot(fixture, from, slot, 1)}:late`;
    await fixture.run(
      to,
      'CLUSTER',
      'SETSLOT',
      `${slot}`,
      'IMPORTING',
      `${await fixture.run(from, 'CLUSTER', 'MYID')}`,
    );
    const isValkey = image.startsWith('valkey');
    let closings = 0;
    const isClosing = (command: string) => /STABLE/.test(command) && ++closings === 2;
    around({ test: isClosing }, async (send) => {
      await (await fixture.monitor.connectionTo(to.id)).runAllSettledAsBytes([['ASKING'], ['SET', key, 'v']]);
      await send();
      // If we stopped now, the open slot would show that the target has a key.
      expect(String(await fixture.run(to, 'CLUSTER', 'NODES')).includes(`[${slot}-<-`)).toBe(!isValkey);
    });
    await undoOpenSlotMoves({ monitor: fixture.monitor, operation: work() }, new MigrationRegistry(), t.id);
    expect(await fixture.run(from, 'GET', key)).toBe('v');
  });

  test('a master with partly migrated slots stays master, and answers where their keys are', async () => {
    const t = await create('cluster', image);
    const [from, to] = [master(t, 0), master(t, 1)];
    const [slot = 0] = firstSlots(from, 1);
    await fillSlot(fixture, from, slot, 100_000);
    const migrations = new MigrationRegistry();
    const moving = moveSlots(
      { monitor: fixture.monitor, operation: work() },
      migrations,
      t.id,
      [moveOf(from, to, [slot])],
      { method: 'keyByKey' },
    );
    await underWay(to, slot);
    migrations.pause(t.id);
    await seen(migrations, t.id, (p) => p.state === 'paused');
    const [moved = ''] = (await fixture.run(to, 'CLUSTER', 'GETKEYSINSLOT', String(slot), '1')) as string[];
    await expect(runFailover({ monitor: fixture.monitor, operation: work() }, t.id, from.id)).rejects.toThrow(
      'partly migrated',
    );
    await expect(fixture.run(from, 'GET', moved)).rejects.toThrow('ASK');
    migrations.cancel(t.id);
    await moving;
  }, 120_000);
});
