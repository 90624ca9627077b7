import type { Application } from '../../core/application';
import type { Backup } from '../../core/model/backup';
import { assertActionPossible } from '../../core/model/conditions';
import { Failure } from '../../core/model/failure';
import { formatBytes, formatCount } from '../../core/model/format';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { joinTexts, type Text, text } from '../../core/model/text';
import { keyCountOf, mastersOf } from '../../core/model/topology';
import {
  importIntoTopology,
  type RestoreResult,
  restoreAsNewTopology,
  restoreTopology,
} from '../backup/backup';
import { totalBackupKeys } from '../backup/backup-layout';
import { findImportData } from '../backup/data-sources';
import { withFilesUploadedToVolume } from '../backup/import-data';
import { assertBackupRestorable } from '../backup/restore-backup';
import { assertBackupCanReplaceData, singleShardBackupWarnings } from '../backup/single-shard-backup';
import { queryTopology } from '../find-topologies';
import { sum } from '../nodes/keyspace';
import type { Confirmation, Proposal } from '../proposal';
import { proposeTopologyCreation } from './propose-creation';

/** Finds a backup by name or id. @throws Failure that lists the existing ones */
export function selectBackup<T extends Pick<Backup, 'id' | 'name'>>(
  backups: readonly T[],
  nameOrId: string,
): T {
  const [match, ...others] = backups.filter(({ id, name }) => id === nameOrId || name === nameOrId);
  if (!match)
    throw new Failure(text('There is no backup {0}', nameOrId), {
      why: `known: ${backups.map(({ name }) => name).join(', ') || 'none'}`,
    });
  if (others.length === 0) return match;
  const ids = [match, ...others].map(({ id }) => id).join(', ');
  throw new Failure(text('Several backups are named {0}. Use one of their ids: {1}', nameOrId, ids));
}

/** Plans to replace a topology's data with a backup. @throws Failure */
export async function proposeRestore(
  app: Application,
  topology: TopologySnapshot,
  backup: Backup,
): Promise<Proposal<RestoreResult>> {
  const currentTopology = await queryTopology(app, topology.id);
  assertActionPossible(currentTopology, 'restore');
  assertBackupCanReplaceData(backup, currentTopology);
  const sourceDescription = text(
    'The data is replaced by the backup "{0}" (keys: {1}), except for keys that have expired since the backup was made.',
    backup.name,
    formatCount(totalBackupKeys(backup)),
  );
  return {
    ...(await replacementConfirmation(
      app,
      topology,
      joinTexts([sourceDescription, ...singleShardBackupWarnings(backup)], ' ') ?? sourceDescription,
    )),
    runPreflightChecks: (operation) =>
      assertBackupRestorable({ monitor: app.monitor, operation }, backup, topology.id),
    run: (operation) => restoreTopology(app, backup, topology, operation),
  };
}

/** Plans to replace a topology's data with that of files or folders. @throws Failure */
export async function proposeImport(
  app: Application,
  topology: TopologySnapshot,
  paths: readonly string[],
): Promise<Proposal<RestoreResult>> {
  assertActionPossible(await queryTopology(app, topology.id), 'restore');
  const importData = await findImportData(paths);
  const sourceDescription = text('The current data is replaced by the data in {0}.', paths.join(', '));
  return {
    ...(await replacementConfirmation(
      app,
      topology,
      joinTexts([sourceDescription, ...importData.remarks], ' ') ?? sourceDescription,
    )),
    stepLines: importData.sources.map(({ name, bytes }) => text('{0} ({1})', name, formatBytes(bytes))),
    runPreflightChecks: (operation) =>
      withFilesUploadedToVolume({ monitor: app.monitor, operation }, importData, topology.id, (upload) =>
        assertBackupRestorable({ monitor: app.monitor, operation }, upload, topology.id),
      ),
    run: (operation) => importIntoTopology(app, paths, topology, operation),
  };
}

/** Plans a new topology like the one that a backup was taken from, with its data. @throws Failure */
export async function proposeRestoreAsNewTopology(
  app: Application,
  name: string,
  backup: Backup,
): Promise<Proposal<{ readonly id: string; readonly summary: Text }>> {
  if (!backup.spec)
    throw new Failure(text('The backup "{0}" comes from servers that were created elsewhere', backup.name), {
      next: text('Create a topology, then restore the backup into it.'),
    });
  const creation = await proposeTopologyCreation(app, { ...backup.spec, name });
  return {
    ...creation,
    remarks: [...singleShardBackupWarnings(backup), ...creation.remarks],
    run: (operation) => restoreAsNewTopology(app, backup, name, operation),
  };
}

/**
 * The confirmation to show before a topology's data is replaced.
 * @param sourceDescription says what replaces the data
 */
async function replacementConfirmation(
  { monitor, featureHooks: features }: Application,
  topology: TopologySnapshot,
  sourceDescription: Text,
): Promise<Confirmation> {
  const { name, nodes } = topology;
  const keyCount = sum(mastersOf(topology).map(keyCountOf));
  const clientProgramNames = await features.clientProgramNames(
    monitor,
    nodes.filter(({ pollResult }) => pollResult.kind === 'data'),
  );
  const programNameList = joinTexts(clientProgramNames, ', ');
  const deletionRemark = text(
    'This deletes its current data: all keys ({0}), functions and search indexes.',
    formatCount(keyCount),
  );
  const downtimeRemark = text(
    'Clients can neither read nor write meanwhile. If the restore fails or is canceled, the current data is put back.',
  );
  const backupRemarks =
    keyCount > 0 && topology.temporaryState !== 'inUse'
      ? [text('The current data is kept as a new backup.')]
      : [];
  const programRemarks = programNameList
    ? [text('Connected now: {0}. These programs get errors until the restore has ended.', programNameList)]
    : [];
  return {
    title: text('Replace the data of {0}?', name),
    remarks: [deletionRemark, sourceDescription, ...backupRemarks, downtimeRemark, ...programRemarks],
    disruptionSummary: [deletionRemark, sourceDescription, ...backupRemarks, ...programRemarks],
    stepLines: [],
  };
}
