/**
 * Keeps the records of topologies/start-stop in the labels of empty volumes, so that any later process can finish or undo what
 * this one began.
 */

import type { NodeShutdownRecord } from '../../model/copies/shutdown-record';
import type { PausedSentinelsRecord } from '../../model/observed/sentinel-pause';
import type { TopologySnapshot } from '../../model/snapshot';
import { isRecord, isStringArray } from '../../model/util/json';
import { isShutdownRecord } from '../../stored/shutdown-record';
import type { Engine } from '../engine';
import { removeVolume } from '../volumes/volumes';
import { readRecordsInVolumes, recordVolumeNameFor, writeRecordVolume } from './record-volumes';

/** Replaces an earlier record of the same kind about that node. @throws Failure */
export const writeShutdownRecord = (
  engine: Engine,
  topology: TopologySnapshot,
  record: NodeShutdownRecord,
): Promise<void> =>
  writeRecordVolume(engine, topology, recordVolumeNameFor(record.kind, record.node), record);

/** @throws Failure */
export const removeShutdownRecord = (engine: Engine, record: NodeShutdownRecord): Promise<void> =>
  removeVolume(engine, recordVolumeNameFor(record.kind, record.node));

/**
 * @param containers ids of containers whose consents count too, whichever id their topology had
 * @throws Failure
 */
export async function readShutdownRecords(
  engine: Engine,
  topologyId: string,
  containers: readonly string[] = [],
): Promise<NodeShutdownRecord[]> {
  return (await readRecordsInVolumes(engine))
    .filter(isShutdownRecord)
    .filter(
      (one) =>
        one.topology === topologyId || (one.kind === 'consent' && containers.includes(one.container ?? '')),
    );
}

/** A pause of sentinels is recorded, so that a later process can end it safely. */
const pauseVolumeNameOf = ({ sentinels: [first = ''] }: PausedSentinelsRecord): string =>
  `redis-topology-lab-pause-${first.slice(0, 16)}`;

/** Replaces the record of the last pause, which is still there after a manual `docker unpause`. @throws Failure */
export const writeSentinelPause = (
  engine: Engine,
  topology: TopologySnapshot,
  pause: PausedSentinelsRecord,
): Promise<void> => writeRecordVolume(engine, topology, pauseVolumeNameOf(pause), pause);

/** @throws Failure */
export const removeSentinelPause = (engine: Engine, pause: PausedSentinelsRecord): Promise<void> =>
  removeVolume(engine, pauseVolumeNameOf(pause));

/** @throws Failure */
export async function readSentinelPauses(
  engine: Engine,
  { nodes, shape }: TopologySnapshot,
): Promise<PausedSentinelsRecord[]> {
  if (shape !== 'sentinel') return [];
  return (await readRecordsInVolumes(engine))
    .filter(isSentinelPause)
    .filter(({ sentinels }) => nodes.some(({ container }) => container && sentinels.includes(container.id)));
}

/** Anyone can write labels. */
const isSentinelPause = (value: unknown): value is PausedSentinelsRecord =>
  isRecord(value) &&
  value.kind === 'pause' &&
  [value.sentinels, value.stopped, [value.master, value.masterStartedAt]].every(isStringArray);
