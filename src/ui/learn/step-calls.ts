import { Cancelled, errorMessage } from '../../core/model/failure';
import { type Text, text } from '../../core/model/text';
import { storeExerciseResult } from '../../learn/exercises/results';
import { answerQuestion, askForHelp, runStepActions, watchSteps } from '../../learn/exercises/runner/runner';
import { stepCount } from '../../learn/goals/exercise-steps';
import type { StepCall } from '../../protocol';
import type { CommandContext } from '../core/command-context';
import { errorSentence } from '../core/localize';
import { runCommand } from '../core/run-command';
import { restartExerciseCommand } from './exercise';
import { stepStatuses } from './step-statuses';

/**
 * By topology id: the function that stops the watch of an open dashboard, and the controller of the actions that are
 * running.
 */
const watches = new Map<string, () => void>();
const runningActions = new Map<string, AbortController>();

/** A failure is also kept for the panel to show. @throws Failure, Cancelled */
export async function runStepCall(context: CommandContext, id: string, call: StepCall): Promise<void> {
  if (call.action === 'watch' || call.action === 'unwatch') {
    watches.get(id)?.();
    watches.delete(id);
    if (call.action === 'watch') watches.set(id, watchExercise(context, id));
    return;
  }
  const { step } = call;
  stepStatuses.update(id, { step, failure: undefined });
  try {
    if (call.action === 'answer') await answerQuestion(context, id, step, call.choice);
    else if (call.action === 'help') await askForHelp(context, id, step, call.help);
    else if (call.action === 'run') await runActions(context, id, step);
    else if (call.action === 'cancel') runningActions.get(id)?.abort();
    else await runCommand(context, 'redisTopologyLab.startExercise', [id], restartExerciseCommand);
  } catch (error) {
    if (!(error instanceof Cancelled)) stepStatuses.update(id, { step, failure: errorSentence(error) });
    throw error;
  }
}

async function runActions(context: CommandContext, id: string, step: number): Promise<void> {
  // The second click of a double click.
  if (runningActions.has(id)) return;
  const controller = new AbortController();
  runningActions.set(id, controller);
  const reportProgress = (message: Text | undefined): void =>
    stepStatuses.update(id, { step, doing: message, missing: undefined });
  reportProgress(text('Running…'));
  try {
    await runStepActions(context, id, step, { signal: controller.signal, step: reportProgress });
  } finally {
    runningActions.delete(id);
    reportProgress(undefined);
  }
}

/** Checks the open step, and keeps the result once none is left. @returns a function that stops this */
function watchExercise(context: CommandContext, id: string): () => void {
  const { store } = context.monitor;
  const isFinished = (): boolean => {
    const progress = store.get(id)?.exercise;
    return progress !== undefined && progress.done >= stepCount(progress);
  };
  const stopChecking = watchSteps(context, id, (step, missing) => stepStatuses.update(id, { step, missing }));
  let wasFinished = isFinished();
  const unsubscribe = store.subscribe(() => {
    if (wasFinished || !isFinished()) return;
    wasFinished = true;
    storeExerciseResult(context, id).catch((error: unknown) =>
      context.notify(text('The result of the exercise could not be kept: {0}', errorMessage(error))),
    );
  });
  return () => {
    stopChecking();
    unsubscribe();
  };
}
