import { posix } from 'node:path';
import { nameBefore } from '../../docker/container-row';
import { listTopologyContainers, removeContainer, renameContainer } from '../../docker/containers';
import type { Engine } from '../../docker/engine';
import { putFiles, readFile } from '../../docker/files';
import type { ContainerDifference } from '../../docker/replace-container';
import { DATA_DIR } from '../../domain/create/plan-topology';
import { holdCommands } from '../../domain/failover/failover-plan';
import { errorMessage, Failure } from '../../domain/failure';
import { NEVER, type OperationContext } from '../../domain/operation-context';
import { holdForStop, STOPPED_MS } from '../../domain/repair/containers';
import { isDataNode, type NodeChange, needsImage } from '../../domain/restart/restart-plan';
import type { NodeSnapshot, TopologySnapshot } from '../../domain/snapshot';
import { EMPTY_SNAPSHOT } from '../../domain/sync-snapshot';
import { text } from '../../domain/text';
import { containerOf, masterOf } from '../../domain/topology';
import { isDouble } from '../../monitor/discovery/discovery';
import type { Provisioner, ServerAccess } from '../../monitor/roles';
import { dumpFileOf, idle, type SavingMaster, tidy } from '../backup/consistent-save';
import { serverStartOf } from '../create/inspect-image';
import { roleOf } from '../node-handle';
import { type Changes, replaceNode } from '../repair/recreate-node';
import { imageIdOf, runningImage } from '../running-image';
import {
  compactAppendOnlyFile,
  type KeysToLoad,
  keysToLoad,
  removeAppendOnlyFile,
  unloadedKeys,
} from './data-files';
import {
  changedConfig,
  configFiles,
  type NodeConfig,
  readConfig,
  saveConfig,
  serverCommand,
  serverFile,
} from './node-config';
import { keepPredecessor, type Predecessor, predecessorOf, returnOf } from './predecessor';
import { countRejected, lastRejected } from './rejected-commands';
import { waitUntilLoaded } from './wait-until-loaded';

/** Both containers share the configuration file. The old one keeps these copies of it, outside the volume. */
const BEFORE = '.topology-conf-before';

const AFTER = '.topology-conf-after';

