import { copyBetweenContainers } from '../../../core/docker/files/files';
import { stageFileInContainer } from '../../../core/docker/files/staged-file';
import { errorMessage, throwIfCancelled } from '../../../core/model/failure';
import { LockLostFailure } from '../../../core/model/operation-context';
import { keyCountIn, parseInfo } from '../../../core/model/parse/info';
import { text } from '../../../core/model/text';
import { requireContainer } from '../../../core/model/topology';
import type { EngineAccess } from '../../../core/monitor/monitor-interfaces';
import { type DumpFileLocation, readDumpFileLocation, waitForBgsave } from '../../data-files/consistent-save';
import { queryConfigValue, runInDatabase } from '../../nodes/keyspace';
import { readServerMemory } from '../../nodes/read-memory';
import { isExpectedError } from '../../nodes/server-errors';
import { awaitAllThenThrow } from '../../nodes/wait';
import { DUMP_FILE } from '../backup-layout';
import type { StagedRdb } from './load-snapshot';
import { LOADED_RDB_PATH } from './loaded-server';
import { planRdbLoading, type ShardRdbLoad } from './prepare-loading';
import type { RestorePlan } from './prepare-restore';
import type { RestoreScope } from './restore-target';

export interface StagedShard extends StagedRdb {
  readonly savedKeyCount: number;
}

/** Compression takes most of the time of a snapshot. It pays if the file is this many times smaller than the data. */
const MIN_COMPRESSION_RATIO = 5;

/** A backup takes more than twice as long as sending the same amount of data. */
const BACKUP_TIME_FACTOR = 2;

/** Empty if keys have to be copied. Rejects with Failure or Cancelled. */
export type PendingStagedShards = Promise<readonly StagedShard[]>;

/**
 * Keeps snapshots ready on the masters while `action` runs. They may still be on their way if `action` will need longer
 * to back up the current data, so that clients are locked out no longer for it. Changes no data.
 * @throws what `action` throws; Failure, Cancelled
 */
export async function withStagedRdbs<T>(
  restore: RestoreScope,
  plan: RestorePlan,
  minBytes: number,
  action: (stagedShards: PendingStagedShards) => Promise<T>,
): Promise<T> {
  const { monitor, operation } = restore;
  const abortController = new AbortController();
  const signal = AbortSignal.any([operation.signal, abortController.signal]);
  const shards: StagedShard[] = [];
  const release = (): void => {
    abortController.abort();
    for (const { file } of shards.splice(0)) file.release();
  };
  const fallbackMessage = `${restore.target.topology.name}: copying keys instead of loading snapshots`;
  const fallBackToCopying = async (error: unknown): Promise<[]> => {
    throwIfCancelled(signal);
    release();
    if (!isExpectedError(error) || error instanceof LockLostFailure) throw error;
    monitor.log.warn(`${fallbackMessage}: ${errorMessage(error)}`);
    // This also fails the restore, before anything is deleted, if a temporary server was the cause.
    await awaitAllThenThrow(
      plan.sourceServers.map((source) =>
        runInDatabase(source, 0, [['CONFIG', 'SET', 'rdbcompression', 'yes']]),
      ),
    );
    return [];
  };
  const prepare = async (): Promise<PreparedLoad[]> => {
    const loads = await planRdbLoading(restore, plan, minBytes, signal);
    if (typeof loads === 'string') {
      monitor.log.info(`${fallbackMessage}: ${loads}`);
      return [];
    }
    operation.reportStep(text('Sending snapshots to the masters'));
    await operation.assertLockHeld?.();
    return awaitAllThenThrow(loads.map(prepareLoad));
  };
  const loads = await prepare().catch(fallBackToCopying);
  const sending = awaitAllThenThrow(
    loads.map(async (load) => shards.push(await stageSnapshot(monitor, load, signal))),
  );
  const stagedShards = sending.then(() => shards, fallBackToCopying);
  const stagingFinished = Promise.allSettled([stagedShards]);
  try {
    const maySendDuringBackup = loads.every(
      ({ currentDataBytes, source }) => currentDataBytes * BACKUP_TIME_FACTOR >= source.memoryBytes,
    );
    if (!maySendDuringBackup) await stagedShards;
    return await action(stagedShards);
  } finally {
    abortController.abort();
    await stagingFinished;
    release();
  }
}

interface PreparedLoad extends ShardRdbLoad {
  readonly dumpFile: DumpFileLocation;
  /** The value of rdbcompression for the snapshot. */
  readonly rdbCompression: string;
  /** The memory that the master's current data takes. */
  readonly currentDataBytes: number;
}

/** Reads all that sending needs to know, because the master refuses commands for a moment when a lockout begins. */
async function prepareLoad(load: ShardRdbLoad): Promise<PreparedLoad> {
  const { source, master } = load;
  const isCompressionWorthwhile = source.fileBytes * MIN_COMPRESSION_RATIO < source.memoryBytes;
  return {
    ...load,
    dumpFile: await readDumpFileLocation(master),
    // Since Valkey 9.2, it may also be the name of a codec.
    rdbCompression: (isCompressionWorthwhile && (await queryConfigValue(master, 'rdbcompression'))) || 'no',
    currentDataBytes: (await readServerMemory(master.connection)).data,
  };
}

/**
 * A master gets what the temporary server saves, never the original. That may have no checksum, another history's
 * replication id, or expired keys in a database that the master lacks, which would make it exit.
 */
async function stageSnapshot(
  monitor: EngineAccess,
  load: PreparedLoad,
  signal: AbortSignal,
): Promise<StagedShard> {
  const { source, master, dumpFile, rdbCompression: compression } = load;
  const compresses = compression !== 'no';
  const [, , keyspace] = await runInDatabase(source, 0, [
    ['CONFIG', 'SET', 'rdbcompression', compression],
    ['BGSAVE'],
    ['INFO', 'keyspace'],
  ]);
  const savedKeys = keyCountIn(parseInfo(String(keyspace)));
  await waitForBgsave(source, signal);
  const engine = await monitor.connect();
  const container = requireContainer(master.node).id;
  const savedFile = { container: source.containerId, path: LOADED_RDB_PATH };
  const file = await stageFileInContainer(
    engine,
    {
      name: DUMP_FILE,
      copyTo: (folder) => copyBetweenContainers(engine, savedFile, { container, folder }, signal),
    },
    { container, path: `${dumpFile.folder}/${dumpFile.file}`, keepAfterRelease: dumpFile.hasSavePoints },
    signal,
  );
  return { ...load, file, keepsRdbCompression: compresses, savedKeyCount: savedKeys };
}
