import { randomBytes } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { createVolume, listVolumesWithLabel } from '../../../../src/core/docker/volumes/volumes';
import { renderMarkdown } from '../../../../src/core/document';
import { requireTopologyExists } from '../../../../src/core/model/failure';
import { render } from '../../../../src/core/model/text';
import type { ExercisePlan } from '../../../../src/core/stored/exercise-plan';
import { LABEL } from '../../../../src/core/stored/labels';
import { BUNDLED_EXERCISES } from '../../../../src/learn/exercises/course';
import { endExercise } from '../../../../src/learn/exercises/exercise';
import { exercisePlanOf } from '../../../../src/learn/exercises/plan-of';
import {
  isSameExercise,
  listExerciseAttempts,
  listExerciseResults,
  storeExerciseResult,
} from '../../../../src/learn/exercises/results';
import {
  answerQuestion,
  recordHelpRequest,
  runStepActions,
  solveStepForLearner,
  waitForStepCompletion,
} from '../../../../src/learn/exercises/runner/runner';
import { renderReportHtml } from '../../../../src/learn/report/exercise-html';
import { createExerciseReport } from '../../../../src/learn/report/report-exercises';
import { runNodeAction } from '../../../../src/topologies/node-actions/node-actions';
import { proposeTopologyRemoval } from '../../../../src/topologies/up/propose-creation';
import { work } from '../../../fixtures/fixture';
import { removeResults, resultVolumes } from '../../../fixtures/kept-results';
import { inChinese } from '../../../lab/report-evidence';
import { uniqueName } from '../../../lab/run-record';
import { learnerOf, openWindow } from './learner';

type Learner = Awaited<ReturnType<typeof learnerOf>>;

/** Tests beside this one have the original. */
const copyOf = (plan: ExercisePlan | undefined): ExercisePlan => ({
  ...requireTopologyExists(plan),
  title: uniqueName('t-copy'),
});

async function begin(plan: ExercisePlan): Promise<Learner & { readonly name: string }> {
  const me = await learnerOf(plan);
  const { name } = me.topology();
  onTestFinished(async () => removeResults(await me.app.monitor.connect(), name));
  return { ...me, name };
}

const remove = ({ app, topology }: Learner): Promise<void> =>
  proposeTopologyRemoval(app, topology()).run(work());

async function inNewWindow(...plans: ExercisePlan[]) {
  const app = openWindow();
  const isOurs = (plan: ExercisePlan): boolean => plans.some((one) => isSameExercise(one, plan));
  const exercises = (await listExerciseAttempts(app)).filter(({ progress }) =>
    isOurs(exercisePlanOf(progress)),
  );
  const report = await createExerciseReport(app, exercises, work(), '张三');
  const results = (await listExerciseResults(app)).filter(({ plan }) => isOurs(plan));
  return {
    app,
    report,
    results,
    words: renderMarkdown(report, (words) => render(words)),
    data: report.data.exercises,
  };
}

test('the furthest attempt outlives its topology, and every attempt is counted', async () => {
  const step = {
    title: 'Guess',
    text: 'Guess.',
    question: { text: 'Which?', choices: ['this', 'that'], answer: 2 },
  };
  const plan = copyOf({
    title: '',
    topology: { shape: 'replication', replicas: 1 },
    steps: [step, step, step],
  });
  const answer = async (me: Learner, index: number, choice: number): Promise<void> => {
    await answerQuestion(me.app, me.id, index, choice);
    await me.reads(`${index + 1} done`);
  };
  const first = await begin(plan);
  await storeExerciseResult(first.app, first.id);
  await first.type('master', 'SET mine 1');
  await recordHelpRequest(first.app, first.id, 0, 'hint');
  await answer(first, 0, 1);
  expect((await inNewWindow(plan)).data).toMatchObject([{ done: 1, attempts: 1 }]);
  await remove(first);

  const second = await begin(plan);
  expect((await inNewWindow(plan)).results).toMatchObject([{ doneStepCount: 1, totalSteps: 3 }]);
  await endExercise(second.app, second.topology());
  await remove(second);
  const { app, data, words } = await inNewWindow(plan);
  expect(data).toMatchObject([
    { origin: first.id, attempts: 2, answers: [{ isRight: false }], help: [{ help: 'hint' }] },
  ]);
  expect(words).toMatch(/Attempts: 2.*> SET mine 1/s);

  const third = await begin(plan);
  const engine = await app.monitor.connect();
  const later = `${third.name}-of-a-later-format`;
  await createVolume(engine, { name: later, labels: { [LABEL.result]: 'unknown' } });
  await answer(third, 0, 2);
  await Promise.all([storeExerciseResult(third.app, third.id), storeExerciseResult(third.app, third.id)]);
  await remove(third);
  expect((await inNewWindow(plan)).data).toMatchObject([{ origin: third.id, attempts: 3, help: [] }]);
  expect(await resultVolumes(engine, first.name)).toEqual([]);
  const volumes = (await listVolumesWithLabel(engine, LABEL.result)).filter(({ name }) =>
    name.startsWith(third.name),
  );
  expect(volumes.map(({ name }) => name === later).sort()).toEqual([false, true]);
  // Remains are what has the label of a topology.
  expect(volumes.filter(({ labels }) => LABEL.topology in labels)).toEqual([]);
});

