/** Makes a running master load its snapshot file. Unlike a restart, that keeps its role, clients, users and settings. */

import type { StagedFile } from '../../../core/docker/files/staged-file';
import { errorMessage, Failure, throwIfCancelled, warnOnError } from '../../../core/model/failure';
import { keyCountIn, parseInfo } from '../../../core/model/parse/info';
import { type Text, text } from '../../../core/model/text';
import { requireContainer } from '../../../core/model/topology';
import type { RedisServerAccess, TopologyReader } from '../../../core/monitor/monitor-interfaces';
import { NodeConnection } from '../../../core/redis/connection';
import { NoRouteError } from '../../../core/redis/dial';
import { cancelableDelay } from '../../../core/wait';
import {
  type DumpFileLocation,
  isSavingOrRewriting,
  removeDumpUnlessSavePoints,
  waitUntilNotSaving,
} from '../../data-files/consistent-save';
import {
  type ConnectedServer,
  queryConfigValue,
  queryInfo,
  runInDatabase,
  tryInDatabase,
} from '../../nodes/keyspace';
import { openDedicatedConnection, serverTargetOf } from '../../nodes/node-handle';
import type { OperationScope } from '../../nodes/operation-scope';
import { awaitAllThenThrow, ConditionNotMet, waitUntil } from '../../nodes/wait';
import { DATA_LOAD_TIMEOUT_MS } from '../../servers/temporary-server';
import { changeSettingsTemporarily } from '../../temporary-changes/note-changes';
import type { RestoreTargetMaster } from './restore-target';

/** How long replicas may take to receive the last writes, or to begin a synchronization, in ms. */
export const REPLICA_SYNC_TIMEOUT_MS = 30_000;

/** A snapshot that waits in its master's folder. */
export interface StagedRdb {
  readonly master: RestoreTargetMaster;
  readonly file: StagedFile;
  readonly dumpFile: DumpFileLocation;
  /** Whether the shard's nodes go on compressing snapshots during the restore. */
  readonly keepsRdbCompression: boolean;
}

export interface LoadedShard extends Pick<ReloadResult, 'keyCounts'> {
  readonly master: RestoreTargetMaster;
  /** The number of its replicas, and of those that have loaded and stored the data. */
  readonly replicaCount: number;
  readonly syncedReplicaCount: number;
}

/**
 * Has an empty master load its snapshot, and its replicas synchronize. A cancellation waits for the servers, which
 * cannot be interrupted, so that the previous data can be put back on all of them.
 * @param mayRecreateTopology whether the topology counts as incomplete should this process die
 * @throws Failure, Cancelled
 */
export async function loadStagedRdb(
  scope: OperationScope,
  shard: StagedRdb,
  mayRecreateTopology = false,
): Promise<LoadedShard> {
  const { monitor, operation } = scope;
  const { master, file, dumpFile } = shard;
  const replicas = master.replicas.map((node) => ({
    name: node.name,
    connection: openDedicatedConnection(monitor, node),
  }));
  // Only speed and the size of files depend on this, so the errors of a node are just logged.
  await using _ = await changeSettingsTemporarily(
    monitor,
    shard.keepsRdbCompression ? [] : [master.node, ...master.replicas],
    { rdbcompression: 'no' },
    ({ name }, error) => warnOnError(monitor.log, `${name}: rdbcompression was not set`)(error),
  );
  try {
    operation.reportStep(text('{0} is loading its snapshot', master.name));
    const reloadResult = await reloadMasterFromRdb(
      scope,
      master,
      file.moveToDestination,
      mayRecreateTopology,
    );
    if (mayRecreateTopology) await rewriteAofAfterSync(master, replicas.length, operation.signal);
    const { replicationId } = reloadResult;
    const replicaSyncs = awaitAllThenThrow(
      replicas.map((replica) => waitForReplicaSync(monitor, replica, master, replicationId)),
    );
    operation.reportStep(text('Waiting for the nodes to store the data'));
    await Promise.allSettled([replicaSyncs]);
    // Also after a failure or cancellation: the synchronization has left a snapshot of the new data.
    await operation.assertLockHeld?.();
    await removeDumpUnlessSavePoints(
      await monitor.connect(),
      requireContainer(master.node).id,
      master,
      dumpFile,
      monitor.log,
    );
    await replicaSyncs;
    await waitForAofRewrite(master, operation.signal);
    requireMasterReplicationId(master, await queryInfo(master, 'replication'), replicationId);

    throwIfCancelled(operation.signal);
    return {
      master,
      keyCounts: reloadResult.keyCounts,
      replicaCount: replicas.length,
      syncedReplicaCount: (await replicaSyncs).filter(Boolean).length,
    };
  } finally {
    for (const { connection } of replicas) connection.close();
  }
}

