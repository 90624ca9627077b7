import { hash } from 'node:crypto';
import type { TopologySnapshot } from '../../model/snapshot';
import { parseJson } from '../../model/util/json';
import type { Engine } from '../engine';
import { LABEL, writeTopologyLabels } from '../labels';
import { createVolume, listTakeDownVolumes, removeVolume } from '../volumes/volumes';

/** Keeps a record in the label of an empty volume. Labels cannot change, so an earlier volume is replaced. @throws Failure */
export async function writeRecordVolume(
  engine: Engine,
  { id: topology, name, file, origin }: TopologySnapshot,
  volume: string,
  record: object,
): Promise<void> {
  await removeVolume(engine, volume);
  const labels = {
    ...(origin === 'created' && writeTopologyLabels({ topology, name, file })),
    [LABEL.takeDown]: JSON.stringify(record),
  };
  await createVolume(engine, { name: volume, labels });
}

/** The records of all kinds and topologies, unchecked: anyone can write labels. @throws Failure */
export const readRecordVolumes = async (engine: Engine): Promise<unknown[]> =>
  (await listTakeDownVolumes(engine)).map(({ labels }) => parseJson(labels[LABEL.takeDown]));

/** A node has at most one record of each kind. */
export const volumeAbout = (kind: string, node: string): string =>
  `redis-topology-lab-${kind}-${hash('sha256', node).slice(0, 16)}`;
