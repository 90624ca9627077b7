import type { Backup, BackupShard, UnreplicatedWritesSummary } from '../model/backup';
import { isNumber, isString, listOf, objectWith, optional, stringMatching } from '../model/util/guards';
import { isRecord, parseJson } from '../model/util/json';
import { LABEL } from './labels';
import { isShape, parseStoredSpec } from './spec';

const BACKUP_VERSION = 1;

/**
 * The labels of the volume that holds a backup's files. Without a record volume, they mean that the backup is
 * unfinished.
 */
export function backupFilesLabels(id: string, name: string, topology: string): Record<string, string> {
  return { [LABEL.saved]: id, [LABEL.backupName]: name, [LABEL.backupTopologyName]: topology };
}

/** The labels of the record volume, which is created last: it marks the backup as complete and describes it. */
export function backupRecordLabels(backup: Backup): Record<string, string> {
  const { id, name, topology } = backup;
  return {
    ...backupFilesLabels(id, name, topology.name),
    [LABEL.backupRecord]: JSON.stringify({ version: BACKUP_VERSION, ...backup }),
  };
}

/** Reads a backup record. Anyone can write labels, so incomplete or invalid ones yield undefined, never an error. */
export function readBackupLabel(labels: Readonly<Record<string, string>>): Backup | undefined {
  const id = labels[LABEL.saved];
  const record = parseJson(labels[LABEL.backupRecord]);
  if (id === undefined || !isRecord(record) || record.version !== BACKUP_VERSION || record.id !== id)
    return undefined;
  const { name, topology, shape, server, at, shards } = record;
  if (typeof name !== 'string' || typeof server !== 'string' || !isNumber(at)) return undefined;
  if (!isSourceTopology(topology) || !isShape(shape)) return undefined;
  if (!Array.isArray(shards) || shards.length === 0 || !shards.every(isShard)) return undefined;
  const spec = parseStoredSpec(JSON.stringify(record.spec), shape);
  const clusterShards = isNumber(record.clusterShards) ? record.clusterShards : undefined;
  const ownWrites = isUnreplicatedWritesSummary(record.ownWrites) ? record.ownWrites : undefined;
  return { id, name, topology, shape, spec, server, at, shards, clusterShards, ownWrites };
}

const isUnreplicatedWritesSummary = objectWith<UnreplicatedWritesSummary>({
  end: objectWith({ replicationId: isString, offset: isNumber }),
  after: listOf(objectWith({ offset: isNumber, node: isString, count: optional(isNumber) })),
  overflowedBacklog: optional(isNumber),
});

const isSourceTopology = objectWith<Backup['topology']>({ id: isString, name: isString });

const areSlotRanges = listOf((range) => Array.isArray(range) && range.length === 2 && range.every(isNumber));

const isShard = objectWith<BackupShard>({
  node: isString,
  // It becomes part of a path, so it must not contain a folder.
  file: stringMatching(/^(?!\.+$)[\w.-]+$/),
  keys: isNumber,
  bytes: isNumber,
  slots: optional(areSlotRanges),
  foreignSlots: optional(areSlotRanges),
});
