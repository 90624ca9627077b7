import type { Application } from '../../core/application';
import type { ExercisePlan } from '../../core/model/exercise-plan';
import { currentStep } from '../../core/model/exercise-steps';
import { existing, Failure, withCause } from '../../core/model/failure';
import type { OperationContext } from '../../core/model/operation-context';
import type { Spec } from '../../core/model/spec';
import { type Text, text } from '../../core/model/text';
import { discardExercise, startExercise } from './exercise';
import { isReached } from './goals/progress';
import { wordsIn } from './plan-of';
import { UnexpectedReply } from './runner/actions';
import { runChecks } from './runner/checks';
import { answerQuestion, awaitStep, doExerciseStep, runStepActions } from './runner/runner';

export interface TestedStep {
  /** Undefined if it began unsolved, and its solution solved it. */
  readonly problem?: Text;
  readonly ms: number;
}

/** The author needs the solutions, and how a reply differs instead of the words for the learner. */
const forAuthor = (plan: ExercisePlan): ExercisePlan => ({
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
): Promise<TestedStep[]> {
  const id = await startExercise(app, spec, operation, forAuthor(plan));
  const steps: TestedStep[] = [];
  try {
    const progress = existing(app.monitor.store.get(id)?.exercise);
    for (const [index, step] of plan.steps.entries()) {
      operation.step(text('Step {0}. {1}', index + 1, wordsIn(progress, step.title)));
      const from = performance.now();
      const problem = await testStep(app, id, plan, index, operation).catch((error: unknown) => {
        if (error instanceof UnexpectedReply) return error.how;
        if (!(error instanceof Failure)) throw error;
        return error.next ? text('{0}. {1}', withCause(error), error.next) : withCause(error);
      });
      steps.push({ ms: performance.now() - from, ...(problem && { problem }) });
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
  const { question, actions, check = [], solution } = existing(plan.steps[index]);
  const checks = check.flatMap((one) => ('builtIn' in one ? [] : one));
  if (checks.length > 0 && !actions && !solution)
    return text('It has a check, but neither actions nor a solution that could make it pass.');
  const passes = async (): Promise<boolean> => {
    const topology = await app.monitor.query(id);
    const builtIn = currentStep(topology);
    if (topology.exercise?.done !== index) return true;
    if (builtIn) return isReached(builtIn, topology);
    return checks.length > 0 && !(await runChecks(app, topology, checks, operation.signal)).missing;
  };
  const topology = await app.monitor.query(id);
  if (await passes()) return text('Its checks pass before anything is done.');
  if (question) await answerQuestion(app, id, index, question.answer ?? 1);
  if (actions) await runStepActions(app, id, index, operation, { isStrict: true });
  if (actions && solution && (await passes()))
    return text('Its checks pass after its actions, without its solution.');
  if (solution || checks.length < check.length) await doExerciseStep(app, topology, operation);
  else await awaitStep(app, id, index, operation);
  return undefined;
}
