import { hash } from 'node:crypto';
import type { TopologySnapshot } from '../../model/snapshot';
import { parseJson } from '../../model/util/json';
import { buildTopologyLabels, LABEL } from '../../stored/labels';
import type { VolumeRow } from '../../stored/node-volumes';
import type { Engine } from '../engine';
import { createVolume, listVolumesWithLabel, removeVolume } from '../volumes/volumes';

/** Keeps a record in the label of an empty volume. Labels cannot change, so an earlier volume is replaced. @throws Failure */
export async function writeRecordVolume(
  engine: Engine,
  { id: topology, name, topologyFileId: file, origin }: TopologySnapshot,
  volume: string,
  record: object,
): Promise<void> {
  await removeVolume(engine, volume);
  const labels = {
    ...(origin === 'created' && buildTopologyLabels({ topology, name, file })),
    [LABEL.takeDown]: JSON.stringify(record),
  };
  await createVolume(engine, { name: volume, labels });
}

/** The volumes with records of all kinds and topologies. The records are unchecked: anyone can write labels. @throws Failure */
export async function listRecordVolumes(
  engine: Engine,
): Promise<(VolumeRow & { readonly record: unknown })[]> {
  const volumes = await listVolumesWithLabel(engine, LABEL.takeDown);
  return volumes.map((volume) => ({ ...volume, record: parseJson(volume.labels[LABEL.takeDown]) }));
}

/** Only the records of {@link listRecordVolumes}. @throws Failure */
export const readRecordsInVolumes = async (engine: Engine): Promise<unknown[]> =>
  (await listRecordVolumes(engine)).map(({ record }) => record);

/** A node has at most one record of each kind. */
export const recordVolumeNameFor = (kind: string, node: string): string =>
  `redis-topology-lab-${kind}-${hash('sha256', node).slice(0, 16)}`;