export const unconfirmedReplicasRemark = (
  { name }: ConnectedServer,
  confirmed: number,
  total: number,
): Text =>
  text(
    'Only {0} of the {1} replicas of {2} have confirmed that they received the data.',
    confirmed,
    total,
    name,
  );

/**
 * Waits until a replica reports its master's new replication id, and has stored the data.
 * @returns false if the replica stops making progress
 * @throws Failure if the master has been replaced or restarted
 */
async function waitForReplicaSync(
  { log }: Pick<TopologyReader, 'log'>,
  replica: ConnectedServer,
  master: ConnectedServer,
  replicationId: string,
): Promise<boolean> {
  const deadline = performance.now() + DATA_LOAD_TIMEOUT_MS;
  let lastProgressAt = performance.now();
  let why = 'it did not finish in time';
  while (performance.now() < Math.min(deadline, lastProgressAt + REPLICA_SYNC_TIMEOUT_MS)) {
    const masterInfo = await queryInfo(master);
    requireMasterReplicationId(master, masterInfo, replicationId);
    try {
      const info = parseInfo(String(await replica.connection.run(['INFO'], REPLICA_SYNC_TIMEOUT_MS)));
      const hasData = info.get('master_replid') === replicationId && info.get('master_link_status') === 'up';
      if (hasData && (hasFailedAofRewrite(info) || !isSavingOrRewriting(info)))
        return !hasFailedAofRewrite(info);
      if (
        info.get('master_sync_in_progress') === '1' ||
        isSavingOrRewriting(info) ||
        isSavingOrRewriting(masterInfo)
      )
        lastProgressAt = performance.now();
    } catch (error) {
      why = errorMessage(error);
    }
    await cancelableDelay(100);
  }
  log.warn(`${replica.name} has not synchronized: ${why}`);
  return false;
}

/**
 * Connects from inside the container, as `enable-debug-command local` requires. Not as the loader of a lockout: deleting
 * that user would drop the commands that wait behind a reload.
 */
async function withLocalConnection<T>(
  monitor: RedisServerAccess,
  { name, node }: RestoreTargetMaster,
  action: (server: ConnectedServer) => Promise<T>,
): Promise<T> {
  const target = serverTargetOf(monitor, node);
  using connection = new NodeConnection({
    ...target,
    containerAddress: undefined,
    publishedAddress: undefined,
  });
  return await action({ name, connection });
}

export async function allowsDebugCommand(
  monitor: RedisServerAccess,
  master: RestoreTargetMaster,
): Promise<boolean> {
  try {
    const [help] = await withLocalConnection(monitor, master, (server) =>
      tryInDatabase(server, 0, [['DEBUG', 'HELP']]),
    );
    return Array.isArray(help);
  } catch (error) {
    // It does not listen on its loopback address.
    if (error instanceof NoRouteError && error.failureKind === 'refused') return false;
    throw error;
  }
}

/** Not all versions count a snapshot that is saved in the foreground. */
const SAVE_FIELDS = ['rdb_saves', 'rdb_last_save_time'];

interface ReloadResult {
  /** The master's new replication id. */
  readonly replicationId: string;
  /**
   * The keys that it had right after loading, and those in the file that had expired. Undefined if it may have replaced the
   * file by a snapshot of its own, or does not verify checksums.
   */
  readonly keyCounts: { readonly keyCount: number; readonly expiredCount: number } | undefined;
}

/**
 * Makes a master load a snapshot. The loaded data reaches neither replicas nor the append-only file, so both have to
 * start over. All commands are sent at once: the master then finishes them even if this process dies.
 * @param putFile puts the snapshot in place
 * @param mayRecreateTopology lets replicas synchronize first, and leaves the rewrite to {@link rewriteAofAfterSync}
 * @throws Failure, Cancelled
 */
