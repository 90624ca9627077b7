/** What a learner can do with the open step of an exercise. All state is on the engine, so any window can go on. */

import type { Application } from '../../../core/application';
import type { ExerciseAction, ExerciseStep } from '../../../core/model/exercise-plan';
import {
  type ExerciseNote,
  type ExerciseProgress,
  type HELP,
  notesOf,
  type Seen,
} from '../../../core/model/exercise-progress';
import { currentStep, openStep } from '../../../core/model/exercise-steps';
import { errorMessage, existing, Failure } from '../../../core/model/failure';
import type { OperationContext } from '../../../core/model/operation-context';
import type { TopologySnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { writeExerciseNote } from '../../../core/monitor/listing/exercise-records';
import { poll } from '../../../core/wait';
import { runOperation } from '../../../topologies/run-operation';
import { collectEvidence } from '../exercise-evidence';
import { performStep } from '../perform-step';
import { awaitedOf, planOf, wordsIn } from '../plan-of';
import { transcriptOf } from '../transcript';
import { ActionRun, WAIT_MS } from './actions';
import { runChecks } from './checks';

interface Open {
  readonly topology: TopologySnapshot;
  readonly progress: ExerciseProgress;
  readonly step: ExerciseStep;
}

/** @param index the step that the learner saw. Another window may have gone on since @throws Failure */
function openAt({ monitor }: Application, topologyId: string, index: number): Open {
  const topology = existing(monitor.store.get(topologyId));
  const { exercise: progress } = topology;
  if (openStep(topology) === undefined)
    throw new Failure(text('{0} has no exercise step left to do', topology.name));
  const step = progress && openStep(topology) === index && planOf(progress).steps[index];
  if (!progress || !step) throw new Failure(text('This step of the exercise is no longer open'));
  if (awaitedOf(progress) === 'preparation')
    throw new Failure(text('The exercise is not prepared'), {
      next: text('Wait a moment, or begin it again.'),
    });
  return { topology, progress, step };
}

type Unstamped<Note> = Note extends unknown ? Omit<Note, 'at'> : never;

/** @throws Failure */
export async function addNote(
  { monitor }: Application,
  topology: TopologySnapshot,
  given: Unstamped<ExerciseNote>,
): Promise<void> {
  const note = { ...given, at: monitor.now() };
  await writeExerciseNote(await monitor.connect(), topology, note);
  monitor.store.setExercise(topology.id, { shape: topology.shape, done: 0, notes: [note] });
}

/** The first answer stands. @param choice from 1 @throws Failure */
export async function answerQuestion(
  app: Application,
  topologyId: string,
  index: number,
  choice: number,
): Promise<void> {
  const { topology, step } = openAt(app, topologyId, index);
  if (!step.question?.choices[choice - 1]) throw new Failure(text('The question has no such choice'));
  await addNote(app, topology, { kind: 'answer', step: index, choice });
}

/** Records that the learner has asked for help. Call it before showing any. @throws Failure */
export async function askForHelp(
  app: Application,
  topologyId: string,
  index: number,
  help: (typeof HELP)[number],
): Promise<void> {
  const { topology, progress } = openAt(app, topologyId, index);
  if (planOf(progress).help === false) throw new Failure(text('This exercise gives no help'));
  await addNote(app, topology, { kind: 'help', step: index, help });
}

function refuseUnanswered({ progress }: Open): void {
  if (awaitedOf(progress) === 'answer') throw new Failure(text('Answer the question first'));
}

async function perform(
  app: Application,
  { topology, progress, step }: Open,
  actions: readonly ExerciseAction[],
  by: 'step' | 'lab',
  operation: OperationContext,
  isStrict = false,
): Promise<Seen[]> {
  const all: Seen[] = [];
  const onSeen = (seen: Seen, isError: boolean): void => {
    all.push(seen);
    const { what: _, ...entry } = seen;
    const state = isError ? 'failed' : 'done';
    if (seen.line) transcriptOf(app.monitor, topology.id).add({ ...entry, by, step: progress.done, state });
  };
  const shown = { doing: wordsIn(progress, step.title), duringPartition: true };
  await runOperation(app, topology, shown, operation, (own) =>
    new ActionRun(app, topology.id, own, { isStrict, onSeen }).perform(actions),
  );
  return all;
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
  const open = openAt(app, topologyId, index);
  refuseUnanswered(open);
  const seen = await perform(app, open, open.step.actions ?? [], 'step', operation, isStrict);
  await addNote(app, open.topology, { kind: 'ran', step: index, seen });
  await lookAtStep(app, topologyId, operation.signal);
}

/**
 * Ticks the open step if its checks pass. Built-in checks need no call: the store applies them to each answer of the nodes.
 * @returns why a check fails; undefined if none does, or if the step awaits the learner
 * @throws Failure, Cancelled
 */
export async function lookAtStep(
  app: Application,
  topologyId: string,
  signal: AbortSignal,
): Promise<Text | undefined> {
  const topology = await app.monitor.query(topologyId);
  const { exercise: progress } = topology;
  const index = openStep(topology);
  if (!progress || index === undefined || currentStep(topology) || awaitedOf(progress) !== 'checks')
    return undefined;
  const checks = planOf(progress).steps[index]?.check?.flatMap((one) => ('builtIn' in one ? [] : one)) ?? [];
  const { missing, seen } = await runChecks(app, topology, checks, signal);
  if (!missing) await addNote(app, topology, { kind: 'done', step: index, seen });
  return missing;
}

/** @throws Failure if the step is still open after {@link WAIT_MS}; Cancelled */
export async function awaitStep(
  app: Application,
  topologyId: string,
  index: number,
  { signal, step }: OperationContext,
): Promise<void> {
  const isDone = (): boolean => (app.monitor.store.get(topologyId)?.exercise?.done ?? 0) > index;
  const look = async (): Promise<Text | undefined> => {
    const missing = isDone() ? undefined : await lookAtStep(app, topologyId, signal);
    if (missing) step(text('Waiting. {0}', missing));
    return missing;
  };
  const missing = await poll(look, isDone, { timeoutMs: WAIT_MS, everyMs: 200, signal });
  if (!isDone()) throw new Failure(text('The step is still not done'), { ...(missing && { next: missing }) });
}

/** Does the open step for the learner, except for its question, and waits until it is ticked. @throws LossRefused, Failure, Cancelled */
export async function doExerciseStep(
  app: Application,
  { id: topologyId, exercise }: TopologySnapshot,
  operation: OperationContext,
): Promise<void> {
  const index = exercise?.done ?? 0;
  const open = openAt(app, topologyId, index);
  refuseUnanswered(open);
  await askForHelp(app, topologyId, index, 'doItForMe');
  const { topology, progress, step } = open;
  const builtIn = currentStep(topology);
  if (builtIn) {
    const title = wordsIn(progress, step.title);
    const ended = () => ({ severity: 'info' as const, what: text('Done for you: {0}', title) });
    await collectEvidence(app.monitor, topologyId);
    const shown = { doing: title, entry: { nodes: [], gathers: [], ended } };
    return runOperation(app, topology, shown, operation, (own) =>
      performStep(app.monitor, topologyId, builtIn, own),
    );
  }
  if (step.actions && notesOf(progress, 'ran', index).length === 0)
    await runStepActions(app, topologyId, index, operation);
  if (step.solution) await perform(app, open, step.solution, 'lab', operation);
  await awaitStep(app, topologyId, index, operation);
}

/** A look queries the nodes, which would call for the next one. ms */
const PAUSE_MS = 500;

/**
 * Checks the open step whenever the nodes have answered, and so only while somebody looks at the topology.
 * @returns a function that stops this
 */
export function watchSteps(
  app: Application,
  topologyId: string,
  onMissing: (step: number, why: Text) => void,
): () => void {
  const { store, log } = app.monitor;
  const stopped = new AbortController();
  let notBefore = 0;
  const look = async (step: number): Promise<void> => {
    notBefore = Number.POSITIVE_INFINITY;
    try {
      const what = await lookAtStep(app, topologyId, stopped.signal);
      if (what) onMissing(step, what);
    } catch (error) {
      if (!stopped.signal.aborted) log.warn(`checking a step of an exercise: ${errorMessage(error)}`);
    } finally {
      notBefore = performance.now() + PAUSE_MS;
    }
  };
  const unsubscribe = store.subscribe(() => {
    const topology = store.get(topologyId);
    const step = topology && openStep(topology);
    if (!topology?.exercise || step === undefined || currentStep(topology)) return;
    if (awaitedOf(topology.exercise) === 'checks' && performance.now() >= notBefore) void look(step);
  });
  return () => {
    unsubscribe();
    stopped.abort();
  };
}
