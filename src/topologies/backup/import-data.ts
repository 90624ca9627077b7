import { randomUUID } from 'node:crypto';
import { Readable } from 'node:stream';
import type { Engine } from '../../core/docker/engine';
import { uploadFile } from '../../core/docker/files/file-streams';
import { putFiles } from '../../core/docker/files/files';
import { LABEL } from '../../core/docker/labels';
import { createVolume } from '../../core/docker/volumes/volumes';
import { takeWorkLease } from '../../core/locks/work-lease';
import type { BackupShard } from '../../core/model/backup';
import { causedBy, Failure, throwIfCancelled } from '../../core/model/failure';
import { isVersionAtLeast, serverVersionOf } from '../../core/model/images/server-version';
import { joinNames } from '../../core/model/node-names';
import type { OperationContext } from '../../core/model/operation-context';
import { hasRejectedSnapshot, snapshotLoadFailure } from '../../core/model/rdb/load-failure';
import { readRdbAuxField } from '../../core/model/rdb/snapshot-fields';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import type { NodeControl } from '../../core/monitor/roles';
import { backupFilesLabels } from '../../core/stored/backup-record';
import { sum } from '../compare-data/keyspace';
import { generatePassword } from '../create/new-secrets';
import { readServerVersion } from '../servers/inspect-image';
import { startTemporaryServer } from '../servers/temporary-server';
import {
  APPEND_ONLY_FILE,
  backupVolumeName,
  DUMP_FILE,
  type SnapshotFiles,
  shardPath,
} from './backup-layout';
import { withBackupVolume } from './backup-volume';
import { discardBackup } from './create-backup';
import { measureDataFile, readDataChunks, readFileStart, VERSION_HEADER_BYTES } from './data-file';
import { findDataMasters, mastersImage } from './data-masters';
import type { DataSource, FoundData } from './data-sources';
import { type RestoreContext, type RestoreOutcome, restoreBackup } from './restore/restore-backup';
import { copyProgress } from './restore/restore-target';

/** How much of a file the server gets. A shorter file is simply loaded. */
const TRIAL_HEAD_BYTES = 1024 * 1024;

/** Beside the import of a file of this size, one more server costs next to nothing. */
const LARGE_FILE_BYTES = 100 * 1024 * 1024;

/**
 * Refuses a snapshot before it is copied, if its beginning shows that it cannot load. A server of the target's image
 * judges that: only it knows which versions, types and opcodes it can read.
 * @throws Failure, Cancelled
 */
export async function checkSnapshotHeads(
  engine: Engine,
  masters: readonly NodeSnapshot[],
  sources: readonly DataSource[],
  signal: AbortSignal,
): Promise<void> {
  for (const { name, parts, bytes } of sources) {
    const [file] = parts;
    // A frame that is cut off does not decode to a beginning of its content.
    if (file?.content !== 'snapshot' || file.hasEnvelope) continue;
    // A read error is ignored here: the file is read again as a whole, which reports it.
    const head = Buffer.from(await readFileStart(file, TRIAL_HEAD_BYTES).catch(() => ''), 'latin1');
    if (head.length < TRIAL_HEAD_BYTES) continue;
    const mayBeLarge = file.isCompressed || bytes >= LARGE_FILE_BYTES;
    if (mayBeLarge || !masters.every((master) => supportsWriterVersion(master, head)))
      await tryLoadingHead(engine, await mastersImage(engine, masters, 'oldest'), name, head, signal);
  }
}

/** Whether a snapshot says that a server's own product wrote it, in the same or an older version. */
function supportsWriterVersion({ answer }: NodeSnapshot, head: Buffer): boolean {
  const server = answer.kind === 'data' ? serverVersionOf(answer.server) : undefined;
  if (!server) return false;
  const version = readRdbAuxField(head.subarray(0, VERSION_HEADER_BYTES), `${server.product}-ver`);
  const writer = version === undefined ? undefined : serverVersionOf({ product: server.product, version });
  return writer !== undefined && isVersionAtLeast(server, writer.major, writer.minor);
}

