import { isDeepStrictEqual } from 'node:util';
import { Failure, throwIfCancelled } from '../../../core/model/failure';
import { formatCount } from '../../../core/model/format';
import { parseCommandCounts } from '../../../core/model/parse/client-list';
import { keyCountIn } from '../../../core/model/parse/info';
import { assertLossAccepted } from '../../../core/model/refuse-loss';
import { type Text, text } from '../../../core/model/text';
import { type FunctionLibraries, readFunctionLibraryCode } from '../../compare-data/non-key-data';
import {
  type ConnectedServer,
  queryInfo,
  replyItems,
  runIfSupported,
  runInDatabase,
  sum,
} from '../../nodes/keyspace';
import {
  countEvictionsBetween,
  describeEvictions,
  describeOutOfMemory,
  type ServerMemory,
} from '../../nodes/memory-limits';
import { readMemoryAfterEviction, readServerMemory } from '../../nodes/read-memory';
import { awaitAllThenThrow } from '../../nodes/wait';
import { findDataMasters } from '../data-masters';
import { compareRestoredKeys, countKeysByDatabase, type KeyDifferenceCounts } from './compare-keys';
import {
  type LoadedShard,
  loadStagedRdb,
  noLongerMasterFailure,
  REPLICA_SYNC_TIMEOUT_MS,
  unconfirmedReplicasRemark,
} from './load-snapshot';
import { emptyMasterForRestore } from './module-data';
import { isCacheWithSufficientLimit, type RestorePlan } from './prepare-restore';
import { createProgressCounter } from './progress';
import { copyKeysToMasters } from './restore-keys';
import type { RestoreScope, RestoreTargetMaster } from './restore-target';
import type { StagedShard } from './stage-snapshots';

export interface ReplaceDataResult {
  /** The number of keys that have arrived, as counted on the masters. */
  readonly keyCount: number;
  /** The number of keys that expired while they were copied. */
  readonly expiredCount: number;
  /** Whether everything in the backup was found in the target, so that the previous data can be given up. */
  readonly isComplete: boolean;
  /** Remarks on data that was lost, differs or could not be checked, in whole sentences. */
  readonly remarks: readonly Text[];
}

/** A master, and its INFO from before its data was replaced. */
interface MasterBaseline {
  readonly master: RestoreTargetMaster;
  readonly infoBefore: ReadonlyMap<string, string>;
}

/** The context of the steps that fill the target. */
interface ReplacementScope extends RestoreScope {
  readonly plan: RestorePlan;
  readonly baselines: readonly MasterBaseline[];
}

/**
 * Replaces all data of the target, and compares the result with the source. If it fails halfway, the target has only
 * part of the data: the caller restores the previous data.
 * @param stagedShards the snapshots that the masters load; without any, keys are copied
 * @throws Failure, Cancelled; LossNotAcceptedFailure if memory ran out after all
 */
