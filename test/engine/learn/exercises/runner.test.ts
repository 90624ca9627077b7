import { expect, test } from 'vitest';
import { requireTopologyExists } from '../../../../src/core/model/failure';
import type { ExercisePlan } from '../../../../src/core/stored/exercise-plan';
import { exerciseNotesOfKind } from '../../../../src/core/stored/exercise-progress';
import { diagnoseTopology } from '../../../../src/diagnosis/findings/diagnose';
import { BUNDLED_EXERCISES } from '../../../../src/learn/exercises/course';
import { startExercise } from '../../../../src/learn/exercises/exercise';
import { recordedRepliesOfStep } from '../../../../src/learn/exercises/plan-of';
import {
  answerQuestion,
  recordHelpRequest,
  runStepActions,
  solveStepForLearner,
} from '../../../../src/learn/exercises/runner/runner';
import { work } from '../../../fixtures/fixture';
import { run } from '../../../lab/run';
import { freeSpec, learnerOf, openWindow } from './learner';

const COUNTING: ExercisePlan = {
  title: 'Counting',
  help: false,
  topology: { shape: 'replication', replicas: 0, auth: 'password' },
  steps: [
    {
      title: 'Count',
      text: 'Count once.',
      question: { text: 'How many?', choices: ['One', 'Two'], answer: 1 },
      actions: [
        { on: 'master', run: 'ECHO <password>' },
        { on: 'master', run: 'INCR n', is: 1 },
      ],
      check: [{ on: 'master', reply: 'GET n', is: 1 }],
    },
    {
      title: 'Count on',
      text: 'Make it two.',
      check: [{ on: 'master', reply: 'GET n', atLeast: 2 }],
      hint: 'a secret hint',
      solution: [{ on: 'master', run: 'INCR n' }],
    },
  ],
};

test('a step needs its answer, its actions and its checks, and another window goes on with it', async () => {
  const me = await learnerOf(COUNTING);
  await expect(runStepActions(me.app, me.id, 0, work())).rejects.toThrow('Answer the question first');
  await answerQuestion(me.app, me.id, 0, 2);
  await answerQuestion(me.app, me.id, 0, 1);
  await me.type('master', 'SET n 1');
  await me.reads('0 done');
  await expect(runStepActions(me.app, me.id, 0, work())).rejects.toThrow(
    'did not reply as the exercise expects',
  );
  await me.type('master', 'DEL n');
  await runStepActions(me.app, me.id, 0, work());
  await me.reads('GET n gives “1”, not 2 or more');

  const other = openWindow();
  const topology = await other.monitor.queryNodesOrThrow(me.id, { relist: true });
  const progress = requireTopologyExists(topology.exercise);
  expect(progress.done).toBe(1);
  expect(exerciseNotesOfKind(progress, 'answer').map(({ choice }) => choice)).toEqual([2]);
  expect(recordedRepliesOfStep(progress, 0).map(({ line, reply }) => `${line} ${reply}`)).toEqual([
    'ECHO ••• "•••"',
    'INCR n (integer) 1',
    'GET n "1"',
  ]);
  expect(JSON.stringify(progress)).not.toMatch(/secret hint|solution/);
  await expect(solveStepForLearner(other, topology, work())).rejects.toThrow('gives no help');
  await expect(runStepActions(other, me.id, 0, work())).rejects.toThrow('no longer open');
});

test('the findings of a repair appear when the learner asks for them', async () => {
  const me = await learnerOf(BUNDLED_EXERCISES['half-moved-slot']);
  const rules = async () => (await diagnoseTopology(me.app, me.id)).findings.map(({ rule }) => rule);
  expect(await rules()).toEqual([]);
  await recordHelpRequest(me.app, me.id, 0, 'findings');
  expect(await rules()).toContain('open-slots');
});

test.each([
  ['INCR', 'refused INCR'],
  ['CONFIG SET dir /data', 'was not sent'],
])('a preparation with %s fails, and leaves nothing behind', async (line, message) => {
  const app = openWindow();
  const plan = { ...COUNTING, prepare: [{ on: 'master', run: line }] };
  const spec = await freeSpec(app, plan);
  await expect(startExercise(app, spec, work(), plan)).rejects.toThrow(message);
  for (const list of [
    ['ps', '-a'],
    ['volume', 'ls'],
    ['network', 'ls'],
  ])
    expect(await run('docker', [...list, '-q', '--filter', `name=${spec.name}`], { timeoutMs: 30_000 })).toBe(
      '',
    );
});
