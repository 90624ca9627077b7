/** What a learner can do with the open step of an exercise. All state is on the engine, so any window can go on. */

import type { Application } from '../../../core/application';
import { errorMessage, Failure, requireTopologyExists } from '../../../core/model/failure';
import type { OperationContext } from '../../../core/model/operation-context';
import type { TopologySnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import type { ExerciseAction, ExerciseStep } from '../../../core/stored/exercise-plan';
import {
  type EXERCISE_HELP_KINDS,
  type ExerciseNote,
  type ExerciseProgress,
  exerciseNotesOfKind,
  type RecordedReply,
} from '../../../core/stored/exercise-progress';
import { poll } from '../../../core/wait';
import { runOperation } from '../../../topologies/run-operation';
import { transcriptOf } from '../../console/transcript';
import { currentBuiltInStep, currentStepIndex } from '../../goals/exercise-steps';
import { writeExerciseNoteVolume } from '../exercise-records';
import { exerciseTrackerOf } from '../exercise-tracker';
import { performBuiltInStep } from '../perform-step';
import { currentStepPhaseOf, exercisePlanOf, planTextWithNodeNames } from '../plan-of';
import { EXERCISE_CHECK_TIMEOUT_MS, ExerciseActionRunner } from './actions';
import { runExerciseChecks } from './checks';
import { recordEvidenceForExerciseReport } from './exercise-evidence';

interface CurrentExerciseStep {
  readonly topology: TopologySnapshot;
  readonly progress: ExerciseProgress;
  readonly step: ExerciseStep;
}

/**
 * @param stepIndex the step that the learner saw. Another window may have gone on since
 * @throws Failure
 */
function requireCurrentStep(
  { monitor }: Application,
  topologyId: string,
  stepIndex: number,
): CurrentExerciseStep {
  const topology = requireTopologyExists(monitor.store.get(topologyId));
  const { exercise: progress } = topology;
  if (currentStepIndex(topology) === undefined)
    throw new Failure(text('{0} has no exercise step left to do', topology.name));
  const step =
    progress && currentStepIndex(topology) === stepIndex && exercisePlanOf(progress).steps[stepIndex];
  if (!progress || !step) throw new Failure(text('This step of the exercise is no longer open'));
  if (currentStepPhaseOf(progress) === 'preparation')
    throw new Failure(text('The exercise is not prepared'), {
      next: text('Wait a moment, or begin it again.'),
    });
  return { topology, progress, step };
}

type WithoutTime<Note> = Note extends unknown ? Omit<Note, 'at'> : never;

/** @throws Failure */
export async function storeAndTrackExerciseNote(
  { monitor }: Application,
  topology: TopologySnapshot,
  content: WithoutTime<ExerciseNote>,
): Promise<void> {
  const note = { ...content, at: monitor.now() };
  await writeExerciseNoteVolume(await monitor.connect(), topology, note);
  exerciseTrackerOf(monitor.store).addRecord(topology.id, { shape: topology.shape, done: 0, notes: [note] });
}

/** The first answer stands. @param choice from 1 @throws Failure */
export async function answerQuestion(
  app: Application,
  topologyId: string,
  stepIndex: number,
  choice: number,
): Promise<void> {
  const { topology, step } = requireCurrentStep(app, topologyId, stepIndex);
  if (!step.question?.choices[choice - 1]) throw new Failure(text('The question has no such choice'));
  await storeAndTrackExerciseNote(app, topology, { kind: 'answer', step: stepIndex, choice });
}

/** Records that the learner has asked for help. Call it before showing any. @throws Failure */
export async function recordHelpRequest(
  app: Application,
  topologyId: string,
  stepIndex: number,
  helpKind: (typeof EXERCISE_HELP_KINDS)[number],
): Promise<void> {
  const { topology, progress } = requireCurrentStep(app, topologyId, stepIndex);
  if (exercisePlanOf(progress).help === false) throw new Failure(text('This exercise gives no help'));
  await storeAndTrackExerciseNote(app, topology, { kind: 'help', step: stepIndex, help: helpKind });
}

function assertQuestionAnswered({ progress }: CurrentExerciseStep): void {
  if (currentStepPhaseOf(progress) === 'answer') throw new Failure(text('Answer the question first'));
}

async function performActions(
  app: Application,
  { topology, progress, step }: CurrentExerciseStep,
  actions: readonly ExerciseAction[],
  sender: 'step' | 'lab',
  operation: OperationContext,
  isStrict = false,
): Promise<RecordedReply[]> {
  const replies: RecordedReply[] = [];
  const onReply = (reply: RecordedReply, isError: boolean): void => {
    replies.push(reply);
    const { what: _, ...entry } = reply;
    const state = isError ? 'failed' : 'done';
    if (reply.line)
      transcriptOf(app.monitor, topology.id).add({ ...entry, by: sender, step: progress.done, state });
  };
  const options = {
    progressTitle: planTextWithNodeNames(progress, step.title),
    isAllowedDuringPartition: true,
  };
  await runOperation(app, topology, options, operation, (innerOperation) =>
    new ExerciseActionRunner(app, topology.id, innerOperation, {
      failsOnUnexpectedError: isStrict,
      onReply,
    }).perform(actions),
  );
  return replies;
}

/**
 * Runs the actions of the open step, also for a second time.
 * @param options with `isStrict`, every error must be expected. A learner, who may have typed a command already, gets past it
 * @throws Failure, Cancelled
 */
export async function runStepActions(
  app: Application,
  topologyId: string,
  stepIndex: number,
  operation: OperationContext,
  { isStrict = false } = {},
): Promise<void> {
  const currentStep = requireCurrentStep(app, topologyId, stepIndex);
  assertQuestionAnswered(currentStep);
  const recordedReplies = await performActions(
    app,
    currentStep,
    currentStep.step.actions ?? [],
    'step',
    operation,
    isStrict,
  );
  await storeAndTrackExerciseNote(app, currentStep.topology, {
    kind: 'ran',
    step: stepIndex,
    seen: recordedReplies,
  });
  await checkAndCompleteCurrentStep(app, topologyId, operation.signal);
}

/**
 * Ticks the open step if its checks pass. Built-in checks need no call: the store applies them to each answer of the
 * nodes.
 * @returns why a check fails; undefined if none does, or if the step awaits the learner
 * @throws Failure, Cancelled
 */
export async function checkAndCompleteCurrentStep(
  app: Application,
  topologyId: string,
  signal: AbortSignal,
): Promise<Text | undefined> {
  const topology = await app.monitor.queryNodesOrThrow(topologyId);
  const { exercise: progress } = topology;
  const stepIndex = currentStepIndex(topology);
  if (
    !progress ||
    stepIndex === undefined ||
    currentBuiltInStep(topology) ||
    currentStepPhaseOf(progress) !== 'checks'
  )
    return undefined;
  const checks =
    exercisePlanOf(progress).steps[stepIndex]?.check?.flatMap((one) => ('builtIn' in one ? [] : one)) ?? [];
  const { failureReason: missing, recordedReplies: seen } = await runExerciseChecks(
    app,
    topology,
    checks,
    signal,
  );
  if (!missing) await storeAndTrackExerciseNote(app, topology, { kind: 'done', step: stepIndex, seen });
  return missing;
}

/** @throws Failure if the step is still open after {@link EXERCISE_CHECK_TIMEOUT_MS}; Cancelled */
export async function waitForStepCompletion(
  app: Application,
  topologyId: string,
  stepIndex: number,
  { signal, reportStep: step }: OperationContext,
): Promise<void> {
  const isDone = (): boolean => (app.monitor.store.get(topologyId)?.exercise?.done ?? 0) > stepIndex;
  const check = async (): Promise<Text | undefined> => {
    const failureMessage = isDone() ? undefined : await checkAndCompleteCurrentStep(app, topologyId, signal);
    if (failureMessage) step(text('Waiting. {0}', failureMessage));
    return failureMessage;
  };
  const missing = await poll(check, isDone, {
    timeoutMs: EXERCISE_CHECK_TIMEOUT_MS,
    intervalMs: 200,
    signal,
  });
  if (!isDone()) throw new Failure(text('The step is still not done'), { ...(missing && { next: missing }) });
}

/** Does the open step for the learner, except for its question, and waits until it is ticked. @throws LossNotAcceptedFailure, Failure, Cancelled */
export async function solveStepForLearner(
  app: Application,
  { id: topologyId, exercise }: TopologySnapshot,
  operation: OperationContext,
): Promise<void> {
  const stepIndex = exercise?.done ?? 0;
  const currentStep = requireCurrentStep(app, topologyId, stepIndex);
  assertQuestionAnswered(currentStep);
  await recordHelpRequest(app, topologyId, stepIndex, 'doItForMe');
  const { topology, progress, step } = currentStep;
  const builtInStep = currentBuiltInStep(topology);
  if (builtInStep) {
    const title = planTextWithNodeNames(progress, step.title);
    const describeOutcome = () => ({ severity: 'info' as const, what: text('Done for you: {0}', title) });
    await recordEvidenceForExerciseReport(app.monitor, topologyId);
    const options = {
      progressTitle: title,
      activityEntry: { nodes: [], actionsShownAsSteps: [], describeOutcome },
    };
    return runOperation(app, topology, options, operation, (innerOperation) =>
      performBuiltInStep({ monitor: app.monitor, operation: innerOperation }, topologyId, builtInStep),
    );
  }
  if (step.actions && exerciseNotesOfKind(progress, 'ran', stepIndex).length === 0)
    await runStepActions(app, topologyId, stepIndex, operation);
  if (step.solution) await performActions(app, currentStep, step.solution, 'lab', operation);
  await waitForStepCompletion(app, topologyId, stepIndex, operation);
}

/** A check queries the nodes, and their poll results would trigger the next check at once. */
const CHECK_INTERVAL_MS = 500;

/**
 * Checks the open step whenever the nodes have answered, and so only while somebody looks at the topology.
 * @returns a function that stops this
 */
export function watchCurrentStepChecks(
  app: Application,
  topologyId: string,
  onCheckFailed: (step: number, why: Text) => void,
): () => void {
  const { store, log } = app.monitor;
  const stopController = new AbortController();
  let nextCheckAt = 0;
  const check = async (step: number): Promise<void> => {
    nextCheckAt = Number.POSITIVE_INFINITY;
    try {
      const reason = await checkAndCompleteCurrentStep(app, topologyId, stopController.signal);
      if (reason) onCheckFailed(step, reason);
    } catch (error) {
      if (!stopController.signal.aborted) log.warn(`checking a step of an exercise: ${errorMessage(error)}`);
    } finally {
      nextCheckAt = performance.now() + CHECK_INTERVAL_MS;
    }
  };
  const unsubscribe = store.subscribe(() => {
    const topology = store.get(topologyId);
    const step = topology && currentStepIndex(topology);
    if (!topology?.exercise || step === undefined || currentBuiltInStep(topology)) return;
    if (currentStepPhaseOf(topology.exercise) === 'checks' && performance.now() >= nextCheckAt)
      void check(step);
  });
  return () => {
    unsubscribe();
    stopController.abort();
  };
}
