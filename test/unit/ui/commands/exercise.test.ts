import { expect, test } from 'vitest';
import { Cancelled, requireTopologyExists } from '../../../../src/core/model/failure';
import { BUNDLED_EXERCISES } from '../../../../src/learn/exercises/course';
import { exerciseTrackerOf } from '../../../../src/learn/exercises/exercise-tracker';
import type { CommandContext } from '../../../../src/ui/core/command-context';
import { replaceAndStartExercise } from '../../../../src/ui/learn/exercise';
import { asked } from '../../../fixtures/offline/fake-vscode';
import { contextWith } from './context';

/** A Swarm with the exercise `t`. It has no means to remove anything. */
function swarmWithExercise(): CommandContext {
  const context = contextWith();
  exerciseTrackerOf(context.monitor.store).addRecord('t', { shape: 'replication', done: 1 });
  Object.assign(context.monitor, {
    connect: async () => ({ respondingMachineNames: ['a', 'b'] }),
    relistTopologies: async () => {},
  });
  asked.length = 0;
  return context;
}

test('an exercise that the engine cannot run is refused before the present one is touched', async () => {
  await expect(
    replaceAndStartExercise(swarmWithExercise(), requireTopologyExists(BUNDLED_EXERCISES['split-brain'])),
  ).rejects.toThrow('partitions nodes');
  expect(asked).toEqual([]);
});

test('the present exercise stays unless the learner agrees', async () => {
  await expect(
    replaceAndStartExercise(swarmWithExercise(), requireTopologyExists(BUNDLED_EXERCISES.quorum)),
  ).rejects.toThrow(Cancelled);
  expect(asked).toEqual([
    {
      question: 'Begin “Quorum against majority”?',
      detail: 'This removes t, and deletes the keys there. Your work is kept for the report.',
    },
  ]);
});