test('an exercise is kept, and can be removed, if its commands would not fit beside it', async () => {
  const actions = Array.from({ length: 40 }, (_, i) => ({
    on: ['master'],
    run: [`SET k${i} ${randomBytes(3400).toString('base64')}`],
  }));
  const steps = [{ title: 'Write', text: 'Write.', actions }];
  const plan = copyOf({ title: '', topology: { shape: 'replication', replicas: 0 }, steps });
  const me = await begin(plan);
  await runStepActions(me.app, me.id, 0, work());
  await waitForStepCompletion(me.app, me.id, 0, work());
  await remove(me);
  expect((await inNewWindow(plan)).data).toMatchObject([{ done: 1 }]);
});

test('a wiring exercise has the same report after its topology is removed, even if its nodes were stopped', async () => {
  const plan = copyOf(BUNDLED_EXERCISES.replication);
  const me = await begin(plan);
  for (const _ of plan.steps) await solveStepForLearner(me.app, me.topology(), work());
  await me.app.engineSessions.main.flush();
  await storeExerciseResult(me.app, me.id);
  const topology = me.topology();
  await runNodeAction(
    me.app,
    'stop',
    topology.nodes.map((node) => ({ node, topology })),
    work(),
  );
  const live = await inNewWindow(plan);
  await remove(me);
  const kept = await inNewWindow(plan);
  expect(kept.report.sections).toEqual(live.report.sections);
  expect(kept.words).toMatch(/Steps done: 3 of 3.*not running.*docker run -d.*role:slave/s);
});

test('an experiment and a repair are in one report, without the password or the cause', async () => {
  const plans = [
    copyOf(BUNDLED_EXERCISES.resynchronization),
    copyOf(BUNDLED_EXERCISES['replica-login']),
  ] as const;
  const experiment = await begin(plans[0]);
  for (const index of [0, 1]) {
    if (plans[0].steps[index]?.question) await answerQuestion(experiment.app, experiment.id, index, 1);
    await runStepActions(experiment.app, experiment.id, index, work());
    await waitForStepCompletion(experiment.app, experiment.id, index, work());
  }
  await remove(experiment);
  const me = await begin(plans[1]);
  await me.type('replica2', 'INFO replication');
  const open = await inNewWindow(plans[1]);
  expect(open.words).toContain('master_link_status:down');
  expect(open.words).not.toMatch(/password|masterauth|No finding/i);
  await recordHelpRequest(me.app, me.id, 0, 'findings');
  const login = await me.app.monitor
    .targetTo(requireTopologyExists(me.topology().nodes[0]).id)
    ?.readLogin?.();
  const password = requireTopologyExists(login?.password);
  await me.type('replica2', `CONFIG SET masterauth ${password}`);
  await me.reads('1 done');
  await answerQuestion(me.app, me.id, 1, 2);
  await me.reads('2 done');
  await remove(me);
  const { app, report, words } = await inNewWindow(...plans);
  expect(words).toMatch(
    /The right answer.*sync_partial_ok.*Help used: Show Findings.*✓ 2\. The replica sent/s,
  );
  expect(JSON.stringify(await listExerciseAttempts(app))).not.toContain(password);
  mkdirSync('test-results', { recursive: true });
  writeFileSync('test-results/course-report.html', renderReportHtml(report, inChinese, 'zh-cn'));
});
