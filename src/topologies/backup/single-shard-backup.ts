import type { Backup } from '../../core/model/backup';
import { Failure } from '../../core/model/failure';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { keyCountOf, mastersOf } from '../../core/model/topology';
import { userActionTitle } from '../../core/model/user-actions';
import { safetyBackupPrefix } from './backup-layout';

/** Whether a backup has only one shard of a cluster with several, as that of a node has. */
export function isSingleShardBackup({ shape, shards, clusterShards, spec, name, topology }: Backup): boolean {
  const [shard, secondShard] = shards;
  if (shape !== 'cluster' || !shard || secondShard) return false;
  if (clusterShards !== undefined) return clusterShards > 1;
  // Without a count, the name tells: only the backup of a node is named after that node.
  const isNodeBackup = shard.node !== topology.name && name.startsWith(safetyBackupPrefix(shard.node));
  return isNodeBackup && !(spec?.shape === 'cluster' && spec.masters === 1);
}

/** The topology that a backup comes from, or the part of it, as in "backup of …". */
export const describeBackupOrigin = (backup: Backup): Text =>
  isSingleShardBackup(backup)
    ? text('one shard of {0}', backup.topology.name)
    : text('{0}', backup.topology.name);

/** A warning for whoever takes a backup for all the data. Empty if it has all the data. */
export const singleShardBackupWarnings = (backup: Backup): Text[] =>
  isSingleShardBackup(backup)
    ? [
        text(
          '"{0}" has only one shard of {1}, and lacks the keys of the other shards.',
          backup.name,
          backup.topology.name,
        ),
      ]
    : [];

/** An empty cluster has nothing to lose, and a topology of another shape is a way to look at the shard. */
export const canBackupReplaceData = (backup: Backup, topology: TopologySnapshot): boolean =>
  !isSingleShardBackup(backup) ||
  topology.shape !== 'cluster' ||
  mastersOf(topology).every((master) => keyCountOf(master) === 0);

/** @throws Failure unless {@link canBackupReplaceData} */
export function assertBackupCanReplaceData(backup: Backup, topology: TopologySnapshot): void {
  if (canBackupReplaceData(backup, topology)) return;
  throw new Failure(
    text(
      '"{0}" has only one shard of {1}, so it cannot replace all data of {2}',
      backup.name,
      backup.topology.name,
      topology.name,
    ),
    {
      next: text(
        'Nothing was changed. See what differs with {0}, and bring keys back with {1}.',
        userActionTitle('compareBackup'),
        userActionTitle('restoreKeys'),
      ),
    },
  );
}
