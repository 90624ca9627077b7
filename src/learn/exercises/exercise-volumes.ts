import type { Engine } from '../../core/docker/engine';
import { listTopologyVolumes } from '../../core/docker/volumes/volumes';
import { errorMessage, warnOnError } from '../../core/model/failure';
import { seriousFindings } from '../../core/model/health/topology-health';
import type { TopologySnapshot } from '../../core/model/snapshot';
import type { Diagnoser, TopologySource } from '../../core/monitor/monitor-interfaces';
import type { TopologyStore } from '../../core/monitor/store';
import type { ExerciseProgress } from '../../core/stored/exercise-progress';
import { flushTranscripts, type TranscriptAccess } from '../console/transcript';
import { isLastStepAwaitingDiagnosis } from '../goals/progress';
import { storedExercisesInVolumes, writeExerciseProgress } from './exercise-records';
import { exerciseTrackerOf } from './exercise-tracker';

interface LiveExercise {
  readonly topology: TopologySnapshot;
  readonly progress: ExerciseProgress;
}

/** How far each exercise that has a topology has got, or had got when it was ended. @throws Failure */
export async function listLiveExercises(engine: Engine, store: TopologyStore): Promise<LiveExercise[]> {
  return storedExercisesInVolumes(await listTopologyVolumes(engine)).flatMap(([id, { progress }]) => {
    const topology = store.get(id);
    return topology && progress ? { topology, progress } : [];
  });
}

/** Writes the progress that this process sees to the engine, with the replies that show why a step was ticked. */
export class ExerciseProgressWriter {
  readonly #monitor: TranscriptAccess;
  #pendingWrites: Promise<void> = Promise.resolve();
  readonly dispose: () => void;

  /** @param onProgressWritten records the evidence of a topology whose progress has been written */
  constructor(
    monitor: TranscriptAccess & TopologySource,
    diagnostics: Diagnoser,
    onProgressWritten: (topologyId: string) => Promise<void>,
  ) {
    this.#monitor = monitor;
    const stopWriting = exerciseTrackerOf(monitor.store).onProgress((topology) => {
      const { id, exercise } = topology;
      this.#pendingWrites = this.#pendingWrites
        .then(async () => {
          if (!exercise || !monitor.store.get(id)) return;
          await writeExerciseProgress(await monitor.connect(), topology, exercise);
          await onProgressWritten(id);
        })
        .catch(warnOnError(monitor.log, 'progress of an exercise'));
    });
    const stopWatchingForFinish = completeLastStepsWhenHealthy(monitor, diagnostics);
    this.dispose = () => {
      stopWriting();
      stopWatchingForFinish();
    };
  }

  /** Resolves when everything is written. */
  async flush(): Promise<void> {
    await this.#pendingWrites;
    await flushTranscripts(this.#monitor);
  }
}

/** The pause between diagnoses while a finding keeps the last step open. */
const DIAGNOSIS_INTERVAL_MS = 2000;

/**
 * Ticks the last step of an exercise when a fresh diagnosis finds no problem.
 * @returns a function that stops this
 */
function completeLastStepsWhenHealthy(
  { store, log, now }: TopologySource,
  diagnostics: Diagnoser,
): () => void {
  const nextDiagnosisAt = new Map<string, number>();
  const stopController = new AbortController();
  const diagnose = async (id: string): Promise<void> => {
    nextDiagnosisAt.set(id, Number.POSITIVE_INFINITY);
    try {
      const result = await diagnostics.diagnose(id, stopController.signal);
      // The servers may have left the step's state meanwhile.
      const latest = store.get(id);
      if (
        result &&
        seriousFindings(result.findings).length === 0 &&
        latest &&
        isLastStepAwaitingDiagnosis(latest)
      )
        exerciseTrackerOf(store).completeLastStep(id);
    } catch (error) {
      if (!stopController.signal.aborted) log.warn(`last step of an exercise: ${errorMessage(error)}`);
    } finally {
      nextDiagnosisAt.set(id, now() + DIAGNOSIS_INTERVAL_MS);
    }
  };
  const unsubscribe = store.subscribe((change) => {
    const topology = change.kind === 'topology' ? store.get(change.id) : undefined;
    if (topology && isLastStepAwaitingDiagnosis(topology) && now() >= (nextDiagnosisAt.get(topology.id) ?? 0))
      void diagnose(topology.id);
  });
  return () => {
    unsubscribe();
    stopController.abort();
  };
}
