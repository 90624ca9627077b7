import type { Application } from '../../core/application';
import type { Backup } from '../../core/model/backup';
import { assertPossible } from '../../core/model/conditions';
import { Failure } from '../../core/model/failure';
import { formatBytes, formatCount } from '../../core/model/format';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { joinTexts, type Text, text } from '../../core/model/text';
import { keysOf, mastersOf } from '../../core/model/topology';
import { sum } from '../compare-data/keyspace';
import { proposeCreation } from '../create/propose-creation';
import { queryTopology } from '../find-topologies';
import type { Proposal, Question } from '../proposal';
import { importIntoTopology, type RestoreResult, restoreAsNewTopology, restoreTopology } from './backup';
import { totalKeys } from './backup-layout';
import { findData } from './data-sources';
import { withUpload } from './import-data';
import { oneShardRemarks, refuseOneShard } from './one-shard';
import { checkRestore } from './restore/restore-backup';

/** Finds a backup by name or id. @throws Failure that lists the existing ones */
export function selectBackup<T extends Pick<Backup, 'id' | 'name'>>(
  backups: readonly T[],
  wanted: string,
): T {
  const [found, ...others] = backups.filter(({ id, name }) => id === wanted || name === wanted);
  if (!found)
    throw new Failure(text('There is no backup {0}', wanted), {
      why: `known: ${backups.map(({ name }) => name).join(', ') || 'none'}`,
    });
  if (others.length === 0) return found;
  const ids = [found, ...others].map(({ id }) => id).join(', ');
  throw new Failure(text('Several backups are named {0}. Use one of their ids: {1}', wanted, ids));
}

/** Plans to replace a topology's data with a backup. @throws Failure */
export async function proposeRestore(
  app: Application,
  topology: TopologySnapshot,
  backup: Backup,
): Promise<Proposal<RestoreResult>> {
  const current = await queryTopology(app, topology.id);
  assertPossible(current, 'restore');
  refuseOneShard(backup, current);
  const source = text(
    'The data is replaced by the backup "{0}" (keys: {1}), except for keys that have expired since the backup was made.',
    backup.name,
    formatCount(totalKeys(backup)),
  );
  return {
    ...(await replacementQuestion(
      app,
      topology,
      joinTexts([source, ...oneShardRemarks(backup)], ' ') ?? source,
    )),
    check: (operation) => checkRestore(app.monitor, backup, topology.id, operation),
    run: (operation) => restoreTopology(app, backup, topology, operation),
  };
}

/** Plans to replace a topology's data with that of files or folders. @throws Failure */
export async function proposeImport(
  app: Application,
  topology: TopologySnapshot,
  paths: readonly string[],
): Promise<Proposal<RestoreResult>> {
  assertPossible(await queryTopology(app, topology.id), 'restore');
  const data = await findData(paths);
  const source = text('The current data is replaced by the data in {0}.', paths.join(', '));
  return {
    ...(await replacementQuestion(app, topology, joinTexts([source, ...data.remarks], ' ') ?? source)),
    lines: data.sources.map(({ name, bytes }) => text('{0} ({1})', name, formatBytes(bytes))),
    check: (operation) =>
      withUpload(app.monitor, data, topology.id, operation, (upload) =>
        checkRestore(app.monitor, upload, topology.id, operation),
      ),
    run: (operation) => importIntoTopology(app, paths, topology, operation),
  };
}

/** Plans a new topology like the one that a backup was taken from, with its data. @throws Failure */
export async function proposeRestoreAsNew(
  app: Application,
  name: string,
  backup: Backup,
): Promise<Proposal<{ readonly id: string; readonly what: Text }>> {
  if (!backup.spec)
    throw new Failure(text('The backup "{0}" comes from servers that were created elsewhere', backup.name), {
      next: text('Create a topology, then restore the backup into it.'),
    });
  const creation = await proposeCreation(app, { ...backup.spec, name });
  return {
    ...creation,
    remarks: [...oneShardRemarks(backup), ...creation.remarks],
    run: (operation) => restoreAsNewTopology(app, backup, name, operation),
  };
}

/** What to confirm before a topology's data is replaced. @param source says what replaces it */
async function replacementQuestion(
  { monitor, features }: Application,
  topology: TopologySnapshot,
  source: Text,
): Promise<Question> {
  const { name, nodes } = topology;
  const keys = sum(mastersOf(topology).map(keysOf));
  const programs = await features.programNames(
    monitor,
    nodes.filter(({ answer }) => answer.kind === 'data'),
  );
  const names = joinTexts(programs, ', ');
  const deleted = text(
    'This deletes its current data: all keys ({0}), functions and search indexes.',
    formatCount(keys),
  );
  const advice = text(
    'Clients can neither read nor write meanwhile. If the restore fails or is canceled, the current data is put back.',
  );
  const kept =
    keys > 0 && topology.temporary !== 'inUse' ? [text('The current data is kept as a new backup.')] : [];
  const writers = names
    ? [text('Connected now: {0}. These programs get errors until the restore has ended.', names)]
    : [];
  return {
    title: text('Replace the data of {0}?', name),
    remarks: [deleted, source, ...kept, advice, ...writers],
    brief: [deleted, source, ...kept, ...writers],
    lines: [],
  };
}
