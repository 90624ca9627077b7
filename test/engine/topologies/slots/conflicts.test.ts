import { afterAll, expect, test } from 'vitest';
import { MigrationRegistry } from '../../../../src/core/activity/running-migrations';
import { Failure } from '../../../../src/core/model/failure';
import { render } from '../../../../src/core/model/text';
import { removeTopology } from '../../../../src/topologies/removal/remove-topology';
import { moveSlots } from '../../../../src/topologies/slots/move-slots';
import { Fixture, work } from '../../../fixtures/fixture';
import { fill, tags } from '../../../fixtures/slot-data';
import { firstSlots, harm, master, moveOf, plant, UNHARMED } from '../../../fixtures/slot-moves';
import { onEveryServer } from '../../../fixtures/variants';

const fixture = new Fixture();
afterAll(() => fixture.dispose());

const KEYS = 2;
const BIG = 3_000_000;

onEveryServer('redis:7.0', (image) => {
  test('a move stops at a key that differs on both sides, and handles big keys and binary key names', async () => {
    const t = await fixture.create(await fixture.spec('cluster', image));
    await fill(fixture.monitor, t, KEYS);
    const [from, to] = [master(t, 0), master(t, 1)];
    const slots = firstSlots(from, 40);
    const move = (of: readonly number[]) =>
      moveSlots(
        { monitor: fixture.monitor, operation: work() },
        new MigrationRegistry(),
        t.id,
        [moveOf(from, to, of)],
        { method: 'keyByKey' },
      );
    const keyIn = (slot: number, name: string) => `{${tags()[slot]}}:${name}`;

    // Another value on the target: the slot stays closed, with its owner, and both values stay.
    const [contested = 0] = slots;
    const key = keyIn(contested, 'twice');
    await fixture.run(from, 'SET', key, 'right');
    await plant(fixture, contested, from, to, key, 'wrong');
    const failure = await move([contested]).catch((e: unknown) => e);
    expect(failure).toBeInstanceOf(Failure);
    const said = render((failure as Failure).what);
    expect(said).toContain(key);
    expect(said).toContain(from.name);
    expect(said).toContain(to.name);
    expect(await harm(fixture, t.id, KEYS)).toEqual(UNHARMED);
    expect(await fixture.run(from, 'GET', key)).toBe('right');
    // From Redis 8.4 on a server deletes what it holds of slots that are not its own.
    const left = /^redis:8\.[4-9]/.test(image) ? 0 : 1;
    expect(await fixture.run(to, 'CLUSTER', 'COUNTKEYSINSLOT', String(contested))).toBe(left);

    // The same value: nothing to choose, so it moves.
    await plant(fixture, contested, from, to, key, 'right');
    await fixture.run(
      from,
      'SADD',
      keyIn(contested, 'set'),
      ...Array.from({ length: 300 }, (_, i) => `m${i}`),
    );
    expect(await move([contested])).toMatchObject({ outcome: 'done', slotsMoved: 1 });
    expect(await fixture.run(to, 'GET', key)).toBe('right');

    // Big keys are moved alone and told of; keys are bytes.
    const binary = Buffer.concat([
      Buffer.from(`{${tags()[slots[2] ?? 0]}}`),
      Buffer.from([0, 255, 254, 13, 10, 32]),
    ]);
    const [bigSlot = 0] = slots.slice(1);
    await fixture.run(from, 'SET', keyIn(bigSlot, 'big'), 'x'.repeat(BIG));
    await fixture.run(from, 'SET', keyIn(bigSlot, 'volatile'), 'soon', 'PX', '600000');
    await (await fixture.monitor.connectionTo(from.id)).runAllSettledAsBytes([['SET', binary, 'bytes']]);
    const result = await move(slots.slice(1));
    expect(result).toMatchObject({ outcome: 'done', slotsMoved: 39, keysMoved: 39 * KEYS + 3 });
    expect(result.remarks.map((r) => render(r)).join('\n')).toContain(keyIn(bigSlot, 'big'));
    expect(result.longestCallMs).toBeGreaterThan(0);
    expect(await fixture.run(to, 'STRLEN', keyIn(bigSlot, 'big'))).toBe(BIG);
    const ttl = Number(await fixture.run(to, 'PTTL', keyIn(bigSlot, 'volatile')));
    expect(ttl).toBeGreaterThan(500_000);
    const [bytes] = await (await fixture.monitor.connectionTo(to.id)).runAllSettledAsBytes([['GET', binary]]);
    expect(String(bytes)).toBe('bytes');
    expect(await harm(fixture, t.id, KEYS)).toEqual(UNHARMED);
    await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
  });
});
