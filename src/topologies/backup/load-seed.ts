/** A new topology has nothing to lose, so its master can load a file that no temporary server has tried. */

import { inspectContainer } from '../../core/docker/containers/containers';
import { stageFile } from '../../core/docker/files/staged-file';
import { errorMessage, Failure, throwIfCancelled } from '../../core/model/failure';
import { LockLost } from '../../core/model/operation-context';
import { text } from '../../core/model/text';
import { requireContainer } from '../../core/model/topology';
import type { EngineAccess } from '../../core/monitor/roles';
import { CreationRestartNeeded } from '../create/create-topology';
import { readDumpFileLocation, waitForSnapshot } from '../data-files/consistent-save';
import { querySetting, runInDatabase } from '../nodes/keyspace';
import { isExpectedError } from '../nodes/server-errors';
import type { Work } from '../nodes/task';
import { DUMP_FILE } from './backup-layout';
import { checkSnapshotHeads } from './check-beginning';
import { measureDataFile } from './data-file';
import { findDataMasters } from './data-masters';
import type { DataSource, FoundData } from './data-sources';
import { assertCanDecompress, uploadSource } from './import-data';
import { loadSnapshot, unconfirmedReplicasRemark } from './restore/load-snapshot';
import { whyNodesPreventLoading, whyServersPreventLoading } from './restore/prepare-loading';
import { openRestoreTarget, type RestoreWork, type TargetMaster } from './restore/restore-target';
import type { RestoreOutcome } from './restore-backup';

/**
 * @returns undefined if the data has to be imported instead; nothing was changed then
 * @throws CreationRestartNeeded if the servers failed at it, which may have ended them. An import names the cause, or gets around it,
 *   as with expired keys in a database that the master lacks; Failure, Cancelled
 */
export async function loadSeed(
  { monitor, operation }: Work,
  { sources, remarks }: FoundData,
  topologyId: string,
): Promise<RestoreOutcome | undefined> {
  const target = openRestoreTarget(monitor, await findDataMasters(monitor, topologyId));
  const { topology } = target;
  const decline = (why: string): undefined => {
    monitor.log.info(`${topology.name}: importing the seed instead of loading it directly: ${why}`);
  };
  try {
    const [source] = sources;
    const [file, ...others] = sources.flatMap(({ parts }) => parts);
    if (!source || !file || others.length > 0) return decline('it has several files');
    if (topology.shape === 'cluster') return decline('keys have to be distributed');
    const [master] = target.masters;
    assertCanDecompress([master.node], sources);
    const causeOf = (error: unknown): string => {
      throwIfCancelled(operation.signal);
      if (error instanceof LockLost || !isExpectedError(error)) throw error;
      return errorMessage(error);
    };
    const obstacle =
      whyNodesPreventLoading(topology.nodes) ??
      (await whyServersPreventLoading(monitor, master).catch(causeOf)) ??
      (await whySettingsPreventLoading(monitor, master).catch(causeOf));
    if (obstacle) return decline(obstacle);
    await checkSnapshotHeads(await monitor.connect(), [master.node], sources, operation.signal);
    if (file.isCompressed) operation.step(text('Unpacking {0}', source.name));
    const { bytes, isSnapshot, hasChecksum } = await measureDataFile(file, operation.signal);
    if (!isSnapshot || !hasChecksum) return decline('it is not a snapshot with a checksum');

    const counts = await loadIntoMaster({ monitor, to: target, operation }, source, bytes).catch(
      (error: unknown) => {
        throw new CreationRestartNeeded(text('{0} was not restored', source.name), {
          why: causeOf(error),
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
  master: TargetMaster,
): Promise<string | undefined> {
  const { HostConfig } = await inspectContainer(await monitor.connect(), requireContainer(master.node).id);
  if (HostConfig.Memory || (await querySetting(master, 'maxmemory')) !== '0') return 'memory is limited';
  return (await querySetting(master, 'rdbchecksum')) === 'yes' ? undefined : 'the master ignores checksums';
}

async function loadIntoMaster(
  { monitor, to: target, operation }: RestoreWork,
  source: DataSource,
  bytes: number,
): Promise<RestoreOutcome> {
  const [master] = target.masters;
  const { signal } = operation;
  const engine = await monitor.connect();
  const container = requireContainer(master.node).id;
  const dumpFile = await readDumpFileLocation(master);
  const file = await stageFile(
    engine,
    {
      name: DUMP_FILE,
      copyTo: (folder) =>
        uploadSource(engine, container, source, { path: `${folder}/${DUMP_FILE}`, bytes }, operation),
    },
    { container, path: `${dumpFile.folder}/${dumpFile.file}`, stays: dumpFile.hasSavePoints },
    signal,
  );
  try {
    const staged = { master, file, dumpFile, compresses: false };
    const { counts, replicas, synchronizedCount } = await loadSnapshot({ monitor, operation }, staged, true);
    if (!counts) throw new Failure(text('The backup could not be read'), { why: 'the master saved over it' });
    if (synchronizedCount < replicas)
      throw new Failure(unconfirmedReplicasRemark(master, synchronizedCount, replicas));
    // The file has another server's replication id, which a restart would adopt. A synchronization has replaced it.
    if (
      dumpFile.hasSavePoints &&
      (replicas === 0 || (await querySetting(master, 'repl-diskless-sync')) !== 'no')
    ) {
      await runInDatabase(master, 0, [['BGSAVE']]);
      await waitForSnapshot(master, signal);
    }
    return counts;
  } finally {
    file.release();
  }
}
