import { posix } from 'node:path';
import * as z from 'zod/mini';
import type { ContainerDifference } from '../../../core/docker/containers/replace-container';
import type { Engine } from '../../../core/docker/engine';
import { putFiles, readFile } from '../../../core/docker/files/files';
import { DATA_DIR } from '../../../core/model/config/node-paths';
import { errorMessage, Failure } from '../../../core/model/failure';
import { NEVER } from '../../../core/model/operation-context';
import { EMPTY_SNAPSHOT } from '../../../core/model/rdb/sync-snapshot';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { containerOf, masterOf } from '../../../core/model/topology';
import type { Provisioner } from '../../../core/monitor/roles';
import { dumpFileOf, idle, type SavingMaster, tidy } from '../../backup/snapshots/consistent-save';
import { compactAppendOnlyFile, removeAppendOnlyFile } from '../../backup/snapshots/data-files';
import { serverCommand } from '../../create/server-config';
import { pauseCommands } from '../../failover/failover-plan';
import { roleOf } from '../../nodes/node-handle';
import { serverStartOf, serverVersionOf } from '../../servers/inspect-image';
import {
  changedConfig,
  configFiles,
  type NodeConfig,
  readConfig,
  reportedValues,
  saveConfig,
  serverFile,
} from '../../servers/node-config';
import { imageIdOf, runningImage } from '../../servers/running-image';
import { waitUntilLoaded } from '../../servers/temporary-server';
import { DataNotLoaded } from '../../start-stop/confirm-data';
import { failsOverByItself, holdReplica } from '../../start-stop/holds';
import { pauseForStop, STOPPED_MS } from '../../start-stop/master-data';
import type { Rollout } from './hand-over';
import { countRejected, lastRejected } from './proven-copy';
import { AFTER, BEFORE } from './put-back';
import { type Changes, replaceNode } from './replace-node';
import { isDataNode, type NodeChange, needsImage } from './restart-plan';

/** Outside the volume, so it goes away with the container. */
const FILE = '.topology-predecessor';

const schema = z.object({
  image: z.string(),
  imageId: z.string(),
  /** The id of the container of its master, which did not have the change yet. */
  master: z.string(),
  conf: z.string(),
  nodesConf: z.optional(z.string()),
});

/**
 * What a replica was before it got a change ahead of its master. It cannot return with its present files, which the old
 * server may be unable to read. But it can with these, and with a new copy of the master's data.
 */
type Predecessor = z.infer<typeof schema>;

/** @throws Failure */
const keepPredecessor = (engine: Engine, containerId: string, predecessor: Predecessor): Promise<void> =>
  putFiles(engine, containerId, '/', [serverFile(FILE, JSON.stringify(predecessor))]);

/** Undefined unless the node is a replica whose master is still the same. @throws Failure */
export async function predecessorOf(
  engine: Engine,
  topology: TopologySnapshot,
  node: NodeSnapshot,
): Promise<Predecessor | undefined> {
  const master = masterOf(node, topology);
  const file = master && (await readFile(engine, containerOf(node).id, `/${FILE}`));
  if (!file?.length) return undefined;
  const found = schema.parse(JSON.parse(file.toString('latin1')));
  if (found.master !== master?.container?.id) return undefined;
  return (await imageIdOf(engine, found.image)) === found.imageId
    ? found
    : { ...found, image: found.imageId };
}

/** The predecessor of a replica, if a change takes it back to that image. @throws Failure */
export async function returnOf(
  engine: Engine,
  topology: TopologySnapshot,
  node: NodeSnapshot,
  change: NodeChange,
): Promise<Predecessor | undefined> {
  if (change.image === undefined || !needsImage(node, change)) return undefined;
  const found = await predecessorOf(engine, topology, node);
  return found && found.imageId === (await imageIdOf(engine, change.image)) ? found : undefined;
}

interface NodeRestart extends Rollout<Provisioner> {
  /** Ids of the nodes that lack the change. */
  readonly pending: ReadonlySet<string>;
  /** For a replica: it gives up its files, and copies its master. */
  readonly startsEmpty?: boolean;
  /** For a replica: what it becomes again. */
  readonly predecessor?: Predecessor;
}

/**
 * Gives a node a new container with the change. If its server does not start, the old container and configuration are
 * restored. Once the node saves its data, this cannot be canceled.
 * @returns what the user has to know about it
 * @throws Failure, Cancelled, and connection errors
 */