interface RestartOptions {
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
 * @throws Failure, Cancelled, and connection errors
 */
export async function restartNode(
  monitor: Provisioner,
  topology: TopologySnapshot,
  node: NodeSnapshot,
  change: NodeChange,
  operation: OperationContext,
  options: RestartOptions,
): Promise<void> {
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
  const returning = options.predecessor ?? (await returnOf(engine, topology, node, change));
  const startsEmpty = master && (options.startsEmpty || returning !== undefined);
  // A replica skips commands that it does not know: Redis 8 sends HINCRBYFLOAT as HSETEX. With its snapshot, it would
  // continue from there and differ for good.
  const mayHaveSkipped = master && needsImage(node, change) && !needsImage(master, change);
  const resyncs = startsEmpty || mayHaveSkipped || (master && (await countRejected(monitor, node)) > 0);
  const discarded = dump && resyncs ? [serverFile(dump.file, EMPTY_SNAPSHOT)] : [];
  const isAhead = master && options.pending.has(master.id) && !returning;
  const earlier = isAhead ? await predecessorOf(engine, topology, node) : undefined;
  let before: NodeConfig | undefined;
  let expected: (KeysToLoad & { readonly until: number }) | undefined;
  const changes: Changes = {
    difference: await differenceFor(engine, node, change.image ?? image),
    beforeStop: async () => {
      await saveConfig(monitor, node);
      const hold = holdForStop(node) === 'pause' ? holdCommands('pause', STOPPED_MS) : [];
      if (dump && !startsEmpty) await compactAppendOnlyFile(await server(), hold);
      if (hold.length > 0) {
        const until = performance.now() + STOPPED_MS;
        await (await server()).connection.batch(hold);
        expected = { ...(await keysToLoad(await server())), until };
      }
      if (master) await assertRoles(monitor, node, master);
      if (!startsEmpty) return;
      await operation.proveLock?.();
      await removeAppendOnlyFile(engine, oldId, await server());
    },
    fill: async (newId) => {
      // If this process stood still for longer than the pause, clients may have deleted keys since they were counted.
      if (expected && performance.now() > expected.until) expected = undefined;
      before = await readConfig(engine, node);
      const after = await changedConfig(
        engine,
        topology.spec,
        node,
        returning ?? before,
        change,
        returning?.image ?? image,
      );
      await putFiles(engine, oldId, '/', [serverFile(BEFORE, before.conf), serverFile(AFTER, after.conf)]);
      if (earlier) await keepPredecessor(engine, newId, earlier);
      else if (isAhead && options.pending.has(node.id)) {
        const imageId = (await imageIdOf(engine, image)) ?? image;
        await keepPredecessor(engine, newId, { ...before, image, imageId, master: containerOf(master).id });
      }
      await operation.proveLock?.();
      if (master && resyncs) await (await monitor.connectionTo(master.id)).run(['PING']);
      await putFiles(engine, newId, DATA_DIR, [...configFiles(node, after), ...discarded]);
    },
    undo: async () => before && putFiles(engine, oldId, DATA_DIR, configFiles(node, before)),
    confirm: (newId) => waitUntilLoaded(monitor, node, newId),
  };
  // The container is replaced even if only a setting changes, so that rollback and recovery need only one code path.
  const newId = await replaceNode(monitor, topology, node, changes, { ...operation, signal: NEVER });
  // A replica is compared with its master instead, and may be receiving a snapshot under the same name.
  if (!dump || master) return;
  const why =
    (await lastRejected(monitor, node, newId)) ??
    (expected && (await unloadedKeys(await server(), expected)));
  if (why !== undefined)
    throw new DataNotLoaded(text('{0} has restarted, but did not load all of its data', node.name), {
      why,
      next: text(
        'The node’s previous data is in the file {0} in the container {1}. Copy that file out now with docker cp, and import it.',
        posix.join(dump.folder, dump.file),
        containerOf(node).name,
      ),
      remedies: ['showLog'],
    });
  await tidy(engine, newId, await server(), dump, monitor.log);
}

/** A master without replicas runs with the change, but lacks data. */
export class DataNotLoaded extends Failure {}

async function differenceFor(engine: Engine, node: NodeSnapshot, name: string): Promise<ContainerDifference> {
  const { runsAs, entryPoint } = await serverStartOf(engine, name, NEVER);
  const command = await serverCommand(engine, node, name, DATA_DIR);
  return { image: { name, command, entryPoint: isDataNode(node) ? entryPoint : undefined, ...runsAs } };
}

/** A replica must not stop if it has been elected meanwhile, or is about to be needed. */
async function assertRoles(
  monitor: ServerAccess,
  replica: NodeSnapshot,
  master: NodeSnapshot,
): Promise<void> {
  const role = async ({ id }: NodeSnapshot): Promise<string> =>
    roleOf({ connection: await monitor.connectionTo(id) }).catch(errorMessage);
  const [ofMaster, ofReplica] = [await role(master), await role(replica)];
  if (ofMaster !== 'master' || ofReplica !== 'slave')
    throw new Failure(text('{0} was not restarted, because its master has changed or failed', replica.name), {
      why: `${master.name}: ${ofMaster}; ${replica.name}: ${ofReplica}`,
      remedies: ['retry'],
    });
}

/**
 * Leaves each node of an interrupted restart with one container: the new one if that was started, and otherwise the old
 * one, with its name and configuration.
 * @throws Failure
 */
export async function settleContainers(
  engine: Engine,
  topology: TopologySnapshot,
  { proveLock }: OperationContext,
): Promise<void> {
  const rows = (await listTopologyContainers(engine)).filter(
    ({ labels }) => labels?.topology === topology.id,
  );
  for (const { facts } of rows.filter((row) => isDouble(row, rows))) {
    await proveLock?.();
    await removeContainer(engine, facts.id, undefined, true);
  }
  for (const row of rows.filter((one) => !isDouble(one, rows))) {
    const { id } = row.facts;
    const name = nameBefore(row.facts.name, id);
    const node = topology.nodes.find(({ container }) => container?.id === id);
    if (name === undefined || !node) continue;
    const [before, after] = [
      await readFile(engine, id, `/${BEFORE}`),
      await readFile(engine, id, `/${AFTER}`),
    ];
    const { conf } = await readConfig(engine, node);
    await proveLock?.();
    if (before && after?.toString('latin1') === conf)
      await putFiles(
        engine,
        id,
        DATA_DIR,
        configFiles(node, { conf: before.toString('latin1'), nodesConf: undefined }),
      );
    await renameContainer(engine, id, name);
  }
}
