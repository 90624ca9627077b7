import { expect, test } from 'vitest';
import { exerciseTestLines, exerciseTestResultOf } from '../../../src/cli/learn/exercise-test';
import { Failure } from '../../../src/core/model/failure';
import { text } from '../../../src/core/model/text';
import type { ExercisePlan } from '../../../src/core/stored/exercise-plan';
import { specForExercise } from '../../../src/learn/exercises/exercise';

const plan: ExercisePlan = {
  title: 'Mine',
  topology: { shape: 'replication', image: 'redis:8.8' },
  steps: ['Stop <master>', 'Two', 'Three'].map((title) => ({ title, text: '' })),
};
const read = { file: 'a.json', plan, spec: specForExercise(plan, 'e', 'redis:8.0') };
const step = { durationMs: 20 };

test('each step gets a line, also after the one that failed', () => {
  const result = exerciseTestResultOf(read, [step, { ...step, problem: text('No.') }]);
  expect(exerciseTestLines(result)).toEqual([
    '✖ Mine (a.json, redis:8.8)',
    '  ✔ 1. Stop master: 20 ms',
    '  ✖ 2. Two: No.',
    '  ○ 3. Three: not reached',
  ]);
});

test('an exercise passes only if all its steps do', () => {
  expect(exerciseTestResultOf(read, [step, step, step]).passed).toBe(true);
  expect(exerciseTestResultOf(read, new Failure(text('Not prepared')))).toMatchObject({
    passed: false,
    problem: 'Not prepared',
  });
});
