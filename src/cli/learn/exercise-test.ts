import type { Command } from 'commander';
import { Failure, onFailure } from '../../core/model/failure';
import { formatDuration } from '../../core/model/format';
import { DEFAULT_IMAGE } from '../../core/model/images/official-images';
import type { Spec } from '../../core/model/spec';
import {
  type ExercisePlan,
  localizedStringToText,
  mapRolesToNodeNames,
} from '../../core/stored/exercise-plan';
import { exerciseSpec } from '../../learn/exercises/exercise';
import { EXERCISE_FORMAT } from '../../learn/exercises/file/exercise-file';
import { type TestedStep, testExercise } from '../../learn/exercises/test-exercise';
import { nodeSpecs } from '../../topologies/create/plan-topology';
import { withPortsForRun } from '../../topologies/create/wanted-ports';
import { loadJsonFile } from '../../topologies/topology-file/load-topology-file';
import { failureLines } from '../core/advice';
import { type CliInvocation, runCliCommand } from '../core/invocation';
import { addCommandWithExample } from '../core/options';
import { renderForCli, STATUS_SYMBOLS } from '../core/output';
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

interface ExerciseTestResult {
  readonly file: string;
  readonly title: string;
  readonly image: string;
  readonly passed: boolean;
  /** Why the exercise could not be created or prepared. */
  readonly problem: string | undefined;
  readonly steps: readonly StepResult[];
}

export function addTestCommand(exercise: Command): void {
  addCommandWithExample(
    exercise,
    'exercise test quorum.redis-exercise.json',
    'prove on real servers that each step begins unsolved, and that its actions and solution solve it',
  )
    .argument('<file...>', 'a *.redis-exercise.json; each gets a topology, which is removed afterwards')
    .option('--image <image>', 'use this image, whatever the files say')
    .action((files: string[], { image }: { image?: string }, command: Command) =>
      runCliCommand(command, undefined, (invocation) => testFiles(invocation, files, image), {
        discovery: false,
      }),
    );
}

async function testFiles(
  invocation: CliInvocation,
  files: readonly string[],
  image?: string,
): Promise<boolean> {
  const { app, out, options } = invocation;
  const exerciseFiles: ExerciseFile[] = [];
  for (const file of files) {
    const filePlan = await loadJsonFile(EXERCISE_FORMAT, file);
    const plan = image === undefined ? filePlan : { ...filePlan, topology: { ...filePlan.topology, image } };
    exerciseFiles.push({ file, plan, spec: exerciseSpec(plan, randomName('exercise'), DEFAULT_IMAGE) });
  }
  // Without an engine, no exercise is to blame.
  await app.monitor.connect();
  const exercises: ExerciseTestResult[] = [];
  for (const exerciseFile of exerciseFiles) {
    const result = await testFile(invocation, exerciseFile);
    exercises.push(result);
    if (!options.json) out.partialResult(result, exerciseTestLines(result));
  }
  const passed = exercises.every((one) => one.passed);
  out.result({ passed, exercises }, '');
  return passed;
}

/** Another process may take a port between its choice and the start of its node. */
const MAX_ATTEMPTS = 3;

async function testFile(
  invocation: CliInvocation,
  exerciseFile: ExerciseFile,
  attempt = 1,
): Promise<ExerciseTestResult> {
  const { app, out, operation } = invocation;
  const spec = await withPortsForRun(app, exerciseFile.spec, {}, []);
  const testedSteps = await out
    .showSlowSteps(() => testExercise(app, exerciseFile.plan, spec, operation))
    .catch(onFailure((failure) => failure));
  const isPortTaken = testedSteps instanceof Failure && testedSteps.remedies.includes('choosePorts');
  if (isPortTaken && attempt < MAX_ATTEMPTS) return testFile(invocation, exerciseFile, attempt + 1);
  return exerciseTestResultOf({ ...exerciseFile, spec }, testedSteps);
}

export function exerciseTestResultOf(
  { file, plan, spec }: ExerciseFile,
  testedSteps: readonly TestedStep[] | Failure,
): ExerciseTestResult {
  const names = mapRolesToNodeNames(spec.shape, nodeSpecs(spec));
  // The author knows the nodes by the names in the file.
  const fileNameByNode = new Map(Object.entries(names).map(([nameInFile, name]) => [name, nameInFile]));
  const withNamesFromFile = (message: string): string =>
    message.replace(/[\w-]+/g, (word) => fileNameByNode.get(word) ?? word);
  const steps = plan.steps.map(({ title }, index): StepResult => {
    const step = testedSteps instanceof Failure ? undefined : testedSteps[index];
    const outcome = step?.problem ? 'failed' : step ? 'passed' : 'skipped';
    const problem = step?.problem && withNamesFromFile(renderForCli(step.problem));
    return {
      title: withNamesFromFile(renderForCli(localizedStringToText(title, names))),
      outcome,
      problem,
      tookMs: step && Math.round(step.ms),
    };
  });
  return {
    file,
    title: renderForCli(localizedStringToText(plan.title, names)),
    image: spec.image,
    passed: steps.every(({ outcome }) => outcome === 'passed'),
    problem:
      testedSteps instanceof Failure
        ? withNamesFromFile(failureLines(testedSteps, spec.name).join(' '))
        : undefined,
    steps,
  };
}

const STEP_SIGNS = { passed: STATUS_SYMBOLS.ok, failed: STATUS_SYMBOLS.error, skipped: STATUS_SYMBOLS.off };

export const exerciseTestLines = ({
  file,
  title,
  image,
  passed,
  problem,
  steps,
}: ExerciseTestResult): string[] => [
  `${passed ? STATUS_SYMBOLS.ok : STATUS_SYMBOLS.error} ${title} (${file}, ${image})${problem ? `: ${problem}` : ''}`,
  ...steps.map(({ title, outcome, problem, tookMs }, index) => {
    const detail = problem ?? (tookMs === undefined ? 'not reached' : formatDuration(tookMs));
    return `  ${STEP_SIGNS[outcome]} ${index + 1}. ${title}: ${detail}`;
  }),
];
