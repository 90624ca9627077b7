import { attachContainer } from '../../core/docker/containers/helper-container';
import type { Engine } from '../../core/docker/engine';
import { putFiles } from '../../core/docker/files/files';
import { hasVolume } from '../../core/docker/volumes/volumes';
import { Failure } from '../../core/model/failure';
import { text } from '../../core/model/text';
import { backupVolume, SAVED_DIR, type Snapshots, shardFolder } from './backup-layout';

/** Does nothing until its input closes. */
export const IDLE_SCRIPT = 'exec cat > /dev/null';

interface Mount {
  /** Any image with a shell. */
  readonly image: string;
  readonly volume: string;
  /** The number of shards to create folders for. Without it, the volume is read-only. */
  readonly newShards?: number;
}

/** Runs a container that mounts a backup's volume while `act` runs. @throws Failure, Cancelled */
export async function withVolume<T>(
  engine: Engine,
  { image, volume, newShards = 0 }: Mount,
  signal: AbortSignal,
  act: (containerId: string) => Promise<T>,
): Promise<T> {
  const readOnly = newShards === 0;
  const folders = Array.from({ length: newShards }, (_, i) => ({
    path: shardFolder(i),
    mode: 0o755,
    uid: 0,
    gid: 0,
  }));
  const helper = await attachContainer(
    engine,
    { image, script: IDLE_SCRIPT, volume: { name: volume, target: SAVED_DIR, readOnly } },
    readOnly ? undefined : (id) => putFiles(engine, id, SAVED_DIR, [], { folders, signal }),
    signal,
  );
  try {
    return await act(helper.id);
  } finally {
    await helper.release();
  }
}

/** Mounting a volume that is gone would create an empty one. @throws Failure */
export async function assertVolume(engine: Engine, backup: Snapshots): Promise<void> {
  if (!(await hasVolume(engine, backupVolume(backup))))
    throw new Failure(text('This backup no longer exists.'));
}
