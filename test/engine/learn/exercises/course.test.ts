import { expect, onTestFinished, test } from 'vitest';
import type { ExercisePlan } from '../../../../src/core/model/exercise-plan';
import { render } from '../../../../src/core/model/text';
import { applicationOn } from '../../../../src/features';
import { COURSE } from '../../../../src/learn/exercises/course';
import { exerciseSpec } from '../../../../src/learn/exercises/exercise';
import { testExercise } from '../../../../src/learn/exercises/test-exercise';
import { choosePorts } from '../../../../src/topologies/create/choose-ports';
import { Fixture, work } from '../../../fixtures/fixture';
import { onServers } from '../../../fixtures/variants';
import { nextPorts } from '../../../lab/port-blocks';
import { uniqueName } from '../../../lab/run-record';

async function prove(plan: ExercisePlan, image: string): Promise<void> {
  const fixture = new Fixture();
  const app = applicationOn(fixture.monitor, 'a window', '1.0.0');
  onTestFinished(() => app.close());
  const { firstPort, firstSentinelPort } = nextPorts();
  const spec = { ...exerciseSpec(plan, uniqueName('t-course'), image), firstPort, firstSentinelPort };
  const { steps, readyMs } = await testExercise(
    app,
    plan,
    await choosePorts(await fixture.engine(), spec),
    work(),
  );
  console.log(
    'TIME',
    render(steps[0]!.title),
    Math.round(readyMs),
    steps.map((s) => Math.round(s.ms)).join(' '),
  );
  expect(steps.map(({ problem }) => problem && render(problem))).toEqual(plan.steps.map(() => undefined));
}

const partitions = (plan: ExercisePlan) => JSON.stringify(plan).includes('"do":"partition"');

onServers('redis:8.8', (image) => {
  for (const [name, plan] of Object.entries(COURSE))
    test(
      `each step of ${name} begins unsolved, and its solution solves it`,
      { tags: partitions(plan) ? ['docker'] : [], timeout: 240_000 },
      () => prove(plan, image),
    );
});
