import { randomUUID } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { readdir, stat } from 'node:fs/promises';
import { basename, join, resolve } from 'node:path';
import { Readable } from 'node:stream';
import { text as readText } from 'node:stream/consumers';
import type { Engine } from '../../docker/engine';
import { uploadFile } from '../../docker/file-streams';
import { filesLabels } from '../../docker/labels';
import { createVolume } from '../../docker/volumes';
import { backupVolume, DUMP_FILE, isRdbName, type Snapshots, shardPath } from '../../domain/backup';
import { errorMessage, Failure, throwIfCancelled } from '../../domain/failure';
import { formatBytes } from '../../domain/format';
import type { OperationContext } from '../../domain/operation-context';
import { text } from '../../domain/text';
import type { EngineMonitor } from '../../monitor/engine-monitor';
import { withVolume } from './backup-volume';
import { discardBackup } from './create-backup';
import { dataMasters } from './data-masters';
import { progressCounter } from './progress';
import { checkRestore, type Restored, restoreBackup } from './restore-backup';

/** An RDB file on this machine. */
export interface DataFile {
  readonly path: string;
  readonly name: string;
  readonly bytes: number;
}

/**
 * Finds the files to import. Only their signature is checked: whether they are intact is up to a server.
 * @param paths RDB files, or folders with `*.rdb` files
 * @throws Failure if one is missing or is no RDB file
 */
export async function checkDataFiles(paths: readonly string[]): Promise<DataFile[]> {
  if (paths.length === 0) throw new Failure(text('Choose at least one RDB file.'));
  const found = new Map<string, DataFile>();
  for (const path of paths) {
    try {
      for (const file of await filesAt(resolve(path))) found.set(file, await checkFile(file));
    } catch (error) {
      if (error instanceof Failure) throw error;
      throw new Failure(text('{0} could not be read', path), { why: errorMessage(error), cause: error });
    }
  }
  return [...found.values()];
}

async function filesAt(path: string): Promise<string[]> {
  if (!(await stat(path)).isDirectory()) return [path];
  const names = (await readdir(path)).filter(isRdbName).sort();
  if (names.length === 0) throw new Failure(text('The folder {0} contains no .rdb file', path));
  return names.map((name) => join(path, name));
}

async function checkFile(path: string): Promise<DataFile> {
  const stats = await stat(path);
  if (stats.isFile() && /^(REDIS|VALKEY)\d/.test(await readText(createReadStream(path, { end: 8 }))))
    return { path, name: basename(path), bytes: stats.size };
  throw new Failure(text('{0} is not an RDB file', path), {
    next: text('Choose an uncompressed snapshot, such as the dump.rdb that SAVE writes.'),
  });
}

/**
 * Replaces the data of a topology by that of RDB files. They are copied into a volume and restored like a backup. If
 * this process dies, that volume is listed as an unfinished backup.
 * @throws what {@link restoreBackup} throws
 */
export function importData(
  monitor: EngineMonitor,
  files: readonly DataFile[],
  topologyId: string,
  operation: OperationContext,
): Promise<Restored> {
  return withUpload(monitor, files, topologyId, operation, (upload) =>
    restoreBackup(monitor, upload, topologyId, operation),
  );
}

/** {@link checkRestore} for RDB files. */
export function checkImport(
  monitor: EngineMonitor,
  files: readonly DataFile[],
  topologyId: string,
  operation: OperationContext,
): Promise<void> {
  return withUpload(monitor, files, topologyId, operation, (upload) =>
    checkRestore(monitor, upload, topologyId, operation),
  );
}

async function withUpload<T>(
  monitor: EngineMonitor,
  files: readonly DataFile[],
  topologyId: string,
  operation: OperationContext,
  act: (upload: Snapshots) => Promise<T>,
): Promise<T> {
  const engine = await monitor.connect();
  const { topology, masters } = await dataMasters(monitor, topologyId);
  const shards = files.map(({ name, bytes }) => ({ node: name, file: DUMP_FILE, bytes, keys: 0 }));
  const upload = { id: randomUUID(), name: namesOf(files), topology, shards };
  const volume = backupVolume(upload);
  const { signal } = operation;
  try {
    await createVolume(
      engine,
      { name: volume, labels: filesLabels(upload.id, upload.name, topology.name) },
      signal,
    );
    const mount = { image: masters[0]?.container.image ?? '', volume, newShards: files.length };
    await withVolume(engine, mount, signal, async (containerId) => {
      for (const [i, file] of files.entries()) await copyIn(engine, containerId, file, i, operation);
    });
    return await act(upload);
  } finally {
    await discardBackup(monitor, engine, upload);
  }
}

export const namesOf = (files: readonly DataFile[]): string => files.map(({ name }) => name).join(', ');

async function copyIn(
  engine: Engine,
  containerId: string,
  { path, name, bytes }: DataFile,
  index: number,
  operation: OperationContext,
): Promise<void> {
  const copied = progressCounter(operation, (count) =>
    text('Copying {0}: {1} of {2}', name, formatBytes(count), formatBytes(bytes)),
  );
  async function* chunks(): AsyncGenerator<Buffer> {
    const file = createReadStream(path, { end: bytes - 1 });
    for await (const chunk of file) {
      copied(chunk.length);
      yield chunk;
    }
    if (file.bytesRead < bytes) throw new Error('the file changed while it was being read');
  }
  try {
    const copy = { path: shardPath({ file: DUMP_FILE }, index), bytes, content: Readable.from(chunks()) };
    await uploadFile(engine, containerId, copy, operation.signal);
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
