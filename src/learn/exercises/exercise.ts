import type { Application } from '../../core/application';
import { currentStep, MASTER_NAME } from '../../core/model/exercise-steps';
import { Failure } from '../../core/model/failure';
import type { OperationContext } from '../../core/model/operation-context';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { defaultSpec, type Shape, type Spec } from '../../core/model/spec';
import { text } from '../../core/model/text';
import { writeExercise } from '../../core/monitor/listing/exercise-records';
import { createTopology } from '../../topologies/create/create-topology';
import { runOperation } from '../../topologies/run-operation';
import { collectEvidence } from './exercise-evidence';
import { LESSONS } from './goals/lessons';
import { SENTINEL_SETTINGS } from './goals/nodes';
import { performStep } from './perform-step';

/** The topology that a learner has built at the end of an exercise. */
export function exerciseSpec(shape: Shape, name: string, image: string): Spec {
  const spec = defaultSpec(shape, name, image);
  return spec.shape === 'sentinel' ? { ...spec, ...SENTINEL_SETTINGS, masterName: MASTER_NAME } : spec;
}

/**
 * Starts the servers of an exercise without connecting them.
 * @returns the topology's id
 * @throws Failure, Cancelled; nothing is left behind in either case
 */
export async function startExercise(
  { monitor, timeline }: Application,
  spec: Spec,
  operation: OperationContext,
): Promise<string> {
  const { id } = await createTopology(monitor, spec, {}, operation, { exercise: true });
  const nodes = (monitor.store.get(id)?.nodes ?? []).map((node) => node.id);
  timeline.note(id, {
    severity: 'info',
    what: text('Started an exercise with {0} unconnected nodes', nodes.length),
    nodes,
  });
  await monitor.askAll(id);
  await collectEvidence(monitor, id);
  return id;
}

/** Does the current step for the learner, and waits until it is ticked. @throws LossRefused, Failure, Cancelled */
export async function doExerciseStep(
  app: Application,
  topology: TopologySnapshot,
  operation: OperationContext,
): Promise<void> {
  const step = currentStep(topology);
  if (!step) throw new Failure(text('{0} has no exercise step left to do', topology.name));
  const { title } = LESSONS[step];
  const ended = () => ({ severity: 'info' as const, what: text('Done for you: {0}', title) });
  const shown = { doing: title, entry: { nodes: [], gathers: [], ended } };
  await collectEvidence(app.monitor, topology.id);
  await runOperation(app, topology, shown, operation, (own) =>
    performStep(app.monitor, topology.id, step, own),
  );
}

/** Turns an exercise into an ordinary topology, whose nodes stay as they are. @throws Failure */
export async function endExercise({ monitor }: Application, topology: TopologySnapshot): Promise<void> {
  if (!topology.exercise) throw new Failure(text('{0} is not an exercise', topology.name));
  await collectEvidence(monitor, topology.id);
  await writeExercise(await monitor.connect(), topology, 'ended');
  monitor.store.setExercise(topology.id, 'ended');
}
