import { expect, test } from 'vitest';
import type { PollResult, TopologySnapshot } from '../../../../src/core/model/snapshot';
import type { ExerciseProgress } from '../../../../src/core/stored/exercise-progress';
import { planExerciseStep } from '../../../../src/learn/console/exercise-step';
import { withExerciseManualMode } from '../../../../src/learn/exercises/manual-mode';
import { advanceExercise, isStepGoalMet } from '../../../../src/learn/goals/progress';
import { master, observed, replica, topology } from '../../../fixtures/offline/observed';

/** @param former the history that it had before its promotion */
function holding(keys: number, answer: PollResult, former?: string): PollResult {
  if (answer.kind !== 'data') return answer;
  const replication = {
    ...answer.replication,
    formerHistory: former ? { id: former, endOffset: 1 } : undefined,
  };
  return { ...answer, server: { ...answer.server, keyCount: keys }, replication };
}

/** The last step, after a window has seen n0 give these answers. The others replicate it. */
function after(...answers: PollResult[]): TopologySnapshot {
  let exercise: ExerciseProgress = { shape: 'replication', done: 2 };
  let now = topology('replication', []);
  for (const answer of answers) {
    const copy = holding(answer.kind === 'data' ? answer.server.keyCount : 0, replica(0));
    now = topology('replication', [observed(0, answer), observed(1, copy), observed(2, copy)]);
    exercise = advanceExercise(exercise, { ...now, exercise });
  }
  return withExerciseManualMode({ ...now, exercise });
}

const promoted = (keys: number): PollResult => holding(keys, master(), 'old');

test.each([
  ['was promoted', [holding(1, replica(2)), promoted(1)]],
  ['was promoted before the window opened', [promoted(1)]],
  ['was a replica between two polls', [holding(0, master()), promoted(1)]],
  ['became a master by a restart', [holding(1, replica(2)), holding(1, master())]],
])('a copied key is no write on a master that %s', (_, answers) => {
  const now = after(...answers);
  expect(isStepGoalMet('write', now)).toBe(false);
  expect(planExerciseStep('write', now)).toMatchObject([{ command: ['SET', 'greeting:2', 'hello'] }]);
});

test.each([
  ['was never a replica', [holding(1, master())]],
  ['has copied another', [promoted(1), promoted(2)]],
  ['has deleted the one it copied', [promoted(1), promoted(0), promoted(1)]],
])('a key counts that was written on a master that %s', (_, answers) => {
  expect(isStepGoalMet('write', after(...answers))).toBe(true);
});
