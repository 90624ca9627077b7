import type { TopologySnapshot } from '../../model/snapshot';
import { buildTopologyLabels } from '../../stored/labels';
import type { VolumeRow } from '../../stored/node-volumes';
import type { Engine } from '../engine';
import { createVolume } from './volumes';

export type TopologyIdentity = Pick<TopologySnapshot, 'id' | 'name'>;

/** Creates an empty volume with these labels, which is removed with the topology. */
export const createTopologyRecordVolume = (
  engine: Engine,
  { id, name }: TopologyIdentity,
  suffix: string,
  labels: VolumeRow['labels'],
) =>
  createVolume(engine, {
    name: `${name}-${id.slice(0, 8)}-${suffix}`,
    labels: { ...buildTopologyLabels({ topology: id, name }), ...labels },
  });