export function reloadMasterFromRdb(
  { monitor, operation: { signal, assertLockHeld } }: OperationScope<RedisServerAccess>,
  master: RestoreTargetMaster,
  putFile: () => Promise<void>,
  mayRecreateTopology = false,
): Promise<ReloadResult> {
  return withLocalConnection(monitor, master, async (server) => {
    const verifiesChecksum = (await queryConfigValue(server, 'rdbchecksum')) === 'yes';
    await waitUntilNotSaving(master, signal);
    const before = await queryInfo(server, 'persistence');
    const hasAof = before.get('aof_enabled') === '1';
    await assertLockHeld?.();
    await putFile();
    await assertLockHeld?.();
    // This check runs as the loader, so it fails if clients have been let in again.
    requireMasterReplicationId(master, await queryInfo(master, 'replication'));
    const commands = [
      // First, so that a master that is replaced while it loads cannot continue its successor's history.
      ['DEBUG', 'CHANGE-REPL-ID'],
      ['DEBUG', 'RELOAD', 'NOSAVE'],
      ['CLIENT', 'KILL', 'TYPE', 'replica'],
      ...(hasAof && !mayRecreateTopology ? [['BGREWRITEAOF']] : []),
      ['INFO'],
    ];
    const after = parseInfo(String((await runInDatabase(server, 0, commands, DATA_LOAD_TIMEOUT_MS)).at(-1)));
    const hasNotSavedMeanwhile =
      !isSavingOrRewriting(before) && SAVE_FIELDS.every((field) => before.get(field) === after.get(field));
    const counts = {
      keyCount: keyCountIn(after),
      expiredCount: Number(after.get('rdb_last_load_keys_expired')),
    };
    return {
      replicationId: requireMasterReplicationId(master, after),
      keyCounts: verifiesChecksum && hasNotSavedMeanwhile ? counts : undefined,
    };
  });
}

/**
 * The replication id in a master's INFO.
 * @param expected the id that it has unless it has restarted, or was a replica for a while
 * @throws Failure if it has another id or role
 */
function requireMasterReplicationId(
  { name }: ConnectedServer,
  info: ReadonlyMap<string, string>,
  expected?: string,
): string {
  const id = info.get('master_replid') ?? '';
  if (info.get('role') === 'master' && id === (expected ?? id)) return id;
  throw noLongerMasterFailure(name);
}

export const noLongerMasterFailure = (name: string): Failure =>
  new Failure(text('{0} stopped being master during the restore', name), { remedies: ['retry'] });

/**
 * A server saves one file at a time. If the replicas' snapshot comes first, they load it during the rewrite.
 * @throws Failure, Cancelled
 */
async function rewriteAofAfterSync(
  master: ConnectedServer,
  replicaCount: number,
  signal: AbortSignal,
): Promise<void> {
  const info = await waitUntil(
    text('Waiting for the nodes to store the data'),
    async () => {
      const currentInfo = await queryInfo(master);
      return Number(currentInfo.get('connected_slaves')) >= replicaCount
        ? currentInfo
        : new ConditionNotMet('a replica has not reconnected');
    },
    { signal, timeoutMs: REPLICA_SYNC_TIMEOUT_MS, pollIntervalMs: 10 },
  );
  if (info.get('aof_enabled') === '1') await runInDatabase(master, 0, [['BGREWRITEAOF']]);
}

/** Waits until what was reloaded is in the append-only file, if there is one. @throws Failure, Cancelled */
export async function waitForAofRewrite(master: ConnectedServer, signal: AbortSignal): Promise<void> {
  await waitUntilNotSaving(master, signal);
  if (!hasFailedAofRewrite(await queryInfo(master, 'persistence'))) return;
  throw new Failure(text('{0} could not write its snapshot', master.name), {
    why: 'aof_last_bgrewrite_status:err',
    next: text('A full disk is the usual cause. The node’s log has the exact error.'),
  });
}

const hasFailedAofRewrite = (info: ReadonlyMap<string, string>): boolean =>
  info.get('aof_enabled') === '1' && info.get('aof_last_bgrewrite_status') !== 'ok';
