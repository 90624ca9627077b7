import type { Backup } from '../../core/model/backup';
import { Failure } from '../../core/model/failure';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { keyCountOf, mastersOf } from '../../core/model/topology';
import { userAction } from '../../core/model/user-actions';
import { safetyBackupPrefix } from './backup-layout';

/** Whether a backup has only one shard of a cluster with several, as that of a node has. */
export function isOneShardBackup({ shape, shards, clusterShards, spec, name, topology }: Backup): boolean {
  const [shard, another] = shards;
  if (shape !== 'cluster' || !shard || another) return false;
  if (clusterShards !== undefined) return clusterShards > 1;
  // Without a count, the name tells: only the backup of a node is named after that node.
  const isOfNode = shard.node !== topology.name && name.startsWith(safetyBackupPrefix(shard.node));
  return isOfNode && !(spec?.shape === 'cluster' && spec.masters === 1);
}

/** The topology that a backup comes from, or the part of it, as in "backup of …". */
export const backupOrigin = (backup: Backup): Text =>
  isOneShardBackup(backup)
    ? text('one shard of {0}', backup.topology.name)
    : text('{0}', backup.topology.name);

/** A warning for whoever takes a backup for all the data. Empty if it has all the data. */
export const oneShardRemarks = (backup: Backup): Text[] =>
  isOneShardBackup(backup)
    ? [
        text(
          '"{0}" has only one shard of {1}, and lacks the keys of the other shards.',
          backup.name,
          backup.topology.name,
        ),
      ]
    : [];

/** An empty cluster has nothing to lose, and a topology of another shape is a way to look at the shard. */
export const canReplaceData = (backup: Backup, topology: TopologySnapshot): boolean =>
  !isOneShardBackup(backup) ||
  topology.shape !== 'cluster' ||
  mastersOf(topology).every((master) => keyCountOf(master) === 0);

/** @throws Failure unless {@link canReplaceData} */
export function refuseOneShard(backup: Backup, topology: TopologySnapshot): void {
  if (canReplaceData(backup, topology)) return;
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
        userAction('compareBackup'),
        userAction('restoreKeys'),
      ),
    },
  );
}
