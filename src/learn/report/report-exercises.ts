import type { Application } from '../../core/application';
import { networkAddresses } from '../../core/docker/networks/networks';
import type { Document } from '../../core/document';
import { throwIfCancelled } from '../../core/model/failure';
import { seriousIn } from '../../core/model/health/topology-health';
import type { OperationContext } from '../../core/model/operation-context';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { observedRole } from '../../core/model/topology';
import { diagnoseTopology } from '../../diagnosis/findings/diagnose';
import { dockerRunLines } from '../../topologies/export/docker-run';
import { queryTopology } from '../../topologies/find-topologies';
import { serverVersionOf } from '../../topologies/servers/inspect-image';
import { collectEvidence } from '../exercises/exercise-evidence';
import { type Exercise, listExercises } from '../exercises/exercise-volumes';
import { transcriptOf } from '../exercises/transcript';
import { type ExerciseWork, exerciseDocument } from './exercise-report';

/** The exercises on an engine, including ended ones, in the order in which they are taught. @throws Failure */
export async function exercisesOn({ monitor }: Application): Promise<Exercise[]> {
  return listExercises(await monitor.connect(), monitor.store);
}

/** Writes up exercises. Changes no server, and works with stopped nodes too. @throws Failure, Cancelled */
export async function reportExercises(
  app: Application,
  exercises: readonly Exercise[],
  operation: OperationContext,
): Promise<Document> {
  const works: ExerciseWork[] = [];
  for (const {
    topology: { id, name },
    progress,
  } of exercises) {
    operation.step(text('Reading the transcript of {0}', name));
    const topology = await queryTopology(app, id);
    const diagnosis = topology.nodes.some(observedRole)
      ? await diagnoseTopology(app, id, operation.signal)
      : undefined;
    const findings = diagnosis && seriousIn(diagnosis.findings);
    await collectEvidence(app.monitor, id);
    const entries = await transcriptOf(app.monitor, id).ofExercise();
    const { engine } = app.monitor.store;
    works.push({
      topology,
      progress: app.monitor.store.get(id)?.exercise ?? progress,
      entries,
      engine: engine.kind === 'ready' ? engine.version : undefined,
      ...(await readDockerRun(app, topology, operation.signal)),
      findings,
    });
    throwIfCancelled(operation.signal);
  }
  return exerciseDocument(works, app.monitor.now());
}

async function readDockerRun(
  { monitor }: Application,
  topology: TopologySnapshot,
  signal: AbortSignal,
): Promise<Pick<ExerciseWork, 'subnet' | 'dockerRun'>> {
  const container = topology.nodes[0]?.container;
  if (!container) return { subnet: undefined, dockerRun: [] };
  const engine = await monitor.connect();
  const server = await serverVersionOf(engine, container.image, signal);
  const name = topology.missing?.network ? undefined : container.networkName;
  const network = name === undefined ? undefined : await networkAddresses(engine, name, signal);
  return { subnet: network?.subnet, dockerRun: dockerRunLines(topology, server, network?.subnet) };
}
