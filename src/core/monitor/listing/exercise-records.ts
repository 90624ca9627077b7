import type { ContainerRow } from '../../docker/containers/container-row';
import type { Engine } from '../../docker/engine';
import { createVolume } from '../../docker/volumes/volumes';
import { type ExerciseNote, keyOfNote } from '../../model/exercise-progress';
import { Failure } from '../../model/failure';
import type { TopologySnapshot } from '../../model/snapshot';
import { text } from '../../model/text';
import { readStoredExercise, type StoredExercise } from '../../stored/exercise-records';
import { LABEL, writeTopologyLabels } from '../../stored/labels';
import type { VolumeRow } from '../../stored/node-volumes';
import { packRecords } from '../../stored/records';
import type { ExerciseRecord, Store } from '../store';

type TopologyIdentity = Pick<TopologySnapshot, 'id' | 'name'>;

/** Creates an empty volume with these labels, which is removed with the topology. */
export const createRecordVolume = (
  engine: Engine,
  { id, name }: TopologyIdentity,
  suffix: string,
  labels: VolumeRow['labels'],
) =>
  createVolume(engine, {
    name: `${name}-${id.slice(0, 8)}-${suffix}`,
    labels: { ...writeTopologyLabels({ topology: id, name }), ...labels },
  });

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

/** Puts the engine's records into the store, if any of these containers may belong to an exercise. @throws Failure */
export async function readExercises(
  listVolumes: () => Promise<readonly VolumeRow[]>,
  store: Store,
  rows: readonly ContainerRow[],
): Promise<void> {
  const storedTopologies = rows.flatMap(({ labels }) => (labels ? [store.get(labels.topology)] : []));
  if (storedTopologies.every((topology) => topology && !topology.exercise)) return;
  for (const [id, { progress, isEnded }] of exercisesIn(await listVolumes())) {
    const record = isEnded ? 'ended' : progress;
    if (record) store.setExercise(id, record);
  }
}
