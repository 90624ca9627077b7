import {
  markRestoreRecordAbandoned,
  type RestoreRecord,
  readRestoreRecords,
  removeRestoreRecords,
  writeRestoreRecord,
} from '../../core/docker/records/restore-records';
import { listBackups, removeVolume } from '../../core/docker/volumes/volumes';
import { takeOperationLease } from '../../core/locks/operation-lease';
import type { Backup } from '../../core/model/backup';
import { errorMessage, Failure, warnOnError } from '../../core/model/failure';
import { LockLostFailure, NEVER_ABORTED, type OperationContext } from '../../core/model/operation-context';
import { assertLossAccepted } from '../../core/model/refuse-loss';
import { TRAFFIC_SENDER_ID_KEY } from '../../core/model/sample-traffic';
import { type Text, text } from '../../core/model/text';
import { withMinimumNodeCounts } from '../../core/model/validate-spec';
import type { NodeProvisioner } from '../../core/monitor/monitor-interfaces';
import { hasKeysFunctionsOrIndexes } from '../compare-data/non-key-data';
import { withFreePortRanges } from '../create/choose-ports';
import { createTopology } from '../create/create-topology';
import { generatePassword } from '../create/new-secrets';
import { sum } from '../nodes/keyspace';
import type { OperationScope } from '../nodes/operation-scope';
import { wrapServerError } from '../nodes/server-errors';
import { removeTopologyResources } from '../removal/remove-topology';
import { stopTrafficForRestore } from '../traffic/restore-exclusion';
import { type RestorableFiles, safetyBackupName, totalBackupKeys } from './backup-layout';
import { createBackup, tryDeleteBackup } from './create-backup';
import { findDataMasters, haveMixedReleases, oldestOrNewestMasterImage } from './data-masters';
import { withLoadedBackupServers } from './restore/loaded-server';
import { type ClientLockoutPlan, planClientLockout, withClientsLockedOut } from './restore/lock-out-clients';
import { readLoadedModules } from './restore/modules';
import { type KeyOverlap, removeDuplicateKeys, removeDuplicatesInUnownedSlots } from './restore/overlap';
import { MIN_RDB_LOAD_BYTES } from './restore/prepare-loading';
import { findRestoreMemoryProblems, prepareRestore, type RestorePlan } from './restore/prepare-restore';
import { type ReplaceDataResult, replaceTopologyData } from './restore/replace-data';
import { openRestoreTarget, type RestoreScope } from './restore/restore-target';
import { type PendingStagedShards, type StagedShard, withStagedRdbs } from './restore/stage-snapshots';

export interface RestoreOutcome {
  readonly keyCount: number;
  /** Keys that have expired since the backup, and were not restored. */
  readonly expiredCount: number;
  /**
   * Remarks on data that was lost, differs or could not be checked, in whole sentences; undefined if there are none.
   */
  readonly remarks?: readonly Text[];
  /** The name of the backup that has the previous data; undefined if none was kept. */
  readonly safetyBackupName?: string;
}

interface RestoreOperationContext extends OperationContext {
  /** Keeps the backup of the previous data also after a complete restore. A new topology has no data worth keeping. */
  readonly keepsSafetyBackup?: boolean;
}

export interface RestoreRequestScope extends OperationScope {
  readonly operation: RestoreOperationContext;
}

/**
 * Replaces the data of a topology by a backup, while clients are locked out. The current data is backed up first, and
 * restored on failure or cancellation; if this window crashes, it stays in the list of backups. Keys go to the owner of
 * their slot, so the topology may have another shape than the one that was saved.
 * @param minSnapshotLoadBytes from this much data on, the masters load it as snapshots if they safely can
 * @throws LossNotAcceptedFailure if not everything fits or can be carried over
 * @throws Failure, Cancelled. The topology then has its previous data, or the failure names the backup that contains it
 */
export function restoreBackup(
  { monitor, operation }: RestoreRequestScope,
  backup: RestorableFiles,
  topologyId: string,
  minSnapshotLoadBytes = MIN_RDB_LOAD_BYTES,
): Promise<RestoreOutcome> {
  return withCheckedPlan(
    { monitor, operation },
    backup,
    topologyId,
    async ({ restore, plan, overlapRemarks, lockoutPlan: { nodes } }) => {
      await stopTrafficForRestore(
        restore.target.masterOfKey(Buffer.from(TRAFFIC_SENDER_ID_KEY)).connection,
        operation,
      );
      const { creator, release } = await takeOperationLease(await monitor.connect(), topologyId, monitor.log);
      const origin = { source: backup.name, creator };
      const { result: replaced, problems } = await withStagedRdbs(
        restore,
        plan,
        minSnapshotLoadBytes,
        (staging) => {
          const lockout = { ...origin, nodes };
          return withClientsLockedOut(restore, lockout, () =>
            replaceDataWithSafetyBackup(restore, plan, origin, staging, operation),
          );
        },
      ).finally(release);
      const remarks = [...overlapRemarks, ...replaced.remarks, ...problems];
      // Imported files come without a number of keys.
      const expiredBeforeLoading = Math.max(
        totalBackupKeys(backup) - plan.keyCount,
        sum(plan.sourceServers.map((server) => server.expiredCount)),
      );
      return {
        keyCount: replaced.keyCount,
        expiredCount: expiredBeforeLoading + replaced.expiredCount,
        ...(remarks.length > 0 && { remarks }),
        ...(replaced.safetyBackupName !== undefined && { safetyBackupName: replaced.safetyBackupName }),
      };
    },
  );
}

