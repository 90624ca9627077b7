/**
 * Keeps the records of topologies/start-stop in the labels of empty volumes, so that any later process can finish or undo what
 * this one began.
 */

import type { TakeDownRecord } from '../../model/copies/take-down-record';
import type { SentinelPause } from '../../model/observed/sentinel-pause';
import type { TopologySnapshot } from '../../model/snapshot';
import { isRecord, isStringArray } from '../../model/util/json';
import { isTakeDownRecord } from '../../stored/take-down-record';
import type { Engine } from '../engine';
import { removeVolume } from '../volumes/volumes';
import { readRecordsInVolumes, recordVolumeNameFor, writeRecordVolume } from './record-volumes';

/** Replaces an earlier record of the same kind about that node. @throws Failure */
export const writeTakeDownRecord = (
  engine: Engine,
  topology: TopologySnapshot,
  record: TakeDownRecord,
): Promise<void> =>
  writeRecordVolume(engine, topology, recordVolumeNameFor(record.kind, record.node), record);

/** @throws Failure */
export const removeTakeDownRecord = (engine: Engine, record: TakeDownRecord): Promise<void> =>
  removeVolume(engine, recordVolumeNameFor(record.kind, record.node));

/**
 * @param containers ids of containers whose consents count too, whichever id their topology had
 * @throws Failure
 */
export async function readTakeDownRecords(
  engine: Engine,
  topologyId: string,
  containers: readonly string[] = [],
): Promise<TakeDownRecord[]> {
  return (await readRecordsInVolumes(engine))
    .filter(isTakeDownRecord)
    .filter(
      (one) =>
        one.topology === topologyId || (one.kind === 'consent' && containers.includes(one.container ?? '')),
    );
}

/** A pause of sentinels is recorded, so that a later process can end it safely. */
const pauseVolumeNameOf = ({ sentinels: [first = ''] }: SentinelPause): string =>
  `redis-topology-lab-pause-${first.slice(0, 16)}`;

/** Replaces the record of the last pause, which is still there after a manual `docker unpause`. @throws Failure */
export const writeSentinelPause = (
  engine: Engine,
  topology: TopologySnapshot,
  pause: SentinelPause,
): Promise<void> => writeRecordVolume(engine, topology, pauseVolumeNameOf(pause), pause);

/** @throws Failure */
export const removeSentinelPause = (engine: Engine, pause: SentinelPause): Promise<void> =>
  removeVolume(engine, pauseVolumeNameOf(pause));

/** @throws Failure */
export async function readSentinelPauses(
  engine: Engine,
  { nodes, shape }: TopologySnapshot,
): Promise<SentinelPause[]> {
  if (shape !== 'sentinel') return [];
  return (await readRecordsInVolumes(engine))
    .filter(isSentinelPause)
    .filter(({ sentinels }) => nodes.some(({ container }) => container && sentinels.includes(container.id)));
}

/** Anyone can write labels. */
const isSentinelPause = (value: unknown): value is SentinelPause =>
  isRecord(value) &&
  value.kind === 'pause' &&
  [value.sentinels, value.stopped, [value.master, value.masterStartedAt]].every(isStringArray);
