import type { TopologySnapshot } from '../../core/model/snapshot';
import { Emitter } from '../../core/model/util/emitter';
import type { SnapshotAnnotator } from '../../core/monitor/snapshot-annotator';
import type { TopologyStore } from '../../core/monitor/store';
import { mergeExerciseProgress } from '../../core/stored/exercise-progress';
import type { VolumeRow } from '../../core/stored/node-volumes';
import { advanceExercise } from '../goals/progress';
import { type ExerciseProgressRecord, storedExercisesInVolumes } from './exercise-records';
import { withExerciseManualMode } from './manual-mode';

/** Keeps the progress of the exercises on an engine, and adds it to the snapshots in the engine's store. */
class ExerciseTracker implements SnapshotAnnotator {
  readonly #progressByTopologyId = new Map<string, ExerciseProgressRecord>();
  readonly #progressEmitter = new Emitter<TopologySnapshot>();
  /** Reports a topology whose nodes' answers have changed the progress of its exercise. */
  readonly onProgress = this.#progressEmitter.subscribe;

  constructor(private readonly store: TopologyStore) {}

  /** Lists the volumes only if any of these topologies may be an exercise. */
  async readRecords(
    topologyIds: readonly string[],
    listVolumes: () => Promise<readonly VolumeRow[]>,
  ): Promise<void> {
    const knownTopologies = topologyIds.map((id) => this.store.get(id));
    if (knownTopologies.every((topology) => topology && !topology.exercise)) return;
    for (const [id, { progress, isEnded }] of storedExercisesInVolumes(await listVolumes())) {
      const record = isEnded ? 'ended' : progress;
      if (record) this.addRecord(id, record);
    }
  }

  /** Converting a topology to another shape ends its exercise. */
  annotate(topology: TopologySnapshot): TopologySnapshot {
    const record = this.#progressByTopologyId.get(topology.id);
    if (!record) return topology;
    const exercise = record !== 'ended' && record.shape === topology.shape ? record : undefined;
    return withExerciseManualMode({ ...topology, exercise });
  }

  /** Ticks the steps that the servers have reached. */
  annotateAfterPoll(topology: TopologySnapshot): TopologySnapshot {
    const progress = topology.exercise && advanceExercise(topology.exercise, topology);
    if (progress) this.#progressByTopologyId.set(topology.id, progress);
    const annotated = this.annotate(topology);
    if (progress !== topology.exercise) this.#progressEmitter.emit(annotated);
    return annotated;
  }

  /** Adds to what is known of an exercise. Its topology may be listed later. */
  addRecord(id: string, record: ExerciseProgressRecord): void {
    const existingRecord = this.#progressByTopologyId.get(id);
    if (existingRecord === 'ended') return;
    const mergedRecord =
      existingRecord && record !== 'ended' ? mergeExerciseProgress(existingRecord, record) : record;
    if (mergedRecord === existingRecord) return;
    this.#progressByTopologyId.set(id, mergedRecord);
    this.store.annotateAgain(id);
  }

  completeLastStep(id: string): void {
    const exercise = this.store.get(id)?.exercise;
    if (!exercise) return;
    this.addRecord(id, { ...exercise, done: exercise.done + 1 });
    const topology = this.store.get(id);
    if (topology) this.#progressEmitter.emit(topology);
  }
}

const trackers = new WeakMap<TopologyStore, ExerciseTracker>();

/** The one tracker of a store. */
export function exerciseTrackerOf(store: TopologyStore): ExerciseTracker {
  const tracker = trackers.get(store) ?? new ExerciseTracker(store);
  trackers.set(store, tracker);
  return tracker;
}
