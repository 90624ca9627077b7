import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { MigrationRegistry } from '../../../../src/core/activity/running-migrations';
import { formatFailure } from '../../../../src/core/model/failure';
import type { OperationContext } from '../../../../src/core/model/operation-context';
import { LossNotAcceptedFailure } from '../../../../src/core/model/refuse-loss';
import type { MigrationMethod } from '../../../../src/core/model/slots/migration-progress';
import type { NodeSnapshot } from '../../../../src/core/model/snapshot';
import { render } from '../../../../src/core/model/text';
import { readServerMemory } from '../../../../src/topologies/nodes/read-memory';
import { removeNode } from '../../../../src/topologies/scaling/remove-node';
import { finishOpenSlotMoves, undoOpenSlotMoves } from '../../../../src/topologies/slots/close-migration';
import { moveSlots } from '../../../../src/topologies/slots/move-slots';
import { Fixture, work } from '../../../fixtures/fixture';
import { tags } from '../../../fixtures/slot-data';
import { master, moveOf } from '../../../fixtures/slot-moves';
import { describeRows, forRelease } from '../../../fixtures/variants';

const fixture = new Fixture();
afterAll(() => fixture.dispose());

const MB = 2 ** 20;
const KEYS = 6000;
const METHODS = ['atomic', 'keyByKey'] as const;
const FILL = "for i = 1, ARGV[1] do redis.call('SET', KEYS[1] .. i, string.rep('x', 1000), 'EX', 9999) end";

describeRows([['redis:8.6'], forRelease(['valkey/valkey:9.1'])])(
  'moving 6 MB to a master with room for 3 MB, on %s',
  (image) => {
    let id: string;
    let from: NodeSnapshot;
    let to: NodeSnapshot;
    let slot = 0;

    const move = (method: MigrationMethod, operation: OperationContext = work(), which = slot) =>
      moveSlots(
        { monitor: fixture.monitor, operation },
        new MigrationRegistry(),
        id,
        [moveOf(from, to, [which])],
        { method },
      );
    const counts = () =>
      Promise.all([from, to].map((at) => fixture.run(at, 'CLUSTER', 'COUNTKEYSINSLOT', `${slot}`)));
    const leaveRoom = async (bytes: number, at = to) => {
      const { usedBytes: used } = await readServerMemory(await fixture.monitor.connectionTo(at.id));
      await fixture.run(
        at,
        'CONFIG',
        'SET',
        'maxmemory',
        `${used + bytes}`,
        'maxmemory-policy',
        'allkeys-lru',
      );
    };

    beforeAll(async () => {
      const extraConfig = image.startsWith('valkey') ? ['cluster-databases 2'] : [];
      const t = await fixture.create(
        await fixture.spec('cluster', image, { replicasPerMaster: 0, persistence: 'none', extraConfig }),
      );
      [id, from, to] = [t.id, master(t, 0), master(t, 1)];
    });

    beforeEach(async () => {
      slot += 2;
      for (const at of [from, to]) await fixture.run(at, 'FLUSHALL', 'SYNC');
      await fixture.run(from, 'EVAL', FILL, '1', `{${tags()[slot]}}`, `${KEYS}`);
      await leaveRoom(3 * MB);
    });

    test.each(['noeviction', 'allkeys-lru', 'volatile-ttl'])(
      'is refused by both methods under %s',
      async (policy) => {
        await fixture.run(to, 'CONFIG', 'SET', 'maxmemory-policy', policy);
        for (const method of METHODS)
          await expect(move(method)).rejects.toThrow(
            new RegExp(`${to.name} does not have enough memory for about [6-8]\\.\\d MB.*${policy}`),
          );
        expect(await counts()).toEqual([KEYS, 0]);
      },
    );

    test('is refused when the source is drained to be removed', async () => {
      await leaveRoom(3 * MB, master(fixture.get(id), 2));
      await expect(
        removeNode(
          { monitor: fixture.monitor, operation: work() },
          new MigrationRegistry(),
          id,
          from.id,
          'together',
        ),
      ).rejects.toThrow(LossNotAcceptedFailure);
      expect(await counts()).toEqual([KEYS, 0]);
    });

    test('goes by the size of the keys in a slot, in any database, not by their number', async () => {
      const connection = await fixture.monitor.connectionTo(from.id);
      const write = (value: string) =>
        connection.runAllSettled([
          ['SELECT', image.startsWith('valkey') ? '1' : '0'],
          ['SET', `{${tags()[slot + 1]}}`, value],
          ['SELECT', '0'],
        ]);
      await write('x'.repeat(4 * MB));
      await expect(move('atomic', work(), slot + 1)).rejects.toThrow(LossNotAcceptedFailure);
      await write('small');
      expect(await move('atomic', work(), slot + 1)).toMatchObject({ keysMoved: 1, remarks: [] });
    });

    test.each(METHODS)('reports how many keys were evicted once that is accepted: %s', async (method) => {
      const { remarks } = await move(method, { ...work(), acceptLoss: true });
      const [, evicted = ''] = /evicted ([\d,]+) keys/.exec(remarks.map((r) => render(r)).join()) ?? [];
      const missing = KEYS - Number((await counts())[1]);
      expect(missing).toBeGreaterThan(1000);
      // A full server evicts a few more to answer any command.
      expect(Math.abs(Number(evicted.replace(',', '')) - missing)).toBeLessThan(300);
    });

    test('fails if there was room at first, but keys were evicted all the same', async () => {
      await leaveRoom(100 * MB);
      // Valkey evicts only the target's own keys for an import, and then aborts it.
      await fixture.run(to, 'EVAL', FILL, '1', `{${tags()[8000]}}`, '500');
      const outcome = await move('atomic', { ...work(), assertLockHeld: () => leaveRoom(3 * MB) }).catch(
        formatFailure,
      );
      expect(outcome).toMatch(new RegExp(`${to.name} evicted [\\d,]+ keys`));
    });

    test('cannot be finished after an interruption, and is undone without an eviction', async () => {
      await fixture.run(
        to,
        'CLUSTER',
        'SETSLOT',
        `${slot}`,
        'IMPORTING',
        `${await fixture.run(from, 'CLUSTER', 'MYID')}`,
      );
      await fixture.run(
        from,
        'CLUSTER',
        'SETSLOT',
        `${slot}`,
        'MIGRATING',
        `${await fixture.run(to, 'CLUSTER', 'MYID')}`,
      );
      await fixture.run(
        from,
        'MIGRATE',
        to.container?.ip ?? '',
        `${to.port}`,
        `{${tags()[slot]}}1`,
        '0',
        '5000',
      );
      await expect(
        finishOpenSlotMoves({ monitor: fixture.monitor, operation: work() }, new MigrationRegistry(), id),
      ).rejects.toThrow(LossNotAcceptedFailure);
      expect(await counts()).toEqual([KEYS - 1, 1]);
      await undoOpenSlotMoves({ monitor: fixture.monitor, operation: work() }, new MigrationRegistry(), id);
      expect(await counts()).toEqual([KEYS, 0]);
    });
  },
);
