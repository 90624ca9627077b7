import { marked } from 'marked';
import { expect, test } from 'vitest';
import { renderMarkdown } from '../../../../src/core/document';
import { render, type Text } from '../../../../src/core/model/text';
import type { ExercisePlan, ExerciseStep } from '../../../../src/core/stored/exercise-plan';
import type { ExerciseNote } from '../../../../src/core/stored/exercise-progress';
import { BUNDLED_EXERCISES } from '../../../../src/learn/exercises/course';
import type { ExerciseAttemptWithTranscript } from '../../../../src/learn/exercises/exercise-attempt';
import { SETUP_EXERCISE_BY_SHAPE } from '../../../../src/learn/exercises/plan-of';
import { isSameExercise } from '../../../../src/learn/exercises/results';
import { renderReportHtml } from '../../../../src/learn/report/exercise-html';
import { buildExerciseReport } from '../../../../src/learn/report/exercise-report';
import { parseGradingDataFromHtml } from '../../../../src/learn/report/report-data';
import { typed, workAt } from '../../../fixtures/offline/exercise-work';

const say = (words: Text): string => render(words);
const markdown = (work: ExerciseAttemptWithTranscript, name = ''): string =>
  renderMarkdown(buildExerciseReport([work], 1, name), say);
const html = (work: ExerciseAttemptWithTranscript, name = ''): string =>
  renderReportHtml(buildExerciseReport([work], 1, name), say, 'en');

const step = (n: number): ExerciseStep => ({
  title: `Title ${n}`,
  text: `Task ${n} on <master>`,
  question: { text: `Question ${n}`, choices: [`guess ${n}`, `truth ${n}`], answer: 2 },
  explanation: `Because ${n}`,
});
const PLAN: ExercisePlan = {
  title: 'Try',
  summary: 'See it',
  topology: { shape: 'replication' },
  steps: [1, 2, 3].map(step),
};
const ran = (at: number, reply: string): ExerciseNote => ({
  kind: 'ran',
  at,
  step: 0,
  seen: [{ node: 'n0', line: 'GET a', reply: [reply] }],
});
const NOTES: ExerciseNote[] = [
  { kind: 'answer', at: 2, step: 0, choice: 1 },
  ran(3, 'stale'),
  ran(4, 'fresh'),
  { kind: 'help', at: 5, step: 0, help: 'hint' },
  { kind: 'answer', at: 6, step: 1, choice: 1 },
];

test('a done step has the prediction beside the right choice, the commands, the evidence and the help', () => {
  const entries = [
    typed(0, 'set a 1', '(error) READONLY no'),
    { ...typed(0, 'GET a', 'stale'), by: 'step' as const },
  ];
  const report = markdown(workAt(PLAN, 1, NOTES, { entries, attempts: ['a', 'b'] }));
  expect(report).toContain('Try: Steps done: 1 of 3. Right answers: 0 of 1. Help used: Hint. Attempts: 2.');
  expect(report).toMatch(
    /See it.*Task 1 on n0.*\| ✗ 1\. guess 1 \| 2\. truth 1 \|.*n0> set a 1.*n0> GET a\n +fresh.*Because 1\n\nHelp used: Hint/s,
  );
  expect(report).not.toMatch(/stale|Verified|finding/);
});

test('steps that are not done give nothing away, in the data either', () => {
  const page = html(workAt(PLAN, 1, NOTES));
  expect(page).toMatch(/guess 2.*not done.*Title 3/s);
  expect(page).not.toMatch(/truth 2|Because 2|Task 3|Question 3/);
  expect(parseGradingDataFromHtml(page)).toHaveProperty('exercises.0.answers', [
    { step: 1, choice: 1, isRight: false },
    { step: 2, choice: 1 },
  ]);
});

test('an unfinished repair shows neither explanations, later steps, roles nor a verdict on findings', () => {
  const repair = { ...PLAN, kind: 'repair' } as const;
  const secrets = /Because|Title 3|Final role|No finding/;
  const report = markdown(workAt(repair, 1, NOTES, { findings: [] }));
  expect(report).not.toMatch(secrets);
  expect(report).toContain('The findings were not asked for.');
  const finished = markdown(workAt(repair, 3, [{ kind: 'help', at: 2, step: 0, help: 'findings' }]));
  expect(finished).toMatch(/Help used: Show Findings.*Final role.*Because 3/s);
  expect(finished).not.toContain('not asked for');
});

test('the texts of a file and the student’s name stay text', () => {
  const words = '</script><img src=x> [a](b) **c** | <!--';
  const question = { text: words, choices: [words], answer: 1 };
  const steps = [{ title: words, text: `# ${words}`, question, explanation: words }];
  const work = workAt({ ...PLAN, title: words, summary: words, steps }, 1, NOTES.slice(0, 1));
  expect(marked(markdown(work, words))).not.toMatch(/<(img|a |strong|\/script|!--)/);
  const page = html(work, words);
  expect(page.match(/<(img|\/?script|!--)/g)).toEqual(['<script', '</script']);
  expect(parseGradingDataFromHtml(page)).toMatchObject({ name: words, exercises: [{ exercise: words }] });
});

test('a copy of a wiring exercise has its own titles, the usual chapter, and the help', () => {
  const { replication } = SETUP_EXERCISE_BY_SHAPE;
  const copy = {
    ...replication,
    title: 'Lab 1',
    steps: replication.steps.map((one, i) => ({ ...one, title: `Part ${i}` })),
  };
  const report = markdown(workAt(copy, 1, [{ kind: 'help', at: 2, step: 1, help: 'solution' }]));
  expect(report).toMatch(
    /Exercise 1: Lab 1.*Why it is used.*Step 2\. Part 1.*Help used: Show Commands.*Step 3/s,
  );
  expect(report).toContain('It was not checked for findings.');
});

test('without notes, the transcript tells of Do It for Me', () => {
  const progress = { shape: 'replication', done: 2 } as const;
  const entries = [{ ...typed(1, 'REPLICAOF a 1', 'OK'), by: 'lab' as const }];
  const page = html(workAt(PLAN, 0, [], { progress, entries }));
  expect(page).toContain('button was used in step 2');
  expect(parseGradingDataFromHtml(page)).toHaveProperty('exercises.0.help', [{ step: 2, help: 'doItForMe' }]);
});

test('an exercise stays the same if its texts are corrected, and no two of the course are the same', () => {
  expect(
    isSameExercise(PLAN, {
      ...PLAN,
      summary: 'Other',
      steps: PLAN.steps.map((one) => ({ ...one, text: '' })),
    }),
  ).toBe(true);
  expect(isSameExercise(PLAN, { ...PLAN, help: false })).toBe(false);
  expect(isSameExercise(PLAN, { ...PLAN, steps: PLAN.steps.slice(1) })).toBe(false);
  const plans = Object.values(BUNDLED_EXERCISES);
  for (const plan of plans) expect(plans.filter((one) => isSameExercise(one, plan))).toEqual([plan]);
});
