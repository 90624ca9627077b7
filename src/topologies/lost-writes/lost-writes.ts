/** Lists the writes that a topology has lost, or is about to lose, by command and key. Values are never listed. */

import { nodeNameFromId } from '../../core/activity/activity-event';
import type { Application } from '../../core/application';
import { readContainerFile } from '../../core/docker/files/files';
import type { ActivityEntry } from '../../core/model/activity-entry';
import type { Backup } from '../../core/model/backup';
import { Failure } from '../../core/model/failure';
import { backupNameOf } from '../../core/model/losses/data-loss';
import type { ReplicatedWrite } from '../../core/model/losses/unreplicated-writes';
import type { OperationContext } from '../../core/model/operation-context';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { describeWriteCount } from '../../core/model/write-count';
import { activityEventText } from '../../core/stored/event-texts';
import { parseUnreplicatedWritesFile, UNREPLICATED_WRITES_FILE } from '../../core/stored/write-list-file';
import { readUnreplicatedWrites } from '../backlog/read-unreplicated-writes';
import { BACKUP_MOUNT_DIR, backupVolumeName } from '../backup/backup-layout';
import { assertBackupVolumeExists, withBackupVolume } from '../backup/backup-volume';
import { findHelperImage } from '../backup/export-backup';
import type { OperationScope } from '../nodes/operation-scope';
import { findReplacedMasters, type ReplacedMaster } from './replaced-masters';

export interface LostWritesReport {
  /** The name of the master that acknowledged the writes. */
  readonly node: string;
  readonly what: Text;
  /** The cause, the setting that limits such a loss, and why there is no list if there is none. */
  readonly details: readonly Text[];
  /** The backup that has their values, if it still exists. */
  readonly backup: Backup | undefined;
  /** In the order in which the master ran them; undefined if nothing has them any more. */
  readonly writes: readonly ReplicatedWrite[] | undefined;
}

export interface CurrentWriteLosses {
  /**
   * The losses that have not been dismissed, oldest first. If there is nothing else to show, the last dismissed loss.
   */
  readonly pastLosses: readonly (readonly [ActivityEntry, LostWritesReport])[];
  readonly writesAtRisk: readonly LostWritesReport[];
}

/** The nodes should just have been queried. @throws Failure, Cancelled */
export async function listCurrentWriteLosses(
  app: Pick<Application, 'monitor' | 'activity'>,
  topology: TopologySnapshot,
  operation: OperationContext,
): Promise<CurrentWriteLosses> {
  const entries = await app.activity.findLosses(topology.id);
  const pendingLosses: LostWritesReport[] = [];
  for (const replacedMaster of findReplacedMasters(topology))
    pendingLosses.push(await listPendingLostWrites(app, topology, replacedMaster, operation));
  const newLosses = entries.filter(({ loss }) => loss === 'new');
  const pastLosses: [ActivityEntry, LostWritesReport][] = [];
  for (const entry of newLosses.length + pendingLosses.length > 0 ? newLosses : entries.slice(-1))
    pastLosses.push([entry, await listLostWrites(app, entry, operation)]);
  return { pastLosses, writesAtRisk: pendingLosses };
}

/** The writes that a master will discard. Clients wait a moment while they are read. @throws Failure, Cancelled */
async function listPendingLostWrites(
  { monitor }: Pick<Application, 'monitor'>,
  topology: TopologySnapshot,
  { master, successor }: ReplacedMaster,
  operation: OperationContext,
): Promise<LostWritesReport> {
  operation.reportStep(text('Reading the replication backlog of {0}', master.name));
  const backlogWrites = await readUnreplicatedWrites({ monitor, topology, operation }, master);
  const divergenceOffset = backlogWrites?.after.find(
    ({ node, count }) => node === successor.id && count !== undefined,
  )?.offset;
  const writes =
    divergenceOffset === undefined
      ? undefined
      : backlogWrites?.writes.filter(({ offset }) => offset > divergenceOffset);
  const why =
    backlogWrites?.overflowedBacklog === undefined
      ? text(
          'The writes cannot be listed, because the replication backlog of {0} does not have them, or cannot be read.',
          master.name,
        )
      : activityEventText('backlogOverflowed', master.name);
  return {
    node: master.name,
    what: describePendingLostWrites(master, successor, writes?.length),
    details: writes ? [] : [why],
    backup: undefined,
    writes,
  };
}

function describePendingLostWrites(
  master: NodeSnapshot,
  successor: NodeSnapshot,
  count: number | undefined,
): Text {
  if (count === 0) return text('{0} has no write that {1} lacks', master.name, successor.name);
  if (count === undefined)
    return text(
      '{0} may have writes that will be discarded when it becomes a replica of {1}',
      master.name,
      successor.name,
    );
  const writes = describeWriteCount({ least: count, most: count });
  return text(
    '{0} has {1} that will be discarded when it becomes a replica of {2}',
    master.name,
    writes,
    successor.name,
  );
}

/** The backup that has the data of a loss, if it still exists. */
export const findBackupOfLostData = (
  { lostData }: ActivityEntry,
  backups: readonly Backup[],
): Backup | undefined =>
  lostData &&
  backups.find(
    ({ name, topology }) => name === backupNameOf(lostData) && lostData.node.startsWith(`${topology.id}/`),
  );

/** The writes of a loss in the activity. @throws Failure, Cancelled */
export async function listLostWrites(
  { monitor }: Pick<Application, 'monitor'>,
  entry: ActivityEntry,
  operation: OperationContext,
): Promise<LostWritesReport> {
  const { lostData: loss, what, details = [], nodes } = entry;
  const backup = findBackupOfLostData(entry, monitor.store.backups);
  const divergenceOffset = loss?.kind === 'discarded' ? loss.listedAfter : undefined;
  const savedWrites =
    backup && divergenceOffset !== undefined
      ? await readWriteList({ monitor, operation }, backup)
      : undefined;
  const writes = savedWrites?.filter(({ offset }) => offset > (divergenceOffset ?? 0));
  return {
    node: nodeNameFromId(nodes[0] ?? ''),
    what,
    details: [...details, ...(writes ? [] : explainMissingWriteList(entry, backup))],
    backup,
    writes,
  };
}

function explainMissingWriteList({ lostData: loss }: ActivityEntry, backup: Backup | undefined): Text[] {
  if (loss && backupNameOf(loss) !== undefined && !backup) return [text('That backup has been removed.')];
  // The entry itself says why.
  if (
    loss &&
    'heir' in loss &&
    (loss.bytes !== undefined || (loss.kind === 'discarded' && loss.hasOverflowed))
  )
    return [];
  return [
    text('The writes cannot be listed, because no server has them in its replication backlog any more.'),
  ];
}

async function readWriteList(
  { monitor, operation }: OperationScope<Application['monitor']>,
  backup: Backup,
): Promise<ReplicatedWrite[]> {
  const { signal } = operation;
  operation.reportStep(text('Reading the backup {0}', backup.name));
  const engine = await monitor.connect();
  await assertBackupVolumeExists(engine, backup);
  const mount = { image: await findHelperImage(engine, backup, operation), volume: backupVolumeName(backup) };
  const file = await withBackupVolume(engine, mount, signal, (id) =>
    readContainerFile(engine, id, `${BACKUP_MOUNT_DIR}/${UNREPLICATED_WRITES_FILE}`, signal),
  );
  const writes = file && (await parseUnreplicatedWritesFile(file));
  if (writes) return writes;
  throw new Failure(text('The list of lost writes in the backup "{0}" is missing or damaged', backup.name), {
    next: text('Compare the backup with the topology to find the keys.'),
  });
}
