import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { mkdir, mkdtemp, readdir, rename, rm, writeFile } from 'node:fs/promises';
import { basename, join, resolve } from 'node:path';
import type { Engine } from '../../core/docker/engine';
import { downloadFile, readFileChecksum } from '../../core/docker/files/file-streams';
import { listLocalImages } from '../../core/docker/images/images';
import type { Backup } from '../../core/model/backup';
import { causeOptionsOf, Failure, throwIfCancelled } from '../../core/model/failure';
import { formatBytes } from '../../core/model/format';
import { DEFAULT_IMAGE } from '../../core/model/images/official-images';
import type { OperationContext } from '../../core/model/operation-context';
import { joinTexts, type Text, text } from '../../core/model/text';
import type { EngineAccess } from '../../core/monitor/monitor-interfaces';
import type { OperationScope } from '../nodes/operation-scope';
import { ensureImage } from '../servers/inspect-image';
import {
  backupShardPath,
  backupVolumeName,
  DUMP_FILE,
  isRdbFileName,
  totalBackupBytes,
} from './backup-layout';
import { assertBackupVolumeExists, withBackupVolume } from './backup-volume';
import { createCopyProgressReporter } from './restore/progress';
import { singleShardBackupWarnings } from './single-shard-backup';

/**
 * Writes the snapshots of a backup into a folder on this machine, one RDB file for each shard. They get their names
 * only when all have been written and read back.
 * @returns their paths, and what was done in a sentence
 * @throws Failure, Cancelled
 */
export async function exportBackup(
  { monitor, operation }: OperationScope<EngineAccess>,
  backup: Backup,
  folder: string,
): Promise<{ readonly files: readonly string[]; readonly what: Text }> {
  const engine = await monitor.connect();
  let stagingFolder: string | undefined;
  try {
    await assertBackupVolumeExists(engine, backup);
    await mkdir(folder, { recursive: true });
    await assertNoRdbFiles(folder);
    stagingFolder = await mkdtemp(join(folder, '.exporting-'));
    const stagedPaths = await downloadShards(engine, backup, stagingFolder, operation);
    await assertNoRdbFiles(folder);
    const finalPath = (path: string): string => resolve(folder, basename(path));
    for (const path of stagedPaths) await rename(path, finalPath(path));
    const summary = text(
      'Exported "{0}" to {1}: {2}',
      backup.name,
      folder,
      formatBytes(totalBackupBytes(backup)),
    );
    return {
      files: stagedPaths.map(finalPath),
      what: joinTexts([summary, ...singleShardBackupWarnings(backup)], '. ') ?? summary,
    };
  } catch (error) {
    throwIfCancelled(operation.signal);
    if (error instanceof Failure) throw error;
    throw new Failure(text('"{0}" could not be exported to {1}', backup.name, folder), {
      ...causeOptionsOf(error),
      remedies: ['retry'],
    });
  } finally {
    if (stagingFolder) await rm(stagingFolder, { recursive: true, force: true });
  }
}

/** Files with other names are in the way too, because importing the folder would take them for shards. */
async function assertNoRdbFiles(folder: string): Promise<void> {
  const name = (await readdir(folder)).find(isRdbFileName);
  if (name)
    throw new Failure(text('{0} already contains {1}', folder, name), {
      next: text('Choose a folder without RDB files.'),
    });
}

async function downloadShards(
  engine: Engine,
  backup: Backup,
  folder: string,
  operation: OperationContext,
): Promise<string[]> {
  const { signal } = operation;
  const withProgress = createCopyProgressReporter(operation, backup.name, totalBackupBytes(backup));
  const mount = { image: await findHelperImage(engine, backup, operation), volume: backupVolumeName(backup) };
  return withBackupVolume(engine, mount, signal, async (id) => {
    const paths: string[] = [];
    for (const [i, shard] of backup.shards.entries()) {
      const name = backup.shards.length === 1 ? DUMP_FILE : `shard-${i + 1}.rdb`;
      const source = backupShardPath(shard, i);
      const path = join(folder, name);
      await downloadFile(engine, id, source, signal, (content) => writeFile(path, withProgress(content)));
      operation.reportStep(text('Reading back {0}', name));
      const hash = createHash('sha256');
      const file = createReadStream(path, { signal });
      for await (const chunk of file) hash.update(chunk);
      if (
        file.bytesRead !== shard.bytes ||
        hash.digest('hex') !== (await readFileChecksum(engine, id, source, signal))
      )
        throw new Error(`${name} differs from what was backed up`);
      paths.push(path);
    }
    return paths;
  });
}

/** Volumes can only be read through a container. The original topology and its image may be gone. */
export async function findHelperImage(
  engine: Engine,
  { spec }: Backup,
  operation: OperationContext,
): Promise<string> {
  const images = await listLocalImages(engine, operation.signal);
  const officialImagePattern = /^(docker\.io\/)?((library\/)?redis|valkey\/valkey):/;
  const localImage =
    images.find((image) => image === spec?.image) ?? images.find((image) => officialImagePattern.test(image));
  if (localImage) return localImage;
  const image = spec?.image ?? DEFAULT_IMAGE;
  await ensureImage(engine, image, operation);
  return image;
}
