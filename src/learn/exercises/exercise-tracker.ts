import type { TopologySnapshot } from '../../core/model/snapshot';
import { Emitter } from '../../core/model/util/emitter';
import type { SnapshotAnnotator } from '../../core/monitor/snapshot-annotator';
import type { Store } from '../../core/monitor/store';
import { mergeProgress } from '../../core/stored/exercise-progress';
import type { VolumeRow } from '../../core/stored/node-volumes';
import { advanceExercise } from '../goals/progress';
import { type ExerciseRecord, exercisesIn } from './exercise-records';
import { withManualMode } from './manual-mode';

/** Keeps the progress of the exercises on an engine, and adds it to the snapshots in the engine's store. */
class ExerciseTracker implements SnapshotAnnotator {
  readonly #records = new Map<string, ExerciseRecord>();
  readonly #progressed = new Emitter<TopologySnapshot>();
  /** Reports a topology whose nodes' answers have changed the progress of its exercise. */
  readonly onProgress = this.#progressed.subscribe;

  constructor(private readonly store: Store) {}

  /** Lists the volumes only if any of these topologies may be an exercise. */
  async readRecords(
    topologyIds: readonly string[],
    listVolumes: () => Promise<readonly VolumeRow[]>,
  ): Promise<void> {
    const knownTopologies = topologyIds.map((id) => this.store.get(id));
    if (knownTopologies.every((topology) => topology && !topology.exercise)) return;
    for (const [id, { progress, isEnded }] of exercisesIn(await listVolumes())) {
      const record = isEnded ? 'ended' : progress;
      if (record) this.addRecord(id, record);
    }
  }

  /** Converting a topology to another shape ends its exercise. */
  annotate(topology: TopologySnapshot): TopologySnapshot {
    const record = this.#records.get(topology.id);
    if (!record) return topology;
    const exercise = record !== 'ended' && record.shape === topology.shape ? record : undefined;
    return withManualMode({ ...topology, exercise });
  }

  /** Ticks the steps that the servers have reached. */
  annotateAnswers(topology: TopologySnapshot): TopologySnapshot {
    const progress = topology.exercise && advanceExercise(topology.exercise, topology);
    if (progress) this.#records.set(topology.id, progress);
    const annotated = this.annotate(topology);
    if (progress !== topology.exercise) this.#progressed.emit(annotated);
    return annotated;
  }

  /** Adds to what is known of an exercise. Its topology may be listed later. */
  addRecord(id: string, record: ExerciseRecord): void {
    const knownRecord = this.#records.get(id);
    if (knownRecord === 'ended') return;
    const mergedRecord = knownRecord && record !== 'ended' ? mergeProgress(knownRecord, record) : record;
    if (mergedRecord === knownRecord) return;
    this.#records.set(id, mergedRecord);
    this.store.annotateAgain(id);
  }

  tickLastStep(id: string): void {
    const exercise = this.store.get(id)?.exercise;
    if (!exercise) return;
    this.addRecord(id, { ...exercise, done: exercise.done + 1 });
    const topology = this.store.get(id);
    if (topology) this.#progressed.emit(topology);
  }
}

const trackers = new WeakMap<Store, ExerciseTracker>();

/** The one tracker of a store. */
export function exerciseTrackerOf(store: Store): ExerciseTracker {
  const tracker = trackers.get(store) ?? new ExerciseTracker(store);
  trackers.set(store, tracker);
  return tracker;
}