export async function restartNode(node: NodeSnapshot, restart: NodeRestart): Promise<Text[]> {
  const { monitor, topology, change, operation, pending } = restart;
  const engine = await monitor.connect();
  const oldId = containerOf(node).id;
  const master = masterOf(node, topology);
  const server = async (): Promise<SavingMaster> => ({
    name: node.name,
    connection: await monitor.connectionTo(node.id),
  });
  const dump = isDataNode(node) ? await dumpFileOf(await server()) : undefined;
  // A server refuses to exit while it writes its first append-only file.
  if (dump) await idle(await server(), operation.signal);
  // Also if the image stays: the container's own options name a tag, which may have moved to another version.
  const image = await runningImage(engine, oldId);
  const returning = restart.predecessor ?? (await returnOf(engine, topology, node, change));
  const startsEmpty = master && (restart.startsEmpty || returning !== undefined);
  // A replica skips commands that it does not know: Redis 8 sends HINCRBYFLOAT as HSETEX. With its snapshot, it would
  // continue from there and differ for good.
  const mayHaveSkipped = master && needsImage(node, change) && !needsImage(master, change);
  const resyncs = startsEmpty || mayHaveSkipped || (master && (await countRejected(monitor, node)) > 0);
  const discarded = dump && resyncs ? [serverFile(dump.file, EMPTY_SNAPSHOT)] : [];
  const isAhead = master && pending.has(master.id) && !returning;
  const earlier = isAhead ? await predecessorOf(engine, topology, node) : undefined;
  const loadsAppendOnlyFile = async (): Promise<boolean> =>
    !change.config &&
    (await reportedValues((await server()).connection, ['appendonly'])).get('appendonly') === 'yes';
  let before: NodeConfig | undefined;
  const changes: Changes = {
    difference: await differenceFor(engine, node, change.image ?? image),
    needsNoSnapshot: master !== undefined && (resyncs || (await loadsAppendOnlyFile())),
    beforeStop: async () => {
      await saveConfig(monitor, node);
      const pause = pauseForStop(node) === 'pause' ? pauseCommands('pause', STOPPED_MS) : [];
      if (dump && !startsEmpty) await compactAppendOnlyFile(await server(), pause);
      if (master) await assertRoles(restart, node, master);
      if (!startsEmpty) return;
      await operation.proveLock?.();
      await removeAppendOnlyFile(engine, oldId, await server());
    },
    fill: async (newId) => {
      before = await readConfig(engine, node);
      const writer = returning?.image ?? image;
      const after = await changedConfig(engine, topology.spec, node, returning ?? before, change, writer);
      await putFiles(engine, oldId, '/', [serverFile(BEFORE, before.conf), serverFile(AFTER, after.conf)]);
      if (earlier) await keepPredecessor(engine, newId, earlier);
      else if (isAhead && pending.has(node.id)) {
        const imageId = (await imageIdOf(engine, image)) ?? image;
        await keepPredecessor(engine, newId, { ...before, image, imageId, master: containerOf(master).id });
      }
      await operation.proveLock?.();
      if (master && resyncs) await (await monitor.connectionTo(master.id)).run(['PING']);
      await putFiles(engine, newId, DATA_DIR, [...configFiles(node, after), ...discarded]);
    },
    undo: async () => before && putFiles(engine, oldId, DATA_DIR, configFiles(node, before)),
    async confirm(newId) {
      // Until it was compared with its master, it must not replace one that crashes. restart-all.ts releases it.
      if (master && failsOverByItself(topology)) await holdReplica(monitor, topology, node);
      await waitUntilLoaded(monitor, node, newId);
    },
  };
  const notLoaded = (why: string | undefined): DataNotLoaded =>
    new DataNotLoaded(text('{0} has restarted, but did not load all of its data', node.name), {
      why,
      next: text(
        'The node’s previous data is in the file {0} in the container {1}. Copy that file out now with docker cp, and import it.',
        posix.join(dump?.folder ?? DATA_DIR, dump?.file ?? ''),
        containerOf(node).name,
      ),
      remedies: ['showLog'],
    });
  const notes: Text[] = [];
  const uncancelable = { ...operation, signal: NEVER };
  // The container is replaced even if only a setting changes, so that rollback and recovery need only one code path.
  const newId = await replaceNode({ ...restart, operation: uncancelable }, node, changes, notes).catch(
    (error: unknown) => {
      throw error instanceof DataNotLoaded ? notLoaded(error.why) : error;
    },
  );
  // A replica is compared with its master instead, and may be receiving a snapshot under the same name.
  if (!dump || master) return notes;
  const why = await lastRejected(monitor, node, newId);
  if (why !== undefined) throw notLoaded(why);
  await tidy(engine, newId, await server(), dump, monitor.log);
  return notes;
}

async function differenceFor(engine: Engine, node: NodeSnapshot, name: string): Promise<ContainerDifference> {
  const { runsAs, entryPoint } = await serverStartOf(engine, name, NEVER);
  const command = serverCommand(await serverVersionOf(engine, name, NEVER), !isDataNode(node));
  return { image: { name, command, entryPoint: isDataNode(node) ? entryPoint : undefined, ...runsAs } };
}

/** A replica must not stop if it has been elected meanwhile, or is about to be needed. */
async function assertRoles({ monitor }: Rollout, replica: NodeSnapshot, master: NodeSnapshot): Promise<void> {
  const role = async ({ id }: NodeSnapshot): Promise<string> =>
    roleOf({ connection: await monitor.connectionTo(id) }).catch(errorMessage);
  const ofMaster = await role(master);
  const ofReplica = await role(replica);
  if (ofMaster !== 'master' || ofReplica !== 'slave')
    throw new Failure(text('{0} was not restarted, because its master has changed or failed', replica.name), {
      why: `${master.name}: ${ofMaster}; ${replica.name}: ${ofReplica}`,
      remedies: ['retry'],
    });
}
