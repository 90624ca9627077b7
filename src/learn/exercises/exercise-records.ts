import type { Engine } from '../../core/docker/engine';
import { createTopologyRecordVolume, type TopologyIdentity } from '../../core/docker/volumes/record-volume';
import { Failure } from '../../core/model/failure';
import { text } from '../../core/model/text';
import {
  type ExerciseNote,
  type ExerciseProgress,
  exerciseNoteDedupKey,
} from '../../core/stored/exercise-progress';
import { readStoredExercise, type StoredExercise } from '../../core/stored/exercise-records';
import { LABEL } from '../../core/stored/labels';
import type { VolumeRow } from '../../core/stored/node-volumes';
import { packRecordsForLabel } from '../../core/stored/records';

export type ExerciseProgressRecord = ExerciseProgress | 'ended';

/**
 * Records progress in the label of an empty volume, which is removed with the topology. Labels cannot change, so each
 * record has its own volume. The furthest one counts, and of those the latest, so windows need no lock.
 * @throws Failure
 */
export function writeExerciseProgress(
  engine: Engine,
  topology: TopologyIdentity,
  record: ExerciseProgressRecord,
): Promise<void> {
  const progressLabel = record === 'ended' ? record : `${record.shape}-${record.done}`;
  const copiedKeysByNode = record === 'ended' ? {} : (record.copiedKeys ?? {});
  const copiedKeysRecord =
    Object.keys(copiedKeysByNode).length > 0 ? { at: Date.now(), nodes: copiedKeysByNode } : undefined;
  return createTopologyRecordVolume(
    engine,
    topology,
    copiedKeysRecord ? `${progressLabel}-${copiedKeysRecord.at}` : progressLabel,
    {
      [LABEL.exercise]: progressLabel,
      ...(copiedKeysRecord && { [LABEL.copiedKeys]: JSON.stringify(copiedKeysRecord) }),
    },
  );
}

/** Of two notes with one key, the engine keeps the first. @throws Failure */
export async function writeExerciseNoteVolume(
  engine: Engine,
  topology: TopologyIdentity,
  note: ExerciseNote,
): Promise<void> {
  await createTopologyRecordVolume(engine, topology, exerciseNoteDedupKey(note), {
    [LABEL.exerciseNote]: packExerciseNoteOrThrow(note),
  });
}

/** @throws Failure if it does not fit into a label */
export function packExerciseNoteOrThrow(note: ExerciseNote): string {
  const packed = packRecordsForLabel([note]);
  if (packed) return packed;
  throw new Failure(text('The exercise is too large to be stored'), {
    next: text('Shorten its texts, or split it into two.'),
  });
}

/** The stored exercise of each topology that has any of these volumes, with the topology's id. */
export const storedExercisesInVolumes = (volumes: readonly VolumeRow[]): [string, StoredExercise][] =>
  [...Map.groupBy(volumes, ({ labels }) => labels[LABEL.topology] ?? '')].map(([id, topologyVolumes]) => [
    id,
    readStoredExercise(topologyVolumes.map(({ labels }) => labels)),
  ]);
