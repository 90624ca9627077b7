import { expect, onTestFinished, test, vi } from 'vitest';
import { createRedisMigrationJobs } from '../../../../src/topologies/slots/atomic';
import type { SlotMoveWithKeyCounts } from '../../../../src/topologies/slots/count-keys';
import type { MigrationNode } from '../../../../src/topologies/slots/migration-node';

const TRIM =
  'Main channel - Failed to sync with source node: Error reply to CLUSTER SYNCSLOTS SYNC from the source: -ERR Trim is disabled by module';

const move: SlotMoveWithKeyCounts = { from: 'a', to: 'b', slots: [{ slot: 1, keyCount: 1 }] };

/** A started task whose status is made up: only the current search module refuses like this, and no package has it. */
async function failedWith(error: string) {
  const task = { state: 'failed', canceledOn: [] as string[] };
  const node = (id: string) => ({
    controlConnection: {
      run: async ([, , verb]: string[]) => {
        if (verb === 'CANCEL') task.canceledOn.push(id);
        return verb === 'STATUS' ? [['id', 't1', 'state', task.state, 'last_error', error]] : 't1';
      },
    },
  });
  const [job] = createRedisMigrationJobs({ nodeById: (id) => node(id) as unknown as MigrationNode }, [move]);
  if (!job) throw new Error('no job');
  await job.start([move]);
  return { job, task };
}

test('a task goes on while a module makes its source refuse it', async () => {
  const { job, task } = await failedWith(TRIM);
  expect(await job.readStates()).toEqual([{ state: 'running' }]);
  task.state = 'completed';
  expect(await job.readStates()).toEqual([{ state: 'done' }]);
  expect(task.canceledOn).toEqual([]);
});

test('it is given up if the module never relents', async () => {
  vi.useFakeTimers({ toFake: ['performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const { job, task } = await failedWith(TRIM);
  vi.advanceTimersByTime(16_000);
  expect(await job.readStates()).toEqual([{ state: 'failed', why: TRIM }]);
  expect(task.canceledOn).toEqual(['b', 'a']);
});

test('any other error ends it at once', async () => {
  const { job } = await failedWith('Connection reset by peer');
  expect(await job.readStates()).toEqual([{ state: 'failed', why: 'Connection reset by peer' }]);
});
