import type { Engine } from '../../core/docker/engine';
import { exec } from '../../core/docker/exec/exec';
import type { BackupShard } from '../../core/model/backup';
import { Failure } from '../../core/model/failure';
import { formatCount } from '../../core/model/format';
import type { OperationContext } from '../../core/model/operation-context';
import { text } from '../../core/model/text';
import type { Server } from '../compare-data/keyspace';
import { settleAll } from '../nodes/wait';
import { LOADED_MS } from '../servers/temporary-server';
import { type Snapshots, shardPath } from './backup-layout';
import { withLoaded } from './restore/loaded-server';
import { loadedModules } from './restore/modules';

/** The server's own checker reads every value and the checksum, without the memory that loading them would take. */
const CHECK = 'exec "$(command -v valkey-check-rdb || echo redis-check-rdb)" "$0"';

interface Origin {
  /** A container that mounts the backup's volume. */
  readonly helperId: string;
  readonly image: string;
  readonly masters: readonly Server[];
}

/** Checks that the files of a new backup are intact. @throws Failure, Cancelled */
export async function readBack(
  engine: Engine,
  backup: Snapshots,
  { helperId, image, masters: [master] }: Origin,
  operation: OperationContext,
): Promise<void> {
  operation.step(text('Reading back {0}', backup.name));
  const passed = await settleAll(
    backup.shards.map((shard, i) => passesChecker(engine, helperId, shard, i, operation.signal)),
  );
  if (passed.every(Boolean)) return;
  const modules = master ? await loadedModules(master) : [];
  await withLoaded(engine, { image, modules }, backup, operation.signal, async () => {});
}

/**
 * @returns false if the image has no checker, or the checker objects: then only loading the file can tell
 * @throws Failure if the file is intact but lacks keys; Cancelled
 */
async function passesChecker(
  engine: Engine,
  containerId: string,
  shard: BackupShard,
  index: number,
  signal: AbortSignal,
): Promise<boolean> {
  const command = ['sh', '-c', CHECK, shardPath(shard, index)];
  const { exitCode, stdout } = await exec(engine, containerId, command, { signal, timeoutMs: LOADED_MS });
  const read = /(\d+) keys read/.exec(stdout)?.[1];
  if (exitCode !== 0 || read === undefined) return false;
  // Some modules add keys of their own to a snapshot.
  if (Number(read) >= shard.keys) return true;
  throw new Failure(
    text(
      'The snapshot of {0} has only {1} of its {2} keys',
      shard.node,
      formatCount(Number(read)),
      formatCount(shard.keys),
    ),
    { next: text('No backup was created. Try again.'), remedies: ['retry'] },
  );
}
