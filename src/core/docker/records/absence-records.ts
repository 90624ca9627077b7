/**
 * Keeps what a later process needs to bring back a container that we have paused or isolated, in the labels of empty volumes.
 * They go by the container, because the id of a discovered node can change while it is away.
 */

import * as z from 'zod/mini';
import type { TopologySnapshot } from '../../model/snapshot';
import { listAllContainers } from '../containers/list-containers';
import type { Engine } from '../engine';
import { removeVolume } from '../volumes/volumes';
import { readRecordsInVolumes, writeRecordVolume } from './record-volumes';

const freezeSchema = z.object({
  kind: z.literal('freeze'),
  container: z.string(),
  /** The id of an exec that was frozen with the server. Once it has ended, somebody else has unpaused the container. */
  exec: z.string(),
  /** The id of the server's client that paused its writes. */
  client: z.string(),
  /** Its reply to INFO ALL, after which it applied no write. */
  info: z.record(z.string(), z.string()),
});

const isolationSchema = z.object({
  kind: z.literal('isolation'),
  container: z.string(),
  /** The networks that it was taken from. */
  networks: z.array(
    z.object({ name: z.string(), address: z.optional(z.string()), aliases: z.array(z.string()) }),
  ),
});

/** Anyone can write labels. */
const pauseOrIsolationSchema = z.union([freezeSchema, isolationSchema]);

export type PausedContainerRecord = z.infer<typeof freezeSchema>;

export type PauseOrIsolationRecord = z.infer<typeof pauseOrIsolationSchema>;

const volumeNameOf = ({ kind, container }: PauseOrIsolationRecord): string =>
  `redis-topology-lab-${kind}-${container.slice(0, 16)}`;

/** Replaces an earlier record of that kind about the container. @throws Failure */
export const writePauseOrIsolationRecord = (
  engine: Engine,
  topology: TopologySnapshot,
  record: PauseOrIsolationRecord,
): Promise<void> => writeRecordVolume(engine, topology, volumeNameOf(record), record);

/** @throws Failure */
export const removePauseOrIsolationRecord = (engine: Engine, record: PauseOrIsolationRecord): Promise<void> =>
  removeVolume(engine, volumeNameOf(record));

/** @throws Failure */
export async function readPauseAndIsolationRecords(engine: Engine): Promise<PauseOrIsolationRecord[]> {
  return (await readRecordsInVolumes(engine)).flatMap(
    (record) => pauseOrIsolationSchema.safeParse(record).data ?? [],
  );
}

/** Removes the records of containers that are gone, and of pauses that are over. @throws Failure */
export async function removeStalePauseAndIsolationRecords(engine: Engine): Promise<void> {
  const records = await readPauseAndIsolationRecords(engine);
  const rows = records.length > 0 ? await listAllContainers(engine) : [];
  for (const record of records) {
    const state = rows.find(({ facts }) => facts.id === record.container)?.facts.state;
    if (state === undefined || (record.kind === 'freeze' && state !== 'paused'))
      await removePauseOrIsolationRecord(engine, record);
  }
}
