import { randomUUID } from 'node:crypto';
import { Readable } from 'node:stream';
import type { Engine } from '../../core/docker/engine';
import { uploadFile } from '../../core/docker/files/file-streams';
import { LABEL } from '../../core/docker/labels';
import { createVolume } from '../../core/docker/volumes/volumes';
import { beginWork } from '../../core/locks/work-lease';
import type { BackupShard } from '../../core/model/backup';
import { errorMessage, Failure, throwIfCancelled } from '../../core/model/failure';
import { atLeast, versionOf } from '../../core/model/images/server-version';
import { namesOf } from '../../core/model/node-names';
import type { OperationContext } from '../../core/model/operation-context';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import type { NodeControl } from '../../core/monitor/roles';
import { filesLabels } from '../../core/stored/backup-record';
import { sum } from '../compare-data/keyspace';
import { APPEND_ONLY_FILE, backupVolume, DUMP_FILE, type Snapshots, shardPath } from './backup-layout';
import { withVolume } from './backup-volume';
import { checkBeginnings } from './check-beginning';
import { discardBackup } from './create-backup';
import { chunksOf, measure } from './data-file';
import { dataMasters, imageOf } from './data-masters';
import type { DataSource, FoundData } from './data-sources';
import { copyProgress } from './restore/progress';
import { type Restored, restoreBackup } from './restore/restore-backup';

/**
 * Replaces the data of a topology by that of files. They are copied into a volume and restored like a backup. If this
 * process dies, that volume is listed as an unfinished backup until the next operation on the topology deletes it.
 * @throws what {@link restoreBackup} throws
 */
export async function importData(
  monitor: NodeControl,
  data: FoundData,
  topologyId: string,
  operation: OperationContext,
): Promise<Restored> {
  const restored = await withUpload(monitor, data, topologyId, operation, (upload) =>
    restoreBackup(monitor, upload, topologyId, operation),
  );
  return data.remarks.length === 0
    ? restored
    : { ...restored, remarks: [...data.remarks, ...(restored.remarks ?? [])] };
}

/** Keeps a copy of the files in a volume while `act` runs. @throws what `act` throws; Failure, Cancelled */
export async function withUpload<T>(
  monitor: NodeControl,
  { sources, isGuess }: FoundData,
  topologyId: string,
  operation: OperationContext,
  act: (upload: Snapshots) => Promise<T>,
): Promise<T> {
  const engine = await monitor.connect();
  const { topology, masters } = await dataMasters(monitor, topologyId);
  assertCanDecompress(masters, sources);
  await checkBeginnings(engine, masters, sources, operation.signal);
  const shards: BackupShard[] = [];
  for (const source of sources) shards.push(await shardFor(source, operation));
  const imported = isGuess ? 'found' : 'named';
  const upload: Snapshots = { id: randomUUID(), name: namesOf(sources), topology, shards, imported };
  const volume = backupVolume(upload);
  const { signal } = operation;
  const work = await beginWork(engine, topologyId, monitor.log);
  try {
    const labels = { ...filesLabels(upload.id, upload.name, topology.name), [LABEL.creator]: work.creator };
    await createVolume(engine, { name: volume, labels }, signal);
    const mount = { image: await imageOf(engine, masters, 'oldest'), volume, newShards: sources.length };
    await withVolume(engine, mount, signal, async (containerId) => {
      for (const [i, shard] of shards.entries()) {
        const source = sources[i];
        if (source)
          await copyIn(engine, containerId, source, { ...shard, path: shardPath(shard, i) }, operation);
      }
    });
    return await act(upload);
  } finally {
    await discardBackup(monitor, engine, upload);
    await work.release();
  }
}

/**
 * An older server would only say that the signature is wrong, or that the append-only file is damaged.
 * @throws Failure if Valkey has compressed a file as a whole, and a master cannot read that
 */
export function assertCanDecompress(masters: readonly NodeSnapshot[], sources: readonly DataSource[]): void {
  const compressed = sources.find(({ parts }) => parts.some(({ hasEnvelope }) => hasEnvelope));
  for (const { name, answer } of masters) {
    if (!compressed || answer.kind !== 'data') continue;
    const { product, version } = answer.server;
    const server = versionOf(answer.server);
    if (server?.product === 'valkey' && atLeast(server, 9, 2)) continue;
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
async function shardFor(
  { name, parts }: DataSource,
  { signal, step }: OperationContext,
): Promise<BackupShard> {
  if (parts.some(({ isCompressed }) => isCompressed)) step(text('Unpacking {0}', name));
  const sizes = await Promise.all(parts.map((part) => measure(part, signal)));
  const file = sizes.length === 1 && sizes[0]?.isSnapshot ? DUMP_FILE : APPEND_ONLY_FILE;
  return { node: name, file, bytes: sum(sizes.map(({ bytes }) => bytes)), keys: 0 };
}

/** Streams a source into one file of a running container. @throws Failure, Cancelled */
export async function copyIn(
  engine: Engine,
  containerId: string,
  { path, name, parts }: DataSource,
  to: { readonly path: string; readonly bytes: number },
  operation: OperationContext,
): Promise<void> {
  const counted = copyProgress(operation, name, to.bytes);
  async function* chunks(): AsyncGenerator<Buffer> {
    for (const part of parts) yield* counted(chunksOf(part));
  }
  try {
    await uploadFile(engine, containerId, { ...to, content: Readable.from(chunks()) }, operation.signal);
  } catch (error) {
    throwIfCancelled(operation.signal);
    throw new Failure(text('{0} could not be copied to the engine', path), {
      why: errorMessage(error),
      next: text('Nothing was changed.'),
      remedies: ['retry'],
      cause: error,
    });
  }
}
