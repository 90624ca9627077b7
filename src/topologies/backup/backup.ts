import type { Application } from '../../core/application';
import type { Backup } from '../../core/model/backup';
import { assertActionPossible } from '../../core/model/conditions';
import { requireTopologyExists } from '../../core/model/failure';
import { formatBytes, formatCount } from '../../core/model/format';
import { dataLoadEffects } from '../../core/model/health/effects';
import { joinNames } from '../../core/model/node-names';
import type { OperationContext } from '../../core/model/operation-context';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import type { EngineMonitor } from '../../core/monitor/engine-monitor';
import { waitForPublishedPortsOrNotify } from '../create/published-ports';
import { waitForLoadedTopology } from '../loaded-topology';
import type { OperationScope } from '../nodes/operation-scope';
import { outcomeWithRemarks } from '../operations/activity-entry';
import { runOperation } from '../run-operation';
import { totalBackupBytes, totalBackupKeys, withSafetyBackupNote } from './backup-layout';
import { createBackup, deleteBackup } from './create-backup';
import { findMastersHoldingKeys } from './data-masters';
import { findImportData } from './data-sources';
import { importData } from './import-data';
import { tryLoadSeedDirectly } from './load-seed';
import { createTopologyFromBackup, type RestoreOutcome, restoreBackup } from './restore-backup';
import { assertBackupCanReplaceData, singleShardBackupWarnings } from './single-shard-backup';

/** Saves a topology's current data under a name. @returns what was saved, in a sentence. @throws Failure, Cancelled */
export async function backUpTopology(
  app: Application,
  topology: TopologySnapshot,
  name: string,
  operation: OperationContext,
): Promise<Text> {
  assertActionPossible(
    await waitForLoadedTopology(
      app,
      await app.contextForEngineOf(topology.id).monitor.queryNodesOrThrow(topology.id),
      'backUp',
      operation,
    ),
    'backUp',
  );
  const doing = text('Backing up the data of {0}', topology.name);
  const operationOptions = { progressTitle: doing, intendedEffects: {}, leavesNoUserChanges: true };
  const backup = await runOperation(app, topology, operationOptions, operation, async (context) =>
    createBackup(
      { monitor: app.monitor, operation: context },
      topology.id,
      name,
      await findMastersHoldingKeys(app.monitor, topology.id),
    ),
  );
  const keys = formatCount(totalBackupKeys(backup));
  const bytes = formatBytes(totalBackupBytes(backup));
  const what = text('Backed up as "{0}": {1} keys, {2}', backup.name, keys, bytes);
  app.activity.addEvent(topology.id, { severity: 'info', topic: 'data', what, nodes: [] });
  return what;
}

/** The result of a restore or an import. */
export interface RestoreResult {
  /** The result, in a sentence or more. */
  readonly summary: Text;
  /** The name of the backup that has the previous data; undefined if none was kept. */
  readonly safetyBackupName?: string | undefined;
}

/** Replaces a topology's data with a backup, and keeps the previous data as another. @throws Failure, Cancelled */
export async function restoreTopology(
  app: Application,
  backup: Backup,
  topology: TopologySnapshot,
  operation: OperationContext,
): Promise<RestoreResult> {
  const restored = await restoreInto(app, backup, topology, operation, false);
  return {
    summary: reportRestore(app, topology.id, backup, restored),
    safetyBackupName: restored.safetyBackupName,
  };
}

const restoreInto = (
  app: Application,
  backup: Backup,
  topology: TopologySnapshot,
  operation: OperationContext,
  isNewTopology: boolean,
): Promise<RestoreOutcome> =>
  runOperation(
    app,
    topology,
    {
      progressTitle: text('Restoring data into {0}', topology.name),
      intendedEffects: dataLoadEffects(topology),
    },
    operation,
    async (context) => {
      assertBackupCanReplaceData(backup, await app.monitor.queryNodesOrThrow(topology.id));
      const keepsSafetyBackup = !isNewTopology && isPermanentTopology(app, topology.id);
      return restoreBackup(
        { monitor: app.monitor, operation: { ...context, keepsSafetyBackup } },
        backup,
        topology.id,
      );
    },
  );

