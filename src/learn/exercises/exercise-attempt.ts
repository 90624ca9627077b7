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
import { builtInStepsOf } from '../goals/exercise-steps';
import { type ReportNodeInfo, reportNodeInfosOf } from '../goals/layout';
import { recordEvidenceForExerciseReport } from './runner/exercise-evidence';

/** A learner's work in one exercise, as plain data. */
export interface ExerciseAttemptWithTranscript extends ExerciseAttempt {
  readonly layout: readonly ReportNodeInfo[];
  readonly entries: readonly ConsoleEntry[];
}

export interface ListedExerciseAttempt {
  /** The topology may have been removed, if the attempt was stored. */
  readonly topology: Pick<TopologySnapshot, 'id' | 'name'>;
  readonly progress: ExerciseProgress;
  /** As in {@link ExerciseAttempt}. */
  readonly attemptIds: readonly string[];
  /** The stored attempt; undefined while the attempt is read from the topology. */
  readonly storedAttempt?: ExerciseAttemptWithTranscript;
}

/**
 * Reads a learner's work. It changes no server, and works with stopped nodes too.
 * @param diagnosisSignal if it is aborted, the findings stay unchecked
 * @throws Failure
 */
export async function readAttemptWithTranscript(
  app: Application,
  { topology: { id, name }, progress, attemptIds: attempts, storedAttempt }: ListedExerciseAttempt,
  diagnosisSignal: AbortSignal,
): Promise<ExerciseAttemptWithTranscript> {
  if (storedAttempt) return { ...storedAttempt, attempts };
  const { monitor } = app;
  const topology = await queryTopology(app, id);
  // Experiments break things on purpose, and the findings of a repair are its solution.
  const isWiringExercise = builtInStepsOf(progress).length > 0;
  const findings = isWiringExercise ? await readSeriousFindings(app, topology, diagnosisSignal) : undefined;
  await recordEvidenceForExerciseReport(monitor, id);
  const { engineStatus: engine } = monitor.store;
  const container = topology.nodes[0]?.container;
  return {
    origin: id,
    name,
    at: monitor.now(),
    attempts,
    entries: await transcriptOf(monitor, id).readExerciseEntries(),
    progress: monitor.store.get(id)?.exercise ?? progress,
    layout: reportNodeInfosOf(topology),
    engine: engine.kind === 'ready' ? engine.version : undefined,
    image: container?.image,
    network: container?.networkName,
    ...(await readSubnetAndDockerRunLines(app, topology, isWiringExercise)),
    findings,
  };
}

async function readSeriousFindings(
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

/** @param isWiringExercise only then do the nodes begin as these commands would create them */
async function readSubnetAndDockerRunLines(
  { monitor, log }: Application,
  topology: TopologySnapshot,
  isWiringExercise: boolean,
): Promise<Pick<ExerciseAttempt, 'subnet' | 'dockerRun'>> {
  const container = topology.nodes[0]?.container;
  if (!container) return { dockerRun: [] };
  const engine = await monitor.connect();
  const networkName = topology.missingParts?.isNetworkMissing ? undefined : container.networkName;
  const subnet =
    networkName === undefined
      ? undefined
      : (await readNetworkAddresses(engine, networkName, NEVER_ABORTED))?.subnet;
  if (!isWiringExercise) return { subnet, dockerRun: [] };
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
