import { Cancelled, errorMessage } from '../../core/model/failure';
import { type Text, text } from '../../core/model/text';
import { storeExerciseResult } from '../../learn/exercises/results';
import {
  answerQuestion,
  recordHelpRequest,
  runStepActions,
  watchCurrentStepChecks,
} from '../../learn/exercises/runner/runner';
import { exerciseStepCount } from '../../learn/goals/exercise-steps';
import type { ExerciseStepCall } from '../../protocol';
import type { CommandContext } from '../core/command-context';
import { errorSentence } from '../core/localize';
import { runCommandReportingErrors } from '../core/run-command';
import { restartExerciseCommand } from './exercise';
import { exerciseStepStatuses } from './step-statuses';

/**
 * By topology id: the function that stops the watch of an open dashboard, and the controller of the actions that are
 * running.
 */
const stopWatchByTopologyId = new Map<string, () => void>();
const actionControllersByTopologyId = new Map<string, AbortController>();

/** A failure is also kept for the panel to show. @throws Failure, Cancelled */
export async function runExerciseStepCall(
  context: CommandContext,
  topologyId: string,
  call: ExerciseStepCall,
): Promise<void> {
  if (call.action === 'watch' || call.action === 'unwatch') {
    stopWatchByTopologyId.get(topologyId)?.();
    stopWatchByTopologyId.delete(topologyId);
    if (call.action === 'watch') stopWatchByTopologyId.set(topologyId, watchExercise(context, topologyId));
    return;
  }
  const { step } = call;
  exerciseStepStatuses.update(topologyId, { step, requestError: undefined });
  try {
    if (call.action === 'answer') await answerQuestion(context, topologyId, step, call.choice);
    else if (call.action === 'help') await recordHelpRequest(context, topologyId, step, call.help);
    else if (call.action === 'run') await runActions(context, topologyId, step);
    else if (call.action === 'cancel') actionControllersByTopologyId.get(topologyId)?.abort();
    else
      await runCommandReportingErrors(
        context,
        'redisTopologyLab.startExercise',
        [topologyId],
        restartExerciseCommand,
      );
  } catch (error) {
    if (!(error instanceof Cancelled))
      exerciseStepStatuses.update(topologyId, { step, requestError: errorSentence(error) });
    throw error;
  }
}

async function runActions(context: CommandContext, topologyId: string, stepIndex: number): Promise<void> {
  // The second click of a double click.
  if (actionControllersByTopologyId.has(topologyId)) return;
  const controller = new AbortController();
  actionControllersByTopologyId.set(topologyId, controller);
  const reportProgress = (message: Text | undefined): void =>
    exerciseStepStatuses.update(topologyId, {
      step: stepIndex,
      progressMessage: message,
      checkFailureReason: undefined,
    });
  reportProgress(text('Running…'));
  try {
    await runStepActions(context, topologyId, stepIndex, {
      signal: controller.signal,
      reportStep: reportProgress,
    });
  } finally {
    actionControllersByTopologyId.delete(topologyId);
    reportProgress(undefined);
  }
}

/** Checks the open step, and keeps the result once none is left. @returns a function that stops this */
function watchExercise(context: CommandContext, topologyId: string): () => void {
  const { store } = context.monitor;
  const isFinished = (): boolean => {
    const progress = store.get(topologyId)?.exercise;
    return progress !== undefined && progress.done >= exerciseStepCount(progress);
  };
  const stopChecking = watchCurrentStepChecks(context, topologyId, (step, missing) =>
    exerciseStepStatuses.update(topologyId, { step, checkFailureReason: missing }),
  );
  let wasFinished = isFinished();
  const unsubscribe = store.subscribe(() => {
    if (wasFinished || !isFinished()) return;
    wasFinished = true;
    storeExerciseResult(context, topologyId).catch((error: unknown) =>
      context.notify(text('The result of the exercise could not be kept: {0}', errorMessage(error))),
    );
  });
  return () => {
    stopChecking();
    unsubscribe();
  };
}
