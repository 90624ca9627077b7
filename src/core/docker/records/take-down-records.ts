/**
 * Keeps the records of topologies/start-stop in the labels of empty volumes, so that any later process can finish or undo what
 * this one began.
 */

import { createHash } from 'node:crypto';
import type { TakeDownRecord } from '../../model/copies/take-down-record';
import type { TopologySnapshot } from '../../model/snapshot';
import { parseJson } from '../../model/util/json';
import { isTakeDownRecord } from '../../stored/take-down-record';
import type { Engine } from '../engine';
import { LABEL } from '../labels';
import { listTakeDownVolumes, removeVolume } from '../volumes/volumes';
import { writeRecordVolume } from './record-volumes';

/** A node has at most one record of each kind. */
const volumeOf = ({ kind, node }: TakeDownRecord): string =>
  `redis-topology-lab-${kind}-${createHash('sha256').update(node).digest('hex').slice(0, 16)}`;

/** Replaces an earlier record of the same kind about that node. @throws Failure */
export const writeTakeDownRecord = (
  engine: Engine,
  topology: TopologySnapshot,
  record: TakeDownRecord,
): Promise<void> => writeRecordVolume(engine, topology, volumeOf(record), record);

/** @throws Failure */
export const removeTakeDownRecord = (engine: Engine, record: TakeDownRecord): Promise<void> =>
  removeVolume(engine, volumeOf(record));

/**
 * @param containers ids of containers whose consents count too, whichever id their topology had
 * @throws Failure
 */
export async function readTakeDownRecords(
  engine: Engine,
  topologyId: string,
  containers: readonly string[] = [],
): Promise<TakeDownRecord[]> {
  const volumes = await listTakeDownVolumes(engine);
  return volumes
    .map(({ labels }) => parseJson(labels[LABEL.takeDown] ?? ''))
    .filter(isTakeDownRecord)
    .filter(
      (one) =>
        one.topology === topologyId || (one.kind === 'consent' && containers.includes(one.container ?? '')),
    );
}
