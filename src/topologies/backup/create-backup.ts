import { randomUUID } from 'node:crypto';
import { removeUnstartedHelpersOfVolume } from '../../core/docker/containers/helper-container';
import type { Engine } from '../../core/docker/engine';
import { execInContainer } from '../../core/docker/exec/exec';
import {
  copyBetweenContainers,
  readFileBeginning,
  readFileSize,
  writeContainerFiles,
} from '../../core/docker/files/files';
import {
  createVolume,
  listBackups,
  listBackupVolumes,
  removeVolume,
} from '../../core/docker/volumes/volumes';
import type { Backup, BackupShard } from '../../core/model/backup';
import { clusterPeersOf, slotsOfShard } from '../../core/model/cluster-facts';
import {
  causeOptionsOf,
  errorMessage,
  Failure,
  requireDefined,
  throwIfCancelled,
  warnOnError,
} from '../../core/model/failure';
import { formatBytes, formatCount } from '../../core/model/format';
import {
  summarizeUnreplicatedWrites,
  type UnreplicatedWrites,
} from '../../core/model/losses/unreplicated-writes';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { observedRole, requireContainer } from '../../core/model/topology';
import type { RedisServerAccess, TopologyReader } from '../../core/monitor/monitor-interfaces';
import type { NodeConnection } from '../../core/redis/connection';
import { backupFilesLabels, backupRecordLabels } from '../../core/stored/backup-record';
import { LABEL } from '../../core/stored/labels';
import { createUnreplicatedWritesFile } from '../../core/stored/write-list-file';
import { readUnreplicatedWrites } from '../backlog/read-unreplicated-writes';
import {
  assertNoNewerRdbSave,
  type DumpFileLocation,
  readDumpFileLocation,
  removeDumpUnlessSavePoints,
  retryFailedSave,
  type ServerToSave,
  startSimultaneousBgsaves,
  waitForBgsave,
  waitUntilNotSaving,
} from '../data-files/consistent-save';
import { intendedSpec } from '../export/current-spec';
import { openDedicatedConnection } from '../nodes/node-handle';
import type { OperationScope, TopologyOperationScope } from '../nodes/operation-scope';
import { wrapServerError } from '../nodes/server-errors';
import { awaitAllThenThrow } from '../nodes/wait';
import { DATA_LOAD_TIMEOUT_MS, type TemporaryServer } from '../servers/temporary-server';
import {
  BACKUP_MOUNT_DIR,
  backupNameProblem,
  backupShardFolder,
  backupShardPath,
  backupVolumeName,
  DUMP_FILE,
  safetyBackupName,
} from './backup-layout';
import { withBackupVolume } from './backup-volume';
import { findDataMasters, oldestOrNewestMasterImage, type TopologyWithMasters } from './data-masters';
import { withLoadedBackupServers } from './restore/loaded-server';
import { readLoadedModules } from './restore/modules';
import { findUnownedSlotsWithKeys } from './restore/overlap';

/**
 * Saves the data of a topology at a single moment into a volume on its engine. Writes only wait while the masters fork.
 * The copies are read back. On failure or cancellation nothing is left behind.
 * @param sources the nodes to save, whatever their roles, instead of the masters that serve the data
 * @throws Failure, Cancelled
 */
export async function createBackup(
  scope: OperationScope,
  topologyId: string,
  name: string,
  sources?: BackupSources,
): Promise<Backup> {
  const { monitor, operation } = scope;
  const engine = await monitor.connect();
  const takenNames = (await listBackups(engine, operation.signal)).completed.map((backup) => backup.name);
  const problem = backupNameProblem(name, takenNames);
  if (problem) throw new Failure(text('The backup was not created'), { next: problem });
  const masters = sources ?? (await findDataMasters(monitor, topologyId));
  const id = randomUUID();
  try {
    const shards = await copyDumpFiles(scope, engine, masters, { id, name: name.trim() });
    const unreplicatedWrites =
      sources?.unreplicatedWrites && summarizeUnreplicatedWrites(sources.unreplicatedWrites);
    const backup = toBackupRecord(masters, {
      id,
      name: name.trim(),
      at: monitor.now(),
      shards,
      ownWrites: unreplicatedWrites,
    });
    // Created last: a backup without its record is unfinished.
    await createVolume(
      engine,
      { name: `${backupVolumeName(backup)}-record`, labels: backupRecordLabels(backup) },
      operation.signal,
    );
    return backup;
  } catch (error) {
    operation.reportStep(text('Removing the incomplete backup'));
    await tryDeleteBackup(monitor, engine, { id, name });
    for (const master of sources?.temporaryServer ? [] : masters.masters)
      if (await stillRefusesWrites(monitor, master))
        throw new Failure(text('{0} refuses writes until it can save its data', master.name), {
          ...causeOptionsOf(error),
          next: text('A full disk is the usual cause. The node’s log has the exact error.'),
          remedies: ['showLog'],
        });
    throw wrapServerError(text('The backup was not created'), error);
  }
}

