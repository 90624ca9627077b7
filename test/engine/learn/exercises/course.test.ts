import { expect, test } from 'vitest';
import { render } from '../../../../src/core/model/text';
import type { ExercisePlan } from '../../../../src/core/stored/exercise-plan';
import { BUNDLED_EXERCISES } from '../../../../src/learn/exercises/course';
import { testExercise } from '../../../../src/learn/exercises/test-exercise';
import { work } from '../../../fixtures/fixture';
import { onServers } from '../../../fixtures/variants';
import { freeSpec, openWindow } from './learner';

async function prove(plan: ExercisePlan, image: string): Promise<void> {
  const app = openWindow();
  const steps = await testExercise(app, plan, await freeSpec(app, plan, image), work());
  expect(steps.map(({ problem }) => problem && render(problem))).toEqual(plan.steps.map(() => undefined));
}

onServers('redis:8.8', (image) => {
  for (const [name, plan] of Object.entries(BUNDLED_EXERCISES)) {
    const tags = JSON.stringify(plan).includes('"do":"partition"') ? ['docker'] : [];
    test(`each step of ${name} begins unsolved, and its solution solves it`, { tags }, () =>
      prove(plan, image),
    );
  }
});
