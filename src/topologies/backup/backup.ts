import type { Application } from '../../core/application';
import type { Backup } from '../../core/model/backup';
import { assertPossible } from '../../core/model/conditions';
import { existing } from '../../core/model/failure';
import { formatBytes, formatCount } from '../../core/model/format';
import { loading } from '../../core/model/health/effects';
import { namesOf } from '../../core/model/node-names';
import type { OperationContext } from '../../core/model/operation-context';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import type { EngineMonitor } from '../../core/monitor/engine-monitor';
import { settlePorts } from '../create/published-ports';
import { loadedTopology } from '../loaded-topology';
import { endedWith, runOperation } from '../run-operation';
import { totalBytes, totalKeys, withSafetyBackup } from './backup-layout';
import { createBackup, deleteBackup } from './create-backup';
import { keyHolders } from './data-masters';
import { findData } from './data-sources';
import { importData } from './import-data';
import { oneShardRemarks, refuseOneShard } from './one-shard';
import { loadSeed } from './restore/load-seed';
import { type Restored, restoreAnew, restoreBackup } from './restore/restore-backup';

/** Saves a topology's current data under a name. @returns what was saved, in a sentence. @throws Failure, Cancelled */
export async function backUpTopology(
  app: Application,
  topology: TopologySnapshot,
  name: string,
  operation: OperationContext,
): Promise<Text> {
  assertPossible(
    await loadedTopology(app, await app.at(topology.id).monitor.query(topology.id), 'backUp', operation),
    'backUp',
  );
  const doing = text('Backing up the data of {0}', topology.name);
  const shown = { doing, effects: {}, leavesNothing: true };
  const made = await runOperation(app, topology, shown, operation, async (own) =>
    createBackup(app.monitor, topology.id, name, own, await keyHolders(app.monitor, topology.id)),
  );
  const keys = formatCount(totalKeys(made));
  const bytes = formatBytes(totalBytes(made));
  const what = text('Backed up as "{0}": {1} keys, {2}', made.name, keys, bytes);
  app.timeline.note(topology.id, { severity: 'info', topic: 'data', what, nodes: [] });
  return what;
}

/** The result of a restore or an import. */
export interface RestoreResult {
  /** What was done, in a sentence or more. */
  readonly what: Text;
  /** The name of the backup that has the previous data; undefined if none was kept. */
  readonly safetyBackup?: string | undefined;
}

/** Replaces a topology's data with a backup, and keeps the previous data as another. @throws Failure, Cancelled */
export async function restoreTopology(
  app: Application,
  backup: Backup,
  topology: TopologySnapshot,
  operation: OperationContext,
): Promise<RestoreResult> {
  const restored = await restoreInto(app, backup, topology, operation, false);
  return { what: tell(app, topology.id, backup, restored), safetyBackup: restored.safetyBackup };
}

const restoreInto = (
  app: Application,
  backup: Backup,
  topology: TopologySnapshot,
  operation: OperationContext,
  isNew: boolean,
): Promise<Restored> =>
  runOperation(
    app,
    topology,
    { doing: text('Restoring data into {0}', topology.name), effects: loading(topology) },
    operation,
    async (own) => {
      refuseOneShard(backup, await app.monitor.query(topology.id));
      const keepsSafetyBackup = !isNew && outlivesRuns(app, topology.id);
      return restoreBackup(app.monitor, backup, topology.id, { ...own, keepsSafetyBackup });
    },
  );

/** A run, also one of the test library, leaves nothing behind. Ask within the operation, which adopts what runs have left. */
const outlivesRuns = ({ monitor }: Application, topologyId: string): boolean =>
  monitor.store.get(topologyId)?.temporary === undefined;

/**
 * Restores a backup into a new topology like the one it was taken from. @throws Failure, Cancelled; nothing is left
 * behind
 */
export async function restoreAsNewTopology(
  app: Application,
  backup: Backup,
  name: string,
  operation: OperationContext,
): Promise<{ readonly id: string; readonly what: Text }> {
  const { monitor } = app;
  const { id, restored } = await restoreAnew(monitor, backup, name, operation, (made) =>
    restoreInto(app, backup, existing(monitor.store.get(made)), operation, true),
  );
  await settlePorts(app, id, operation);
  return { id, what: tell(app, id, backup, restored) };
}

function tell(app: Application, id: string, backup: Backup, restored: Restored): Text {
  const keys = formatCount(restored.keys);
  const what =
    restored.expired === 0
      ? text('Restored "{0}": {1} keys', backup.name, keys)
      : text(
          'Restored "{0}": {1} keys; {2} more had expired in the meantime',
          backup.name,
          keys,
          formatCount(restored.expired),
        );
  return report(app, id, what, {
    ...restored,
    remarks: [...oneShardRemarks(backup), ...(restored.remarks ?? [])],
  });
}

/** Adds the remarks to a summary, and notes both in the timeline. */
function report(
  { timeline }: Application,
  id: string,
  summary: Text,
  { remarks = [], safetyBackup }: Restored,
): Text {
  const ending = endedWith(summary)(remarks);
  const what = withSafetyBackup(ending, safetyBackup);
  timeline.note(id, { severity: ending.severity, topic: 'data', what, nodes: [] });
  return what;
}

/**
 * Replaces a topology's data with that of files on this machine.
 * @param paths snapshots, append-only files, or folders with them
 * @param seed given if the topology is new. If it is expendable, it is created again after a StartOver
 * @throws Failure, Cancelled
 */
export async function importIntoTopology(
  app: Application,
  paths: readonly string[],
  topology: TopologySnapshot,
  operation: OperationContext,
  seed?: { readonly isExpendable: boolean },
): Promise<RestoreResult> {
  const data = await findData(paths);
  const doing = text('Importing data into {0}', topology.name);
  const imported = await runOperation(
    app,
    topology,
    { doing, effects: loading(topology) },
    operation,
    async (own) =>
      (seed?.isExpendable && (await loadSeed(app.monitor, data, topology.id, own))) ||
      importData(app.monitor, data, topology.id, {
        ...own,
        keepsSafetyBackup: !seed && outlivesRuns(app, topology.id),
      }),
  );
  const names = namesOf(data.sources);
  const keys = formatCount(imported.keys);
  const what =
    imported.expired === 0
      ? text('Imported {0}: {1} keys', names, keys)
      : text('Imported {0}: {1} keys; {2} more had expired', names, keys, formatCount(imported.expired));
  return { what: report(app, topology.id, what, imported), safetyBackup: imported.safetyBackup };
}

/** Deletes backups, and the remains of interrupted ones. @throws Failure */
export async function deleteBackups(
  monitor: EngineMonitor,
  chosen: readonly Pick<Backup, 'id' | 'name'>[],
  operation: OperationContext,
): Promise<void> {
  const engine = await monitor.connect();
  try {
    for (const { id, name } of chosen) {
      operation.step(text('Deleting the backup {0}', name));
      await deleteBackup(engine, id);
    }
  } finally {
    // The engine sends no events for volumes.
    await monitor.relistAfterwards();
  }
}
