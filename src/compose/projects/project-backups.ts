/** Backs up the servers of a Compose project, whether they run, are stopped, or have left only their files. */

import { posix } from 'node:path';
import type { Application } from '../../core/application';
import { startHelperContainer } from '../../core/docker/containers/helper-container';
import { listAllContainers } from '../../core/docker/containers/list-containers';
import { engineErrorMessage } from '../../core/docker/engine-errors';
import { hasImage } from '../../core/docker/images/images';
import { readServerStartup, type ServerStartup } from '../../core/docker/servers/read-startup';
import { hasServerProcess } from '../../core/docker/servers/stop-server';
import { listBackups } from '../../core/docker/volumes/volumes';
import type { Backup } from '../../core/model/backup';
import type { DataFiles } from '../../core/model/copies/examined-copy';
import { Failure, requireTopologyExists, throwIfCancelled, warnOnError } from '../../core/model/failure';
import { formatCount } from '../../core/model/format';
import type { DataFolder } from '../../core/model/observed/next-start';
import type { OperationContext } from '../../core/model/operation-context';
import { hasUnknownModule } from '../../core/model/parse/non-key-data';
import type { Login } from '../../core/model/secrets';
import type { ContainerFacts, NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { refusesOurPassword } from '../../core/model/topology';
import { userActionTitle } from '../../core/model/user-actions';
import { firstOfEach, groupBy } from '../../core/model/util/collections';
import { relistAllEngines } from '../../core/sessions/lookup';
import { tryAndSaveLogin } from '../../diagnosis/discovery/enter-password';
import { safetyBackupName, totalBackupKeys } from '../../topologies/backup/backup-layout';
import { WAIT_FOR_EOF_SCRIPT } from '../../topologies/backup/backup-volume';
import { backUpNode, createBackup, tryDeleteBackup } from '../../topologies/backup/create-backup';
import { findMastersHoldingKeys, type TopologyWithMasters } from '../../topologies/backup/data-masters';
import { hasKeysFunctionsOrIndexes } from '../../topologies/compare-data/non-key-data';
import { findNodeDataFiles, findRdbFile } from '../../topologies/newest-copy/data-files';
import { startTemporaryServerWithNodeData } from '../../topologies/newest-copy/load-files';
import { type ConnectedServer, queryInfo } from '../../topologies/nodes/keyspace';
import type { NodeInTopology as ListedServer } from '../../topologies/nodes/node-handle';
import { isExpectedError, rethrowAsFailure, wrapServerError } from '../../topologies/nodes/server-errors';
import { runOperation } from '../../topologies/run-operation';
import { WriteBlocks } from '../../topologies/write-pause/write-blocks';
import type { ContainerDataLocation, MountDataLocation, ProjectDataLocation } from './data-locations';
import { type RunningProjectServer, selectServersToStop, stopProjectServers } from './stop-servers';

/** The newest files of a data folder, which may have data. */
interface SavedDataFiles {
  readonly container: ContainerFacts;
  readonly startup: ServerStartup;
  readonly files: DataFiles;
}

type DataFilePaths = Pick<DataFolder, 'snapshotFile' | 'appendOnlyManifest'>;

/** The folder in which a helper container sees the mounts of a service. */
const HELPER_MOUNT_ROOT = '/kept';

interface CreatedBackup {
  readonly sourceName: string;
  readonly backup: Backup;
  /** Whether the backup's server goes on taking writes that the next start may delete. */
  readonly missesLaterWrites?: boolean;
}

export class ProjectBackups implements AsyncDisposable {
  readonly #createdBackups: CreatedBackup[] = [];
  readonly #writeBlocks: WriteBlocks;
  /** The servers that would take writes after their backups, which the next start may delete. */
  #serversToStop: readonly RunningProjectServer[] = [];
  /** The names of the containers that were told to stop. */
  readonly #stoppedContainers: string[] = [];
  /** The ids of the nodes that are in the backup of their cluster. */
  readonly #backedUpNodeIds = new Set<string>();
  #discoveryPromise: Promise<void> | undefined;

  constructor(
    private readonly app: Application,
    private readonly operation: OperationContext,
    private readonly login?: Login,
  ) {
    this.#writeBlocks = new WriteBlocks({ monitor: app.monitor, operation });
  }

  get remarks(): Text[] {
    const backups = this.#createdBackups.map(({ sourceName, backup, missesLaterWrites }) => {
      const textArgs = [
        sourceName,
        backup.name,
        formatCount(totalBackupKeys(backup)),
        userActionTitle('restore'),
      ];
      return missesLaterWrites
        ? text(
            'The data of {0} is in the backup “{1}”: {2} keys. It lacks what is written from now on. If the next start deletes the data, use {3}.',
            ...textArgs,
          )
        : text(
            'The data of {0} is in the backup “{1}”: {2} keys. If the next start deletes the data, use {3}.',
            ...textArgs,
          );
    });
    const stoppedRemark = text(
      'Stopped {0}, so that no write is lost. Start the project again with “up”.',
      this.#stoppedContainers.join(', '),
    );
    return [...backups, ...(this.hasStoppedServers ? [stoppedRemark] : [])];
  }

  get hasStoppedServers(): boolean {
    return this.#stoppedContainers.length > 0;
  }

  /**
   * Finds the running servers that have to be stopped with their backups. Only reads.
   * @returns the names of their containers
   * @throws Failure, Cancelled
   */
  async findServersToStop(locations: readonly ProjectDataLocation[]): Promise<string[]> {
    const runningServers: RunningProjectServer[] = [];
    for (const location of locations.filter((one) => one.kind === 'container')) {
      // The backup of a server that cannot be asked fails too, and says why.
      const servers = await this.#findRunningServers(location).catch(
        warnOnError(this.app.log, location.name, isExpectedError),
      );
      runningServers.push(...(servers ?? []));
    }
    this.#serversToStop = await selectServersToStop(this.app.monitor, runningServers).catch(
      rethrowAsFailure(text('The backup was not created')),
    );
    return [...new Set(this.#serversToStop.map(({ location }) => location.name))];
  }

  /**
   * Keeps the servers that are to be stopped from taking writes, until they are stopped or this is disposed of.
   * @throws Failure
   */
  async blockWrites(): Promise<void> {
    for (const { node } of this.#serversToStop) await this.#writeBlocks.blockWritesOn(node);
  }

  /** Leaves out the servers whose backup has failed. @throws Failure */
  async stopServers(failedLocations: readonly ProjectDataLocation[]): Promise<void> {
    const { monitor } = this.app;
    const servers = this.#serversToStop.filter(({ location }) => !failedLocations.includes(location));
    if (servers.length === 0) return;
    await stopProjectServers(
      { monitor, operation: this.operation },
      servers,
      this.#writeBlocks,
      this.#stoppedContainers,
    ).finally(() => monitor.relistAfterOperation());
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#writeBlocks[Symbol.asyncDispose]();
  }

  /** Only reads, and starts no container. @throws Failure, Cancelled */
  async mayHaveData(location: ProjectDataLocation): Promise<boolean> {
    if (location.kind === 'mount') return true;
    const servers = await this.#findRunningServers(location).catch((error: unknown) => {
      throw wrapServerError(text('{0} could not be checked', location.name), error);
    });
    if (servers) return servers.some(({ hasUnreplicatedData }) => hasUnreplicatedData);
    return (await this.#findSavedData(location, location.row.facts, location.server.folders)).length > 0;
  }

  /** Makes no backup of a server without data. @throws Failure, Cancelled */
  async backUp(location: ProjectDataLocation): Promise<void> {
    this.operation.reportStep(text('Looking for data of {0}', location.name));
    const backupPromise =
      location.kind === 'mount' ? this.#backUpMount(location) : this.#backUpContainer(location);
    await backupPromise.catch(rethrowAsFailure(text('The backup was not created')));
    throwIfCancelled(this.operation.signal);
    // The engine sends no events for volumes.
    if (this.#createdBackups.length > 0) await this.app.monitor.relistAfterOperation();
  }

  async discardBackups(): Promise<void> {
    const { monitor } = this.app;
    for (const { backup } of this.#createdBackups)
      await tryDeleteBackup(monitor, await monitor.connect(), backup);
    if (this.#createdBackups.length > 0) await monitor.relistAfterOperation();
  }

  async #backUpContainer(location: ContainerDataLocation): Promise<void> {
    const runningServers = await this.#findRunningServers(location);
    for (const server of runningServers ?? [])
      if (server.hasUnreplicatedData) await this.#backUpRunningServer(server);
    if (runningServers) return;
    for (const savedData of await this.#findSavedData(location, location.row.facts, location.server.folders))
      await this.#backUpSavedFiles(location, savedData);
  }

  /**
   * The data nodes in a container.
   * @returns undefined if no server runs there, so that only files can have data
   * @throws Failure if a server does not respond, because the data in its memory is then unknown
   */
  async #findRunningServers(location: ContainerDataLocation): Promise<RunningProjectServer[] | undefined> {
    const {
      name,
      row: { facts },
    } = location;
    const { monitor, engineSessions: sessions } = this.app;
    if (facts.state === 'paused')
      throw new Failure(text('{0} is paused', name), { next: text('Unpause it first.') });
    if (facts.state !== 'running') return undefined;
    this.#discoveryPromise ??= relistAllEngines(sessions);
    await this.#discoveryPromise;
    const servers = await this.#queryServers(facts.id);
    const unresponsiveServer = servers.find(
      ({ node }) => node.pollResult.kind !== 'data' && node.intendedRole !== 'sentinel',
    );
    if (unresponsiveServer || servers.length === 0) {
      // A start script may still wait for something, or the server has just exited.
      if (!(await hasServerProcess(await monitor.connect(), facts.id, this.operation.signal)))
        return undefined;
      throw unresponsiveFailure(name, unresponsiveServer?.node);
    }
    const runningServers: RunningProjectServer[] = [];
    for (const server of servers) {
      const { id, pollResult } = server.node;
      if (pollResult.kind !== 'data') continue;
      const { replication } = pollResult;
      // The replica's master has the same data, and is backed up if the fix endangers it.
      const isSyncedReplica =
        replication.role === 'replica' && replication.linkStatus === 'up' && replication.readOnly;
      const hasUnreplicatedData =
        !isSyncedReplica &&
        (await mayHaveKeysOrModuleData({ name, connection: await monitor.connectionTo(id) }));
      runningServers.push({ ...server, location, hasUnreplicatedData });
    }
    return runningServers;
  }

  /** Queries the servers that were discovered in a container. */
  async #queryServers(containerId: string): Promise<ListedServer[]> {
    const { monitor } = this.app;
    const listServers = (): ListedServer[] =>
      monitor.store.topologies.flatMap((topology) =>
        topology.nodes
          .filter(({ container }) => container?.id === containerId)
          .map((node) => ({ topology, node })),
      );
    for (const { topology } of listServers()) await monitor.queryNodes(topology.id);
    const lockedNodeIds = listServers().flatMap(({ node }) => (refusesOurPassword(node) ? node.id : []));
    if (this.login && lockedNodeIds.length > 0)
      await tryAndSaveLogin({ monitor, operation: this.operation }, lockedNodeIds, this.login);
    return listServers();
  }

  /** A restore replaces all data, so the masters of a cluster go into one backup if they all respond. */
  async #backUpRunningServer({ topology, node }: RunningProjectServer): Promise<void> {
    if (this.#backedUpNodeIds.has(node.id)) return;
    const { monitor } = this.app;
    const options = {
      progressTitle: text('Backing up the data of {0}', node.name),
      intendedEffects: {},
      leavesNoUserChanges: true,
    };
    await runOperation(this.app, topology, options, this.operation, async (lockedOperation) => {
      const cluster = await this.#findClusterMasters({ topology, node });
      const isPaused = (cluster?.masters ?? [node]).every((one) => this.#writeBlocks.has(one));
      const missesLaterWrites =
        this.#serversToStop.some((one) => one.node.id === node.id) && !this.#writeBlocks.has(node);
      if (!cluster) {
        const backup = await backUpNode({ monitor, topology, operation: lockedOperation }, node, {
          areWritesPaused: isPaused,
        });
        this.#createdBackups.push({ sourceName: node.name, backup, missesLaterWrites });
        return;
      }
      const { completed: existingBackups } = await listBackups(
        await monitor.connect(),
        lockedOperation.signal,
      );
      const name = safetyBackupName(topology.name, monitor.now(), existingBackups);
      const backup = await createBackup({ monitor, operation: lockedOperation }, topology.id, name, {
        ...cluster,
        areWritesPaused: isPaused,
      });
      this.#createdBackups.push({ sourceName: topology.name, backup, missesLaterWrites });
      for (const { id } of cluster.masters) this.#backedUpNodeIds.add(id);
    });
  }

  async #findClusterMasters({ topology, node }: ListedServer): Promise<TopologyWithMasters | undefined> {
    if (topology.shape !== 'cluster') return undefined;
    try {
      const cluster = await findMastersHoldingKeys(this.app.monitor, topology.id);
      return cluster.masters.some(({ id }) => id === node.id) ? cluster : undefined;
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      this.app.log.info(`${node.name} is backed up by itself: ${error.message}`);
      return undefined;
    }
  }

  async #backUpMount(location: MountDataLocation): Promise<void> {
    const { signal } = this.operation;
    if (this.app.isWorkspaceTrusted?.() === false)
      throw new Failure(text('In Restricted Mode, no container is started for the files of a workspace'), {
        next: text('Trust this workspace first.'),
      });
    const engine = await this.app.monitor.connect();
    const { images } = location.server;
    const isImagePresent = await Promise.all(images.map((image) => hasImage(engine, image, signal)));
    const image = images[isImagePresent.indexOf(true)];
    if (image === undefined)
      throw new Failure(text('The engine lacks the image {0}, which could read it', images.at(-1) ?? ''), {
        next: text('Pull or build the project’s images first.'),
      });
    const { snapshotFile, appendOnlyManifest, kept } = location.folder;
    const readOnlyMounts = groupBy(kept, ({ mount }) => mount.target).map(([{ mount }]) => ({
      type: mount.kind === 'bind' ? ('bind' as const) : ('volume' as const),
      source: mount.source,
      target: HELPER_MOUNT_ROOT + mount.target,
    }));
    const options = { image, script: WAIT_FOR_EOF_SCRIPT, networkDisabled: true, readOnlyMounts };
    const helper = await startHelperContainer(engine, options, undefined, signal).catch((error: unknown) => {
      // Only the engine knows whether a folder exists on another machine.
      const isAbsent =
        error instanceof Failure && /bind source path does not exist/.test(engineErrorMessage(error.cause));
      if (engine.isLocal || !isAbsent) throw error;
    });
    if (!helper) return;
    try {
      const { facts } = requireTopologyExists(
        (await listAllContainers(engine, signal)).find((row) => row.facts.id === helper.id),
      );
      const paths = {
        snapshotFile: HELPER_MOUNT_ROOT + snapshotFile,
        appendOnlyManifest: HELPER_MOUNT_ROOT + appendOnlyManifest,
      };
      for (const savedData of await this.#findSavedData(location, facts, [paths]))
        await this.#backUpSavedFiles(location, savedData);
    } finally {
      await helper.release();
    }
  }

  /** A server may have been started with and without `appendonly`, so the newer kind of file counts. */
  async #findSavedData(
    location: ProjectDataLocation,
    container: ContainerFacts,
    folders: readonly DataFilePaths[],
  ): Promise<SavedDataFiles[]> {
    const engine = await this.app.monitor.connect();
    const containerStartup = await readServerStartup(engine, container.id);
    const baseStartup =
      location.kind === 'mount'
        ? { ...containerStartup, directives: location.server.modules }
        : containerStartup;
    const startups = [
      ...(location.kind === 'mount' ? [] : [baseStartup]),
      ...folders.map((one) => ({ ...baseStartup, ...one })),
    ];
    const savedData: SavedDataFiles[] = [];
    for (const startup of startups) {
      const appendOnly = await findNodeDataFiles(engine, container.id, { ...startup, persistence: 'aof' });
      const snapshot = await findRdbFile(engine, container.id, startup.snapshotFile);
      for (const files of [appendOnly, snapshot])
        if (files?.content === 'unknown') savedData.push({ container, startup, files });
    }
    const newestFirst = savedData.toSorted((a, b) => b.files.changedAt - a.files.changedAt);
    return firstOfEach(newestFirst, ({ files }) => posix.dirname(files.path));
  }

  async #backUpSavedFiles(
    { name, server }: ProjectDataLocation,
    { container, startup, files }: SavedDataFiles,
  ): Promise<void> {
    const { monitor } = this.app;
    const engine = await monitor.connect();
    // Discovery may know nothing of a stopped server, so it stands for a topology of its own.
    const node: NodeSnapshot = {
      id: container.id,
      name,
      intendedRole: 'master',
      shard: undefined,
      index: 0,
      port: startup.expectedPort,
      container,
      pollResult: { kind: 'notRunning', since: files.changedAt },
    };
    const topology: TopologySnapshot = {
      id: `compose-${server.project.name}`,
      name: server.project.name,
      origin: 'discovered',
      shape: 'replication',
      engineId: engine.id,
      spec: undefined,
      state: 'complete',
      nodes: [node],
      revision: 0,
    };
    const standInServer = await startTemporaryServerWithNodeData(
      engine,
      node,
      startup,
      files,
      this.operation.signal,
    );
    try {
      if (await mayHaveKeysOrModuleData(standInServer))
        this.#createdBackups.push({
          sourceName: name,
          backup: await backUpNode({ monitor, topology, operation: this.operation }, node, {
            temporaryServer: standInServer,
          }),
        });
    } finally {
      await standInServer.stopAndRemove();
    }
  }
}

const mayHaveKeysOrModuleData = async (server: ConnectedServer): Promise<boolean> =>
  hasUnknownModule(await queryInfo(server)) || hasKeysFunctionsOrIndexes(server);

function unresponsiveFailure(name: string, node: NodeSnapshot | undefined): Failure {
  if (!node) return new Failure(text('{0} runs a server that discovery has not found', name));
  if (refusesOurPassword(node))
    return new Failure(text('{0} needs a password', name), {
      next: text('Use {0}.', userActionTitle('enterPassword')),
    });
  const why = node.pollResult.kind === 'unreachable' ? node.pollResult.cause : undefined;
  return new Failure(text('{0} is not responding', name), { ...(why && { why }) });
}