/**
 * Whether a topology stays after runs have ended. A run, also one of the test library, leaves nothing behind. Call this
 * within the operation, which adopts what runs have left.
 */
const isPermanentTopology = ({ monitor }: Application, topologyId: string): boolean =>
  monitor.store.get(topologyId)?.temporaryState === undefined;

/**
 * Restores a backup into a new topology like the one it was taken from. @throws Failure, Cancelled; nothing is left
 * behind
 */
export async function restoreAsNewTopology(
  app: Application,
  backup: Backup,
  name: string,
  operation: OperationContext,
): Promise<{ readonly id: string; readonly summary: Text }> {
  const { monitor } = app;
  const { id, restored } = await createTopologyFromBackup({ monitor, operation }, backup, name, (createdId) =>
    restoreInto(app, backup, requireTopologyExists(monitor.store.get(createdId)), operation, true),
  );
  await waitForPublishedPortsOrNotify(app, id, operation);
  return { id, summary: reportRestore(app, id, backup, restored) };
}

function reportRestore(app: Application, id: string, backup: Backup, restored: RestoreOutcome): Text {
  const keys = formatCount(restored.keyCount);
  const what =
    restored.expiredCount === 0
      ? text('Restored "{0}": {1} keys', backup.name, keys)
      : text(
          'Restored "{0}": {1} keys; {2} more had expired in the meantime',
          backup.name,
          keys,
          formatCount(restored.expiredCount),
        );
  return reportResult(app, id, what, {
    ...restored,
    remarks: [...singleShardBackupWarnings(backup), ...(restored.remarks ?? [])],
  });
}

/** Adds the remarks to a summary, and records both in the activity. */
function reportResult(
  { activity }: Application,
  id: string,
  summary: Text,
  { remarks = [], safetyBackupName: safetyBackup }: RestoreOutcome,
): Text {
  const outcome = outcomeWithRemarks(summary)(remarks);
  const what = withSafetyBackupNote(outcome, safetyBackup);
  activity.addEvent(id, { severity: outcome.severity, topic: 'data', what, nodes: [] });
  return what;
}

/**
 * Replaces a topology's data with that of files on this machine.
 * @param paths snapshots, append-only files, or folders with them
 * @param seed given if the topology is new. With `mayRecreateTopology`, it is created again after a
 * CreationRestartNeededFailure
 * @throws Failure, Cancelled
 */
export async function importIntoTopology(
  app: Application,
  paths: readonly string[],
  topology: TopologySnapshot,
  operation: OperationContext,
  seed?: { readonly mayRecreateTopology: boolean },
): Promise<RestoreResult> {
  const data = await findImportData(paths);
  const doing = text('Importing data into {0}', topology.name);
  const importOutcome = await runOperation(
    app,
    topology,
    { progressTitle: doing, intendedEffects: dataLoadEffects(topology) },
    operation,
    async (context) =>
      (seed?.mayRecreateTopology &&
        (await tryLoadSeedDirectly({ monitor: app.monitor, operation: context }, data, topology.id))) ||
      importData(
        {
          monitor: app.monitor,
          operation: {
            ...context,
            keepsSafetyBackup: !seed && isPermanentTopology(app, topology.id),
          },
        },
        data,
        topology.id,
      ),
  );
  const names = joinNames(data.sources);
  const keys = formatCount(importOutcome.keyCount);
  const what =
    importOutcome.expiredCount === 0
      ? text('Imported {0}: {1} keys', names, keys)
      : text(
          'Imported {0}: {1} keys; {2} more had expired',
          names,
          keys,
          formatCount(importOutcome.expiredCount),
        );
  return {
    summary: reportResult(app, topology.id, what, importOutcome),
    safetyBackupName: importOutcome.safetyBackupName,
  };
}

/** Deletes backups, and the remains of interrupted ones. @throws Failure */
export async function deleteBackups(
  { monitor, operation }: OperationScope<EngineMonitor>,
  backups: readonly Pick<Backup, 'id' | 'name'>[],
): Promise<void> {
  const engine = await monitor.connect();
  try {
    for (const { id, name } of backups) {
      operation.reportStep(text('Deleting the backup {0}', name));
      await deleteBackup(engine, id);
    }
  } finally {
    // The engine sends no events for volumes.
    await monitor.relistAfterOperation();
  }
}