export async function replaceTopologyData(
  restore: RestoreScope,
  plan: RestorePlan,
  stagedShards: readonly StagedShard[] = [],
): Promise<ReplaceDataResult> {
  const { target, operation } = restore;
  const { moduleData } = plan;
  const baselines = await Promise.all(
    target.masters.map(async (master) => ({ master, infoBefore: await queryInfo(master, 'all') })),
  );
  const replacement = { ...restore, plan, baselines };
  operation.reportStep(text('Deleting the current data'));
  await operation.assertLockHeld?.();
  await awaitAllThenThrow(target.masters.map((master) => emptyMasterForRestore(restore, master, moduleData)));
  // Only now: until its flush, a full cache evicts keys of the previous data.
  const memoryAfterFlush = await Promise.all(
    target.masters.map(async (master) => ({ master, before: await readServerMemory(master.connection) })),
  );
  const transferResult = await (stagedShards.length > 0
    ? loadSnapshots(replacement, stagedShards)
    : copyKeys(replacement));
  const { rejectedKeyCount, differences } = transferResult;
  const { missing, different, extra, unchecked } = differences;
  await assertSameMasters(restore);
  const { shortageLosses, evictionRemarks, evictedKeyCount, hasExcessiveEvictions } = await findMemoryLosses(
    plan,
    memoryAfterFlush,
    rejectedKeyCount,
  );
  assertLossAccepted(operation, shortageLosses, text('Raise the memory limit.'));
  const unexplainedMissing = shortageLosses.length > 0 ? 0 : Math.max(0, missing - evictedKeyCount);
  await assertNoDifferences(replacement, { ...differences, missing: unexplainedMissing });

  const remarks = [...plan.losses, ...shortageLosses, ...evictionRemarks, ...transferResult.remarks];
  if (different + extra > 0)
    remarks.push(
      text(
        'Other clients wrote in the meantime: {0} keys differ from the backup.',
        formatCount(different + extra),
      ),
    );
  if (unchecked > 0)
    remarks.push(
      text(
        'For {0} keys with module data types, only the type and expiry could be checked.',
        formatCount(unchecked),
      ),
    );
  if (moduleData.kind === 'keep')
    remarks.push(text('Search indexes and other module data outside of keys were left as they were.'));
  const targetCounts = await countKeysByDatabase(target);
  const keys = Math.min(plan.keyCount - missing, sum(targetCounts.values()) - extra);
  // Restoring an empty backup is a way to reset a topology, but importing an empty dump.rdb is probably a mistake.
  // `savedMaxMemory` tells them apart, since only our backups record maxmemory.
  const isEmptyImport = keys <= 0 && plan.savedMaxMemory === undefined;
  const isComplete =
    plan.losses.length + shortageLosses.length + different === 0 && !hasExcessiveEvictions && !isEmptyImport;
  return {
    keyCount: keys,
    expiredCount: Math.max(0, plan.keyCount - Math.max(missing, evictedKeyCount) - keys),
    isComplete,
    remarks,
  };
}

/** The result of filling the emptied masters. */
interface DataTransferResult {
  /** The number of keys that were rejected for lack of memory. */
  readonly rejectedKeyCount: number;
  /** Remarks on replicas that lag behind, and on keys that have lost their protection from eviction. */
  readonly remarks: readonly Text[];
  readonly differences: KeyDifferenceCounts;
}

async function copyKeys(scope: ReplacementScope): Promise<DataTransferResult> {
  const { plan, target, operation, baselines } = scope;
  await operation.assertLockHeld?.();
  await awaitAllThenThrow(target.masters.map((master) => restoreFunctions(master, plan.functionLibraries)));
  const onCopied = createProgressCounter(operation, (count) =>
    text('Restoring keys: {0} of {1}', formatCount(count), formatCount(plan.keyCount)),
  );
  const copyResults = await awaitAllThenThrow(
    plan.sourceServers.map((server) => copyKeysToMasters(scope, server, onCopied)),
  );
  const rejected = sum(copyResults.map((one) => one.rejectedKeyCount));
  const protectionRemarks = copyResults.flatMap((one) => one.evictionProtectionRemark ?? []).slice(0, 1);
  const lagRemarks = (await awaitAllThenThrow(baselines.map((baseline) => waitForReplicas(baseline)))).flat();
  const differences = await verifyData(scope, async () => {
    // RESTORE verifies the checksum of each value. Only a comparison shows what a module makes of its value.
    const targetCounts = await countKeysByDatabase(target);
    return (
      copyResults.every((one) => one.rejectedKeyCount === 0 && !one.hasModuleValues) &&
      sum(targetCounts.values()) === sum(copyResults.map((one) => one.sentKeyCount)) &&
      sum(targetCounts.values()) === plan.keyCount
    );
  });
  return { rejectedKeyCount: rejected, remarks: [...lagRemarks, ...protectionRemarks], differences };
}