/**
 * Backs up one node before its data is replaced. The backup of a paused master also lists the writes that other nodes
 * lack.
 * @param options `temporaryServer` for a stopped node: one that has loaded its files. `unreplicatedWrites` if they have
 * been read
 * @throws Failure, Cancelled
 */
export async function backUpNode(
  { monitor, topology, operation }: TopologyOperationScope,
  node: NodeSnapshot,
  {
    temporaryServer,
    areWritesPaused,
    unreplicatedWrites,
  }: Pick<BackupSources, 'temporaryServer' | 'areWritesPaused' | 'unreplicatedWrites'> = {},
): Promise<Backup> {
  const { completed: existingBackups } = await listBackups(await monitor.connect(), operation.signal);
  const name = safetyBackupName(node.name, monitor.now(), existingBackups);
  const source = temporaryServer
    ? { ...node, container: { ...requireContainer(node), id: temporaryServer.containerId } }
    : node;
  return createBackup({ monitor, operation }, topology.id, name, {
    topology,
    masters: [source],
    temporaryServer,
    areWritesPaused,
    unreplicatedWrites:
      unreplicatedWrites ??
      (areWritesPaused && !temporaryServer
        ? await readUnreplicatedWrites({ monitor, topology, operation }, node, { isPaused: areWritesPaused })
        : undefined),
  });
}

interface BackupSources extends TopologyWithMasters {
  /** A temporary server that answers in place of the only node. */
  readonly temporaryServer?: TemporaryServer | undefined;
  /** The caller has paused the nodes' writes, which must stay paused. */
  readonly areWritesPaused?: boolean | undefined;
  /** The writes of the only node that other nodes lack. */
  readonly unreplicatedWrites?: UnreplicatedWrites | undefined;
  /** Opens a connection that can read the data, while the usual login cannot. */
  readonly connect?: (node: NodeSnapshot) => NodeConnection;
}

/**
 * Repeats a node's last snapshot if it has failed: until one succeeds, a server that also saves on its own refuses
 * writes.
 * @returns whether it still does
 */
async function stillRefusesWrites(monitor: RedisServerAccess, { id, name }: NodeSnapshot): Promise<boolean> {
  try {
    const master = { name, connection: await monitor.connectionTo(id) };
    const { hasSavePoints } = await readDumpFileLocation(master);
    if (hasSavePoints) await retryFailedSave(master);
    return false;
  } catch (error) {
    monitor.log.warn(`${name} after a failed backup: ${errorMessage(error)}`);
    return error instanceof Failure;
  }
}

function toBackupRecord(
  { topology, masters }: TopologyWithMasters,
  fields: Pick<Backup, 'id' | 'name' | 'at' | 'shards' | 'ownWrites'>,
): Backup {
  const pollResult = masters[0]?.pollResult;
  const server =
    pollResult?.kind === 'data' ? `${pollResult.server.product} ${pollResult.server.version}` : '';
  const { id, name, shape } = topology;
  const spec = topology.spec && intendedSpec(topology);
  const clusterShards = Math.max(0, ...topology.nodes.map(countSlotOwners)) || undefined;
  return { ...fields, topology: { id, name }, shape, spec, server, clusterShards };
}

/** A node's own view also counts the masters that are down, and counts a replaced master and its successor once. */
const countSlotOwners = (node: NodeSnapshot): number =>
  clusterPeersOf(node).filter(({ slots }) => slots.length > 0).length;

/**
 * Makes the masters snapshot their data at the same moment, and copies the files into a new volume.
 * @throws Failure, Cancelled; the caller removes the volume
 */
