import { expect, onTestFinished, test, vi } from 'vitest';
import { NoRouteError } from '../../../../src/core/redis/dial';
import { ServerError } from '../../../../src/core/redis/reply';
import { createValkeyMigrationJobs } from '../../../../src/topologies/slots/atomic';
import type { SlotMoveWithKeyCounts } from '../../../../src/topologies/slots/count-keys';
import type { MigrationNode, MigrationNodePool } from '../../../../src/topologies/slots/migration-node';

/** CLUSTER NODES, when one of them owns the slots. */
const nodes = (owner: string) =>
  ['A', 'B']
    .map((id) => `${id} 10.0.0.1:1@2 master - 0 0 1 connected${id === owner ? ' 0-9' : ''}`)
    .join('\n');

/** Two masters and what they say of the one job between them, as Valkey 9.1 lists it. */
function between(atSource: string | undefined, atTarget: () => string | undefined) {
  let begun = false;
  const job = (operation: string, state: string | undefined) =>
    begun && state !== undefined
      ? [['name', 'j1', 'operation', operation, 'source_node', 'A', 'target_node', 'B', 'state', state]]
      : [];
  const site = (id: string, list: () => unknown) =>
    ({
      id,
      name: id,
      clusterId: id.toUpperCase(),
      controlConnection: {
        runAllSettled: async () => [list(), new ServerError('ERR No migrations ongoing')],
        run: async ([, verb]: string[]) => {
          if (verb === 'MIGRATESLOTS') begun = true;
          if (verb === 'NODES') return nodes(atTarget() === 'success' ? 'B' : 'A');
          return verb === 'GETSLOTMIGRATIONS' ? list() : 'OK';
        },
      },
    }) as unknown as MigrationNode;
  const a = site('a', () => job('EXPORT', atSource));
  const b = site('b', () => job('IMPORT', atTarget()));
  return { nodeById: (id: string) => (id === 'a' ? a : b) } as MigrationNodePool;
}

const move: SlotMoveWithKeyCounts = { from: 'a', to: 'b', slots: [{ slot: 1, keyCount: 1 }] };

async function started(nodes: MigrationNodePool) {
  const [job] = createValkeyMigrationJobs(nodes, [move]);
  if (!job) throw new Error('no job');
  await job.start([move]);
  return job;
}

async function looked(nodes: MigrationNodePool) {
  const job = await started(nodes);
  return () => job.readStates();
}

test('slots that the target took over before the source canceled the job count as moved', async () => {
  const look = await looked(between('canceled', () => 'success'));
  expect(await look()).toEqual([{ state: 'done' }]);
});

test.each([
  ['success', 'done'],
  ['failed', 'failed'],
])('when the source has forgotten the job, the target decides: %s', async (atTarget, state) => {
  const look = await looked(between(undefined, () => atTarget));
  expect(await look()).toMatchObject([{ state }]);
});

test('a migration that has ended just before it was to be canceled has moved its slots', async () => {
  const job = await started(between('success', () => 'success'));
  await job.cancel({ interruptWithWritesPaused: async (cancel) => void (await cancel()) });
  expect(await job.readStates()).toEqual([{ state: 'done' }]);
});

test('a job that the source canceled counts as running while the target works on it, then as the target reports', async () => {
  let there = 'failover-requested';
  const look = await looked(between('canceled', () => there));
  expect(await look()).toEqual([{ state: 'running' }]);
  there = 'success';
  expect(await look()).toEqual([{ state: 'done' }]);
});

test('slots that the target owns count as moved, even if its job does not report success yet', async () => {
  const states = ['canceled', 'success'];
  // Asked for the job it does not know the end yet, asked for its slots it has them.
  const look = await looked(between('canceled', () => states.shift() ?? 'success'));
  expect(await look()).toEqual([{ state: 'done' }]);
});

test('the source’s state counts if the job also ended on the target, is unknown there, or the target stays silent', async () => {
  for (const there of ['failed', 'canceled', undefined])
    expect(await (await looked(between('canceled', () => there)))()).toEqual([{ state: 'cancelled' }]);
  const mute = between('canceled', () => {
    throw new Error('connection lost');
  });
  vi.useFakeTimers({ toFake: ['performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const look = await looked(mute);
  expect(await look()).toEqual([{ state: 'running' }]);
  vi.advanceTimersByTime(3100);
  expect(await look()).toEqual([{ state: 'cancelled' }]);
});

test.each([
  [new NoRouteError('b', []), 'b is not responding'],
  [new ServerError('NOPERM no'), 'the state of b could not be read: NOPERM no'],
])('a job whose target cannot be asked fails after a while, and says why: %s', async (error, why) => {
  vi.useFakeTimers({ toFake: ['performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const look = await looked(
    between('failed', () => {
      throw error;
    }),
  );
  expect(await look()).toEqual([{ state: 'running' }]);
  vi.advanceTimersByTime(3100);
  expect(await look()).toEqual([{ state: 'failed', why: expect.stringContaining(why) }]);
});
