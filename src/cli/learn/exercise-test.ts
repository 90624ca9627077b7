import type { Command } from 'commander';
import { catchFailure, Failure } from '../../core/model/failure';
import { formatDuration } from '../../core/model/format';
import { DEFAULT_IMAGE } from '../../core/model/images/official-images';
import type { Spec } from '../../core/model/spec';
import {
  type ExercisePlan,
  localizedStringToText,
  mapRolesToNodeNames,
} from '../../core/stored/exercise-plan';
import { specForExercise } from '../../learn/exercises/exercise';
import { EXERCISE_FILE_FORMAT } from '../../learn/exercises/file/exercise-file';
import { type ExerciseStepTestResult, testExercise } from '../../learn/exercises/test-exercise';
import { nodeSpecsOf } from '../../topologies/create/plan-topology';
import { withPortsForRun } from '../../topologies/create/wanted-ports';
import { loadJsonFile } from '../../topologies/topology-file/load-topology-file';
import { failureLines } from '../core/advice';
import { type CliInvocation, runCliCommand } from '../core/invocation';
import { addCommandWithExample } from '../core/options';
import { renderForCli, STATUS_SYMBOLS } from '../core/output';
import { randomTopologyName } from '../topologies/arguments/spec-options';

interface ExerciseFile {
  readonly file: string;
  readonly plan: ExercisePlan;
  readonly spec: Spec;
}

interface StepResult {
  readonly title: string;
  readonly outcome: keyof typeof STEP_OUTCOME_SYMBOLS;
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

export function addExerciseTestCommand(exerciseCommand: Command): void {
  addCommandWithExample(
    exerciseCommand,
    'exercise test quorum.redis-exercise.json',
    'prove on real servers that each step begins unsolved, and that its actions and solution solve it',
  )
    .argument('<file...>', 'a *.redis-exercise.json; each gets a topology, which is removed afterwards')
    .option('--image <image>', 'use this image, whatever the files say')
    .action((files: string[], { image }: { image?: string }, command: Command) =>
      runCliCommand(command, undefined, (invocation) => testFiles(invocation, files, image), {
        discoversTopologies: false,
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
    const filePlan = await loadJsonFile(EXERCISE_FILE_FORMAT, file);
    const plan = image === undefined ? filePlan : { ...filePlan, topology: { ...filePlan.topology, image } };
    exerciseFiles.push({
      file,
      plan,
      spec: specForExercise(plan, randomTopologyName('exercise'), DEFAULT_IMAGE),
    });
  }
  // Without an engine, no exercise is to blame.
  await app.monitor.connect();
  const exercises: ExerciseTestResult[] = [];
  for (const exerciseFile of exerciseFiles) {
    const result = await testFile(invocation, exerciseFile);
    exercises.push(result);
    if (!options.json) out.printPartialResult(result, exerciseTestLines(result));
  }
  const passed = exercises.every((one) => one.passed);
  out.printResult({ passed, exercises }, '');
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
    .catch(catchFailure((failure) => failure));
  const isPortTaken = testedSteps instanceof Failure && testedSteps.remedies.includes('choosePorts');
  if (isPortTaken && attempt < MAX_ATTEMPTS) return testFile(invocation, exerciseFile, attempt + 1);
  return exerciseTestResultOf({ ...exerciseFile, spec }, testedSteps);
}

export function exerciseTestResultOf(
  { file, plan, spec }: ExerciseFile,
  testedSteps: readonly ExerciseStepTestResult[] | Failure,
): ExerciseTestResult {
  const nodeNameByRole = mapRolesToNodeNames(spec.shape, nodeSpecsOf(spec));
  // The author knows the nodes by the names in the file.
  const roleByNodeName = new Map(
    Object.entries(nodeNameByRole).map(([nameInFile, name]) => [name, nameInFile]),
  );
  const withNamesFromFile = (message: string): string =>
    message.replace(/[\w-]+/g, (word) => roleByNodeName.get(word) ?? word);
  const steps = plan.steps.map(({ title }, index): StepResult => {
    const step = testedSteps instanceof Failure ? undefined : testedSteps[index];
    const outcome = step?.problem ? 'failed' : step ? 'passed' : 'skipped';
    const problem = step?.problem && withNamesFromFile(renderForCli(step.problem));
    return {
      title: withNamesFromFile(renderForCli(localizedStringToText(title, nodeNameByRole))),
      outcome,
      problem,
      tookMs: step && Math.round(step.durationMs),
    };
  });
  return {
    file,
    title: renderForCli(localizedStringToText(plan.title, nodeNameByRole)),
    image: spec.image,
    passed: steps.every(({ outcome }) => outcome === 'passed'),
    problem:
      testedSteps instanceof Failure
        ? withNamesFromFile(failureLines(testedSteps, spec.name).join(' '))
        : undefined,
    steps,
  };
}

const STEP_OUTCOME_SYMBOLS = {
  passed: STATUS_SYMBOLS.ok,
  failed: STATUS_SYMBOLS.error,
  skipped: STATUS_SYMBOLS.off,
};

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
    return `  ${STEP_OUTCOME_SYMBOLS[outcome]} ${index + 1}. ${title}: ${detail}`;
  }),
];
