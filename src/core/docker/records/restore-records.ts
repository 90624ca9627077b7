/**
 * While a restore or an import replaces the data of a topology, an empty volume says so. Nothing else would show that the
 * data is incomplete if the process dies.
 */

import { randomUUID } from 'node:crypto';
import type { TopologySnapshot, UnfinishedRestore } from '../../model/snapshot';
import { isRecord, parseJson } from '../../model/util/json';
import { readLegacyClientLockoutRecord } from '../../stored/change-note';
import { buildTopologyLabels, LABEL } from '../../stored/labels';
import type { VolumeRow } from '../../stored/node-volumes';
import type { Engine } from '../engine';
import {
  createVolume,
  hasVolume,
  listVolumesWithLabel,
  removeVolume,
  volumesWithLabel,
} from '../volumes/volumes';

export const RESTORE_VOLUME_PREFIX = 'redis-topology-lab-restore-';

export interface RestoreRecord extends UnfinishedRestore {
  readonly topology: string;
  /** When it began, ms since 1970. */
  readonly at: number;
  /** The lease of the process that is at work; undefined once it has given up. */
  readonly creator: string | undefined;
}

type OwningTopology = Pick<TopologySnapshot, 'id' | 'name' | 'topologyFileId' | 'origin'>;

async function writeRecord(
  engine: Engine,
  owner: OwningTopology,
  content: Omit<RestoreRecord, 'volume'>,
): Promise<RestoreRecord> {
  const volume = RESTORE_VOLUME_PREFIX + randomUUID().slice(0, 8);
  const { id: topology, name, topologyFileId: file, origin } = owner;
  const labels = {
    // With these, it is removed with the topology.
    ...(origin === 'created' && buildTopologyLabels({ topology, name, file })),
    [LABEL.restoreRecord]: JSON.stringify(content),
  };
  await createVolume(engine, { name: volume, labels });
  return { ...content, volume };
}

/** Call before any data is deleted. @throws Failure */
export const writeRestoreRecord = (
  engine: Engine,
  owner: OwningTopology,
  details: Pick<RestoreRecord, 'source' | 'backup' | 'at' | 'creator'>,
): Promise<RestoreRecord> => writeRecord(engine, owner, { ...details, topology: owner.id });

/** Records that this process has given up, unless another has replaced the data since. @throws Failure */
export async function markRestoreRecordAbandoned(
  engine: Engine,
  owner: OwningTopology,
  { volume, ...content }: RestoreRecord,
): Promise<void> {
  if (!(await hasVolume(engine, volume))) return;
  await writeRecord(engine, owner, { ...content, creator: undefined });
  await removeVolume(engine, volume);
}

/** Call when a topology has all of the new data, which settles earlier attempts too. @throws Failure */
export async function removeRestoreRecords(engine: Engine, topologyId: string): Promise<void> {
  for (const { topology, volume } of await readRestoreRecords(engine))
    if (topology === topologyId) await removeVolume(engine, volume);
}

/** Oldest first. @throws Failure */
export async function readRestoreRecords(engine: Engine): Promise<RestoreRecord[]> {
  return restoreRecordsIn(await listVolumesWithLabel(engine, LABEL.restoreRecord));
}

/** Oldest first. */
export function restoreRecordsIn(volumes: readonly VolumeRow[]): RestoreRecord[] {
  return volumesWithLabel(volumes, LABEL.restoreRecord)
    .flatMap(({ name, labels }) => parseRecord(name, labels[LABEL.restoreRecord]) ?? [])
    .sort((a, b) => a.at - b.at);
}

/** Anyone can write labels, so an invalid one yields undefined, never an error. */
function parseRecord(volume: string, json = ''): RestoreRecord | undefined {
  const value = parseJson(json);
  if (!isRecord(value) || readLegacyClientLockoutRecord(json)) return undefined;
  const { topology, source, at, backup, creator } = value;
  if (typeof topology !== 'string' || typeof source !== 'string' || typeof at !== 'number') return undefined;
  return { volume, topology, source, at, backup: optionalString(backup), creator: optionalString(creator) };
}

const optionalString = (value: unknown): string | undefined =>
  typeof value === 'string' ? value : undefined;