async function tryLoadingHead(
  engine: Engine,
  image: string,
  name: string,
  head: Buffer,
  signal: AbortSignal,
): Promise<void> {
  const { product } = await readServerVersion(engine, image, signal);
  const password = generatePassword();
  const owner = { mode: 0o600, uid: 0, gid: 0 };
  let truncationFailure: unknown;
  const options = {
    name,
    image,
    setup: 'cd /',
    command: `${product}-server /beginning.conf`,
    waitingFor: text('Loading the backup of {0}', name),
    fill: (id: string, port: number) => {
      const conf = `port ${port}\nrequirepass ${password}\ndatabases 1024\nsave ""\n`;
      const files = [
        { ...owner, path: 'beginning.conf', content: conf },
        { ...owner, path: DUMP_FILE, content: head },
      ];
      return putFiles(engine, id, '/', files, { signal });
    },
    login: async () => ({ password }),
    failure: (output: string) => {
      const failure = snapshotLoadFailure(name, image, output);
      // Any other complaint may be about the cut, or about a module that this server was not given.
      if (!hasRejectedSnapshot(output)) truncationFailure = failure;
      return failure;
    },
  };
  try {
    await (await startTemporaryServer(engine, options, signal)).end();
  } catch (error) {
    if (error !== truncationFailure) throw error;
  }
}

/**
 * Replaces the data of a topology by that of files. They are copied into a volume and restored like a backup. If this
 * process dies, that volume is listed as an unfinished backup until the next operation on the topology deletes it.
 * @throws what {@link restoreBackup} throws
 */
export async function importData(
  monitor: NodeControl,
  data: FoundData,
  topologyId: string,
  operation: RestoreContext,
): Promise<RestoreOutcome> {
  const restored = await withUpload(monitor, data, topologyId, operation, (upload) =>
    restoreBackup(monitor, upload, topologyId, operation),
  );
  return data.remarks.length === 0
    ? restored
    : { ...restored, remarks: [...data.remarks, ...(restored.remarks ?? [])] };
}

/**
 * Keeps a copy of the files in a volume while `action` runs.
 * @throws what `action` throws; Failure, Cancelled
 */
export async function withUpload<T>(
  monitor: NodeControl,
  { sources, isGuess }: FoundData,
  topologyId: string,
  operation: OperationContext,
  action: (upload: SnapshotFiles) => Promise<T>,
): Promise<T> {
  const engine = await monitor.connect();
  const { topology, masters } = await findDataMasters(monitor, topologyId);
  assertCanDecompress(masters, sources);
  await checkSnapshotHeads(engine, masters, sources, operation.signal);
  const shards: BackupShard[] = [];
  for (const source of sources) shards.push(await shardFor(source, operation));
  const imported = isGuess ? 'found' : 'named';
  const upload: SnapshotFiles = { id: randomUUID(), name: joinNames(sources), topology, shards, imported };
  const volume = backupVolumeName(upload);
  const { signal } = operation;
  const workLease = await takeWorkLease(engine, topologyId, monitor.log);
  try {
    const labels = {
      ...backupFilesLabels(upload.id, upload.name, topology.name),
      [LABEL.creator]: workLease.creator,
    };
    await createVolume(engine, { name: volume, labels }, signal);
    const mount = { image: await mastersImage(engine, masters, 'oldest'), volume, newShards: sources.length };
    await withBackupVolume(engine, mount, signal, async (containerId) => {
      for (const [i, shard] of shards.entries()) {
        const source = sources[i];
        if (source)
          await uploadSource(engine, containerId, source, { ...shard, path: shardPath(shard, i) }, operation);
      }
    });
    return await action(upload);
  } finally {
    await discardBackup(monitor, engine, upload);
    await workLease.release();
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
    const server = serverVersionOf(answer.server);
    if (server?.product === 'valkey' && isVersionAtLeast(server, 9, 2)) continue;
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
  const sizes = await Promise.all(parts.map((part) => measureDataFile(part, signal)));
  const file = sizes.length === 1 && sizes[0]?.isSnapshot ? DUMP_FILE : APPEND_ONLY_FILE;
  return { node: name, file, bytes: sum(sizes.map(({ bytes }) => bytes)), keys: 0 };
}

/** Streams a source into one file of a running container. @throws Failure, Cancelled */
export async function uploadSource(
  engine: Engine,
  containerId: string,
  { path, name, parts }: DataSource,
  destination: { readonly path: string; readonly bytes: number },
  operation: OperationContext,
): Promise<void> {
  const withProgress = copyProgress(operation, name, destination.bytes);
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
      ...causedBy(error),
      next: text('Nothing was changed.'),
      remedies: ['retry'],
    });
  }
}