async function copyDumpFiles(
  { monitor, operation }: OperationScope<RedisServerAccess>,
  engine: Engine,
  { topology, masters, temporaryServer, areWritesPaused, unreplicatedWrites, connect }: BackupSources,
  { id, name }: Pick<Backup, 'id' | 'name'>,
): Promise<BackupShard[]> {
  const { signal } = operation;
  const savingMasters = masters.map(
    (node): ServerToSave => ({
      name: node.name,
      connection: temporaryServer?.connection ?? connect?.(node) ?? openDedicatedConnection(monitor, node),
      needsNoWritePause: areWritesPaused || observedRole(node) === 'replica',
    }),
  );
  let files: DumpFileLocation[] = [];
  // The user may need the files of discovered servers. Those that we created only have them from synchronizing replicas.
  let keepsDumpFile = masters.map(() => topology.origin === 'discovered');
  try {
    files = await Promise.all(savingMasters.map(readDumpFileLocation));
    operation.reportStep(text('Taking a consistent snapshot on {0} masters', masters.length));
    if (topology.origin === 'discovered') {
      // The user may be saving one right now.
      await Promise.all(savingMasters.map((savingMaster) => waitUntilNotSaving(savingMaster, signal)));
      keepsDumpFile = await Promise.all(
        masters.map(async (master, i) => {
          const path = `${files[i]?.folder}/${files[i]?.file}`;
          return (await readFileBeginning(engine, requireContainer(master).id, path, signal)) !== undefined;
        }),
      );
    }
    // A single file has no key twice.
    const foreignSlotsByMaster = await Promise.all(
      masters.map((node) => (masters.length > 1 ? findUnownedSlotsWithKeys(monitor, node) : [])),
    );
    const { savedKeyCounts, pausedMs } = await startSimultaneousBgsaves(savingMasters, monitor.log, signal);
    monitor.log.info(`${topology.name}: writes were paused for ${Math.round(pausedMs)} ms`);
    operation.reportStep(text('Waiting for the snapshots to be written'));
    const writeTimes = savingMasters.map((savingMaster) => waitForBgsave(savingMaster, signal));
    const copyShard = async (helperId: string, master: NodeSnapshot, i: number): Promise<BackupShard> => {
      const writtenAt = await requireDefined(writeTimes[i]);
      const file = requireDefined(files[i]);
      const sourceContainerId = requireContainer(master).id;
      const path = `${file.folder}/${file.file}`;
      const bytes = await readFileSize(engine, sourceContainerId, path, signal);
      operation.reportStep(text('Copying the data of {0}: {1}', master.name, formatBytes(bytes)));
      const destination = { container: helperId, folder: `${BACKUP_MOUNT_DIR}/${backupShardFolder(i)}` };
      await copyBetweenContainers(engine, { container: sourceContainerId, path }, destination, signal);
      await assertNoNewerRdbSave(requireDefined(savingMasters[i]), writtenAt);
      // A server's own name for the file may have characters that a backup's record does not allow.
      if (file.file !== DUMP_FILE)
        await execInContainer(engine, helperId, [
          'mv',
          backupShardPath(file, i),
          backupShardPath({ file: DUMP_FILE }, i),
        ]);
      const limit = master.pollResult.kind === 'data' ? master.pollResult.server.maxMemory : undefined;
      const foreignSlots = foreignSlotsByMaster[i] ?? [];
      const slots = masters.length === 1 ? slotsOfShard(master) : [];
      return {
        node: master.name,
        file: DUMP_FILE,
        keys: savedKeyCounts[i] ?? 0,
        bytes,
        limit,
        ...(slots.length > 0 && { slots }),
        ...(foreignSlots.length > 0 && { foreignSlots }),
      };
    };
    /** Checks that the copies are intact. */
    const verifyCopies = async (helperId: string, image: string, shards: BackupShard[]): Promise<void> => {
      operation.reportStep(text('Reading back {0}', name));
      const rdbCheckResults = await awaitAllThenThrow(
        shards.map((shard, i) => passesRdbCheck(engine, helperId, shard, i, signal)),
      );
      if (rdbCheckResults.every(Boolean)) return;
      const modules = savingMasters[0] ? await readLoadedModules(savingMasters[0]) : [];
      await withLoadedBackupServers(
        engine,
        { image, modules },
        { id, name, topology, shards },
        signal,
        async () => {},
      );
    };
    const storeInVolume = async (): Promise<BackupShard[]> => {
      const volume = backupVolumeName({ id, topology });
      await createVolume(
        engine,
        { name: volume, labels: backupFilesLabels(id, name, topology.name) },
        signal,
      );
      const image = await oldestOrNewestMasterImage(engine, masters, 'newest');
      return withBackupVolume(
        engine,
        { image, volume, newShardCount: masters.length },
        signal,
        async (helperId) => {
          const shards = await awaitAllThenThrow(masters.map((master, i) => copyShard(helperId, master, i)));
          if (unreplicatedWrites)
            await writeContainerFiles(
              engine,
              helperId,
              BACKUP_MOUNT_DIR,
              [await createUnreplicatedWritesFile(unreplicatedWrites.writes)],
              { signal },
            );
          await verifyCopies(helperId, image, shards);
          return shards;
        },
      );
    };
    // The volume is prepared while the servers write. If both fail, the server's failure is the one to report.
    const storedShards = storeInVolume();
    await awaitAllThenThrow<unknown>([...writeTimes, storedShards]);
    throwIfCancelled(signal);
    return await storedShards;
  } finally {
    await Promise.all(
      masters.map(async (master, i) => {
        const savingMaster = savingMasters[i];
        const file = files[i];
        if (savingMaster && file && !keepsDumpFile[i])
          await removeDumpUnlessSavePoints(
            engine,
            requireContainer(master).id,
            savingMaster,
            file,
            monitor.log,
          );
      }),
    );
    for (const { connection } of savingMasters) connection.close();
  }
}

