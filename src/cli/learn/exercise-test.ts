import type { Command } from 'commander';
import { type ExercisePlan, nameNodes, wordsText } from '../../core/model/exercise-plan';
import { Failure, onFailure } from '../../core/model/failure';
import { formatDuration } from '../../core/model/format';
import { DEFAULT_IMAGE } from '../../core/model/images/official-images';
import type { Spec } from '../../core/model/spec';
import { exerciseSpec } from '../../learn/exercises/exercise';
import { EXERCISE_FORMAT } from '../../learn/exercises/file/exercise-file';
import { type TestedStep, testExercise } from '../../learn/exercises/test-exercise';
import { nodeSpecs } from '../../topologies/create/plan-topology';
import { withPortsForRun } from '../../topologies/create/wanted-ports';
import { loadFile } from '../../topologies/topology-file/load-topology-file';
import { failureLines } from '../core/advice';
import { type Invocation, perform } from '../core/invocation';
import { sampleCommand } from '../core/options';
import { SIGNS, say } from '../core/output';
import { randomName } from '../topologies/arguments/spec-options';

interface ExerciseFile {
  readonly file: string;
  readonly plan: ExercisePlan;
  readonly spec: Spec;
}

interface StepResult {
  readonly title: string;
  readonly outcome: keyof typeof STEP_SIGNS;
  readonly problem: string | undefined;
  readonly tookMs: number | undefined;
}

interface ExerciseResult {
  readonly file: string;
  readonly title: string;
  readonly image: string;
  readonly passed: boolean;
  /** Why it could not be created or prepared. */
  readonly problem: string | undefined;
  readonly steps: readonly StepResult[];
}

export function addTestCommand(exercise: Command): void {
  sampleCommand(
    exercise,
    'exercise test quorum.redis-exercise.json',
    'prove on real servers that each step begins unsolved, and that its actions and solution solve it',
  )
    .argument('<file...>', 'a *.redis-exercise.json; each gets a topology, which is removed afterwards')
    .option('--image <image>', 'use this image, whatever the files say')
    .action((files: string[], { image }: { image?: string }, command: Command) =>
      perform(command, undefined, (invocation) => testFiles(invocation, files, image), { discovery: false }),
    );
}

async function testFiles(invocation: Invocation, files: readonly string[], image?: string): Promise<boolean> {
  const { app, out, options } = invocation;
  const read: ExerciseFile[] = [];
  for (const file of files) {
    const written = await loadFile(EXERCISE_FORMAT, file);
    const plan = image === undefined ? written : { ...written, topology: { ...written.topology, image } };
    read.push({ file, plan, spec: exerciseSpec(plan, randomName('exercise'), DEFAULT_IMAGE) });
  }
  // Without an engine, no exercise is to blame.
  await app.monitor.connect();
  const exercises: ExerciseResult[] = [];
  for (const one of read) {
    const result = await testFile(invocation, one);
    exercises.push(result);
    if (!options.json) out.partialResult(result, resultLines(result));
  }
  const passed = exercises.every((one) => one.passed);
  out.result({ passed, exercises }, '');
  return passed;
}

/** Another process may take a port between its choice and the start of its node. */
const ATTEMPTS = 3;

async function testFile(invocation: Invocation, read: ExerciseFile, attempt = 1): Promise<ExerciseResult> {
  const { app, out, operation } = invocation;
  const spec = await withPortsForRun(app, read.spec, {}, []);
  const tested = await out
    .showSlowSteps(() => testExercise(app, read.plan, spec, operation))
    .catch(onFailure((failure) => failure));
  const isPortTaken = tested instanceof Failure && tested.remedies.includes('choosePorts');
  if (isPortTaken && attempt < ATTEMPTS) return testFile(invocation, read, attempt + 1);
  return resultOf({ ...read, spec }, tested);
}

export function resultOf(
  { file, plan, spec }: ExerciseFile,
  tested: readonly TestedStep[] | Failure,
): ExerciseResult {
  const names = nameNodes(spec.shape, nodeSpecs(spec));
  // The author knows the nodes by the names in the file.
  const inFile = new Map(Object.entries(names).map(([written, name]) => [name, written]));
  const renamed = (words: string): string => words.replace(/[\w-]+/g, (word) => inFile.get(word) ?? word);
  const steps = plan.steps.map(({ title }, index): StepResult => {
    const step = tested instanceof Failure ? undefined : tested[index];
    const outcome = step?.problem ? 'failed' : step ? 'passed' : 'skipped';
    const problem = step?.problem && renamed(say(step.problem));
    return {
      title: renamed(say(wordsText(title, names))),
      outcome,
      problem,
      tookMs: step && Math.round(step.ms),
    };
  });
  return {
    file,
    title: say(wordsText(plan.title, names)),
    image: spec.image,
    passed: steps.every(({ outcome }) => outcome === 'passed'),
    problem: tested instanceof Failure ? renamed(failureLines(tested, spec.name).join(' ')) : undefined,
    steps,
  };
}

const STEP_SIGNS = { passed: SIGNS.ok, failed: SIGNS.error, skipped: SIGNS.off };

export const resultLines = ({ file, title, image, passed, problem, steps }: ExerciseResult): string[] => [
  `${passed ? SIGNS.ok : SIGNS.error} ${title} (${file}, ${image})${problem ? `: ${problem}` : ''}`,
  ...steps.map(({ title, outcome, problem, tookMs }, index) => {
    const detail = problem ?? (tookMs === undefined ? 'not reached' : formatDuration(tookMs));
    return `  ${STEP_SIGNS[outcome]} ${index + 1}. ${title}: ${detail}`;
  }),
];
