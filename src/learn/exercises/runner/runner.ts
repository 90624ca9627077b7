/** What a learner can do with the open step of an exercise. All state is on the engine, so any window can go on. */

import type { Application } from '../../../core/application';
import { errorMessage, Failure, requireExisting } from '../../../core/model/failure';
import type { OperationContext } from '../../../core/model/operation-context';
import type { TopologySnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import type { ExerciseAction, ExerciseStep } from '../../../core/stored/exercise-plan';
import {
  type ExerciseNote,
  type ExerciseProgress,
  type HELP_KINDS,
  notesOf,
  type RecordedReply,
} from '../../../core/stored/exercise-progress';
import { poll } from '../../../core/wait';
import { runOperation } from '../../../topologies/run-operation';
import { transcriptOf } from '../../console/transcript';
import { currentBuiltInStep, currentStepIndex } from '../../goals/exercise-steps';
import { writeExerciseNote } from '../exercise-records';
import { exerciseTrackerOf } from '../exercise-tracker';
import { performExerciseStep } from '../perform-step';
import { awaitedPhaseOf, exercisePlanOf, exerciseTextOf } from '../plan-of';
import { EXERCISE_CHECK_TIMEOUT_MS, ExerciseActionRunner } from './actions';
import { runExerciseChecks } from './checks';
import { collectExerciseEvidence } from './exercise-evidence';

interface OpenStep {
  readonly topology: TopologySnapshot;
  readonly progress: ExerciseProgress;
  readonly step: ExerciseStep;
}

/** @param index the step that the learner saw. Another window may have gone on since @throws Failure */
function requireOpenStep({ monitor }: Application, topologyId: string, index: number): OpenStep {
  const topology = requireExisting(monitor.store.get(topologyId));
  const { exercise: progress } = topology;
  if (currentStepIndex(topology) === undefined)
    throw new Failure(text('{0} has no exercise step left to do', topology.name));
  const step = progress && currentStepIndex(topology) === index && exercisePlanOf(progress).steps[index];
  if (!progress || !step) throw new Failure(text('This step of the exercise is no longer open'));
  if (awaitedPhaseOf(progress) === 'preparation')
    throw new Failure(text('The exercise is not prepared'), {
      next: text('Wait a moment, or begin it again.'),
    });
  return { topology, progress, step };
}

type WithoutTime<Note> = Note extends unknown ? Omit<Note, 'at'> : never;

/** @throws Failure */
export async function addExerciseNote(
  { monitor }: Application,
  topology: TopologySnapshot,
  content: WithoutTime<ExerciseNote>,
): Promise<void> {
  const note = { ...content, at: monitor.now() };
  await writeExerciseNote(await monitor.connect(), topology, note);
  exerciseTrackerOf(monitor.store).addRecord(topology.id, { shape: topology.shape, done: 0, notes: [note] });
}

/** The first answer stands. @param choice from 1 @throws Failure */
export async function answerQuestion(
  app: Application,
  topologyId: string,
  index: number,
  choice: number,
): Promise<void> {
  const { topology, step } = requireOpenStep(app, topologyId, index);
  if (!step.question?.choices[choice - 1]) throw new Failure(text('The question has no such choice'));
  await addExerciseNote(app, topology, { kind: 'answer', step: index, choice });
}

/** Records that the learner has asked for help. Call it before showing any. @throws Failure */
export async function askForHelp(
  app: Application,
  topologyId: string,
  index: number,
  help: (typeof HELP_KINDS)[number],
): Promise<void> {
  const { topology, progress } = requireOpenStep(app, topologyId, index);
  if (exercisePlanOf(progress).help === false) throw new Failure(text('This exercise gives no help'));
  await addExerciseNote(app, topology, { kind: 'help', step: index, help });
}

function assertAnswered({ progress }: OpenStep): void {
  if (awaitedPhaseOf(progress) === 'answer') throw new Failure(text('Answer the question first'));
}

async function performActions(
  app: Application,
  { topology, progress, step }: OpenStep,
  actions: readonly ExerciseAction[],
  by: 'step' | 'lab',
  operation: OperationContext,
  isStrict = false,
): Promise<RecordedReply[]> {
  const replies: RecordedReply[] = [];
  const onReply = (reply: RecordedReply, isError: boolean): void => {
    replies.push(reply);
    const { what: _, ...entry } = reply;
    const state = isError ? 'failed' : 'done';
    if (reply.line) transcriptOf(app.monitor, topology.id).add({ ...entry, by, step: progress.done, state });
  };
  const options = { doing: exerciseTextOf(progress, step.title), duringPartition: true };
  await runOperation(app, topology, options, operation, (innerOperation) =>
    new ExerciseActionRunner(app, topology.id, innerOperation, { isStrict, onReply }).perform(actions),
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
  index: number,
  operation: OperationContext,
  { isStrict = false } = {},
): Promise<void> {
  const current = requireOpenStep(app, topologyId, index);
  assertAnswered(current);
  const seen = await performActions(app, current, current.step.actions ?? [], 'step', operation, isStrict);
  await addExerciseNote(app, current.topology, { kind: 'ran', step: index, seen });
  await checkOpenStep(app, topologyId, operation.signal);
}

/**
 * Ticks the open step if its checks pass. Built-in checks need no call: the store applies them to each answer of the
 * nodes.
 * @returns why a check fails; undefined if none does, or if the step awaits the learner
 * @throws Failure, Cancelled
 */
export async function checkOpenStep(
  app: Application,
  topologyId: string,
  signal: AbortSignal,
): Promise<Text | undefined> {
  const topology = await app.monitor.query(topologyId);
  const { exercise: progress } = topology;
  const index = currentStepIndex(topology);
  if (
    !progress ||
    index === undefined ||
    currentBuiltInStep(topology) ||
    awaitedPhaseOf(progress) !== 'checks'
  )
    return undefined;
  const checks =
    exercisePlanOf(progress).steps[index]?.check?.flatMap((one) => ('builtIn' in one ? [] : one)) ?? [];
  const { missing, seen } = await runExerciseChecks(app, topology, checks, signal);
  if (!missing) await addExerciseNote(app, topology, { kind: 'done', step: index, seen });
  return missing;
}

/** @throws Failure if the step is still open after {@link EXERCISE_CHECK_TIMEOUT_MS}; Cancelled */
export async function waitForStep(
  app: Application,
  topologyId: string,
  index: number,
  { signal, step }: OperationContext,
): Promise<void> {
  const isDone = (): boolean => (app.monitor.store.get(topologyId)?.exercise?.done ?? 0) > index;
  const check = async (): Promise<Text | undefined> => {
    const missing = isDone() ? undefined : await checkOpenStep(app, topologyId, signal);
    if (missing) step(text('Waiting. {0}', missing));
    return missing;
  };
  const missing = await poll(check, isDone, { timeoutMs: EXERCISE_CHECK_TIMEOUT_MS, everyMs: 200, signal });
  if (!isDone()) throw new Failure(text('The step is still not done'), { ...(missing && { next: missing }) });
}

/** Does the open step for the learner, except for its question, and waits until it is ticked. @throws LossRefused, Failure, Cancelled */
export async function doExerciseStep(
  app: Application,
  { id: topologyId, exercise }: TopologySnapshot,
  operation: OperationContext,
): Promise<void> {
  const index = exercise?.done ?? 0;
  const current = requireOpenStep(app, topologyId, index);
  assertAnswered(current);
  await askForHelp(app, topologyId, index, 'doItForMe');
  const { topology, progress, step } = current;
  const builtIn = currentBuiltInStep(topology);
  if (builtIn) {
    const title = exerciseTextOf(progress, step.title);
    const ended = () => ({ severity: 'info' as const, what: text('Done for you: {0}', title) });
    await collectExerciseEvidence(app.monitor, topologyId);
    const options = { doing: title, entry: { nodes: [], stepActions: [], describeOutcome: ended } };
    return runOperation(app, topology, options, operation, (innerOperation) =>
      performExerciseStep(app.monitor, topologyId, builtIn, innerOperation),
    );
  }
  if (step.actions && notesOf(progress, 'ran', index).length === 0)
    await runStepActions(app, topologyId, index, operation);
  if (step.solution) await performActions(app, current, step.solution, 'lab', operation);
  await waitForStep(app, topologyId, index, operation);
}

/** A check queries the nodes, and their answers would trigger the next check at once. */
const CHECK_INTERVAL_MS = 500;

/**
 * Checks the open step whenever the nodes have answered, and so only while somebody looks at the topology.
 * @returns a function that stops this
 */
export function watchSteps(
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
      const reason = await checkOpenStep(app, topologyId, stopController.signal);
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
    if (awaitedPhaseOf(topology.exercise) === 'checks' && performance.now() >= nextCheckAt) void check(step);
  });
  return () => {
    unsubscribe();
    stopController.abort();
  };
}
