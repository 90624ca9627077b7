/** A new topology has nothing to lose, so its master can load a file that no temporary server has tried. */

import { inspectContainer } from '../../../core/docker/containers/containers';
import { stageFile } from '../../../core/docker/files/file-streams';
import { errorMessage, Failure, throwIfCancelled } from '../../../core/model/failure';
import { LockLost, type OperationContext } from '../../../core/model/operation-context';
import { text } from '../../../core/model/text';
import { containerOf } from '../../../core/model/topology';
import type { EngineAccess, NodeControl } from '../../../core/monitor/roles';
import { runIn, settingOf } from '../../compare-data/keyspace';
import { StartOver } from '../../create/create-topology';
import { isForeseen } from '../../nodes/node-handle';
import { DUMP_FILE } from '../backup-layout';
import { measure } from '../data-file';
import { dataMasters } from '../data-masters';
import type { DataSource, FoundData } from '../data-sources';
import { assertCanDecompress, checkBeginnings, copyIn } from '../import-data';
import { dumpFileOf, written } from '../snapshots/consistent-save';
import { loadSnapshot, unconfirmedReplicas } from './load-snapshot';
import { unfitNodes, unfitServers } from './prepare-loading';
import type { Restored } from './restore-backup';
import { type Master, openTarget, type Restore } from './restore-target';

/**
 * @returns undefined if the data has to be imported instead; nothing was changed then
 * @throws StartOver if the servers failed at it, which may have ended them. An import names the cause, or gets around it,
 *   as with expired keys in a database that the master lacks; Failure, Cancelled
 */
export async function loadSeed(
  monitor: NodeControl,
  { sources, remarks }: FoundData,
  topologyId: string,
  operation: OperationContext,
): Promise<Restored | undefined> {
  const to = openTarget(monitor, await dataMasters(monitor, topologyId));
  const { topology } = to;
  const decline = (why: string): undefined => {
    monitor.log.info(`${topology.name}: importing the seed instead of loading it directly: ${why}`);
  };
  try {
    const [source] = sources;
    const [file, ...others] = sources.flatMap(({ parts }) => parts);
    if (!source || !file || others.length > 0) return decline('it has several files');
    if (topology.shape === 'cluster') return decline('keys have to be distributed');
    const [master] = to.masters;
    assertCanDecompress([master.node], sources);
    const causeOf = (error: unknown): string => {
      throwIfCancelled(operation.signal);
      if (error instanceof LockLost || !isForeseen(error)) throw error;
      return errorMessage(error);
    };
    const obstacle =
      unfitNodes(topology.nodes) ??
      (await unfitServers(monitor, master).catch(causeOf)) ??
      (await unfitSettings(monitor, master).catch(causeOf));
    if (obstacle) return decline(obstacle);
    await checkBeginnings(await monitor.connect(), [master.node], sources, operation.signal);
    if (file.isCompressed) operation.step(text('Unpacking {0}', source.name));
    const { bytes, isSnapshot, hasChecksum } = await measure(file, operation.signal);
    if (!isSnapshot || !hasChecksum) return decline('it is not a snapshot with a checksum');

    const counts = await load({ monitor, to, operation }, source, bytes).catch((error: unknown) => {
      throw new StartOver(text('{0} was not restored', source.name), { why: causeOf(error), cause: error });
    });
    await monitor.askAll(topologyId);
    return { ...counts, ...(remarks.length > 0 && { remarks }) };
  } finally {
    to.close();
  }
}

/** Only a temporary server can tell beforehand whether the data fits. All containers of a new topology have one limit. */
async function unfitSettings(monitor: EngineAccess, master: Master): Promise<string | undefined> {
  const { HostConfig } = await inspectContainer(await monitor.connect(), containerOf(master.node).id);
  if (HostConfig.Memory || (await settingOf(master, 'maxmemory')) !== '0') return 'memory is limited';
  return (await settingOf(master, 'rdbchecksum')) === 'yes' ? undefined : 'the master ignores checksums';
}

async function load(
  { monitor, to, operation }: Restore,
  source: DataSource,
  bytes: number,
): Promise<Restored> {
  const [master] = to.masters;
  const { signal } = operation;
  const engine = await monitor.connect();
  const container = containerOf(master.node).id;
  const dumpFile = await dumpFileOf(master);
  const file = await stageFile(
    engine,
    {
      name: DUMP_FILE,
      copyTo: (folder) =>
        copyIn(engine, container, source, { path: `${folder}/${DUMP_FILE}`, bytes }, operation),
    },
    { container, path: `${dumpFile.folder}/${dumpFile.file}`, stays: dumpFile.itsOwn },
    signal,
  );
  try {
    const staged = { master, file, dumpFile, compresses: false };
    const { counts, replicas, synchronized } = await loadSnapshot({ monitor, operation }, staged, true);
    if (!counts) throw new Failure(text('The backup could not be read'), { why: 'the master saved over it' });
    if (synchronized < replicas) throw new Failure(unconfirmedReplicas(master, synchronized, replicas));
    // The file has another server's replication id, which a restart would adopt. A synchronization has replaced it.
    if (dumpFile.itsOwn && (replicas === 0 || (await settingOf(master, 'repl-diskless-sync')) !== 'no')) {
      await runIn(master, 0, [['BGSAVE']]);
      await written(master, signal);
    }
    return counts;
  } finally {
    file.release();
  }
}
