/** A new topology has nothing to lose, so its master can load a file that no temporary server has tried. */

import { inspectContainer } from '../../core/docker/containers/containers';
import { stageFileInContainer } from '../../core/docker/files/staged-file';
import { errorMessage, Failure, throwIfCancelled } from '../../core/model/failure';
import { LockLostFailure } from '../../core/model/operation-context';
import { text } from '../../core/model/text';
import { requireContainer } from '../../core/model/topology';
import type { EngineAccess } from '../../core/monitor/monitor-interfaces';
import { RecreateTopologyFailure } from '../create/create-topology';
import { readDumpFileLocation, waitForBgsave } from '../data-files/consistent-save';
import { queryConfigValue, runInDatabase } from '../nodes/keyspace';
import type { OperationScope } from '../nodes/operation-scope';
import { isExpectedError } from '../nodes/server-errors';
import { DUMP_FILE } from './backup-layout';
import { assertRdbHeadsLoadable } from './check-snapshot-heads';
import { measureDataFile } from './data-file';
import { findDataMasters } from './data-masters';
import type { ImportData, ImportSource } from './data-sources';
import { assertCanDecompress, uploadImportSource } from './import-data';
import { loadStagedRdb, unconfirmedReplicasRemark } from './restore/load-snapshot';
import { whyMasterCannotLoadRdb, whyNodesPreventRdbLoading } from './restore/prepare-loading';
import { openRestoreTarget, type RestoreScope, type RestoreTargetMaster } from './restore/restore-target';
import type { RestoreOutcome } from './restore-backup';

/**
 * @returns undefined if the data has to be imported instead; nothing was changed then
 * @throws RecreateTopologyFailure if the servers failed at it, which may have ended them. An import names the cause, or gets around it,
 *   as with expired keys in a database that the master lacks; Failure, Cancelled
 */
export async function tryLoadSeedDirectly(
  { monitor, operation }: OperationScope,
  { sources, remarks }: ImportData,
  topologyId: string,
): Promise<RestoreOutcome | undefined> {
  const target = openRestoreTarget(monitor, await findDataMasters(monitor, topologyId));
  const { topology } = target;
  const logFallbackToImport = (why: string): undefined => {
    monitor.log.info(`${topology.name}: importing the seed instead of loading it directly: ${why}`);
  };
  try {
    const [source] = sources;
    const [file, ...others] = sources.flatMap(({ parts }) => parts);
    if (!source || !file || others.length > 0) return logFallbackToImport('it has several files');
    if (topology.shape === 'cluster') return logFallbackToImport('keys have to be distributed');
    const [master] = target.masters;
    assertCanDecompress([master.node], sources);
    const messageOrRethrow = (error: unknown): string => {
      throwIfCancelled(operation.signal);
      if (error instanceof LockLostFailure || !isExpectedError(error)) throw error;
      return errorMessage(error);
    };
    const obstacle =
      whyNodesPreventRdbLoading(topology.nodes) ??
      (await whyMasterCannotLoadRdb(monitor, master).catch(messageOrRethrow)) ??
      (await whySettingsPreventLoading(monitor, master).catch(messageOrRethrow));
    if (obstacle) return logFallbackToImport(obstacle);
    await assertRdbHeadsLoadable(await monitor.connect(), [master.node], sources, operation.signal);
    if (file.isGzipped) operation.reportStep(text('Unpacking {0}', source.name));
    const { bytes, isSnapshot, hasChecksum } = await measureDataFile(file, operation.signal);
    if (!isSnapshot || !hasChecksum) return logFallbackToImport('it is not a snapshot with a checksum');

    const counts = await loadIntoMaster({ monitor, target, operation }, source, bytes).catch(
      (error: unknown) => {
        throw new RecreateTopologyFailure(text('{0} was not restored', source.name), {
          why: messageOrRethrow(error),
          cause: error,
        });
      },
    );
    await monitor.queryNodes(topologyId);
    return { ...counts, ...(remarks.length > 0 && { remarks }) };
  } finally {
    target.close();
  }
}

/** Only a temporary server can tell beforehand whether the data fits. All containers of a new topology have one limit. */
async function whySettingsPreventLoading(
  monitor: EngineAccess,
  master: RestoreTargetMaster,
): Promise<string | undefined> {
  const { HostConfig } = await inspectContainer(await monitor.connect(), requireContainer(master.node).id);
  if (HostConfig.Memory || (await queryConfigValue(master, 'maxmemory')) !== '0') return 'memory is limited';
  return (await queryConfigValue(master, 'rdbchecksum')) === 'yes'
    ? undefined
    : 'the master ignores checksums';
}

async function loadIntoMaster(
  { monitor, target, operation }: RestoreScope,
  source: ImportSource,
  bytes: number,
): Promise<RestoreOutcome> {
  const [master] = target.masters;
  const { signal } = operation;
  const engine = await monitor.connect();
  const container = requireContainer(master.node).id;
  const dumpFile = await readDumpFileLocation(master);
  const file = await stageFileInContainer(
    engine,
    {
      name: DUMP_FILE,
      copyTo: (folder) =>
        uploadImportSource(engine, container, source, { path: `${folder}/${DUMP_FILE}`, bytes }, operation),
    },
    { container, path: `${dumpFile.folder}/${dumpFile.file}`, keepAfterRelease: dumpFile.hasSavePoints },
    signal,
  );
  try {
    const staged = { master, file, dumpFile, keepsRdbCompression: false };
    const {
      keyCounts: counts,
      replicaCount: replicas,
      syncedReplicaCount,
    } = await loadStagedRdb({ monitor, operation }, staged, true);
    if (!counts) throw new Failure(text('The backup could not be read'), { why: 'the master saved over it' });
    if (syncedReplicaCount < replicas)
      throw new Failure(unconfirmedReplicasRemark(master, syncedReplicaCount, replicas));
    // The file has another server's replication id, which a restart would adopt. A synchronization has replaced it.
    if (
      dumpFile.hasSavePoints &&
      (replicas === 0 || (await queryConfigValue(master, 'repl-diskless-sync')) !== 'no')
    ) {
      await runInDatabase(master, 0, [['BGSAVE']]);
      await waitForBgsave(master, signal);
    }
    return counts;
  } finally {
    file.release();
  }
}
