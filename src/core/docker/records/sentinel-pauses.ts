/** Keeps a pause of sentinels in the label of an empty volume, so that a later process can end it safely. */

import type { SentinelPause } from '../../model/observed/sentinel-pause';
import type { TopologySnapshot } from '../../model/snapshot';
import { isRecord, isStrings, parseJson } from '../../model/util/json';
import type { Engine } from '../engine';
import { LABEL } from '../labels';
import { listTakeDownVolumes, removeVolume } from '../volumes/volumes';
import { writeRecordVolume } from './record-volumes';

const volumeOf = ({ sentinels: [first = ''] }: SentinelPause): string =>
  `redis-topology-lab-pause-${first.slice(0, 16)}`;

/** Replaces the record of the last pause, which is still there after a manual `docker unpause`. @throws Failure */
export const writeSentinelPause = (
  engine: Engine,
  topology: TopologySnapshot,
  pause: SentinelPause,
): Promise<void> => writeRecordVolume(engine, topology, volumeOf(pause), pause);

/** @throws Failure */
export const removeSentinelPause = (engine: Engine, pause: SentinelPause): Promise<void> =>
  removeVolume(engine, volumeOf(pause));

/** @throws Failure */
export async function readSentinelPauses(
  engine: Engine,
  { nodes, shape }: TopologySnapshot,
): Promise<SentinelPause[]> {
  if (shape !== 'sentinel') return [];
  return (await listTakeDownVolumes(engine))
    .map(({ labels }) => parseJson(labels[LABEL.takeDown] ?? ''))
    .filter(isSentinelPause)
    .filter(({ sentinels }) => nodes.some(({ container }) => container && sentinels.includes(container.id)));
}

/** Anyone can write labels. */
const isSentinelPause = (value: unknown): value is SentinelPause =>
  isRecord(value) &&
  value.kind === 'pause' &&
  [value.sentinels, value.stopped, [value.master, value.masterStartedAt]].every(isStrings);
