import type { Engine } from '../../core/docker/engine';
import { createRecordVolume, type TopologyIdentity } from '../../core/docker/volumes/record-volume';
import { Failure } from '../../core/model/failure';
import { text } from '../../core/model/text';
import { type ExerciseNote, type ExerciseProgress, keyOfNote } from '../../core/stored/exercise-progress';
import { readStoredExercise, type StoredExercise } from '../../core/stored/exercise-records';
import { LABEL } from '../../core/stored/labels';
import type { VolumeRow } from '../../core/stored/node-volumes';
import { packRecords } from '../../core/stored/records';

export type ExerciseRecord = ExerciseProgress | 'ended';

/**
 * Records progress in the label of an empty volume, which is removed with the topology. Labels cannot change, so each
 * record has its own volume. The furthest one counts, and of those the latest, so windows need no lock.
 * @throws Failure
 */
export function writeExercise(
  engine: Engine,
  topology: TopologyIdentity,
  record: ExerciseRecord,
): Promise<void> {
  const value = record === 'ended' ? record : `${record.shape}-${record.done}`;
  const nodes = record === 'ended' ? {} : (record.copiedKeys ?? {});
  const copies = Object.keys(nodes).length > 0 ? { at: Date.now(), nodes } : undefined;
  return createRecordVolume(engine, topology, copies ? `${value}-${copies.at}` : value, {
    [LABEL.exercise]: value,
    ...(copies && { [LABEL.copiedKeys]: JSON.stringify(copies) }),
  });
}

/** Of two notes with one key, the engine keeps the first. @throws Failure */
export async function writeExerciseNote(
  engine: Engine,
  topology: TopologyIdentity,
  note: ExerciseNote,
): Promise<void> {
  await createRecordVolume(engine, topology, keyOfNote(note), {
    [LABEL.exerciseNote]: packExerciseNote(note),
  });
}

/** @throws Failure if it does not fit into a label */
export function packExerciseNote(note: ExerciseNote): string {
  const packed = packRecords([note]);
  if (packed) return packed;
  throw new Failure(text('The exercise is too large to be stored'), {
    next: text('Shorten its texts, or split it into two.'),
  });
}

/** The stored exercise of each topology that has any of these volumes, with the topology's id. */
export const exercisesIn = (volumes: readonly VolumeRow[]): [string, StoredExercise][] =>
  [...Map.groupBy(volumes, ({ labels }) => labels[LABEL.topology] ?? '')].map(([id, topologyVolumes]) => [
    id,
    readStoredExercise(topologyVolumes.map(({ labels }) => labels)),
  ]);
