import { startHelperContainer } from '../../core/docker/containers/helper-container';
import type { Engine } from '../../core/docker/engine';
import { writeContainerFiles } from '../../core/docker/files/files';
import { hasVolume } from '../../core/docker/volumes/volumes';
import { Failure } from '../../core/model/failure';
import { text } from '../../core/model/text';
import { BACKUP_MOUNT_DIR, backupShardFolder, backupVolumeName, type RestorableFiles } from './backup-layout';

/** Does nothing until its input closes. */
export const WAIT_FOR_EOF_SCRIPT = 'exec cat > /dev/null';

interface BackupMount {
  /** Any image with a shell. */
  readonly image: string;
  readonly volume: string;
  /** The number of shards to create folders for. Without it, the volume is read-only. */
  readonly newShardCount?: number;
}

/**
 * Runs a container that mounts a backup's volume while `action` runs.
 * @throws Failure, Cancelled
 */
export async function withBackupVolume<T>(
  engine: Engine,
  { image, volume, newShardCount = 0 }: BackupMount,
  signal: AbortSignal,
  action: (containerId: string) => Promise<T>,
): Promise<T> {
  const readOnly = newShardCount === 0;
  const folders = Array.from({ length: newShardCount }, (_, i) => ({
    path: backupShardFolder(i),
    mode: 0o755,
    uid: 0,
    gid: 0,
  }));
  const helper = await startHelperContainer(
    engine,
    { image, script: WAIT_FOR_EOF_SCRIPT, volume: { name: volume, target: BACKUP_MOUNT_DIR, readOnly } },
    readOnly ? undefined : (id) => writeContainerFiles(engine, id, BACKUP_MOUNT_DIR, [], { folders, signal }),
    signal,
  );
  try {
    return await action(helper.id);
  } finally {
    await helper.release();
  }
}

/** Mounting a volume that is gone would create an empty one. @throws Failure */
export async function assertBackupVolumeExists(engine: Engine, backup: RestorableFiles): Promise<void> {
  if (!(await hasVolume(engine, backupVolumeName(backup))))
    throw new Failure(text('This backup no longer exists.'));
}
