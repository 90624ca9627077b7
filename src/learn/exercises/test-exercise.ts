import type { Application } from '../../core/application';
import { describeWithCause, Failure, requireDefined, requireTopologyExists } from '../../core/model/failure';
import type { OperationContext } from '../../core/model/operation-context';
import type { Spec } from '../../core/model/spec';
import { type Text, text } from '../../core/model/text';
import type { ExercisePlan } from '../../core/stored/exercise-plan';
import { currentBuiltInStep } from '../goals/exercise-steps';
import { isStepGoalMet } from '../goals/progress';
import { discardExercise, startExercise } from './exercise';
import { planTextWithNodeNames } from './plan-of';
import { UnexpectedReplyFailure } from './runner/actions';
import { runExerciseChecks } from './runner/checks';
import { answerQuestion, runStepActions, solveStepForLearner, waitForStepCompletion } from './runner/runner';

export interface ExerciseStepTestResult {
  /** Undefined if the step began unsolved, and its solution solved it. */
  readonly problem?: Text;
  readonly durationMs: number;
}

/** The author needs the solutions, and has to see how a reply differs instead of the message for the learner. */
const planForAuthor = (plan: ExercisePlan): ExercisePlan => ({
  ...JSON.parse(JSON.stringify(plan, (field, value) => (field === 'missing' ? undefined : value))),
  help: true,
});

/**
 * Goes through an exercise up to the first step that fails, on a topology of its own, which is then removed.
 * @throws Failure if it cannot begin; Cancelled
 */
export async function testExercise(
  app: Application,
  plan: ExercisePlan,
  spec: Spec,
  operation: OperationContext,
): Promise<ExerciseStepTestResult[]> {
  const id = await startExercise(app, spec, operation, planForAuthor(plan));
  const steps: ExerciseStepTestResult[] = [];
  try {
    const progress = requireTopologyExists(app.monitor.store.get(id)?.exercise);
    for (const [index, step] of plan.steps.entries()) {
      operation.reportStep(text('Step {0}. {1}', index + 1, planTextWithNodeNames(progress, step.title)));
      const startedAt = performance.now();
      const problem = await testStep(app, id, plan, index, operation).catch((error: unknown) => {
        if (error instanceof UnexpectedReplyFailure) return error.difference;
        if (!(error instanceof Failure)) throw error;
        return error.next ? text('{0}. {1}', describeWithCause(error), error.next) : describeWithCause(error);
      });
      steps.push({ durationMs: performance.now() - startedAt, ...(problem && { problem }) });
      if (problem) break;
    }
    return steps;
  } finally {
    await discardExercise(app, id, spec.name);
  }
}

async function testStep(
  app: Application,
  id: string,
  plan: ExercisePlan,
  index: number,
  operation: OperationContext,
): Promise<Text | undefined> {
  const { question, actions, check = [], solution } = requireDefined(plan.steps[index]);
  const checks = check.flatMap((one) => ('builtIn' in one ? [] : one));
  if (checks.length > 0 && !actions && !solution)
    return text('It has a check, but neither actions nor a solution that could make it pass.');
  const checksPass = async (): Promise<boolean> => {
    const topology = await app.monitor.queryNodesOrThrow(id);
    const builtInStep = currentBuiltInStep(topology);
    if (topology.exercise?.done !== index) return true;
    if (builtInStep) return isStepGoalMet(builtInStep, topology);
    return (
      checks.length > 0 && !(await runExerciseChecks(app, topology, checks, operation.signal)).failureReason
    );
  };
  const topology = await app.monitor.queryNodesOrThrow(id);
  if (await checksPass()) return text('Its checks pass before anything is done.');
  if (question) await answerQuestion(app, id, index, question.answer ?? 1);
  if (actions) await runStepActions(app, id, index, operation, { isStrict: true });
  if (actions && solution && (await checksPass()))
    return text('Its checks pass after its actions, without its solution.');
  if (solution || checks.length < check.length) await solveStepForLearner(app, topology, operation);
  else await waitForStepCompletion(app, id, index, operation);
  return undefined;
}
