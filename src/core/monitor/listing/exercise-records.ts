import type { ContainerRow } from '../../docker/containers/container-row';
import type { Engine } from '../../docker/engine';
import { LABEL, writeTopologyLabels } from '../../docker/labels';
import { createVolume, type VolumeRow } from '../../docker/volumes/volumes';
import type { TopologySnapshot } from '../../model/snapshot';
import { parseCopies, readExerciseRecord } from '../../stored/exercise-records';
import type { ExerciseRecord, Store } from '../store';

/**
 * Records progress in the label of an empty volume, which is removed with the topology. Labels cannot change, so each
 * record has its own volume. The furthest one counts, and of those the latest, so windows need no lock.
 * @throws Failure
 */
export function writeExercise(
  engine: Engine,
  { id, name }: Pick<TopologySnapshot, 'id' | 'name'>,
  record: ExerciseRecord,
): Promise<void> {
  const value = record === 'ended' ? record : `${record.shape}-${record.done}`;
  const nodes = record === 'ended' ? {} : (record.copiedKeys ?? {});
  const copies = Object.keys(nodes).length > 0 ? { at: Date.now(), nodes } : undefined;
  return createVolume(engine, {
    name: `${name}-${id.slice(0, 8)}-${value}${copies ? `-${copies.at}` : ''}`,
    labels: {
      ...writeTopologyLabels({ topology: id, name }),
      [LABEL.exercise]: value,
      ...(copies && { [LABEL.copiedKeys]: JSON.stringify(copies) }),
    },
  });
}

/** Puts the engine's records into the store, if any of these containers may belong to an exercise. @throws Failure */
export async function readExercises(
  listVolumes: () => Promise<readonly VolumeRow[]>,
  store: Store,
  rows: readonly ContainerRow[],
): Promise<void> {
  const known = rows.flatMap(({ labels }) => (labels ? [store.get(labels.topology)] : []));
  if (known.every((topology) => topology && !topology.exercise)) return;
  const volumes = (await listVolumes()).map(({ labels }) => ({
    labels,
    ...parseCopies(labels[LABEL.copiedKeys]),
  }));
  // Of the records of one step, the store keeps the first.
  for (const { labels, nodes } of volumes.sort((a, b) => b.at - a.at)) {
    const record = readExerciseRecord(labels[LABEL.exercise]);
    if (record)
      store.setExercise(
        labels[LABEL.topology] ?? '',
        record === 'ended' ? record : { ...record, copiedKeys: nodes },
      );
  }
}