/** Checks that a backup can be restored whole, and leaves the topology as it is. @throws LossNotAcceptedFailure, Failure, Cancelled */
export function assertBackupRestorable(
  { monitor, operation }: OperationScope,
  backup: RestorableFiles,
  topologyId: string,
): Promise<void> {
  return withCheckedPlan({ monitor, operation }, backup, topologyId, async () => {});
}

/** A restore whose losses the user has accepted, if it has any. */
interface CheckedRestore {
  readonly restore: RestoreScope;
  readonly plan: RestorePlan;
  readonly overlapRemarks: readonly Text[];
  readonly lockoutPlan: ClientLockoutPlan;
}

async function withCheckedPlan<T>(
  { monitor, operation }: OperationScope,
  backup: RestorableFiles,
  topologyId: string,
  action: (checked: CheckedRestore) => Promise<T>,
): Promise<T> {
  const target = openRestoreTarget(monitor, await findDataMasters(monitor, topologyId));
  try {
    operation.reportStep(text('Loading {0}', backup.name));
    const restore = { monitor, target, operation };
    return await withRestorePlan(restore, backup, async (plan, overlaps) => {
      // If the user names a.rdb and b.rdb, they may be meant to be merged.
      // If we found them in a folder, one is more likely an older copy, which would bring back deleted keys.
      const isRiskyOverlap = ({ hasDifferentValues, hasIdenticalKeySets }: KeyOverlap) =>
        hasDifferentValues || (backup.importPathKind === 'found' && !hasIdenticalKeySets);
      const riskyOverlapRemarks = overlaps.filter(isRiskyOverlap).map(({ message: what }) => what);
      const memoryProblems = await findRestoreMemoryProblems(restore, plan);
      const defaultAdvice =
        riskyOverlapRemarks.length > 0
          ? text('Nothing was changed. Choose only the file that you want.')
          : text('Nothing was changed.');
      const advice = memoryProblems.length > 0 ? text('Raise the memory limit.') : defaultAdvice;
      const lockout = await planClientLockout(monitor, target.topology);
      const losses = [...riskyOverlapRemarks, ...plan.losses, ...lockout.losses];
      assertLossAccepted(operation, [...losses, ...memoryProblems], advice);
      const overlapRemarks = overlaps.filter((one) => !isRiskyOverlap(one)).map(({ message: what }) => what);
      return action({ restore, plan: { ...plan, losses }, overlapRemarks, lockoutPlan: lockout });
    });
  } catch (error) {
    throw wrapServerError(text('{0} was not restored', backup.name), error);
  } finally {
    target.close();
    await monitor.relistAfterOperation();
    await monitor.queryNodes(topologyId);
  }
}

/** Keeps a backup loaded while `action` runs. Without a backup, the plan leaves the target empty. */
async function withRestorePlan<T>(
  restore: RestoreScope,
  backup: RestorableFiles | undefined,
  action: (plan: RestorePlan, overlaps: readonly KeyOverlap[]) => Promise<T>,
): Promise<T> {
  const { masters } = restore.target;
  const { signal } = restore.operation;
  const modules = await readLoadedModules(masters[0]);
  if (!backup) return action(await prepareRestore(restore, [], modules, []), []);
  const engine = await restore.monitor.connect();
  const nodes = masters.map(({ node }) => node);
  const image = await oldestOrNewestMasterImage(engine, nodes, 'oldest');
  return withLoadedBackupServers(engine, { image, modules }, backup, signal, async (loadedServers) => {
    const { from: sources, overlaps } = backup.importPathKind
      ? await removeDuplicateKeys(loadedServers, signal)
      : await removeDuplicatesInUnownedSlots(loadedServers, backup.shards, signal);
    return action(await prepareRestore(restore, sources, modules, backup.shards), overlaps);
  });
}

/**
 * Creates a topology like the one that was backed up, with the given name, free ports and new passwords, and restores
 * the backup into it. On failure or cancellation it is removed again.
 * @param restore restores into the new topology, by its id
 * @throws Failure, Cancelled
 */
export async function createTopologyFromBackup(
  { monitor, operation }: OperationScope<NodeProvisioner>,
  backup: Backup,
  name: string,
  restore = (id: string) => restoreBackup({ monitor, operation }, backup, id),
): Promise<{ id: string; restored: RestoreOutcome }> {
  if (!backup.spec)
    throw new Failure(
      text('{0} was not created by this extension, so it cannot be recreated', backup.topology.name),
      {
        next: text('Create a topology first, then restore the backup into it.'),
      },
    );
  const engine = await monitor.connect();
  const spec = await withFreePortRanges(engine, { ...withMinimumNodeCounts(backup.spec), name });
  const secrets = spec.auth === 'password' ? { password: generatePassword() } : {};
  const { id } = await createTopology({ monitor, operation }, spec, secrets);
  try {
    return { id, restored: await restore(id) };
  } catch (error) {
    if (error instanceof LockLostFailure) throw error;
    operation.reportStep(text('Cleaning up'));
    await removeTopologyResources(engine, id);
    await monitor.relistTopologies();
    throw error;
  }
}

