/** Keeps the records of core/model/copies/stop-record.ts in the labels of empty volumes. */

import type { StopPositionRecord } from '../../model/copies/stop-record';
import type { NodeSnapshot, TopologySnapshot } from '../../model/snapshot';
import { LABEL } from '../../stored/labels';
import { isStopPositionRecord } from '../../stored/stop-record';
import { listAllContainers } from '../containers/list-containers';
import type { Engine } from '../engine';
import { removeVolume } from '../volumes/volumes';
import {
  listRecordVolumes,
  readRecordsInVolumes,
  recordVolumeNameFor,
  writeRecordVolume,
} from './record-volumes';

/** Replaces the earlier record about that node. @throws Failure */
export const writeStopPositionRecord = (
  engine: Engine,
  topology: TopologySnapshot,
  record: StopPositionRecord,
): Promise<void> =>
  writeRecordVolume(engine, topology, recordVolumeNameFor('position', record.node), {
    kind: 'position',
    ...record,
  });

/** The records of all topologies, because a discovered one may change its id while it is stopped. @throws Failure */
export async function readStopPositionRecords(engine: Engine): Promise<StopPositionRecord[]> {
  return (await readRecordsInVolumes(engine)).filter(isStopPositionRecord);
}

/**
 * Removes the records about these nodes of discovered topologies, and about the user's containers that are gone. Those about our
 * own nodes go with their topology.
 * @throws Failure
 */
export async function removeDiscoveredStopPositionRecords(
  engine: Engine,
  nodes: readonly NodeSnapshot[],
): Promise<void> {
  const records = (await listRecordVolumes(engine))
    .filter(({ labels }) => labels[LABEL.topology] === undefined)
    .map(({ record }) => record)
    .filter(isStopPositionRecord);
  const rows = records.length > 0 ? await listAllContainers(engine) : [];
  for (const record of records)
    if (
      nodes.some(({ id, container }) => id === record.node || container?.id === record.container) ||
      !rows.some(({ facts }) => facts.id === record.container)
    )
      await removeVolume(engine, recordVolumeNameFor('position', record.node));
}
