import type { Application } from '../../core/application';
import { type Engine, isBuiltInEngine } from '../../core/docker/engine';
import { errorMessage, Failure } from '../../core/model/failure';
import { NEVER_ABORTED, type OperationContext } from '../../core/model/operation-context';
import type { TopologySnapshot } from '../../core/model/snapshot';
import type { Spec } from '../../core/model/spec';
import { text } from '../../core/model/text';
import { type ExercisePlan, hasBuiltInSteps, mapRolesToNodeNames } from '../../core/stored/exercise-plan';
import { createTopology } from '../../topologies/create/create-topology';
import { createSecrets } from '../../topologies/create/new-secrets';
import { nodeSpecsOf } from '../../topologies/create/plan-topology';
import { removeTopology } from '../../topologies/removal/remove-topology';
import { runOperation } from '../../topologies/run-operation';
import { specFromFields } from '../../topologies/topology-file/topology-fields';
import { packExerciseNoteOrThrow, writeExerciseNoteVolume, writeExerciseProgress } from './exercise-records';
import { exerciseTrackerOf } from './exercise-tracker';
import { SETUP_EXERCISE_BY_SHAPE } from './plan-of';
import { ExerciseActionRunner } from './runner/actions';
import { recordEvidenceForExerciseReport } from './runner/exercise-evidence';
import { storeAndTrackExerciseNote } from './runner/runner';

/** @param image counts only if the plan names none @throws Failure */
export function specForExercise({ topology, kind }: ExercisePlan, name: string, image: string): Spec {
  // With `host`, the nodes would share one network, which no route can divide. The console reaches them either way.
  const clientsField = topology.shape !== 'replication' && kind !== 'wiring' && { clients: 'containers' };
  return specFromFields({ image, ...clientsField, ...topology, name }, name);
}

/** Removes hints and solutions, so that help which must not be shown is not stored either. */
const withoutHintsAndSolutions = (plan: ExercisePlan): ExercisePlan => ({
  ...plan,
  steps: plan.steps.map(({ hint: _, solution: __, ...step }) => step),
});

/** @throws Failure if the plan needs what the engine cannot do */
export async function assertEngineSupportsExercise(engine: Engine, plan: ExercisePlan): Promise<void> {
  const actions = [plan.prepare, ...plan.steps.flatMap((step) => [step.actions, step.solution])].flatMap(
    (actionList) => actionList ?? [],
  );
  if (
    actions.some((one) => 'do' in one && one.do === 'partition') &&
    (engine.respondingMachineNames.length > 0 || (await isBuiltInEngine(engine)))
  )
    throw new Failure(text('This exercise partitions nodes, which this engine cannot do'), {
      next: text('Create the topology on a single Docker engine.'),
    });
}

/**
 * Creates the topology of an exercise, and prepares it.
 * @returns the topology's id
 * @throws Failure, Cancelled; nothing is left behind in either case
 */
export async function startExercise(
  app: Application,
  spec: Spec,
  operation: OperationContext,
  requestedPlan: ExercisePlan = SETUP_EXERCISE_BY_SHAPE[spec.shape],
): Promise<string> {
  const { monitor, activity } = app;
  const plan = requestedPlan.help === false ? withoutHintsAndSolutions(requestedPlan) : requestedPlan;
  const engine = await monitor.connect();
  const startRecord = {
    kind: 'start',
    at: monitor.now(),
    plan,
    names: mapRolesToNodeNames(spec.shape, nodeSpecsOf(spec)),
  } as const;
  packExerciseNoteOrThrow(startRecord);
  await assertEngineSupportsExercise(engine, plan);
  const { id } = await createTopology({ monitor, operation }, spec, createSecrets(spec), {
    leavesNodesUnconnected: plan.kind === 'wiring',
    // Before the containers exist, so that no window sees them as a broken topology.
    async beforeLaunch(id) {
      await writeExerciseNoteVolume(engine, { id, name: spec.name }, startRecord);
      if (hasBuiltInSteps(plan))
        await writeExerciseProgress(engine, { id, name: spec.name }, { shape: spec.shape, done: 0 });
    },
  });
  const nodeIds = (monitor.store.get(id)?.nodes ?? []).map((node) => node.id);
  const message =
    plan.kind === 'wiring'
      ? text('Started an exercise with {0} unconnected nodes', nodeIds.length)
      : text('Started an exercise');
  activity.addEvent(id, { severity: 'info', what: message, nodes: nodeIds });
  try {
    await prepareExercise(app, await monitor.queryNodesOrThrow(id), plan, operation);
  } catch (error) {
    await discardExercise(app, id, spec.name);
    throw error;
  }
  await recordEvidenceForExerciseReport(monitor, id);
  return id;
}

/**
 * Removes an exercise in which nobody has worked. A failure is reported instead of thrown, so that it does not hide an
 * earlier error.
 */
export const discardExercise = (app: Application, id: string, name: string): Promise<void> =>
  removeTopology(
    { monitor: app.monitor, operation: { signal: NEVER_ABORTED, reportStep: () => {} } },
    id,
  ).catch((error: unknown) => app.notify(text('{0} could not be removed: {1}', name, errorMessage(error))));

async function prepareExercise(
  app: Application,
  topology: TopologySnapshot,
  { prepare }: ExercisePlan,
  operation: OperationContext,
): Promise<void> {
  if (!prepare) return;
  const progressText = text('Preparing the exercise');
  operation.reportStep(progressText);
  // Reporting the steps of the preparation would give a repair away.
  await runOperation(
    app,
    topology,
    { progressTitle: progressText },
    { ...operation, reportStep: () => {} },
    (innerOperation) =>
      new ExerciseActionRunner(app, topology.id, innerOperation, {
        failsOnUnexpectedError: true,
        onReply: () => {},
      }).perform(prepare),
  );
  // A creation that has just ended would have the views call the prepared fault “starting”.
  const { store } = app.monitor;
  for (const runningOperation of store.get(topology.id)?.runningOperations ?? [])
    store.runningOperations.forget(runningOperation);
  // A master that the preparation has killed would be said to have failed while clients wrote.
  store.resetLossTracking(topology.id);
  await storeAndTrackExerciseNote(app, topology, { kind: 'ready' });
}

/** Turns an exercise into an ordinary topology, whose nodes stay as they are. @throws Failure */
export async function endExercise({ monitor }: Application, topology: TopologySnapshot): Promise<void> {
  if (!topology.exercise) throw new Failure(text('{0} is not an exercise', topology.name));
  await recordEvidenceForExerciseReport(monitor, topology.id);
  await writeExerciseProgress(await monitor.connect(), topology, 'ended');
  exerciseTrackerOf(monitor.store).addRecord(topology.id, 'ended');
}
