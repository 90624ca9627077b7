import { removeUnstartedHelpersOfVolume } from '../../core/docker/containers/helper-container';
import { listBackupVolumes, removeVolume } from '../../core/docker/volumes/volumes';
import { isOperationLeaseOf, revokeOperationLeases } from '../../core/locks/operation-lease';
import { errorMessage } from '../../core/model/failure';
import type { ServerAndContainerAccess } from '../../core/monitor/monitor-interfaces';
import { LABEL } from '../../core/stored/labels';

/**
 * Takes over from processes that have stopped working on a topology: revokes their leases, so that they do nothing more
 * should they wake up, and deletes the copies of the files that they were importing. The caller holds the topology's lock.
 * @throws Failure
 */
export async function cleanUpAbandonedOperations(
  monitor: ServerAndContainerAccess,
  topologyId: string,
): Promise<void> {
  const engine = await monitor.connect();
  // Volumes are listed before leases. An import takes its lease before it creates its volume,
  // so in the other order, one that has just begun could seem to have no lease, and lose its volume.
  const volumes = await listBackupVolumes(engine);
  const hasLeaseEnded = await monitor.readOperationEndedCheck(topologyId);
  await revokeOperationLeases(engine, topologyId, hasLeaseEnded);
  for (const { name, labels } of volumes) {
    const creatorLease = labels[LABEL.creator] ?? '';
    if (!isOperationLeaseOf(topologyId, creatorLease) || !hasLeaseEnded(creatorLease)) continue;
    try {
      await removeUnstartedHelpersOfVolume(engine, name);
      await removeVolume(engine, name);
    } catch (error) {
      // Say the importing process is suspended, not dead.
      // The volume is then still mounted, and stays in the list of backups.
      monitor.log.warn(`the copy of an interrupted import was not deleted: ${errorMessage(error)}`);
    }
  }
}
