import type { Engine } from '../../core/docker/engine';
import { LABEL } from '../../core/docker/labels';
import { listTopologyVolumes } from '../../core/docker/volumes/volumes';
import { EXERCISE_ORDER } from '../../core/model/exercise-steps';
import { errorMessage } from '../../core/model/failure';
import type { ExerciseProgress, TopologySnapshot } from '../../core/model/snapshot';
import type { Diagnoser } from '../../core/monitor/diagnoser';
import { writeExercise } from '../../core/monitor/listing/exercise-records';
import type { Store } from '../../core/monitor/store';
import type { TopologySource } from '../../core/monitor/topology-source';
import { readExerciseRecord } from '../../core/stored/exercise-records';
import { finishExercises } from './finish-exercises';
import { flushTranscripts, type Monitor } from './transcript';

export interface Exercise {
  readonly topology: TopologySnapshot;
  readonly progress: ExerciseProgress;
}

/** How far each exercise has got, or had got when it was ended. @throws Failure */
export async function listExercises(engine: Engine, store: Store): Promise<Exercise[]> {
  const found = new Map<string, Exercise>();
  for (const { labels } of await listTopologyVolumes(engine)) {
    const topology = store.get(labels[LABEL.topology] ?? '');
    const progress = readExerciseRecord(labels[LABEL.exercise]);
    if (
      topology &&
      typeof progress === 'object' &&
      progress.done > (found.get(topology.id)?.progress.done ?? -1)
    )
      found.set(topology.id, { topology, progress });
  }
  return EXERCISE_ORDER.flatMap((shape) =>
    [...found.values()].filter(({ progress }) => progress.shape === shape),
  );
}

/** Writes the progress that this process sees to the engine, with the replies that show why a step was ticked. */
export class ExerciseVolumes {
  readonly #monitor: Monitor;
  #writing: Promise<void> = Promise.resolve();
  readonly dispose: () => void;

  /** @param onStep records the evidence of a topology whose progress has been written */
  constructor(
    monitor: Monitor & TopologySource,
    diagnostics: Diagnoser,
    onStep: (topologyId: string) => Promise<void>,
  ) {
    this.#monitor = monitor;
    const stopWriting = monitor.store.onProgress((id) => {
      const topology = monitor.store.get(id);
      this.#writing = this.#writing
        .then(async () => {
          if (!topology?.exercise || !monitor.store.get(id)) return;
          await writeExercise(await monitor.connect(), topology, topology.exercise);
          await onStep(id);
        })
        .catch((error: unknown) => monitor.log.warn(`progress of an exercise: ${errorMessage(error)}`));
    });
    const stopFinishing = finishExercises(monitor, diagnostics);
    this.dispose = () => {
      stopWriting();
      stopFinishing();
    };
  }

  /** Resolves when everything is written. */
  async flush(): Promise<void> {
    await this.#writing;
    await flushTranscripts(this.#monitor);
  }
}