async function loadSnapshots(
  scope: ReplacementScope,
  staged: readonly StagedShard[],
): Promise<DataTransferResult> {
  const { plan, operation, baselines } = scope;
  const loadedShards = await awaitAllThenThrow(staged.map((shard) => loadStagedRdb(scope, shard)));
  const loadedOn = (master: RestoreTargetMaster): LoadedShard | undefined =>
    loadedShards.find((one) => one.master === master);
  await operation.assertLockHeld?.();
  const lagRemarks = await awaitAllThenThrow(
    baselines.map(async (baseline) => {
      // A snapshot has only the functions of its own shard.
      await restoreFunctions(baseline.master, plan.functionLibraries);
      return waitForReplicas(baseline, loadedOn(baseline.master));
    }),
  );
  // A master has verified the checksum of its snapshot if it has counts.
  const hasAllData = async ({ master, infoBefore }: MasterBaseline): Promise<boolean> => {
    const { keyCounts: counts } = loadedOn(master) ?? {};
    const { savedKeyCount } = staged.find((one) => one.master === master) ?? {};
    const info = await queryInfo(master);
    const keys = keyCountIn(info);
    if (savedKeyCount === undefined) return keys === 0;
    const expiredSince = Number(info.get('expired_keys')) - Number(infoBefore.get('expired_keys'));
    return (
      counts !== undefined &&
      counts.keyCount + counts.expiredCount === savedKeyCount &&
      keys <= counts.keyCount &&
      keys + expiredSince >= counts.keyCount
    );
  };
  const differences = await verifyData(scope, async () =>
    (await Promise.all(baselines.map(hasAllData))).every(Boolean),
  );
  return { rejectedKeyCount: 0, remarks: lagRemarks.flat(), differences };
}

/**
 * Compares each key, unless the servers have proven that they have the data.
 * @param hasAllData whether they have verified the checksums of all that they were sent, and have as many keys
 */
async function verifyData(
  scope: ReplacementScope,
  hasAllData: () => Promise<boolean>,
): Promise<KeyDifferenceCounts> {
  const { plan, target, operation } = scope;
  const onCompared = createProgressCounter(operation, (count) =>
    text('Checking keys: {0} of {1}', formatCount(count), formatCount(plan.keyCount)),
  );
  onCompared(0);
  throwIfCancelled(operation.signal);
  if ((await hasAllData()) && !(await haveOtherClientsWritten(scope)))
    return { missing: 0, different: 0, extra: 0, unchecked: 0 };
  operation.reportStep(text('The checksums do not prove that the data is complete, so each key is compared'));
  return compareRestoredKeys(plan.sourceServers, target, onCompared, operation.signal);
}

/** Waits until a master's replicas have received what was written. @returns a remark if some have not */
async function waitForReplicas(
  { master, infoBefore }: MasterBaseline,
  loadedShard?: LoadedShard,
): Promise<Text[]> {
  const replicaCount = loadedShard?.replicaCount ?? Number(infoBefore.get('connected_slaves') ?? 0);
  const awaitedCount = loadedShard?.syncedReplicaCount ?? replicaCount;
  const [reply] = await runInDatabase(master, 0, [
    ['WAIT', String(awaitedCount), String(REPLICA_SYNC_TIMEOUT_MS)],
  ]);
  const confirmedCount = Math.min(Number(reply), awaitedCount);
  if (confirmedCount >= replicaCount) return [];
  return [unconfirmedReplicasRemark(master, confirmedCount, replicaCount)];
}

/** After a failover, the data that was compared is about to be replaced by that of the new master. */
async function assertSameMasters({ monitor, target }: RestoreScope): Promise<void> {
  const current = await findDataMasters(monitor, target.topology.id);
  const formerMaster = target.masters.find(({ node }) => !current.masters.some(({ id }) => id === node.id));
  if (formerMaster) throw noLongerMasterFailure(formerMaster.name);
}

/**
 * The memory that copying and checking take on a master besides the data: buffers, scripts and statistics. In bytes.
 */
const OVERHEAD_BYTES = 2 ** 20;

/** The same keys take a little more or less when they are written in another order. */
const LAYOUT_TOLERANCE_RATIO = 0.05;

/**
 * @returns `evictionRemarks`: on evictions that are normal for a full cache; `evictedKeyCount`: all evicted keys;
 * `hasExcessiveEvictions`: whether more were evicted than any client's buffers would displace
 */
