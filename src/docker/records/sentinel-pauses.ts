/** Keeps a pause of sentinels in the label of an empty volume, so that a later process can end it safely. */

import type { SentinelPause } from '../../domain/model/observed/sentinel-pause';
import type { TopologySnapshot } from '../../domain/model/snapshot';
import { isRecord, isStrings, parseJson } from '../../domain/model/util/json';
import type { Engine } from '../engine';
import { LABEL, writeTopologyLabels } from '../labels';
import { createVolume, listTakeDownVolumes, removeVolume } from '../volumes/volumes';

const volumeOf = ({ sentinels: [first = ''] }: SentinelPause): string =>
  `redis-topology-lab-pause-${first.slice(0, 16)}`;

/** @throws Failure */
export async function writeSentinelPause(
  engine: Engine,
  { id: topology, name, file, origin }: TopologySnapshot,
  pause: SentinelPause,
): Promise<void> {
  // After a manual `docker unpause`, the last pause's volume is still there. Its labels cannot change, so we replace it.
  await removeSentinelPause(engine, pause);
  const labels = {
    ...(origin === 'created' && writeTopologyLabels({ topology, name, file })),
    [LABEL.takeDown]: JSON.stringify(pause),
  };
  await createVolume(engine, { name: volumeOf(pause), labels });
}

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
