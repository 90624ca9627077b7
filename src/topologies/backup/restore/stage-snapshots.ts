import { stageFile } from '../../../core/docker/files/file-streams';
import { copyFile } from '../../../core/docker/files/files';
import { errorMessage, throwIfCancelled } from '../../../core/model/failure';
import { LockLost } from '../../../core/model/operation-context';
import { keysIn, parseInfo } from '../../../core/model/parse/info';
import { text } from '../../../core/model/text';
import { containerOf } from '../../../core/model/topology';
import type { EngineAccess } from '../../../core/monitor/roles';
import { runIn, settingOf } from '../../compare-data/keyspace';
import { isForeseen } from '../../nodes/node-handle';
import { readMemory } from '../../nodes/node-state';
import { settleAll } from '../../nodes/wait';
import { DUMP_FILE } from '../backup-layout';
import { type DumpFile, dumpFileOf, written } from '../snapshots/consistent-save';
import type { StagedSnapshot } from './load-snapshot';
import { SAVED_SNAPSHOT } from './loaded-server';
import { planLoading, type ShardLoad } from './prepare-loading';
import type { RestorePlan } from './prepare-restore';

export interface StagedShard extends StagedSnapshot {
  readonly savedKeys: number;
}

/** Compression takes most of the time of a snapshot. It pays if the file is this many times smaller than the data. */
const GOOD_COMPRESSION = 5;

/** A backup takes more than twice as long as sending the same amount of data. */
const BACKUP_FACTOR = 2;

/** Empty if keys have to be copied. Rejects with Failure or Cancelled. */
export type Staging = Promise<readonly StagedShard[]>;

/**
 * Keeps snapshots ready on the masters while `act` runs. They may still be on their way if `act` will need longer to back
 * up the current data, so that clients are locked out no longer for it. Changes no data.
 * @throws what `act` throws; Failure, Cancelled
 */
export async function withStagedSnapshots<T>(
  plan: RestorePlan,
  leastBytes: number,
  act: (staging: Staging) => Promise<T>,
): Promise<T> {
  const { monitor, operation } = plan;
  const over = new AbortController();
  const signal = AbortSignal.any([operation.signal, over.signal]);
  const shards: StagedShard[] = [];
  const release = (): void => {
    over.abort();
    for (const { file } of shards.splice(0)) file.release();
  };
  const copying = `${plan.to.topology.name}: copying keys instead of loading snapshots`;
  const giveUp = async (error: unknown): Promise<[]> => {
    throwIfCancelled(signal);
    release();
    if (!isForeseen(error) || error instanceof LockLost) throw error;
    monitor.log.warn(`${copying}: ${errorMessage(error)}`);
    // This also fails the restore, before anything is deleted, if a temporary server was the cause.
    await settleAll(
      plan.from.map((source) => runIn(source, 0, [['CONFIG', 'SET', 'rdbcompression', 'yes']])),
    );
    return [];
  };
  const prepare = async (): Promise<PreparedLoad[]> => {
    const loads = await planLoading(plan, leastBytes, signal);
    if (typeof loads === 'string') {
      monitor.log.info(`${copying}: ${loads}`);
      return [];
    }
    operation.step(text('Sending snapshots to the masters'));
    await operation.proveLock?.();
    return settleAll(loads.map(askMaster));
  };
  const loads = await prepare().catch(giveUp);
  const sent = settleAll(loads.map(async (load) => shards.push(await stage(monitor, load, signal))));
  const staged = sent.then(() => shards, giveUp);
  const settled = Promise.allSettled([staged]);
  try {
    const mayOverlap = loads.every(({ heldBytes, source }) => heldBytes * BACKUP_FACTOR >= source.bytes);
    if (!mayOverlap) await staged;
    return await act(staged);
  } finally {
    over.abort();
    await settled;
    release();
  }
}

interface PreparedLoad extends ShardLoad {
  readonly dumpFile: DumpFile;
  /** The value of rdbcompression for the snapshot. */
  readonly compression: string;
  /** The memory that the master's current data takes. */
  readonly heldBytes: number;
}

/** Asks all that sending needs to know, because the master refuses commands for a moment when a lockout begins. */
async function askMaster(load: ShardLoad): Promise<PreparedLoad> {
  const { source, master } = load;
  const pays = source.fileBytes * GOOD_COMPRESSION < source.bytes;
  return {
    ...load,
    dumpFile: await dumpFileOf(master),
    // Since Valkey 9.2, it may also be the name of a codec.
    compression: (pays && (await settingOf(master, 'rdbcompression'))) || 'no',
    heldBytes: (await readMemory(master.connection)).data,
  };
}

/**
 * A master gets what the temporary server saves, never the original. That may have no checksum, another history's
 * replication id, or expired keys in a database that the master lacks, which would make it exit.
 */
async function stage(monitor: EngineAccess, load: PreparedLoad, signal: AbortSignal): Promise<StagedShard> {
  const { source, master, dumpFile, compression } = load;
  const compresses = compression !== 'no';
  const [, , keyspace] = await runIn(source, 0, [
    ['CONFIG', 'SET', 'rdbcompression', compression],
    ['BGSAVE'],
    ['INFO', 'keyspace'],
  ]);
  const savedKeys = keysIn(parseInfo(String(keyspace)));
  await written(source, signal);
  const engine = await monitor.connect();
  const container = containerOf(master.node).id;
  const saved = { container: source.containerId, path: SAVED_SNAPSHOT };
  const file = await stageFile(
    engine,
    { name: DUMP_FILE, copyTo: (folder) => copyFile(engine, saved, { container, folder }, signal) },
    { container, path: `${dumpFile.folder}/${dumpFile.file}`, stays: dumpFile.itsOwn },
    signal,
  );
  return { ...load, file, compresses, savedKeys };
}
