import { randomUUID } from 'node:crypto';
import { Readable } from 'node:stream';
import type { Engine } from '../../core/docker/engine';
import { uploadFile } from '../../core/docker/files/file-streams';
import { createVolume } from '../../core/docker/volumes/volumes';
import { takeOperationLease } from '../../core/locks/operation-lease';
import type { BackupShard } from '../../core/model/backup';
import { causeOptionsOf, Failure, throwIfCancelled } from '../../core/model/failure';
import { serverSupports } from '../../core/model/images/server-capabilities';
import { joinNames } from '../../core/model/node-names';
import type { OperationContext } from '../../core/model/operation-context';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { backupFilesLabels } from '../../core/stored/backup-record';
import { LABEL } from '../../core/stored/labels';
import { sum } from '../nodes/keyspace';
import type { OperationScope } from '../nodes/operation-scope';
import {
  APPEND_ONLY_FILE,
  backupShardPath,
  backupVolumeName,
  DUMP_FILE,
  type RestorableFiles,
} from './backup-layout';
import { withBackupVolume } from './backup-volume';
import { assertRdbHeadsLoadable } from './check-snapshot-heads';
import { tryDeleteBackup } from './create-backup';
import { measureDataFile, readDataChunks } from './data-file';
import { findDataMasters, oldestOrNewestMasterImage } from './data-masters';
import type { ImportData, ImportSource } from './data-sources';
import { createCopyProgressReporter } from './restore/progress';
import { type RestoreOutcome, type RestoreRequestScope, restoreBackup } from './restore-backup';

/**
 * Replaces the data of a topology by that of files. They are copied into a volume and restored like a backup. If this
 * process dies, that volume is listed as an unfinished backup until the next operation on the topology deletes it.
 * @throws what {@link restoreBackup} throws
 */
export async function importData(
  request: RestoreRequestScope,
  data: ImportData,
  topologyId: string,
): Promise<RestoreOutcome> {
  const restored = await withFilesUploadedToVolume(request, data, topologyId, (upload) =>
    restoreBackup(request, upload, topologyId),
  );
  return data.remarks.length === 0
    ? restored
    : { ...restored, remarks: [...data.remarks, ...(restored.remarks ?? [])] };
}

/**
 * Keeps a copy of the files in a volume while `action` runs.
 * @throws what `action` throws; Failure, Cancelled
 */
export async function withFilesUploadedToVolume<T>(
  { monitor, operation }: OperationScope,
  { sources, areShardsGuessed }: ImportData,
  topologyId: string,
  action: (upload: RestorableFiles) => Promise<T>,
): Promise<T> {
  const engine = await monitor.connect();
  const { topology, masters } = await findDataMasters(monitor, topologyId);
  assertCanDecompress(masters, sources);
  await assertRdbHeadsLoadable(engine, masters, sources, operation.signal);
  const shards: BackupShard[] = [];
  for (const source of sources) shards.push(await toBackupShard(source, operation));
  const importedAs = areShardsGuessed ? 'found' : 'named';
  const upload: RestorableFiles = {
    id: randomUUID(),
    name: joinNames(sources),
    topology,
    shards,
    importPathKind: importedAs,
  };
  const volume = backupVolumeName(upload);
  const { signal } = operation;
  const operationLease = await takeOperationLease(engine, topologyId, monitor.log);
  try {
    const labels = {
      ...backupFilesLabels(upload.id, upload.name, topology.name),
      [LABEL.creator]: operationLease.creator,
    };
    await createVolume(engine, { name: volume, labels }, signal);
    const mount = {
      image: await oldestOrNewestMasterImage(engine, masters, 'oldest'),
      volume,
      newShardCount: sources.length,
    };
    await withBackupVolume(engine, mount, signal, async (containerId) => {
      for (const [i, shard] of shards.entries()) {
        const source = sources[i];
        if (source)
          await uploadImportSource(
            engine,
            containerId,
            source,
            { ...shard, path: backupShardPath(shard, i) },
            operation,
          );
      }
    });
    return await action(upload);
  } finally {
    await tryDeleteBackup(monitor, engine, upload);
    await operationLease.release();
  }
}

/**
 * An older server would only say that the signature is wrong, or that the append-only file is damaged.
 * @throws Failure if Valkey has compressed a file as a whole, and a master cannot read that
 */
export function assertCanDecompress(
  masters: readonly NodeSnapshot[],
  sources: readonly ImportSource[],
): void {
  const compressed = sources.find(({ parts }) =>
    parts.some(({ hasValkeyCompression }) => hasValkeyCompression),
  );
  for (const { name, pollResult } of masters) {
    if (!compressed || pollResult.kind !== 'data') continue;
    const { product, version } = pollResult.server;
    if (serverSupports(pollResult.server, 'lz4Snapshots')) continue;
    throw new Failure(
      text('{0} is compressed in a way that only Valkey 9.2 or later can load', compressed.name),
      {
        why: `${name} runs ${product} ${version}`,
        next: text('Choose a topology with such a server, or save the data again with “rdbcompression yes”.'),
      },
    );
  }
}

/** One after another, the parts of an append-only file are what servers before 7.0 wrote, and all servers still load. */
async function toBackupShard(
  { name, parts }: ImportSource,
  { signal, reportStep: step }: OperationContext,
): Promise<BackupShard> {
  if (parts.some(({ isGzipped }) => isGzipped)) step(text('Unpacking {0}', name));
  const sizes = await Promise.all(parts.map((part) => measureDataFile(part, signal)));
  const file = sizes.length === 1 && sizes[0]?.isSnapshot ? DUMP_FILE : APPEND_ONLY_FILE;
  return { node: name, file, bytes: sum(sizes.map(({ bytes }) => bytes)), keys: 0 };
}

/** Streams a source into one file of a running container. @throws Failure, Cancelled */
export async function uploadImportSource(
  engine: Engine,
  containerId: string,
  { path, name, parts }: ImportSource,
  destination: { readonly path: string; readonly bytes: number },
  operation: OperationContext,
): Promise<void> {
  const withProgress = createCopyProgressReporter(operation, name, destination.bytes);
  async function* chunks(): AsyncGenerator<Buffer> {
    for (const part of parts) yield* withProgress(readDataChunks(part));
  }
  try {
    await uploadFile(
      engine,
      containerId,
      { ...destination, content: Readable.from(chunks()) },
      operation.signal,
    );
  } catch (error) {
    throwIfCancelled(operation.signal);
    throw new Failure(text('{0} could not be copied to the engine', path), {
      ...causeOptionsOf(error),
      next: text('Nothing was changed.'),
      remedies: ['retry'],
    });
  }
}
