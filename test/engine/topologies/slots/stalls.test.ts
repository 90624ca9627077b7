import { expect, onTestFinished, test, vi } from 'vitest';
import { MigrationRegistry } from '../../../../src/core/activity/running-migrations';
import { TOPOLOGY_LAB_CLIENT_NAME } from '../../../../src/core/model/parse/client-list';
import type { MigrationMethod } from '../../../../src/core/model/slots/migration-progress';
import type { NodeSnapshot } from '../../../../src/core/model/snapshot';
import { NodeConnection } from '../../../../src/core/redis/connection';
import { ConnectionLostError, NoReplyError } from '../../../../src/core/redis/reply';
import { moveSlots } from '../../../../src/topologies/slots/move-slots';
import { SteadyClient } from '../../../bench/reshard/steady-client';
import { work } from '../../../fixtures/fixture';
import { fill } from '../../../fixtures/slot-data';
import { firstSlots, harm, master, moveOf, UNHARMED } from '../../../fixtures/slot-moves';
import { topologiesPerTest } from '../../../fixtures/topologies-per-test';
import { forRelease, type Server, testRows } from '../../../fixtures/variants';
import { around, debug } from './faults';

const { fixture, create } = topologiesPerTest();

const KEYS = 2;
const SLOTS = 600;

async function prepare(image: Server, method: MigrationMethod) {
  // The servers are to notice nothing.
  const t = await create('cluster', image, { nodeTimeoutMs: 60_000 });
  await fill(fixture.monitor, t, KEYS);
  const [from, to] = [master(t, 0), master(t, 1)];
  const slots = firstSlots(from, SLOTS);
  const migrations = new MigrationRegistry();
  const move = () =>
    moveSlots({ monitor: fixture.monitor, operation: work() }, migrations, t.id, [moveOf(from, to, slots)], {
      method,
    });
  return { t, from, to, slots, move };
}

/** Has a server close the connections of Topology Lab, as a proxy or a sleeping machine would. */
async function hangUp({ id }: NodeSnapshot): Promise<void> {
  const routes = fixture.monitor.targetTo(id);
  if (!routes) throw new Error('no such node');
  const other = new NodeConnection({ ...routes, clientName: 'other' });
  const own = String(await other.run(['CLIENT', 'LIST'], 30_000))
    .split('\n')
    .filter((line) => line.includes(` name=${TOPOLOGY_LAB_CLIENT_NAME} `));
  const kills = own.map((line) => ['CLIENT', 'KILL', 'ID', /^id=(\d+)/.exec(line)?.[1] ?? '']);
  await other.runAllSettled(kills, 30_000).finally(() => other.close());
}

testRows<[Server, MigrationMethod, RegExp]>([
  ['redis:8.0', 'keyByKey', /SETSLOT 100 MIGRATING/],
  ['redis:8.6', 'atomic', /MIGRATION IMPORT/],
  forRelease(['valkey/valkey:9.1', 'keyByKey', /SETSLOT 100 MIGRATING/]),
  forRelease(['valkey/valkey:9.1', 'atomic', /MIGRATESLOTS/]),
])(
  '%s: a move (%s) survives stalls and dropped connections, and a client loses no write',
  async (image, method, command) => {
    const { t, from, to, slots, move } = await prepare(image, method);
    const client = new SteadyClient(t, slots);
    await client.start();
    let faults: Promise<void> | undefined;
    around(command, async (send) => {
      await send();
      faults = (async () => {
        await debug(fixture, t, to, ['SLEEP', '6']);
        await Promise.all([hangUp(from), hangUp(to)]);
        await debug(fixture, t, from, ['SLEEP', '1.5']);
        await Promise.all([hangUp(from), hangUp(to)]);
      })();
      // No real drop can be timed to fall between a command and its reply.
      throw new ConnectionLostError('connection lost');
    });
    const [moved] = await Promise.allSettled([move()]);
    await faults;
    const met = await client.stop();
    expect(moved).toMatchObject({ value: { outcome: 'done', slotsMoved: SLOTS, method } });
    expect(met.wrong).toEqual([]);
    expect(await harm(fixture, t.id, KEYS)).toEqual(UNHARMED);
    expect(await client.lost(fixture.monitor, fixture.get(t.id))).toBe(0);
  },
  300_000,
);

test('a source gets few MIGRATE calls at a time, a lost call is repeated, and our own stall is not blamed on it', async () => {
  const { t, move } = await prepare('redis:8.0', 'keyByKey');
  const DELAY_MS = 5000;
  const calls = { made: 0, waiting: 0, most: 0 };
  const { runAllSettledAsBytes: batchBytes } = NodeConnection.prototype;
  const spy = vi.spyOn(NodeConnection.prototype, 'runAllSettledAsBytes').mockImplementation(async function (
    this: NodeConnection,
    commands,
    timeoutMs,
  ) {
    const count = commands.filter(([name]) => name === 'MIGRATE').length;
    const number = count > 0 ? ++calls.made : 0;
    calls.waiting += count;
    calls.most = Math.max(calls.most, calls.waiting);
    const replies = await batchBytes.call(this, commands, timeoutMs);
    calls.waiting -= count;
    if (number === 20) throw new ConnectionLostError('connection lost');
    if (number === 40) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, DELAY_MS);
    return replies;
  });
  onTestFinished(() => spy.mockRestore());
  const { outcome, longestCallMs } = await move();
  expect(outcome).toBe('done');
  // If the target stalls, each blocks the source for half a second.
  expect(calls.most).toBeLessThanOrEqual(3);
  expect(longestCallMs).toBeGreaterThan(0);
  expect(longestCallMs).toBeLessThan(DELAY_MS);
  expect(await harm(fixture, t.id, KEYS)).toEqual(UNHARMED);

  // A question that is given up leaves the other commands on its connection alone.
  const connection = await fixture.monitor.connectionTo(master(t, 2).id);
  const patient = connection.run(['WAIT', '9', '2000'], 30_000);
  await expect(connection.run(['INFO'], 200)).rejects.toThrow(NoReplyError);
  expect(await patient).toBe(1);
}, 300_000);