/**
 * Deletes a backup, finished or not. The record goes first, so that a half-deleted backup does not look complete.
 * Volumes already gone are ignored.
 * @throws Failure; running it again continues where it stopped
 */
export async function deleteBackup(engine: Engine, id: string): Promise<void> {
  const volumes = (await listBackupVolumes(engine)).filter(({ labels }) => labels[LABEL.saved] === id);
  for (const { name } of volumes) await removeUnstartedHelpersOfVolume(engine, name);
  const isRecord = ({ labels }: (typeof volumes)[number]) => labels[LABEL.backupRecord] !== undefined;
  for (const { name } of [...volumes.filter(isRecord), ...volumes.filter((v) => !isRecord(v))])
    await removeVolume(engine, name);
}

/** Deletes a backup that is no longer needed. If that fails, it stays in the list, where the user can delete it. */
export async function tryDeleteBackup(
  { log }: Pick<TopologyReader, 'log'>,
  engine: Engine,
  { id, name }: Pick<Backup, 'id' | 'name'>,
): Promise<void> {
  await deleteBackup(engine, id).catch(warnOnError(log, `"${name}" was not deleted`));
}

/** The server's own checker reads every value and the checksum, without the memory that loading them would take. */
const CHECK_RDB_SCRIPT = 'exec "$(command -v valkey-check-rdb || echo redis-check-rdb)" "$0"';

/**
 * @returns false if the image has no checker, or the checker objects: then only loading the file can tell
 * @throws Failure if the file is intact but lacks keys; Cancelled
 */
async function passesRdbCheck(
  engine: Engine,
  containerId: string,
  shard: BackupShard,
  index: number,
  signal: AbortSignal,
): Promise<boolean> {
  const command = ['sh', '-c', CHECK_RDB_SCRIPT, backupShardPath(shard, index)];
  const { exitCode, stdout } = await execInContainer(engine, containerId, command, {
    signal,
    timeoutMs: DATA_LOAD_TIMEOUT_MS,
  });
  const keysRead = /(\d+) keys read/.exec(stdout)?.[1];
  if (exitCode !== 0 || keysRead === undefined) return false;
  // Some modules add keys of their own to a snapshot.
  if (Number(keysRead) >= shard.keys) return true;
  throw new Failure(
    text(
      'The snapshot of {0} has only {1} of its {2} keys',
      shard.node,
      formatCount(Number(keysRead)),
      formatCount(shard.keys),
    ),
    { next: text('No backup was created. Try again.'), remedies: ['retry'] },
  );
}
