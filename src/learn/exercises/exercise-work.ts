import type { Application } from '../../core/application';
import { readNetworkAddresses } from '../../core/docker/networks/networks';
import { Cancelled, errorMessage, Failure } from '../../core/model/failure';
import { seriousFindings } from '../../core/model/health/topology-health';
import { NEVER_ABORTED } from '../../core/model/operation-context';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { observedRole } from '../../core/model/topology';
import type { ExerciseProgress } from '../../core/stored/exercise-progress';
import type { ExerciseAttempt } from '../../core/stored/exercise-records';
import { diagnoseTopology } from '../../diagnosis/findings/diagnose';
import { dockerRunLines } from '../../topologies/export/docker-run';
import { queryTopology } from '../../topologies/find-topologies';
import { readServerVersion } from '../../topologies/servers/inspect-image';
import type { ConsoleEntry } from '../console/entry';
import { transcriptOf } from '../console/transcript';
import { builtInSteps } from '../goals/exercise-steps';
import { type NodeLayout, nodeLayoutsOf } from '../goals/layout';
import { collectExerciseEvidence } from './runner/exercise-evidence';

/** A learner's work in one exercise, as plain data. */
export interface ExerciseWork extends ExerciseAttempt {
  readonly layout: readonly NodeLayout[];
  readonly entries: readonly ConsoleEntry[];
}

export interface ExerciseInProgress {
  /** The topology may have been removed, if the work was stored. */
  readonly topology: Pick<TopologySnapshot, 'id' | 'name'>;
  readonly progress: ExerciseProgress;
  /** As in {@link ExerciseAttempt}. */
  readonly attempts: readonly string[];
  /** The stored work; undefined while the work is read from the topology. */
  readonly kept?: ExerciseWork;
}

/**
 * Reads a learner's work. It changes no server, and works with stopped nodes too.
 * @param diagnosisSignal if it is aborted, the findings stay unchecked
 * @throws Failure
 */
export async function readExerciseWork(
  app: Application,
  { topology: { id, name }, progress, attempts, kept }: ExerciseInProgress,
  diagnosisSignal: AbortSignal,
): Promise<ExerciseWork> {
  if (kept) return { ...kept, attempts };
  const { monitor } = app;
  const topology = await queryTopology(app, id);
  // Experiments break things on purpose, and the findings of a repair are its solution.
  const isWiring = builtInSteps(progress).length > 0;
  const findings = isWiring ? await readFindings(app, topology, diagnosisSignal) : undefined;
  await collectExerciseEvidence(monitor, id);
  const { engine } = monitor.store;
  const container = topology.nodes[0]?.container;
  return {
    origin: id,
    name,
    at: monitor.now(),
    attempts,
    entries: await transcriptOf(monitor, id).readExerciseEntries(),
    progress: monitor.store.get(id)?.exercise ?? progress,
    layout: nodeLayoutsOf(topology),
    engine: engine.kind === 'ready' ? engine.version : undefined,
    image: container?.image,
    network: container?.networkName,
    ...(await readDockerRun(app, topology, isWiring)),
    findings,
  };
}

async function readFindings(
  app: Application,
  { id, nodes }: TopologySnapshot,
  signal: AbortSignal,
): Promise<ExerciseAttempt['findings']> {
  if (!nodes.some(observedRole)) return undefined;
  try {
    const { findings } = await diagnoseTopology(app, id, signal);
    return seriousFindings(findings).map(({ what, why }) => ({ what, why }));
  } catch (error) {
    if (error instanceof Cancelled) return undefined;
    throw error;
  }
}

/** @param isWiring only then do the nodes begin as these commands would create them */
async function readDockerRun(
  { monitor, log }: Application,
  topology: TopologySnapshot,
  isWiring: boolean,
): Promise<Pick<ExerciseAttempt, 'subnet' | 'dockerRun'>> {
  const container = topology.nodes[0]?.container;
  if (!container) return { dockerRun: [] };
  const engine = await monitor.connect();
  const networkName = topology.missing?.network ? undefined : container.networkName;
  const subnet =
    networkName === undefined
      ? undefined
      : (await readNetworkAddresses(engine, networkName, NEVER_ABORTED))?.subnet;
  if (!isWiring) return { subnet, dockerRun: [] };
  try {
    const serverVersion = await readServerVersion(engine, container.image, NEVER_ABORTED);
    return { subnet, dockerRun: dockerRunLines(topology, serverVersion, subnet) };
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    // An image that has lost its tag must not keep the topology from being removed.
    log.warn(`image of ${topology.name}: ${errorMessage(error)}`);
    return { subnet, dockerRun: [] };
  }
}