/**
 * Replaces the data of a topology. The current data is backed up first, and restored on failure. That safety backup is
 * deleted only if all of the previous data was put back, or if it is not wanted and all of the new data has arrived.
 * @throws what {@link replaceTopologyData} throws, once the data is restored; Failure naming the backup if that was not possible
 */
async function replaceDataWithSafetyBackup(
  restore: RestoreScope,
  plan: RestorePlan,
  origin: Pick<RestoreRecord, 'source' | 'creator'>,
  pendingStagedShards: PendingStagedShards,
  { keepsSafetyBackup }: RestoreOperationContext,
): Promise<ReplaceDataResult & Pick<RestoreOutcome, 'safetyBackupName'>> {
  const { monitor, operation } = restore;
  const { topology, masters, connect } = restore.target;
  const engine = await monitor.connect();
  const { completed: existingBackups } = await listBackups(engine, operation.signal);
  const name = safetyBackupName(topology.name, monitor.now(), existingBackups);
  const needsSafetyBackup =
    plan.moduleData.kind !== 'flush' ||
    (await Promise.all(masters.map(hasKeysFunctionsOrIndexes))).includes(true);
  const safetyBackup = needsSafetyBackup
    ? await createBackup({ monitor, operation }, topology.id, name, {
        ...(await findDataMasters(monitor, topology.id)),
        connect,
      })
    : undefined;
  const waitForStaging = async (): Promise<readonly StagedShard[]> => {
    // The snapshots of the newer masters may be unreadable for the others, and then could not be put back.
    if (safetyBackup && haveMixedReleases(masters.map(({ node }) => node)))
      await withRestorePlan(restore, safetyBackup, async () => {});
    return pendingStagedShards;
  };
  const stagedShards = await waitForStaging().catch(async (error: unknown) => {
    if (safetyBackup) await tryDeleteBackup(monitor, engine, safetyBackup);
    throw error;
  });
  // Clients may have written since an interrupted restore, and our advice to restore again must not cost those writes.
  const followsInterruption = (await readRestoreRecords(engine)).some((one) => one.topology === topology.id);
  const record = await writeRestoreRecord(engine, topology, {
    ...origin,
    backup: safetyBackup?.name,
    at: monitor.now(),
  });
  const replaced = await replaceTopologyData(restore, plan, stagedShards).catch(async (error: unknown) => {
    // Their memory may be needed to load the previous data.
    await Promise.allSettled(plan.sourceServers.map((server) => server.stopAndRemove()));
    const { isComplete } = await restorePreviousData(restore, safetyBackup, error).catch(
      async (undoError: unknown) => {
        await markRestoreRecordAbandoned(engine, topology, record).catch(
          warnOnError(monitor.log, `the restore into ${topology.name} was not marked as abandoned`),
        );
        throw undoError;
      },
    );
    await removeVolume(engine, record.volume);
    if (safetyBackup && isComplete) await tryDeleteBackup(monitor, engine, safetyBackup);
    throw error;
  });
  await removeRestoreRecords(engine, topology.id);
  if (!safetyBackup) return replaced;
  if (keepsSafetyBackup || !replaced.isComplete || followsInterruption)
    return { ...replaced, safetyBackupName: name };
  await tryDeleteBackup(monitor, engine, safetyBackup);
  return replaced;
}

/** Restores the previous data. @throws Failure with both causes and the name of the backup when that fails too */
async function restorePreviousData(
  failedRestore: RestoreScope,
  safetyBackup: Backup | undefined,
  originalError: unknown,
): Promise<ReplaceDataResult> {
  const { monitor, target, operation } = failedRestore;
  operation.reportStep(text('Restoring the previous data'));
  const undoOperation: OperationContext = {
    ...operation,
    signal: NEVER_ABORTED,
    reportStep: () => {},
    acceptLoss: false,
  };
  const undo = { monitor, target, operation: undoOperation };
  try {
    return await withRestorePlan(undo, safetyBackup, async (plan) => {
      const replaced = await replaceTopologyData(undo, plan);
      // As much as possible is put back before the rest is reported.
      const [loss] = plan.losses;
      if (loss) throw new Failure(loss);
      return replaced;
    });
  } catch (error) {
    throw new Failure(
      text(
        '{0} contains only part of the backup, and its previous data could not be restored',
        target.topology.name,
      ),
      {
        why: `${errorMessage(originalError)}; ${errorMessage(error)}`,
        next:
          safetyBackup &&
          text(
            'The previous data is kept as "{0}". Restore it once the cause is resolved.',
            safetyBackup.name,
          ),
        remedies: ['showLog'],
        cause: error,
      },
    );
  }
}
