/** Backs up the servers of a Compose project, whether they run, are stopped, or have left only their files. */

import { posix } from 'node:path';
import type { Application } from '../../core/application';
import { attachContainer } from '../../core/docker/containers/helper-container';
import { listAllContainers } from '../../core/docker/containers/list-containers';
import { hasServerProcess } from '../../core/docker/containers/stop-server';
import { engineWords } from '../../core/docker/engine-errors';
import { hasImage } from '../../core/docker/images/images';
import { listBackups } from '../../core/docker/volumes/volumes';
import type { Backup } from '../../core/model/backup';
import type { DataFiles } from '../../core/model/copies/examined-copy';
import { existing, Failure, throwIfCancelled, warnOf } from '../../core/model/failure';
import { formatCount } from '../../core/model/format';
import type { DataFolder } from '../../core/model/observed/next-start';
import type { OperationContext } from '../../core/model/operation-context';
import { hasUnknownModule } from '../../core/model/parse/beside-keys';
import type { Login } from '../../core/model/secrets';
import type { ContainerFacts, NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { isLocked } from '../../core/model/topology';
import { userAction } from '../../core/model/user-actions';
import { firstOfEach, groupBy } from '../../core/model/util/collections';
import { refreshAll } from '../../core/monitor/lookup';
import { readStartup, type Startup } from '../../core/startup/read-startup';
import { enterPassword } from '../../diagnosis/discovery/enter-password';
import { nameBeforeRestore, totalKeys } from '../../topologies/backup/backup-layout';
import { IDLE_SCRIPT } from '../../topologies/backup/backup-volume';
import { backUpNode, createBackup, discardBackup } from '../../topologies/backup/create-backup';
import { type DataMasters, keyHolders } from '../../topologies/backup/data-masters';
import { hasData } from '../../topologies/compare-data/beside-keys';
import { infoOf, type Server } from '../../topologies/compare-data/keyspace';
import {
  explained,
  failWith,
  isForeseen,
  type Server as ListedServer,
} from '../../topologies/nodes/node-handle';
import { WriteBlocks } from '../../topologies/nodes/write-blocks';
import { runOperation } from '../../topologies/run-operation';
import { findDataFiles, findSnapshot, loadFiles } from '../../topologies/start-stop/newest-copy/data-files';
import type { ContainerPlace, DataPlace, MountPlace } from './data-places';
import { type RunningServer, serversToStop, stopServers } from './stop-servers';

/** The newest files of a data folder, which may have data. */
interface SavedData {
  readonly container: ContainerFacts;
  readonly startup: Startup;
  readonly files: DataFiles;
}

type Paths = Pick<DataFolder, 'snapshotFile' | 'appendOnlyManifest'>;

/** Where a helper container sees the mounts of a service. */
const KEPT = '/kept';

interface MadeBackup {
  readonly of: string;
  readonly backup: Backup;
  /** Whether its server goes on taking writes that the next start may delete. */
  readonly isOvertaken?: boolean;
}

export class ProjectBackups implements AsyncDisposable {
  readonly #made: MadeBackup[] = [];
  readonly #blocks: WriteBlocks;
  /** The servers that would take writes after their backups, which the next start may delete. */
  #toStop: readonly RunningServer[] = [];
  /** The names of the containers that were told to stop. */
  readonly #stopped: string[] = [];
  /** The ids of the nodes that are in the backup of their cluster. */
  readonly #covered = new Set<string>();
  #discovered: Promise<void> | undefined;

  constructor(
    private readonly app: Application,
    private readonly operation: OperationContext,
    private readonly login?: Login,
  ) {
    this.#blocks = new WriteBlocks({ monitor: app.monitor, operation });
  }

  get sentences(): Text[] {
    const backups = this.#made.map(({ of, backup, isOvertaken }) => {
      const facts = [of, backup.name, formatCount(totalKeys(backup)), userAction('restore')];
      return isOvertaken
        ? text(
            'The data of {0} is in the backup “{1}”: {2} keys. It lacks what is written from now on. If the next start deletes the data, use {3}.',
            ...facts,
          )
        : text(
            'The data of {0} is in the backup “{1}”: {2} keys. If the next start deletes the data, use {3}.',
            ...facts,
          );
    });
    const stopped = text(
      'Stopped {0}, so that no write is lost. Start the project again with “up”.',
      this.#stopped.join(', '),
    );
    return [...backups, ...(this.hasStoppedAny ? [stopped] : [])];
  }

  get hasStoppedAny(): boolean {
    return this.#stopped.length > 0;
  }

  /**
   * Finds the running servers that have to be stopped with their backups. Only reads.
   * @returns the names of their containers
   * @throws Failure, Cancelled
   */
  async findServersToStop(places: readonly DataPlace[]): Promise<string[]> {
    const running: RunningServer[] = [];
    for (const place of places.filter((one) => one.kind === 'container')) {
      // The backup of a server that cannot be asked fails too, and says why.
      const found = await this.#running(place).catch(warnOf(this.app.log, place.name, isForeseen));
      running.push(...(found ?? []));
    }
    this.#toStop = await serversToStop(this.app.monitor, running).catch(
      failWith(text('The backup was not created')),
    );
    return [...new Set(this.#toStop.map(({ place }) => place.name))];
  }

  /** From now on, those servers take no writes, until they are stopped or this is disposed of. @throws Failure */
  async blockWrites(): Promise<void> {
    for (const { node } of this.#toStop) await this.#blocks.add(node);
  }

  /** Leaves out those whose backup has failed. @throws Failure */
  async stopServers(failed: readonly DataPlace[]): Promise<void> {
    const { monitor } = this.app;
    const servers = this.#toStop.filter(({ place }) => !failed.includes(place));
    if (servers.length === 0) return;
    await stopServers({ monitor, operation: this.operation }, servers, this.#blocks, this.#stopped).finally(
      () => monitor.relistAfterwards(),
    );
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#blocks[Symbol.asyncDispose]();
  }

  /** Only reads, and starts no container. @throws Failure, Cancelled */
  async mayHaveData(place: DataPlace): Promise<boolean> {
    if (place.kind === 'mount') return true;
    const found = await this.#running(place).catch((error: unknown) => {
      throw explained(text('{0} could not be checked', place.name), error);
    });
    if (found) return found.some(({ hasOwnData }) => hasOwnData);
    return (await this.#saved(place, place.row.facts, place.server.folders)).length > 0;
  }

  /** Makes no backup of a server without data. @throws Failure, Cancelled */
  async backUp(place: DataPlace): Promise<void> {
    this.operation.step(text('Looking for data of {0}', place.name));
    const saving = place.kind === 'mount' ? this.#backUpMount(place) : this.#backUpContainer(place);
    await saving.catch(failWith(text('The backup was not created')));
    throwIfCancelled(this.operation.signal);
    // The engine sends no events for volumes.
    if (this.#made.length > 0) await this.app.monitor.relistAfterwards();
  }

  async discard(): Promise<void> {
    const { monitor } = this.app;
    for (const { backup } of this.#made) await discardBackup(monitor, await monitor.connect(), backup);
    if (this.#made.length > 0) await monitor.relistAfterwards();
  }

  async #backUpContainer(place: ContainerPlace): Promise<void> {
    const running = await this.#running(place);
    for (const server of running ?? []) if (server.hasOwnData) await this.#backUpRunning(server);
    if (running) return;
    for (const saved of await this.#saved(place, place.row.facts, place.server.folders))
      await this.#backUpSaved(place, saved);
  }

  /**
   * The data nodes in a container.
   * @returns undefined if no server runs there, so that only files can have any
   * @throws Failure if one does not respond: what it has in memory is unknown
   */
  async #running(place: ContainerPlace): Promise<RunningServer[] | undefined> {
    const {
      name,
      row: { facts },
    } = place;
    const { monitor, sessions } = this.app;
    if (facts.state === 'paused')
      throw new Failure(text('{0} is paused', name), { next: text('Unpause it first.') });
    if (facts.state !== 'running') return undefined;
    this.#discovered ??= refreshAll(sessions);
    await this.#discovered;
    const servers = await this.#ask(facts.id);
    const silent = servers.find(({ node }) => node.answer.kind !== 'data' && node.intended !== 'sentinel');
    if (silent || servers.length === 0) {
      // A start script may still wait for something, or the server has just exited.
      if (!(await hasServerProcess(await monitor.connect(), facts.id, this.operation.signal)))
        return undefined;
      throw silence(name, silent?.node);
    }
    const own: RunningServer[] = [];
    for (const server of servers) {
      const { id, answer } = server.node;
      if (answer.kind !== 'data') continue;
      const { replication } = answer;
      // Its master has the same data, and is backed up if the fix endangers it.
      const isCopy = replication.role === 'replica' && replication.link === 'up' && replication.readOnly;
      const hasOwnData =
        !isCopy && (await mayHaveAnything({ name, connection: await monitor.connectionTo(id) }));
      own.push({ ...server, place, hasOwnData });
    }
    return own;
  }

  /** Queries the servers that were discovered in a container. */
  async #ask(containerId: string): Promise<ListedServer[]> {
    const { monitor } = this.app;
    const known = (): ListedServer[] =>
      monitor.store.topologies.flatMap((topology) =>
        topology.nodes
          .filter(({ container }) => container?.id === containerId)
          .map((node) => ({ topology, node })),
      );
    for (const { topology } of known()) await monitor.askAll(topology.id);
    const locked = known().flatMap(({ node }) => (isLocked(node) ? node.id : []));
    if (this.login && locked.length > 0) await enterPassword(monitor, locked, this.login, this.operation);
    return known();
  }

  /** A restore replaces all data, so the masters of a cluster go into one backup if they all respond. */
  async #backUpRunning({ topology, node }: RunningServer): Promise<void> {
    if (this.#covered.has(node.id)) return;
    const { monitor } = this.app;
    const shown = { doing: text('Backing up the data of {0}', node.name), effects: {}, leavesNothing: true };
    await runOperation(this.app, topology, shown, this.operation, async (locked) => {
      const cluster = await this.#clusterOf({ topology, node });
      const isPaused = (cluster?.masters ?? [node]).every((one) => this.#blocks.has(one));
      const isOvertaken = this.#toStop.some((one) => one.node.id === node.id) && !this.#blocks.has(node);
      if (!cluster) {
        const backup = await backUpNode(monitor, topology, node, locked, { isPaused });
        this.#made.push({ of: node.name, backup, isOvertaken });
        return;
      }
      const { saved } = await listBackups(await monitor.connect(), locked.signal);
      const name = nameBeforeRestore(topology.name, monitor.now(), saved);
      const backup = await createBackup(monitor, topology.id, name, locked, { ...cluster, isPaused });
      this.#made.push({ of: topology.name, backup, isOvertaken });
      for (const { id } of cluster.masters) this.#covered.add(id);
    });
  }

  async #clusterOf({ topology, node }: ListedServer): Promise<DataMasters | undefined> {
    if (topology.shape !== 'cluster') return undefined;
    try {
      const cluster = await keyHolders(this.app.monitor, topology.id);
      return cluster.masters.some(({ id }) => id === node.id) ? cluster : undefined;
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      this.app.log.info(`${node.name} is backed up by itself: ${error.message}`);
      return undefined;
    }
  }

  async #backUpMount(place: MountPlace): Promise<void> {
    const { signal } = this.operation;
    if (this.app.isTrusted?.() === false)
      throw new Failure(text('In Restricted Mode, no container is started for the files of a workspace'), {
        next: text('Trust this workspace first.'),
      });
    const engine = await this.app.monitor.connect();
    const { images } = place.server;
    const present = await Promise.all(images.map((image) => hasImage(engine, image, signal)));
    const image = images[present.indexOf(true)];
    if (image === undefined)
      throw new Failure(text('The engine lacks the image {0}, which could read it', images.at(-1) ?? ''), {
        next: text('Pull or build the project’s images first.'),
      });
    const { snapshotFile, appendOnlyManifest, kept } = place.folder;
    const readOnlyMounts = groupBy(kept, ({ mount }) => mount.target).map(([{ mount }]) => ({
      type: mount.kind === 'bind' ? ('bind' as const) : ('volume' as const),
      source: mount.source,
      target: KEPT + mount.target,
    }));
    const options = { image, script: IDLE_SCRIPT, networkDisabled: true, readOnlyMounts };
    const helper = await attachContainer(engine, options, undefined, signal).catch((error: unknown) => {
      // Only the engine knows whether a folder exists on another machine.
      const isAbsent =
        error instanceof Failure && /bind source path does not exist/.test(engineWords(error.cause));
      if (engine.local || !isAbsent) throw error;
    });
    if (!helper) return;
    try {
      const { facts } = existing(
        (await listAllContainers(engine, signal)).find((row) => row.facts.id === helper.id),
      );
      const paths = { snapshotFile: KEPT + snapshotFile, appendOnlyManifest: KEPT + appendOnlyManifest };
      for (const saved of await this.#saved(place, facts, [paths])) await this.#backUpSaved(place, saved);
    } finally {
      await helper.release();
    }
  }

  /** A server may have been started with and without `appendonly`, so the newer kind of file counts. */
  async #saved(place: DataPlace, container: ContainerFacts, folders: readonly Paths[]): Promise<SavedData[]> {
    const engine = await this.app.monitor.connect();
    const read = await readStartup(engine, container.id);
    const own = place.kind === 'mount' ? { ...read, directives: place.server.modules } : read;
    const startups = [
      ...(place.kind === 'mount' ? [] : [own]),
      ...folders.map((one) => ({ ...own, ...one })),
    ];
    const found: SavedData[] = [];
    for (const startup of startups) {
      const appendOnly = await findDataFiles(engine, container.id, { ...startup, persistence: 'aof' });
      const snapshot = await findSnapshot(engine, container.id, startup.snapshotFile);
      for (const files of [appendOnly, snapshot])
        if (files?.content === 'unknown') found.push({ container, startup, files });
    }
    const newestFirst = found.toSorted((a, b) => b.files.changedAt - a.files.changedAt);
    return firstOfEach(newestFirst, ({ files }) => posix.dirname(files.path));
  }

  async #backUpSaved({ name, server }: DataPlace, { container, startup, files }: SavedData): Promise<void> {
    const { monitor } = this.app;
    const engine = await monitor.connect();
    // Discovery may know nothing of a stopped server, so it stands for a topology of its own.
    const node: NodeSnapshot = {
      id: container.id,
      name,
      intended: 'master',
      shard: undefined,
      index: 0,
      port: startup.expectedPort,
      container,
      answer: { kind: 'notRunning', since: files.changedAt },
    };
    const topology: TopologySnapshot = {
      id: `compose-${server.project.name}`,
      name: server.project.name,
      origin: 'discovered',
      shape: 'replication',
      engine: engine.id,
      spec: undefined,
      state: 'complete',
      nodes: [node],
      revision: 0,
    };
    const loaded = await loadFiles(engine, node, startup, files, this.operation.signal);
    try {
      if (await mayHaveAnything(loaded))
        this.#made.push({
          of: name,
          backup: await backUpNode(monitor, topology, node, this.operation, { standIn: loaded }),
        });
    } finally {
      await loaded.end();
    }
  }
}

const mayHaveAnything = async (server: Server): Promise<boolean> =>
  hasUnknownModule(await infoOf(server)) || hasData(server);

function silence(name: string, node: NodeSnapshot | undefined): Failure {
  if (!node) return new Failure(text('{0} runs a server that discovery has not found', name));
  if (isLocked(node))
    return new Failure(text('{0} needs a password', name), {
      next: text('Use {0}.', userAction('enterPassword')),
    });
  const why = node.answer.kind === 'unreachable' ? node.answer.cause : undefined;
  return new Failure(text('{0} is not responding', name), { ...(why && { why }) });
}