async function findMemoryLosses(
  plan: RestorePlan,
  memoryAfterFlush: readonly { master: RestoreTargetMaster; before: ServerMemory }[],
  rejected: number,
): Promise<{
  shortageLosses: Text[];
  evictionRemarks: Text[];
  evictedKeyCount: number;
  hasExcessiveEvictions: boolean;
}> {
  const shortageLosses =
    rejected > 0 ? [text('{0} keys were rejected for lack of memory.', formatCount(rejected))] : [];
  const evictionRemarks: Text[] = [];
  const bytesPerKey =
    sum(plan.sourceServers.map(({ memoryBytes: bytes }) => bytes)) / Math.max(1, plan.keyCount);
  let evictedKeyCount = 0;
  let hasExcessiveEvictions = false;
  for (const { master, before } of memoryAfterFlush) {
    const after = await readMemoryAfterEviction(master.connection);
    const count = countEvictionsBetween(before, after);
    const report = describeEvictions(master.name, before, after);
    evictedKeyCount += count;
    hasExcessiveEvictions ||=
      (count - 1) * bytesPerKey > OVERHEAD_BYTES + LAYOUT_TOLERANCE_RATIO * after.maxmemoryBytes;
    if (isCacheWithSufficientLimit(plan, before) && !describeOutOfMemory(master.name, after))
      evictionRemarks.push(...(report ? [report] : []));
    else if (report) shortageLosses.push(report);
    else if (after.maxmemoryBytes > 0 && after.usedBytes > after.maxmemoryBytes)
      shortageLosses.push(text('With this data, {0} exceeds its maxmemory.', master.name));
  }
  return { shortageLosses, evictionRemarks, evictedKeyCount, hasExcessiveEvictions };
}

/** Keys that other clients have written are no reason to undo a restore: the same would happen to the previous data. */
async function assertNoDifferences(scope: ReplacementScope, differences: KeyDifferenceCounts): Promise<void> {
  const { missing, different, extra, exampleKey: example } = differences;
  if (missing + different + extra === 0) return;
  const othersWrote = await haveOtherClientsWritten(scope);
  if (othersWrote && missing === 0) return;
  const what =
    missing > 0
      ? text('{0} of {1} keys are missing', formatCount(missing), formatCount(scope.plan.keyCount))
      : text('{0} keys differ from the backup', formatCount(different + extra));
  throw new Failure(what, {
    why: example,
    next: othersWrote
      ? text('Stop the programs that write to the topology, then try again.')
      : text('Check that no server has restarted.'),
    remedies: ['retry', 'showLog'],
  });
}

const haveOtherClientsWritten = async ({ baselines }: ReplacementScope): Promise<boolean> =>
  (await Promise.all(baselines.map(hasWritesFromOtherClients))).includes(true);

const RESTORE_COMMAND_PATTERN = /^(restore|flushall|unlink|bless(\|set)?|function\|.*)$/;

async function hasWritesFromOtherClients({ master, infoBefore }: MasterBaseline): Promise<boolean> {
  const earlierCounts = parseCommandCounts(infoBefore);
  const usedCommands = [...parseCommandCounts(await queryInfo(master, 'commandstats'))]
    .filter(([name, { executed: done }]) => done !== (earlierCounts.get(name)?.executed ?? 0))
    .map(([name]) => name)
    .filter((name) => !RESTORE_COMMAND_PATTERN.test(name));
  const [commands] = await runInDatabase(master, 0, [['COMMAND', 'INFO', ...usedCommands]]);
  return replyItems(commands)
    .map(replyItems)
    .some(([, , flags]) => replyItems(flags).map(String).includes('write'));
}

/** Replaces a master's functions, and reads them back. @throws Failure naming the master */
async function restoreFunctions(master: ConnectedServer, libraries: FunctionLibraries): Promise<void> {
  await runIfSupported(master, ['FUNCTION', 'FLUSH', 'SYNC']);
  await runInDatabase(
    master,
    0,
    [...libraries.values()].map((code) => ['FUNCTION', 'LOAD', 'REPLACE', Buffer.from(code, 'latin1')]),
  );
  if (!isDeepStrictEqual(await readFunctionLibraryCode(master), libraries))
    throw new Failure(text('The functions of {0} differ from those in the backup', master.name));
}
